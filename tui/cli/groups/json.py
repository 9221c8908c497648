"""Builds the JSON output of `ktui group list` and `ktui group describe`. Unknown or unrequested values are null."""

from collections.abc import Iterable, Mapping
from typing import Any

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupPartition, LagStatus, Member
from ktui.tui.cells.lag_cells import is_keeping_up
from ktui.tui.cli.status.json import fault_documents

type Json = dict[str, Any]


def list_row_document(group: GroupListing, detail: GroupDetail | None) -> Json:
    """Return a group of `ktui group list` as a JSON object, in which `members` is a count."""
    return _group_summary(group, detail) | {"members": _member_count(detail)}


def describe_document(
    groups: Iterable[GroupListing], details: Mapping[str, GroupDetail], faults: Iterable[ReadFailure]
) -> Json:
    """Return the JSON output of `ktui group describe`: each group's summary, members and partitions."""
    return {
        "groups": [_group_document(group, details.get(group.name)) for group in groups],
        "faults": fault_documents(faults),
    }


def _group_summary(group: GroupListing, detail: GroupDetail | None) -> Json:
    """Return the JSON fields that `list` and `describe` share."""
    description = None if detail is None else detail.description
    return {
        "name": group.name,
        "type": None if group.type is None else group.type.value,
        "protocol": group.protocol,
        "state": group.state if description is None else description.state,
        "coordinator": group.coordinator,
        "lag": None if detail is None else detail.lag,
        "uncommitted": None
        if detail is None or detail.partitions is None
        else [{"topic": topic, "partition": index} for topic, index in detail.uncommitted],
        "lost": None if detail is None else detail.lost,
        "behind_s": None if detail is None else _round_optional(detail.behind_s),
        "trend_per_s": None if detail is None else _round_optional(detail.trend),
        "catch_up_s": None
        if detail is None or detail.may_hide_all_lag
        else _round_optional(detail.catch_up_s),
        "status": None if detail is None else _known_status(detail),
        "standby_of": None if detail is None else detail.standby_of,
        "reason": None if detail is None else detail.reason,
    }


def _known_status(detail: GroupDetail) -> str | None:
    """Return the group's status, or None if it is unknown, as it can be beside a partition without an offset."""
    is_doubtful = detail.status is LagStatus.OK and detail.uncommitted and not is_keeping_up(detail)
    if detail.status is None or is_doubtful:
        return None
    return detail.status.value


def _round_optional(value: float | None) -> float | None:
    """Round the value to three decimals, or return None if it is None."""
    return None if value is None else round(value, 3)


def _member_count(detail: GroupDetail | None) -> int | None:
    """Return the number of members in the group, or None if it is unknown."""
    return None if detail is None or detail.description is None else len(detail.description.members)


def _group_document(group: GroupListing, detail: GroupDetail | None) -> Json:
    """Return the JSON description of a group, with its assignor, members and partitions."""
    description = None if detail is None else detail.description
    parts = None if detail is None else detail.partitions
    topology = None if description is None else description.topology
    return _group_summary(group, detail) | {
        "assignor": None if description is None else description.assignor or None,
        "members": None
        if description is None
        else [_member_document(member) for member in description.members],
        "source_topics": None if topology is None else list(topology.sources),
        "internal_topics": None if topology is None else list(topology.internal_topics),
        "partitions": None if parts is None else [_partition_document(part) for part in parts],
    }


def _member_document(member: Member) -> Json:
    assigned = member.assigned
    return {
        "id": member.id,
        "instance_id": member.instance_id,
        "client_id": member.client_id,
        "host": member.host,
        "assigned": None if assigned is None else {topic: list(parts) for topic, parts in assigned.items()},
        "subscribed_topics": None if member.subscribed is None else list(member.subscribed),
        "subscribed_regex": member.subscribed_regex,
    }


def _partition_document(part: GroupPartition) -> Json:
    """Return the JSON representation of a group's offsets and lag on one partition."""
    return {
        "topic": part.topic,
        "partition": part.index,
        "committed": part.committed,
        "end": part.end,
        "start": part.start,
        "lag": part.lag,
        "lost": part.lost,
        "behind_s": _round_optional(part.behind_s),
        "trend_per_s": _round_optional(part.trend),
        "status": None if part.status is None else part.status.value,
        "member": None if part.member is None else part.member.id,
    }
