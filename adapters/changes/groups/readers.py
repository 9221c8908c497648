"""Warns about a topic's users before a destructive change, with the members and lag of its consumer groups."""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import partial
from typing import Final

from ktui.adapters.changes.groups.recent_commits import (
    format_commit_age,
    read_commit_age,
    unknown_commits_text,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.changes.topics.offset_ranges import fetch_offset_ranges
from ktui.adapters.changes.user_sources import group_scans
from ktui.adapters.changes.user_warnings import (
    record_deletion_warnings,
    search_users,
    topic_deletion_warnings,
)
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted, first_few, plural
from ktui.adapters.groups.model import Member
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.uncommitted import may_hold_records
from ktui.adapters.topics.users.groups import GroupScan, SharedGroupScan
from ktui.adapters.topics.users.model import Check
from ktui.adapters.topics.users.search import UserSearch
from ktui.frozen import frozen

CONSUMED_BY: Final = "This topic is being consumed by"
CONSUMERS_UNKNOWN: Final = "Cannot determine which groups are consuming this topic"
_HIDDEN_GROUPS: Final = (
    "ACLs may hide groups that use this topic. Listing all groups needs Describe on Cluster."
)
_MAX_NAMED_GROUPS: Final = 3
_MAX_COMMIT_LOGS: Final = 20
"""The maximum number of empty groups whose recent commits are read. Those with the least lag come first."""
type _TopicUse = tuple[tuple[str, ...], Preconditions]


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
    has_uncommitted: bool = field(default=False, compare=False)
    """Whether a partition that may hold records has no offset, which makes `lag` a lower bound."""

    @property
    def is_active(self) -> bool:
        return bool(self.members) or isinstance(self.commit_age_s, float)


@frozen
class _Search:
    """The groups found on a topic."""

    readers: tuple[ReadingGroup, ...]
    gap: str | None
    """The reason why there may be others, or None if every group was checked."""
    may_miss_coordinators: bool

    @property
    def is_inconclusive(self) -> bool:
        """Whether no group is active while some groups may be offline."""
        return self.may_miss_coordinators and not any(reader.members for reader in self.readers)

    @property
    def warnings(self) -> tuple[str, ...]:
        return (f"Some consumer groups could not be checked: {self.gap.rstrip('.')}.",) if self.gap else ()


async def find_consuming_groups(
    admin: BrokerAdmin,
    topic: TopicDescription,
    *,
    needs_all: bool = False,
    shared: SharedGroupScan | None = None,
) -> tuple[ReadingGroup, ...]:
    """Return the groups that consume the topic, those with the most members first.

    Raises AdapterError if a broker does not respond or, with `needs_all`, if some groups may be offline.
    """
    found = await _search(admin, topic, shared)
    if needs_all and found.may_miss_coordinators:
        raise AdapterError(str(found.gap))
    return found.readers


async def read_consumers(
    context: PlanContext, topic: TopicDescription
) -> tuple[tuple[ReadingGroup, ...] | None, tuple[str, ...]]:
    """Return the groups that consume the topic, or None if they are unknown, and a warning if there may be others."""
    found = await best_effort(_search(context.admin, topic), within_s=context.target.timeout_s)
    if found is UNKNOWN:
        return None, ()
    return (None if found.gap and not found.readers else found.readers), found.warnings


async def _search(
    admin: BrokerAdmin, topic: TopicDescription, shared: SharedGroupScan | None = None
) -> _Search:
    """Scan all coordinators for the topic's groups. Raises AdapterError if one does not respond."""
    scan = GroupScan(admin.client, {topic.name: range(len(topic.partitions))})
    scan.shared = shared
    await scan.run(list((await admin.identity()).brokers))
    for error in scan.errors.values():
        raise error
    return _summarize_scan(scan, topic, await fetch_offset_ranges(admin, topic))


def _summarize_scan(scan: GroupScan, topic: TopicDescription, ranges: Mapping[int, OffsetRange]) -> _Search:
    readers = [_summarize_group(name, group, topic, ranges) for name, group in scan.reports.items()]
    readers.sort(key=lambda reader: (-reader.members, reader.group))
    return _Search(tuple(readers), scan.uncovered or scan.omission, scan.uncovered is not None)


async def with_recent_commits(
    admin: BrokerAdmin, topic: str, readers: Sequence[ReadingGroup]
) -> tuple[ReadingGroup, ...]:
    """Return the groups with `commit_age_s` filled in for those that have no members on the topic."""
    empty = sorted((one for one in readers if not one.members), key=lambda one: one.lag or 0)
    names = [reader.group for reader in empty[:_MAX_COMMIT_LOGS]]
    ages = await asyncio.gather(*(read_commit_age(admin, name, (topic,)) for name in names))
    by_name = dict(zip(names, ages, strict=True))
    return tuple(
        one if one.members else replace(one, commit_age_s=by_name.get(one.group, UNKNOWN)) for one in readers
    )


async def read_topic_use(context: PlanContext, topic: TopicDescription) -> _TopicUse:
    """Return the warnings about a topic's users. If it has no active consumer, require that it gains none."""
    search, ranges, found, gaps = await _find_users(context, topic, Check)
    seen = {one.group: one for one in await with_recent_commits(context.admin, topic.name, found)}
    has_all_ranges = ranges is not None and len(ranges) == len(topic.partitions)
    readers = tuple(_without_synced_commits(reader, topic.name, search) for reader in seen.values())
    users = topic_deletion_warnings(search.result(topic.name), ranges if has_all_ranges else None)

    def has_started(now: ReadingGroup) -> bool:
        if now.members or (old := seen.get(now.group)) is None:
            return True
        # Commits that were already arriving are MirrorMaker's, and would refuse every new plan too.
        return old.commit_age_s is None and not now.offsets.items() <= old.offsets.items()

    checks = () if any(one.is_active for one in readers) else _no_new("consumers", topic, search, has_started)
    return (*users, *gaps, *consumer_warnings(readers)), checks


def _no_new(
    what: str, topic: TopicDescription, search: UserSearch, is_new: Callable[[ReadingGroup], bool]
) -> Preconditions:
    """Require that no group is new to the user, unless the plan has warned that it may have missed some."""

    def check(readers: Sequence[ReadingGroup]) -> None:
        if groups := [reader.group for reader in readers if is_new(reader)]:
            named = f"{plural(len(groups), 'group')} {first_few(groups, _MAX_NAMED_GROUPS)}"
            raise outdated_plan_error(f"{topic.name} has gained {what} ({named})")

    read = partial(find_consuming_groups, topic=topic, needs_all=True, shared=group_scans().for_checks)
    fact: Precondition[Sequence[ReadingGroup]] = Precondition(
        "consumers", (), read, check, is_advisory=True, guards_records=True
    )
    return () if search.groups.errors or search.groups.uncovered else (fact,)


def _without_synced_commits(reader: ReadingGroup, topic: str, search: UserSearch) -> ReadingGroup:
    """Ignore the recent commits of a standby group, which MirrorMaker makes and which prove no consumer."""
    checkpoints = None if reader.members else search.mirrors.checkpoints_of(reader.group, (topic,))
    committed = {(topic, index): offset for index, offset in reader.offsets.items()}
    return replace(reader, commit_age_s=None) if checkpoints and checkpoints.explain(committed) else reader


async def read_record_use(
    context: PlanContext, topic: TopicDescription, deleted: Mapping[int, range]
) -> _TopicUse:
    """Name the users that need some of the `deleted` offsets, and require that no other group comes to need them."""
    search, ranges, found, gaps = await _find_users(context, topic, set(Check) - {Check.SCHEMA_REGISTRY})
    unread = Counter({reader.group: _count_unread(reader, deleted) for reader in found})
    groups = [f"{name} (up to {counted(count, 'record')})" for name, count in unread.most_common() if count]
    losses = (
        (f"Groups that will lose unread records: {first_few(groups, _MAX_NAMED_GROUPS)}.",) if groups else ()
    )
    users = record_deletion_warnings(search.result(topic.name), deleted, ranges)
    warned = {one.group for one in found if unread[one.group] or deleted.keys() - one.offsets.keys()}

    def is_new(now: ReadingGroup) -> bool:
        return now.group not in warned and _count_unread(now, deleted) > 0

    checks = _no_new("consumers that have not read these records", topic, search, is_new)
    return (*users, *losses, *_uncommitted_warnings(found, deleted), *gaps), checks


def _uncommitted_warnings(readers: Iterable[ReadingGroup], deleted: Mapping[int, range]) -> Iterator[str]:
    """Name the groups whose position is unknown in a partition that loses records."""
    affected = {index for index, offsets in deleted.items() if offsets}
    if names := [reader.group for reader in readers if not affected.issubset(reader.offsets)]:
        yield (
            "Groups that may lose unread records in partitions without a committed offset: "
            f"{first_few(names, _MAX_NAMED_GROUPS)}."
        )


def _count_unread(reader: ReadingGroup, deleted: Mapping[int, range]) -> int:
    return sum(
        max(0, offsets.stop - max(offsets.start, reader.offsets[index]))
        for index, offsets in deleted.items()
        if index in reader.offsets
    )


async def _find_users(
    context: PlanContext, topic: TopicDescription, checks: Iterable[Check]
) -> tuple[UserSearch, Mapping[int, OffsetRange] | None, tuple[ReadingGroup, ...], tuple[str, ...]]:
    """Return a finished search, the topic's offsets if known, its groups, and warnings if there may be more groups."""
    search = await search_users(context, topic, checks)
    # The offsets come last, so that no commit or offset sync looks beyond the end.
    ranges = unknown_to_none(await best_effort(fetch_offset_ranges(context.admin, topic)))
    found = _summarize_scan(search.groups, topic, ranges or {})
    if search.groups.errors or found.is_inconclusive:
        return search, ranges, found.readers, tuple(consumer_warnings(None))
    if any(gap.check is Check.GROUPS and gap.is_permanent for gap in search.gaps()):
        return search, ranges, found.readers, (*found.warnings, _HIDDEN_GROUPS)
    return search, ranges, found.readers, found.warnings


def consumer_warnings(readers: Sequence[ReadingGroup] | None) -> Iterator[str]:
    """Yield warnings that name the groups that are active or have lag. `readers` is None if they are unknown."""
    if readers is None:
        yield f"{CONSUMERS_UNKNOWN}: a broker did not respond, or a coordinator is offline or loading."
        return
    active = [reader for reader in readers if reader.is_active]
    if consuming := [_describe_group(reader) for reader in active if reader.members]:
        yield f"{CONSUMED_BY} {first_few(consuming, _MAX_NAMED_GROUPS)}."
    if committing := [_describe_group(reader) for reader in active if not reader.members]:
        yield f"Groups without members that may still be consuming: {first_few(committing, _MAX_NAMED_GROUPS)}."
    stopped = sorted((one for one in readers if not one.is_active), key=lambda one: -(one.lag or 0))
    if lagging := [f"{one.group} (lag {_format_lag(one)})" for one in stopped if one.lag]:
        subject = "Other groups" if active else "Groups"
        yield f"{subject} that will lose unread records: {first_few(lagging, _MAX_NAMED_GROUPS)}."
    doubtful = (one for one in stopped if one.lag is None or (one.has_uncommitted and not one.lag))
    if unmeasured := [f"{one.group} (lag unknown)" for one in doubtful]:
        yield f"Groups that may lose unread records: {first_few(unmeasured, _MAX_NAMED_GROUPS)}."
    if unknown := [reader.group for reader in readers if reader.commit_age_s is UNKNOWN]:
        yield unknown_commits_text(first_few(unknown, _MAX_NAMED_GROUPS))


def _format_lag(reader: ReadingGroup) -> str:
    return f"{'≥' if reader.has_uncommitted else ''}{reader.lag:,}"


def _describe_group(reader: ReadingGroup) -> str:
    """Return a group's name with its lag, and its member count or recent commit."""
    lag = "" if reader.lag is None else f", lag {_format_lag(reader)}"
    if isinstance(reader.commit_age_s, float):
        return f"{reader.group} ({format_commit_age(reader.commit_age_s)}{lag})"
    return f"{reader.group} ({counted(reader.members, 'member')}{lag})"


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
    has_uncommitted = any(
        index not in ranges or may_hold_records(ranges[index].first, ranges[index].end)
        for index in range(len(topic.partitions))
        if index not in offsets
    )
    lag = sum(lags) if is_known else None
    return ReadingGroup(name, reading, lag, offsets=positions, has_uncommitted=has_uncommitted)


def _is_assigned_to(member: Member, topic: TopicDescription) -> bool:
    """Return whether the member is assigned an existing partition of the topic.

    A Kafka Streams task may have a number for which this topic has no partition.
    """
    return any(index < len(topic.partitions) for index in (member.assigned or {}).get(topic.name, ()))
