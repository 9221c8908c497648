"""Computes a group's past lag and the periods in which it was behind."""

import asyncio
import time
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import pairwise
from statistics import median
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.gate.activity import current_activity
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.log_reader import read_group_log
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.past_ends import PastEnds
from ktui.adapters.groups.log_offsets import group_by_leader
from ktui.adapters.groups.model import CLOCK_SKEW_S, NORMAL_TIME_LAG_S, PartitionOffset
from ktui.adapters.groups.unread import read_first_records
from ktui.frozen import frozen

MAX_POINTS: Final = 60
_MIN_POINTS: Final = 3
MAX_LOOKUPS: Final = 12_000
"""The budget of offset lookups (partitions times timestamps) for the points. Every group gets at least three points.
"""
MAX_SEARCH_LOOKUPS: Final = 12_000
"""The budget of offset lookups for searching between the points."""
GRACE_MS: Final = 60_000
"""A group is behind if records of this age are uncommitted. The limit is extended if commits are rare."""
_COMMITS_MISSED: Final = 3
"""The number of usual commit intervals that a record may wait, so that rare commits do not look like lag."""
_FIRST_STEP_MS: Final = 300_000
"""The first step of the backward search. Each further step is twice as long."""
_BISECTION_STEPS: Final = 6
"""The number of bisection steps for locating a transition between two points."""
_MAX_REFINED_PERIODS: Final = 3
MAX_CONSECUTIVE_MARKERS: Final = 20
"""The most transaction markers that are expected in a row. A larger lag is assumed to include records."""
_MAX_RECORD_LOOKUPS: Final = 500
_RESPONSE_TIMEOUT_S: Final = 5.0


class LagPoint(NamedTuple):
    """A group's lag at one point in time."""

    at_ms: int
    lags: Mapping[TopicPartition, int]
    """The lag by partition, omitting partitions with unknown lag or without a commit."""
    is_behind: bool

    @property
    def lag(self) -> int | None:
        """Return the total lag of all partitions, or None if unknown."""
        return sum(self.lags.values()) if self.lags else None


class LagPeriod(NamedTuple):
    """A period in which the group did not keep up."""

    began_ms: int
    """The write time of the first record that was not consumed in time."""
    ended_ms: int | None
    """The time when the group caught up, or None if it is still behind."""
    peak: LagPoint
    was_so_before: bool
    """Whether the period began before the available history."""


@frozen(eq=False)
class GroupHistory:
    """A group's logged commits and generations, with the lag computed from them."""

    past: GroupLog
    since_ms: int
    """The start of the history, which is never earlier than the complete part of the log."""
    points: tuple[LagPoint, ...] = ()
    """Roughly evenly spaced lag samples from the first commit until now."""
    behind: tuple[LagPeriod, ...] = ()
    errors: tuple[str, ...] = ()
    """The reasons why the lag of some partitions is unknown."""
    doubts: tuple[str, ...] = ()
    """The reasons why an empty `behind` does not prove that the group keeps up."""
    failures: tuple[str, ...] = ()
    """The `errors` that are not due to a missing permission."""


async def read_history(
    pool: BrokerPool, topics: TopicMap, group: str, since_ms: int, *, grace_ms: int = GRACE_MS
) -> GroupHistory:
    """Read a group's history and lag from `since_ms` on, or from where its commit log is complete if that is later."""
    names = {topic.id: topic.name for topic in topics if topic.id is not None}
    return await compute_history(
        pool, topics, await read_group_log(pool, group, names), since_ms, grace_ms=grace_ms
    )


async def compute_history(
    pool: BrokerPool, topics: TopicMap, past: GroupLog, since_ms: int, *, grace_ms: int = GRACE_MS
) -> GroupHistory:
    """Compute the lag history for commits that have already been read."""
    since_ms = max(since_ms, past.whole_from or 0)
    if past.whole_from is None or not past.commits:
        return GroupHistory(past, since_ms)
    first = max(since_ms, min(commits[0].at_ms for commits in past.commits.values()))
    lags = _LagCalculator(past, PastEnds(pool, topics, past.commits), NextRecords(pool, topics), grace_ms)
    points = await lags.points_at(_sample_times(first, past))
    lags.lookup_limit = lags.ends.lookups + MAX_SEARCH_LOOKUPS
    periods = await _find_lag_periods(lags, points)
    newest, doubts = await _check_newest(lags, past, points[-1])
    if uncommitted := await lags.ends.may_have_records(_without_commit(past, topics)):
        doubts.append(
            f"the lag leaves out {counted(len(uncommitted), 'partition')} without a committed offset"
        )
    if past.read_at - first < grace_ms:
        seconds = max(0, past.read_at - first) // 1000
        doubts.append(
            f"only {seconds}s of history is available, and at least {grace_ms // 1000}s is required"
        )
    errors = (*lags.ends.errors, *_hidden_topic_errors(past, topics))
    return GroupHistory(
        past, since_ms, (*points[:-1], newest), periods, errors, tuple(doubts), tuple(lags.ends.errors)
    )


