"""Reads the members and committed offsets of groups from one coordinator."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.common.errors import AdapterError, FailureKind, NotSupportedError, RequestError
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.model import EMPTY_STATES, GroupDescription, GroupListing, GroupType, Member
from ktui.adapters.groups.requests.describe_groups import describe_groups
from ktui.adapters.groups.requests.group_offsets import (
    CommittedOffsets,
    fetch_offsets,
    fetch_share_offsets,
    hidden_topics,
)
from ktui.frozen import frozen

GROUPS_PER_REQUEST: Final = 100
"""The maximum number of groups in one request."""
_GROUPS_PER_DESCRIBE: Final = 25
"""The maximum number of groups described in one request.

Each may have hundreds of members, and the response is decoded without yielding.
"""
_MAX_NAMED_TOPICS: Final = 3


@frozen
class GroupReport:
    """A coordinator's report on one group: its description and committed offsets, as far as permissions allow."""

    seen: GroupDescription | None
    """The group's description, or None if it was not read."""
    offsets: CommittedOffsets | None
    """The committed offsets by partition, or None if they were not read."""
    reason: str | None = None
    has_moved: bool = False
    """Whether another broker coordinates the group now."""
    hidden: frozenset[str] = frozenset()
    """The assigned topics that this principal may not describe. Their committed offsets are not returned."""
    is_partial: bool = False
    """Whether the group has hidden topics, or may have: no offsets were returned and the principal cannot see
    all topics.
    """
    is_loading: bool = False
    """Whether the broker has just become the coordinator, and is still loading the group."""
    failure_kind: FailureKind | None = None
    """The kind of the error that `reason` quotes, if any."""


def batches[T](items: Sequence[T], size: int) -> Iterable[Sequence[T]]:
    """Split `items` into consecutive slices of at most `size` items."""
    return (items[start : start + size] for start in range(0, len(items), size))


async def read_groups(
    link: Link, groups: Iterable[GroupListing], topics: TopicMap | None = None, *, with_members: bool = True
) -> dict[str, GroupReport]:
    """Read the members and committed offsets of one coordinator's groups.

    `topics` holds the cluster's topics, which are used to work out the assignments of streams groups. Raises
    AdapterError if the coordinator does not respond.
    """
    by_type: defaultdict[GroupType | None, list[str]] = defaultdict(list)
    for group in groups:
        by_type[group.type].append(group.name)
    reports: dict[str, GroupReport] = {}
    for kind, names in by_type.items():
        if kind is None:
            reports |= {name: GroupReport(None, None, "unsupported group type") for name in names}
            continue
        for batch in batches(names, GROUPS_PER_REQUEST):
            reports |= await _read_batch(link, kind, batch, with_members=with_members)
        if kind is GroupType.STREAMS and topics is not None:
            reports |= {name: without_nonexistent_partitions(reports[name], topics) for name in names}
    return reports


def without_nonexistent_partitions(report: GroupReport, topics: TopicMap) -> GroupReport:
    """Remove partitions that do not exist from the members' assignments.

    A Kafka Streams subtopology has as many tasks as its largest source topic has partitions, so some tasks read
    nothing from a smaller topic.
    """
    if report.seen is None:
        return report

    def exists(name: str, index: int) -> bool:
        topic = topics.get(name)
        return topic is None or index < topic.partition_count

    def trim_assignment(member: Member) -> Member:
        """Return the member with only the assigned partitions that exist."""
        if member.assigned is None:
            return member
        existing = {
            name: tuple(index for index in indexes if exists(name, index))
            for name, indexes in member.assigned.items()
        }
        return replace(member, assigned={name: indexes for name, indexes in existing.items() if indexes})

    return replace(
        report, seen=replace(report.seen, members=tuple(map(trim_assignment, report.seen.members)))
    )


async def _read_batch(
    link: Link, kind: GroupType, names: Sequence[str], *, with_members: bool
) -> dict[str, GroupReport]:
    """Read the offsets, and optionally the members, of a batch of groups of one type."""
    # Members are requested first, so that a group that is seen as empty is seen with its last commit.
    describing = [
        _describe_batch(link, kind, batch)
        for batch in batches(names if with_members else (), _GROUPS_PER_DESCRIBE)
    ]
    results: list[Any] = await gather_all([*describing, fetch_group_offsets(link, kind, names)])
    *responses, offsets = results
    described = {name: description for response in responses for name, description in response.items()}
    reports = {name: _build_report(described.get(name), offsets.get(name)) for name in names}
    return await _mark_hidden_topics(link, kind, reports)


async def _describe_batch(
    link: Link, kind: GroupType, names: Sequence[str]
) -> Mapping[str, GroupDescription | AdapterError]:
    try:
        return await describe_groups(link, kind, names)
    except NotSupportedError as error:
        return dict.fromkeys(names, error)


