"""Finds the consumer groups that read a topic, to warn before a destructive change."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, replace
from functools import partial
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.groups.recent_commits import (
    format_commit_age,
    read_commit_age,
    unknown_commits_text,
)
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import BEST_EFFORT_TIMEOUT_S, UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.topics.offset_ranges import fetch_offset_ranges
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.model import EMPTY_STATES, GroupListing, Member
from ktui.adapters.groups.reading import (
    GROUPS_PER_REQUEST,
    GroupReport,
    batches,
    find_topic_consumers,
    read_groups,
)
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.frozen import frozen

_MAX_NAMED_GROUPS: Final = 3
_MAX_DESCRIBED_GROUPS: Final = 50
"""The maximum number of groups described per coordinator. Groups with members come first."""
_MAX_COMMIT_LOGS: Final = 20
"""The maximum number of empty groups whose recent commits are read. Those with the least lag come first."""
_TIMEOUT_SHARE: Final = 0.3
"""The share of the connection's timeout that a plan may wait for the groups."""


@frozen
class ReadingGroup:
    """A group that has committed offsets on a topic or has members that consume it."""

    group: str
    members: int
    """The number of members assigned to the topic. A member whose assignment is not reported counts too."""
    lag: int | None
    """The lag on the topic, or None if it is unknown, nothing is committed, or an offset is beyond the end."""
    commit_age_s: float | Unknown | None = None
    """The age of a recent commit that no member made, or None if there is none. See `with_recent_commits`."""
    offsets: Mapping[int, int] = field(default_factory=dict, compare=False)
    """The committed offset of each partition."""

    @property
    def is_active(self) -> bool:
        return bool(self.members) or isinstance(self.commit_age_s, float)


@frozen
class _Search:
    """The groups found on a topic."""

    readers: tuple[ReadingGroup, ...]
    gap: str | None
    """The reason why there may be others, or None if every group was checked."""

    @property
    def warnings(self) -> tuple[str, ...]:
        return (f"Some consumer groups could not be checked: {self.gap.rstrip('.')}.",) if self.gap else ()


async def find_consuming_groups(admin: AdminClient, topic: TopicDescription) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic, those with the most members first.

    Raises AdapterError if a broker does not respond.
    """
    return (await _search(admin, topic)).readers


async def read_consumers(
    context: PlanContext, topic: TopicDescription
) -> tuple[tuple[ReadingGroup, ...] | None, tuple[str, ...]]:
    """Return the groups that consume the topic, or None if they are unknown, and a warning if there may be others."""
    found = await best_effort(_search(context.admin, topic), within_s=context.target.timeout_s)
    if found is UNKNOWN:
        return None, ()
    return (None if found.gap and not found.readers else found.readers), found.warnings


async def _search(admin: AdminClient, topic: TopicDescription) -> _Search:
    brokers = list((await admin.identity()).brokers)
    results = await asyncio.gather(
        *(
            admin.client.on_broker(
                ApiKey.LIST_GROUPS, broker, partial(_read_groups_on_broker, broker=broker, topic=topic)
            )
            for broker in brokers
        )
    )
    ranges = await fetch_offset_ranges(admin, topic)
    readers = [
        _summarize_group(name, group, topic, ranges)
        for groups, _ in results
        for name, group in groups.items()
    ]
    readers.sort(key=lambda reader: (-reader.members, reader.group))
    return _Search(tuple(readers), next((gap for _, gap in results if gap), None))


async def consuming_groups_before_deletion(
    admin: AdminClient, topic: TopicDescription
) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic. Raises AdapterError if none is active while some groups are offline."""
    return (await _search_before_deletion(admin, topic)).readers


async def _search_before_deletion(admin: AdminClient, topic: TopicDescription) -> _Search:
    """Search for the topic's groups, raising AdapterError if none is active while some groups are offline.

    No broker lists a group whose offsets partition has no leader. Detecting that requires Describe on
    `__consumer_offsets`.
    """
    found = await _search(admin, topic)
    if not any(reader.members for reader in found.readers):
        with suppress(AuthorizationError):
            offsets = await admin.topic(OFFSETS)
            if offsets is not None and offsets.leaderless:
                raise AdapterError(f"some groups are unknown because partitions of {OFFSETS} have no leader")
    return found


async def with_recent_commits(
    admin: AdminClient, topic: str, readers: Sequence[ReadingGroup]
) -> tuple[ReadingGroup, ...]:
    """Return the groups with `commit_age_s` filled in for those that have no members on the topic."""
    empty = sorted((one for one in readers if not one.members), key=lambda one: one.lag or 0)
    names = [reader.group for reader in empty[:_MAX_COMMIT_LOGS]]
    ages = await asyncio.gather(*(read_commit_age(admin, name, (topic,)) for name in names))
    by_name = dict(zip(names, ages, strict=True))
    return tuple(
        one if one.members else replace(one, commit_age_s=by_name.get(one.group, UNKNOWN)) for one in readers
    )


async def read_consumer_warnings(context: PlanContext, topic: TopicDescription) -> tuple[str, ...]:
    """Return the warnings about a topic's consumers before its records are deleted."""
    found = await _try_find_groups(context, topic)
    if found is UNKNOWN:
        return tuple(consumer_warnings(None))
    readers = await with_recent_commits(context.admin, topic.name, found.readers)
    return (*consumer_warnings(readers), *found.warnings)