def _without_commit(past: GroupLog, topics: TopicMap) -> list[TopicPartition]:
    committed = {key for key, commits in past.commits.items() if commits[-1].offset is not None}
    read = filter(None, map(topics.get, {name for name, _ in committed}))
    return sorted(
        {(topic.name, index) for topic in read for index in range(topic.partition_count)} - committed
    )


async def _check_newest(lags: _LagCalculator, past: GroupLog, point: LagPoint) -> tuple[LagPoint, list[str]]:
    """Check the newest point against the real log offsets.

    Return the corrected point, and caveats about what a lookup by timestamp may have missed.
    """
    ends = lags.ends
    committed = {
        key: offset for key, commits in past.commits.items() if (offset := commits[-1].offset) is not None
    }
    last = {key: end for key in committed if (end := ends.last(key)) is not None}
    # A lookup by time stops at the first record that is dated in the future, and hides all that follow it.
    future_ms = max(past.read_at, round(1000 * time.time())) + round(1000 * CLOCK_SKEW_S)
    await ends.fetch([future_ms], {key for key in last if ends.at(point.at_ms).get(key, -1) < last[key]})
    ahead = {key for key, end in ends.at(future_ms).items() if end < last[key]}
    real = {key: max(0, last[key] - max(committed[key], ends.first(key))) for key in ahead}
    recent_ms = min(lags.grace_ms, round(1000 * NORMAL_TIME_LAG_S))
    lagging = {key for key, lag in point.lags.items() if lag}
    doubts = {
        "the end offsets of some partitions are unknown": len(last) < len(committed),
        "records have timestamps in the future, so the past lag is unknown": bool(ahead),
        "records were deleted before they were read": any(committed[key] < ends.first(key) for key in last),
        "a committed offset is beyond the end of its partition": any(committed[k] > last[k] for k in last),
        f"records older than {recent_ms // 1000}s are not committed yet": not point.is_behind
        and await lags.is_behind(point.at_ms, lagging, recent_ms),
    }
    return point._replace(lags={**point.lags, **real}), [doubt for doubt, holds in doubts.items() if holds]


async def behind_since(pool: BrokerPool, topics: TopicMap, past: GroupLog) -> float | None:
    """Return when the group's current period of lag began, in seconds since the epoch.

    This gives the same time as the full history, with fewer requests. Returns None if the group keeps up or
    fell behind before the known history.
    """
    if past.whole_from is None or not past.commits:
        return None
    consumed = filter(None, map(topics.get, {name for name, _ in past.commits}))
    if current_activity() is not None and any(topic.settings.is_tiered for topic in consumed):
        return None  # Lookups by time and fetches at old commits would read tiered storage unasked.
    lags = _LagCalculator(past, PastEnds(pool, topics, past.commits), NextRecords(pool, topics), GRACE_MS)
    await lags.points_at([past.read_at])
    lagging = lags.lagging_at(past.read_at)
    lags.lookup_limit = MAX_SEARCH_LOOKUPS
    first = max((past.whole_from, *(past.commits[key][0].at_ms for key in lagging)))
    after = past.read_at
    step = _FIRST_STEP_MS
    while lagging and after > first and lags.ends.lookups < lags.lookup_limit:
        before = max(first, after - step)
        if not await lags.is_behind(before, lagging):
            return (
                await _find_transition(lags, lagging, before, after, _BISECTION_STEPS) - lags.grace_ms
            ) / 1000
        after = before
        step = 2 * step
    return None


def _hidden_topic_errors(past: GroupLog, topics: TopicMap) -> list[str]:
    """Return an error message for each topic that has committed offsets but is missing from the metadata.

    Deleting a topic deletes its offsets, so such a topic exists and is hidden by ACLs.
    """
    read = {name for (name, _), commits in past.commits.items() if commits[-1].offset is not None}
    return [
        f"the lag on {name} is unknown: needs Describe on topic {name}"
        for name in sorted(read)
        if topics.get(name) is None
    ]