async def _mark_hidden_topics(
    link: Link, kind: GroupType, reports: Mapping[str, GroupReport]
) -> dict[str, GroupReport]:
    """Mark the reports whose offsets are hidden by topic ACLs.

    Offsets omitted from a response look as if they were never committed, so the coordinator is queried by topic
    name.
    """
    candidates = {
        name: _topics_to_probe(report) for name, report in reports.items() if report.offsets is not None
    }
    topics = frozenset().union(*candidates.values())
    if not topics:
        return dict(reports)
    try:
        hidden = await hidden_topics(link, kind, next(iter(candidates)), sorted(topics))
    except NotSupportedError:
        hidden = frozenset()
    return {
        name: _mark_partial(report, candidates.get(name, frozenset()) & hidden)
        for name, report in reports.items()
    }


def _topics_to_probe(report: GroupReport) -> frozenset[str]:
    """Return the assigned topics that have no committed offsets.

    For a group with neither assignments nor offsets, return a topic that is sure to exist.
    """
    committed = {topic for topic, _ in report.offsets or ()}
    assigned = (
        {topic for member in report.seen.members for topic in member.assigned or ()} if report.seen else set()
    )
    return frozenset(assigned - committed if assigned or committed else {OFFSETS})


def _mark_partial(report: GroupReport, hidden: frozenset[str]) -> GroupReport:
    """Return the report marked as partial, with a reason, if any topics are hidden."""
    if not hidden:
        return report
    if OFFSETS in hidden:
        reason = (
            "no committed offsets on the topics that you are authorized to describe; needs Describe on Topic"
        )
        return replace(report, is_partial=True, reason=report.reason or reason)
    names = ", ".join(sorted(hidden)[:_MAX_NAMED_TOPICS]) + (", …" if len(hidden) > _MAX_NAMED_TOPICS else "")
    reason = f"its committed offsets on {names} are hidden; needs Describe on topic {names}"
    return replace(report, hidden=hidden, is_partial=True, reason=report.reason or reason)


async def fetch_group_offsets(
    link: Link, kind: GroupType, names: Sequence[str], parts: Mapping[str, Sequence[int]] | None = None
) -> Mapping[str, CommittedOffsets | RequestError | NotSupportedError]:
    """Fetch the committed offsets of these groups, or an error for each.

    `parts` limits the partitions, except for share groups, which always return all of them.
    """
    try:
        if kind is GroupType.SHARE:
            return await fetch_share_offsets(link, names)
        return await fetch_offsets(link, names, parts)
    except NotSupportedError as error:
        return dict.fromkeys(names, error)


def _build_report(
    description: GroupDescription | AdapterError | None, offsets: CommittedOffsets | AdapterError | None
) -> GroupReport:
    """Combine a group's description and offsets, either of which may be an error, into one report."""
    errors = [error for error in (description, offsets) if isinstance(error, AdapterError)]
    codes = {error.code for error in errors if isinstance(error, RequestError)}
    return GroupReport(
        description if isinstance(description, GroupDescription) else None,
        offsets if isinstance(offsets, dict) else None,
        str(errors[0]) if errors else None,
        ErrorCode.NOT_COORDINATOR in codes,
        is_loading=ErrorCode.COORDINATOR_LOAD_IN_PROGRESS in codes,
        is_partial=isinstance(description, RequestError)
        and description.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        failure_kind=errors[0].kind if errors else None,
    )


async def find_topic_consumers(
    link: Link, groups: Sequence[GroupListing], topic: str, indexes: Sequence[int]
) -> tuple[set[str], str | None]:
    """Return which of one coordinator's groups consume the topic, and the reason if any could not be checked."""
    return await find_consumers(link, groups, {topic: indexes})


async def find_consumers(
    link: Link, groups: Sequence[GroupListing], parts: Mapping[str, Sequence[int]]
) -> tuple[set[str], str | None]:
    """Do what `find_topic_consumers` does for several topics at once."""
    found: set[str] = set()
    reason: str | None = None
    by_type = {kind: [group for group in groups if group.type is kind] for kind in GroupType}
    for offsets, assigned in await gather_all(
        gather_pair(
            fetch_group_offsets(link, kind, [group.name for group in same], parts),
            _groups_assigned_to(link, kind, [g.name for g in same if g.state not in EMPTY_STATES], parts),
        )
        for kind, same in by_type.items()
        if same
    ):
        found |= assigned
        for name, result in offsets.items():
            if isinstance(result, AdapterError):
                reason = str(result)
            elif any(key[0] in parts for key in result):
                found.add(name)
    return found, reason


async def _groups_assigned_to(
    link: Link, kind: GroupType, names: Sequence[str], topics: Collection[str]
) -> set[str]:
    """Return the names of the groups that have a member assigned to any of the topics."""
    try:
        described = await describe_groups(link, kind, names) if names else {}
    except NotSupportedError:
        return set()
    return {
        n
        for n, description in described.items()
        if isinstance(description, GroupDescription) and any(map(description.reads, topics))
    }