async def read_unread_warnings(
    context: PlanContext, topic: TopicDescription, deleted: Mapping[int, range]
) -> tuple[str, ...]:
    """Name the groups that have yet to read some of the `deleted` offsets, those that lose the most first."""
    found = await _try_find_groups(context, topic)
    if found is UNKNOWN:
        return tuple(consumer_warnings(None))
    unread = Counter({reader.group: _count_unread(reader, deleted) for reader in found.readers})
    groups = [f"{name} (up to {counted(count, 'record')})" for name, count in unread.most_common() if count]
    if not groups:
        return found.warnings
    return (f"Groups that will lose unread records: {first_few(groups, _MAX_NAMED_GROUPS)}.", *found.warnings)


def _count_unread(reader: ReadingGroup, deleted: Mapping[int, range]) -> int:
    return sum(
        max(0, offsets.stop - max(offsets.start, reader.offsets[index]))
        for index, offsets in deleted.items()
        if index in reader.offsets
    )


async def _try_find_groups(context: PlanContext, topic: TopicDescription) -> _Search | Unknown:
    within_s = max(BEST_EFFORT_TIMEOUT_S, _TIMEOUT_SHARE * context.target.timeout_s)
    return await best_effort(_search_before_deletion(context.admin, topic), within_s=within_s)


def consumer_warnings(readers: Sequence[ReadingGroup] | None) -> Iterator[str]:
    """Yield warnings that name the groups that are active or have lag. `readers` is None if they are unknown."""
    if readers is None:
        yield (
            "Cannot determine which groups are consuming this topic: a broker did not respond, or a coordinator "
            "is offline."
        )
        return
    if active := [_describe_group(reader) for reader in readers if reader.is_active]:
        yield f"This topic is being consumed by {first_few(active, _MAX_NAMED_GROUPS)}."
    stopped = sorted((one for one in readers if not one.is_active), key=lambda one: -(one.lag or 0))
    if behind := [f"{one.group} (lag {one.lag:,})" for one in stopped if one.lag]:
        subject = "Other groups" if active else "Groups"
        yield f"{subject} that will lose unread records: {first_few(behind, _MAX_NAMED_GROUPS)}."
    if unmeasured := [f"{one.group} (lag unknown)" for one in stopped if one.lag is None]:
        yield f"Groups that may lose unread records: {first_few(unmeasured, _MAX_NAMED_GROUPS)}."
    if unknown := [reader.group for reader in readers if reader.commit_age_s is UNKNOWN]:
        yield unknown_commits_text(first_few(unknown, _MAX_NAMED_GROUPS))


def _describe_group(reader: ReadingGroup) -> str:
    """Return a group's name with its member count and lag."""
    lag = "" if reader.lag is None else f", lag {reader.lag:,}"
    if isinstance(reader.commit_age_s, float):
        return f"{reader.group} (no members, but {format_commit_age(reader.commit_age_s)}{lag})"
    return f"{reader.group} ({counted(reader.members, 'member')}{lag})"


async def _read_groups_on_broker(
    link: Link, broker: int, topic: TopicDescription
) -> tuple[dict[str, GroupReport], str | None]:
    """Return one coordinator's groups that consume the topic, by name, and the reason if any were not checked."""
    groups = await list_groups(link, broker)
    indexes = [partition.index for partition in topic.partitions]
    found: list[GroupListing] = []
    gap: str | None = None
    for batch in batches(groups, GROUPS_PER_REQUEST):
        names, reason = await find_topic_consumers(link, batch, topic.name, indexes)
        gap = gap or reason
        found += [group for group in batch if group.name in names]
    found.sort(key=lambda group: group.state in EMPTY_STATES)
    reports = await read_groups(link, found[:_MAX_DESCRIBED_GROUPS])
    gap = gap or next(
        (one.reason for one in reports.values() if one.offsets is None or one.seen is None), None
    )
    if not gap and len(found) > _MAX_DESCRIBED_GROUPS:
        gap = (
            f"broker {broker} coordinates {len(found):,} groups that consume {topic.name}, "
            f"and ktui checks only {_MAX_DESCRIBED_GROUPS}"
        )
    return reports, gap


def _summarize_group(
    name: str, group: GroupReport, topic: TopicDescription, ranges: Mapping[int, OffsetRange]
) -> ReadingGroup:
    """Count a group's members and total lag on one topic."""
    members = group.seen.members if group.seen is not None else ()
    reading = sum(member.assigned is None or _is_assigned_to(member, topic) for member in members)
    offsets = {
        index: committed
        for (topic_name, index), committed in (group.offsets or {}).items()
        if topic_name == topic.name
    }
    is_known = bool(offsets) and all(
        index in ranges and not committed.is_beyond(ranges[index].end) for index, committed in offsets.items()
    )
    lags = (
        committed.lag(ranges[index].end, ranges[index].first)
        for index, committed in offsets.items()
        if is_known
    )
    positions = {index: committed.offset for index, committed in offsets.items()}
    return ReadingGroup(name, reading, sum(lags) if is_known else None, offsets=positions)


def _is_assigned_to(member: Member, topic: TopicDescription) -> bool:
    """Return whether the member is assigned an existing partition of the topic.

    A Kafka Streams task may have a number for which this topic has no partition.
    """
    return any(index < len(topic.partitions) for index in (member.assigned or {}).get(topic.name, ()))