def _sample_times(first: int, past: GroupLog) -> list[int]:
    """Return roughly evenly spaced times at which to compute the lag.

    Each is moved back to the preceding commit, where the lag does not depend on the commit interval.
    """
    count = max(_MIN_POINTS, min(MAX_POINTS, MAX_LOOKUPS // (2 * len(past.commits))))
    even = [first + (past.read_at - first) * number // (count - 1) for number in range(count)]
    snapped = {even[0], even[-1]}
    for before, at_ms in pairwise(even[:-1]):
        indexes = ((commits.times, bisect_right(commits.times, at_ms)) for commits in past.commits.values())
        latest = max((times[index - 1] for times, index in indexes if index), default=before)
        snapped.add(latest if latest > before else at_ms)
    return sorted(snapped)


class _LagCalculator:
    """A calculator of a group's lag at any past time, from its commits and the partitions' end offsets."""

    def __init__(self, past: GroupLog, ends: PastEnds, next_records: NextRecords, grace_ms: int) -> None:
        self.ends = ends
        self.grace_ms = max(grace_ms, _COMMITS_MISSED * usual_pause(past.commits.values()))
        self._commits = past.commits
        self._now_ms = past.read_at
        self._next_records = next_records
        self.lookup_limit = 0

    async def points_at(self, timestamps: Sequence[int]) -> tuple[LagPoint, ...]:
        """Fetch the offsets needed for these times, and return the lag at each."""
        await self.ends.fetch([at - early for at in timestamps for early in (0, self.grace_ms)])
        positions: list[PartitionOffset] = []
        for at_ms in timestamps:
            positions += _marker_candidates(self._positions_at(at_ms), self.ends.at(at_ms))
            await asyncio.sleep(0)
        await self._next_records.fetch(positions)
        points = []
        for at_ms in timestamps:
            points.append(self._build_point(at_ms))
            await asyncio.sleep(0)
        return tuple(points)

    def lagging_at(self, at_ms: int) -> Collection[TopicPartition]:
        """Return the partitions that were behind at a time for which the offsets have already been fetched."""
        before = self.ends.at(at_ms - self.grace_ms)
        return {
            key
            for key, offset in self._positions_at(at_ms).items()
            if self._next_records.after(PartitionOffset(*key, offset)) < before.get(key, 0)
        }

    def has_committed(self, at_ms: int, keys: Collection[TopicPartition]) -> bool:
        """Return whether all of these partitions have a known commit at or before the given time."""
        return all(self._commits[key][0].at_ms <= at_ms for key in keys)

    async def is_behind(
        self, at_ms: int, keys: Collection[TopicPartition], grace_ms: int | None = None
    ) -> bool:
        """Return whether any of these partitions had uncommitted records older than the grace period at the
        given time.
        """
        early = at_ms - (self.grace_ms if grace_ms is None else grace_ms)
        await self.ends.fetch([early], keys)
        before = self.ends.at(early)
        known = {key: self._committed_at(key, at_ms) for key in before.keys() & keys}
        positions = {key: offset for key, offset in known.items() if offset is not None}
        await self._next_records.fetch(_marker_candidates(positions, before))
        return any(
            self._next_records.after(PartitionOffset(*key, offset)) < before[key]
            for key, offset in positions.items()
        )

    def _build_point(self, at_ms: int) -> LagPoint:
        """Build the `LagPoint` for a time whose offsets have already been fetched."""
        ends = self.ends.at(at_ms)
        before = self.ends.at(at_ms - self.grace_ms)
        positions = self._positions_at(at_ms)
        unread = {
            key: self._next_records.after(PartitionOffset(*key, offset)) for key, offset in positions.items()
        }
        return LagPoint(
            at_ms,
            {
                key: max(0, ends[key] - offset) if unread[key] < ends[key] else 0
                for key, offset in positions.items()
            },
            any(offset < before.get(key, 0) for key, offset in unread.items()),
        )

    def _positions_at(self, at_ms: int) -> Mapping[TopicPartition, int]:
        """Return the group's position in each partition at the given time.

        Deleted records are excluded from the current lag only, because the time of their deletion is unknown.
        """
        committed = {key: self._committed_at(key, at_ms) for key in self.ends.at(at_ms)}
        is_now = at_ms == self._now_ms
        return {
            key: max(offset, self.ends.first(key)) if is_now else offset
            for key, offset in committed.items()
            if offset is not None
        }

    def _committed_at(self, key: TopicPartition, at_ms: int) -> int | None:
        """Return the partition's committed offset at the given time, or None if it had none."""
        commits = self._commits[key]
        index = bisect_right(commits.times, at_ms)
        return commits[index - 1].offset if index else None


def usual_pause(commits: Iterable[Commits]) -> int:
    """Return the median milliseconds between commits of the partition with the most commits, or 0 if unknown."""
    times = max(commits, key=len).times
    pauses = [after - before for before, after in pairwise(times)]
    return round(median(pauses)) if pauses else 0


async def _find_lag_periods(lags: _LagCalculator, points: Sequence[LagPoint]) -> tuple[LagPeriod, ...]:
    """Return the periods in which the group was behind, refining the boundaries of the newest ones by bisection."""
    found: list[tuple[int, int]] = []
    for number, point in enumerate(points):
        if point.is_behind:
            first = found.pop()[0] if found and found[-1][1] == number - 1 else number
            found.append((first, number))
    periods = []
    for rank, (first, last) in enumerate(reversed(found)):
        steps = _BISECTION_STEPS if rank < _MAX_REFINED_PERIODS else 0
        began = ended = None
        is_seen = False
        if first:
            lagging = lags.lagging_at(points[first].at_ms)
            is_seen = lags.has_committed(points[first - 1].at_ms, lagging)
            began = await _find_transition(lags, lagging, points[first - 1].at_ms, points[first].at_ms, steps)
        if last + 1 < len(points):
            lagging = lags.lagging_at(points[last].at_ms)
            ended = await _find_transition(lags, lagging, points[last].at_ms, points[last + 1].at_ms, steps)
        peak = max(points[first : last + 1], key=lambda point: point.lag or 0)
        periods.append(
            LagPeriod(
                (points[first].at_ms if began is None else began) - lags.grace_ms,
                ended,
                peak,
                was_so_before=not is_seen,
            )
        )
    return tuple(reversed(periods))


def _marker_candidates(
    positions: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int]
) -> list[PartitionOffset]:
    """Return the positions whose lag is small enough to consist only of transaction markers."""
    return [
        PartitionOffset(*key, offset)
        for key, offset in positions.items()
        if 0 < ends[key] - offset <= MAX_CONSECUTIVE_MARKERS
    ]


async def _find_transition(
    lags: _LagCalculator, lagging: Collection[TopicPartition], before: int, after: int, steps: int
) -> int:
    """Bisect between the times `before` and `after` to find when the partitions fell behind or caught up."""
    wanted = await lags.is_behind(after, lagging)
    for _ in range(steps):
        if lags.ends.lookups + len(lagging) > lags.lookup_limit:
            break
        middle = (before + after) // 2
        if await lags.is_behind(middle, lagging) == wanted:
            after = middle
        else:
            before = middle
    return after


# A transaction marker occupies an offset but is not lag, so the next real record is looked up.
class NextRecords:
    """A cache of the offset of the first real record at or after given positions.

    Each position is fetched once. If that fails, every offset counts as a record.
    """

    def __init__(self, pool: BrokerPool, topics: TopicMap) -> None:
        self._pool = pool
        self._topics = topics
        self._found: dict[PartitionOffset, int | None] = {}

    async def fetch(self, places: Iterable[PartitionOffset]) -> None:
        """Fetch and cache the first record at or after each new position, up to a total limit."""
        new = sorted({*places} - self._found.keys())[: _MAX_RECORD_LOOKUPS - len(self._found)]
        self._found |= dict.fromkeys(new)
        by_part: defaultdict[TopicPartition, list[PartitionOffset]] = defaultdict(list)
        for position in new:
            by_part[position.topic, position.partition].append(position)
        leaders = group_by_leader(self._topics, by_part)
        await asyncio.gather(
            *(
                self._fetch_from_leader(
                    [p for name, indexes in parts.items() for i in indexes for p in by_part[name, i]]
                )
                for parts in leaders.values()
            )
        )

    async def _fetch_from_leader(self, positions: Iterable[PartitionOffset]) -> None:
        """Fetch and cache the first records at one leader's positions, ignoring errors."""
        try:
            found = await read_first_records(
                KafkaClient(self._pool, timeout_s=_RESPONSE_TIMEOUT_S), self._topics, positions
            )
        except AdapterError:
            return
        self._found |= {position: record.offset for position, record in found.items()}

    def after(self, place: PartitionOffset) -> int:
        """Return the offset of the first record at or after the position, or the position's own offset if not
        fetched.
        """
        return self._found.get(place) or place.offset
