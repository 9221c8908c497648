"""Describes groups and their members.

Uses DescribeGroups (15), ConsumerGroupDescribe (69), ShareGroupDescribe (77) or StreamsGroupDescribe (89).
"""

import struct
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import skipping_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.authorized_operations import (
    OPERATIONS_OMITTED,
    AclOperation,
    decode_authorized_operations,
)
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.common.errors import ProtocolError, RequestError
from ktui.adapters.groups.model import GroupDescription, GroupType, Member
from ktui.adapters.groups.topology import Topology

type GroupDescriptions = dict[str, GroupDescription | RequestError]

_CONSUMER: Final = "consumer"
_APIS: Final = {
    GroupType.CLASSIC: (ApiKey.DESCRIBE_GROUPS, "groups"),
    GroupType.CONSUMER: (ApiKey.CONSUMER_GROUP_DESCRIBE, "group_ids"),
    GroupType.SHARE: (ApiKey.SHARE_GROUP_DESCRIBE, "group_ids"),
    GroupType.STREAMS: (ApiKey.STREAMS_GROUP_DESCRIBE, "group_ids"),
}
"""The request that describes groups of a type, and its field for their names."""


async def describe_groups(link: Link, kind: GroupType, names: Sequence[str]) -> GroupDescriptions:
    """Describe groups of one type on their coordinator, returning a description or an error for each.

    A group that does not exist gets an error, or the state "Dead" if it is a classic group.
    """
    return await skipping_denied(link, _APIS[kind][0], "group", names, partial(_describe, link, kind))


async def _describe(link: Link, kind: GroupType, names: Sequence[str]) -> GroupDescriptions:
    response = await _send_describe(link, kind, names)
    if kind is GroupType.CLASSIC:
        return {str(group.group_id): _parse_classic_group(group) for group in response.groups}
    if kind is GroupType.STREAMS:
        return {str(group.group_id): _parse_streams_group(group) for group in response.groups}
    return {str(group.group_id): _parse_group(group, _parse_member) for group in response.groups}


async def group_operations(
    link: Link, kind: GroupType, names: Sequence[str]
) -> dict[str, frozenset[AclOperation] | None]:
    """Return the operations that this principal may perform on each group, or None if unreported (before Kafka 2.3)."""
    response = await _send_describe(link, kind, names, with_operations=True)
    return {
        group.group_id: None
        if group.error_code
        else decode_authorized_operations(getattr(group, "authorized_operations", OPERATIONS_OMITTED))
        for group in response.groups
    }


async def _send_describe(
    link: Link, kind: GroupType, names: Sequence[str], *, with_operations: bool = False
) -> Any:
    """Send the describe request that matches the group type, and return the decoded response."""
    api, key = _APIS[kind]
    return await exchange(link, api, {key: list(names), "include_authorized_operations": with_operations})


def _group_error(group: Any) -> RequestError | None:
    """Return the error in one group's entry of a describe response, or None if it has none."""
    if not group.error_code:
        return None
    message = getattr(group, "error_message", None)
    is_for_topics = group.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
    resource = f"the topics of group {group.group_id}" if is_for_topics else f"group {group.group_id}"
    return error_for_code(group.error_code, message, needs=f"Describe on {resource}")


def _parse_classic_group(group: Any) -> GroupDescription | RequestError:
    """Convert a DescribeGroups entry to a description or an error."""
    error = _group_error(group)
    if error is not None:
        return error
    is_consumer = group.protocol_type == _CONSUMER
    members = tuple(
        Member(
            str(member.member_id),
            getattr(member, "group_instance_id", None),
            member.client_id,
            member.client_host.lstrip("/"),
            read_assignment(bytes(member.member_assignment)) if is_consumer else None,
            subscribed=_read_subscription(bytes(member.member_metadata)) if is_consumer else None,
        )
        for member in group.members
    )
    return GroupDescription(str(group.group_id), group.group_state, members, group.protocol_data)


def read_assignment(data: bytes) -> Mapping[str, tuple[int, ...]] | None:
    """Decode a classic member's ConsumerProtocolAssignment into partitions by topic, or return None if it is
    malformed.

    Source: ConsumerProtocolAssignment.json. All versions begin alike, and newer ones only append fields.
    """
    if not data:
        return {}
    wire = WireReader(data, is_flexible=False)
    assigned: dict[str, tuple[int, ...]] = {}
    try:
        with decoding("ConsumerProtocolAssignment"):
            wire.int16()
            for _ in range(wire.array_length(item_bytes=6)):
                topic = wire.string()
                count = wire.array_length(item_bytes=4)
                assigned[topic] = struct.unpack(f">{count}i", wire.take(4 * count))
    except ProtocolError:
        return None
    return assigned


def _read_subscription(data: bytes) -> tuple[str, ...] | None:
    """Decode the topics of a classic member's ConsumerProtocolSubscription, or return None if it is malformed.

    Coordinators return no subscriptions during a rebalance.
    """
    wire = WireReader(data, is_flexible=False)
    try:
        with decoding("ConsumerProtocolSubscription"):
            wire.int16()
            return tuple(sorted(wire.string() for _ in range(wire.array_length(item_bytes=2))))
    except ProtocolError:
        return None


def _parse_group(group: Any, parse_member: Any) -> GroupDescription | RequestError:
    """Convert a consumer, share or streams group's entry to a description or an error, using `parse_member`."""
    error = _group_error(group)
    if error is not None:
        return error
    members = tuple(parse_member(member) for member in group.members)
    return GroupDescription(
        str(group.group_id), group.group_state, members, getattr(group, "assignor_name", "") or ""
    )


def _parse_member(member: Any) -> Member:
    """Convert a member of a consumer or share group to a `Member`."""
    assigned = {
        str(topic.topic_name): tuple(topic.partitions) for topic in member.assignment.topic_partitions
    }
    return Member(
        str(member.member_id),
        getattr(member, "instance_id", None),
        member.client_id,
        member.client_host.lstrip("/"),
        assigned,
        subscribed=tuple(sorted(map(str, member.subscribed_topic_names))),
        subscribed_regex=getattr(member, "subscribed_topic_regex", None) or None,
    )


def _parse_streams_group(group: Any) -> GroupDescription | RequestError:
    """Convert a StreamsGroupDescribe entry to a description or an error.

    Members are assigned tasks, and a task reads its partition of every source topic of its subtopology.
    """
    parts = (None if group.topology is None else group.topology.subtopologies) or ()
    topology = _parse_topology(parts) if parts else None
    sources = {
        part.subtopology_id: [
            *map(str, part.source_topics), *(str(topic.name) for topic in part.repartition_source_topics)
        ]
        for part in parts
    }  # fmt: skip

    def parse_member(entry: Any) -> Member:
        """Convert a streams group member to a `Member`, deriving its partitions from its active tasks."""
        tasks = entry.assignment.active_tasks
        partitions: dict[str, set[int]] = {}
        for task in tasks:
            for topic in sources.get(task.subtopology_id, ()):
                partitions.setdefault(topic, set()).update(task.partitions)
        is_known = all(task.subtopology_id in sources for task in tasks)
        assigned = (
            {topic: tuple(sorted(indexes)) for topic, indexes in partitions.items()} if is_known else None
        )
        return Member(
            str(entry.member_id),
            entry.instance_id,
            entry.client_id,
            entry.client_host.lstrip("/"),
            assigned,
            subscribed=None if topology is None else topology.sources,
        )

    described = _parse_group(group, parse_member)
    return described if isinstance(described, RequestError) else replace(described, topology=topology)


def _parse_topology(subtopologies: Sequence[Any]) -> Topology:
    return Topology(
        tuple(sorted({str(name) for part in subtopologies for name in part.source_topics})),
        tuple(
            sorted({str(topic.name) for part in subtopologies for topic in part.repartition_source_topics})
        ),
        tuple(sorted({str(topic.name) for part in subtopologies for topic in part.state_changelog_topics})),
    )
