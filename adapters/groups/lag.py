"""Computes the recent lag trend of a partition and its status, following Burrow's rules.

Burrow (`core/internal/evaluator/caching.go`) evaluates commits and their timestamps. OffsetFetch returns no
timestamps, so a commit is only visible as a changed offset, and a consumer that repeats the same offset looks
like one that commits nothing. The two are distinguished by whether the partition is assigned to a member. A
partition that is only a few seconds behind is healthy whatever its lag does, because that is the time between
two commits.
"""

import time
from array import array
from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from math import inf
from operator import gt, itemgetter
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, StepTimer, step_chunks
from ktui.adapters.groups.activity.progress import Interruptions, Progress
from ktui.adapters.groups.health import FAR_BEHIND_S, adjust_status
from ktui.adapters.groups.model import (
    CLOCK_SKEW_S,
    NO_THROUGHPUT,
    NORMAL_TIME_LAG_S,
    Committed,
    GroupPartition,
    GroupThroughput,
    LagStatus,
    Member,
)
from ktui.adapters.groups.off_by_one import was_at_end
from ktui.adapters.groups.ranges import OffsetRangeCache, WriteTimeEstimate
from ktui.adapters.groups.record_search import POSTPONED, FirstRecord

WINDOW_S: Final = 60.0
"""The length of the evaluation window."""
MIN_WINDOW_S: Final = 20.0
"""The shortest observation that allows a status to be evaluated."""
MIN_TREND_WINDOW_S: Final = 0.5
REFETCH_INTERVAL_S: Final = 30.0
"""The interval between fetches of the first unread record while a group makes progress. Each can cost a batch."""
_OUTDATED_S: Final = 3 * REFETCH_INTERVAL_S
"""How long a fetched record stays in use while the next fetch is postponed."""
PRECISE_S: Final = 10.0
"""The uncertainty up to which an estimated write time is always precise enough."""
PRECISE_SHARE: Final = 0.1
"""The acceptable uncertainty of an estimated write time, as a fraction of the record's age."""
_OFF_BY_ONE_FOLLOW_S: Final = 30.0
"""An off-by-one consumer commits a new record within this time. A stuck one that is skipped takes longer."""
_UNKNOWN: Final = -1


class Sample(NamedTuple):
    """One measurement of a partition's offsets and lag. `at` is a `time.monotonic()` value."""

    at: float
    committed: int
    end: int
    lag: int
    start: int | None = None
    """The log start offset, or None if unknown."""


class Samples(NamedTuple):
    """The lag samples of one partition, oldest first.

    They are stored by column, because thousands of partitions are evaluated frequently.
    """

    ats: Sequence[int]
    """The sample times in milliseconds."""
    committed: Sequence[int]
    ends: Sequence[int]
    lags: Sequence[int]
    starts: Sequence[int]
    """The log start offsets, with `_UNKNOWN` for unknown ones."""

    @classmethod
    def of(cls, samples: Iterable[Sample]) -> Samples:
        """Convert individual samples to columns."""
        return cls(*zip(*map(_encode_sample, samples), strict=True))

    @property
    def is_beyond_end(self) -> bool:
        """Return whether the latest committed offset is beyond the end of the partition."""
        return self.committed[-1] > self.ends[-1]

    @property
    def passed_s(self) -> float:
        """Return the seconds between the first and the last sample."""
        return (self.ats[-1] - self.ats[0]) / 1000

    def since(self, at: float) -> Samples:
        """Return the samples from a time in seconds on, and the one before them."""
        first = max(0, bisect_left(self.ats, 1000 * at - 1) - 1)
        return Samples._make(column[first:] for column in self) if first else self

    def without_lag(self) -> Samples:
        """Return a copy with zero lag in the samples that have the latest offsets.

        This is for partitions in which only transaction markers remain.
        """
        newest = self.committed[-1], self.ends[-1]
        rows = zip(self.committed, self.ends, self.lags, strict=True)
        return self._replace(lags=[0 if (committed, end) == newest else lag for committed, end, lag in rows])


def _encode_sample(sample: Sample) -> tuple[int, int, int, int, int]:
    """Convert a sample to a row of integers, with its time in milliseconds."""
    at, committed, end, lag, start = sample
    return round(at * 1000), committed, end, lag, _UNKNOWN if start is None else start


_WIDTH: Final = len(Sample._fields)
_COMMITTED, _END, _LAG = range(1, _WIDTH - 1)
"""The field indexes within a sample. Subtract `_WIDTH` to address the newest sample."""
_COLUMNS: Final = itemgetter(*(slice(column, None, _WIDTH) for column in range(_WIDTH)))
_PROGRESSING: Final = frozenset({LagStatus.OK, LagStatus.WARNING})


class _FetchedRecord(NamedTuple):
    """A fetched first unread record, with its write and fetch times as `time.monotonic()` values."""

    from_offset: int
    """The earliest offset for which this is the next record."""
    record: FirstRecord
    written_at: float | None
    read_at: float


class LagSeries:
    """The lag samples of one partition of one group. It reports commits to `progress`, which outlives it.

    It stores the samples in the window, and the one before, as plain numbers, because there may be a hundred
    thousand partitions and most do not change for hours.
    """

    __slots__ = (
        "_fetch_offset",
        "_numbers",
        "_progress",
        "_read",
        "_rested_ms",
        "_seen_end",
        "_seen_ms",
        "_was_at_end",
        "_watched_at",
        "first_unread",
        "has_backlog",
        "is_late",
        "is_off_by_one",
        "share_start",
    )  # fmt: skip

    def __init__(self, progress: Progress | None = None) -> None:
        self._numbers = array("q")
        self._fetch_offset = _UNKNOWN
        self._read: _FetchedRecord | None = None
        self._seen_end = self._seen_ms = 0
        """An end offset beyond the first unread record, and when it was first seen."""
        self._progress = progress or Progress(Interruptions())
        self.has_backlog = True
        """Whether the latest commit left records that the sample before it already had."""
        self.is_late = False
        """Whether the latest time lag was too high for the time between two commits."""
        self.share_start: int | None = None
        """The latest start offset of a share group, whose samples hold its position instead."""
        self._was_at_end = False
        self._rested_ms: int | None = None
        """The time when the offset was last seen resting on the last record."""
        self.is_off_by_one = False
        """Whether the record at the committed offset is already processed."""
        self._watched_at: float | None = None
        """The observed arrival time of the requested record. Its timestamp is less reliable, as the producer sets it.
        """
        self.first_unread = _UNKNOWN
        """The offset of the first unread record, or the end offset if only transaction markers remain."""

    def add(self, sample: Sample) -> None:
        """Append a sample, update the commit timing, and drop samples that have left the window."""
        numbers = self._numbers
        row = array("q", _encode_sample(sample))
        if numbers and sample.end < numbers[_END - _WIDTH]:
            # The topic was recreated.
            del numbers[:]
            self._read = None
            self._was_at_end = False
            self._seen_end = 0
            self._progress.offset = self._progress.pause_s = None
        self._track_off_by_one(sample, row[0])
        self._track_progress(sample, row[0] / 1000)
        if row[1:] == numbers[1 - _WIDTH :] == numbers[1 - 2 * _WIDTH : -_WIDTH]:
            numbers[-_WIDTH] = row[0]
        else:
            numbers.extend(row)
        window_from = row[0] - round(WINDOW_S * 1000)
        while len(numbers) > 2 * _WIDTH and numbers[_WIDTH] <= window_from:
            del numbers[:_WIDTH]
        if numbers[1:_WIDTH] == numbers[_WIDTH + 1 : 2 * _WIDTH]:
            numbers[0] = max(numbers[0], window_from)
        self._update_first_unread()

    def share_position(self, commit: Committed, end: int) -> int:
        """Return a share group's position. Call this before adding the sample.

        The end offset is read after the lag, so the records written in between would look like progress.
        """
        before = self.share_start
        self.share_start = commit.offset
        position = commit.position(end)
        if before is None or commit.offset < before or not commit.reported_lag or end <= self.committed:
            return position
        written = max(0, end - self._numbers[_END - _WIDTH])
        has_moved = position - self.committed > (written + 1) // 2
        return position if has_moved else max(self.committed, commit.offset)

    def _track_off_by_one(self, sample: Sample, now_ms: int) -> None:
        """Update the evidence on whether commits reach the end offset. Call this before adding the sample."""
        if sample.committed == sample.end > 0:
            self._was_at_end = True
            self.is_off_by_one = False
            self._rested_ms = None
        elif self._numbers and self.share_start is None and self._is_resting_on_last_record:
            self._rested_ms = self._numbers[-_WIDTH]
        has_rested = self._rested_ms is not None and now_ms - self._rested_ms <= 1000 * _OFF_BY_ONE_FOLLOW_S
        if has_rested and self._numbers and self.committed < sample.committed == sample.end - 1:
            # It followed a new record at once, and stopped on the last one again.
            self._was_at_end = False
            self.is_off_by_one = True

    @property
    def _is_resting_on_last_record(self) -> bool:
        """Return whether exactly one readable record remains and has waited longer than a commit interval."""
        numbers = self._numbers
        read = self._read
        if read is None or not numbers[_END - _WIDTH] - 1 == read.record.offset == self.committed:
            return False
        since = min(self._seen_ms / 1000, inf if read.written_at is None else read.written_at)
        is_old = numbers[-_WIDTH] / 1000 - since >= NORMAL_TIME_LAG_S
        return is_old and self.has_unread and not (self.is_blocked_by_transaction or read.record.is_denied)

    def reaches_end(self) -> bool | None:
        """Return True if a commit has reached the end offset, False if one stopped short, or None without evidence."""
        if self._was_at_end:
            return True
        if self._read is None or not self._is_resting_on_last_record:
            return None
        if (committed_at := self._progress.committed_at) is None:
            return False if self._progress.is_whole else None
        written_at = self._read.written_at
        is_dated = written_at is not None and written_at <= self._seen_ms / 1000 + CLOCK_SKEW_S
        return was_at_end(committed_at, written_at) if written_at is not None and is_dated else None

    def _track_progress(self, sample: Sample, at: float) -> None:
        """Report a sample to the partition's history. Call this before adding the sample."""
        numbers = self._numbers
        committed = sample.committed
        end = sample.end
        if not numbers:
            self._progress.bridge_gap(at, committed)
        elif committed != self.committed:
            self.has_backlog = committed < numbers[_END - _WIDTH]
            self._progress.note_move(at)
        had_work = committed > end or (committed < end and (not numbers or self.has_unread))
        self._progress.observe(at, committed, had_work=had_work)

    def track_skips(self, sample: Sample) -> int:
        """Return the number of deleted records that a new commit has skipped. Call this before adding the sample."""
        _, committed, end, _, start = self._numbers[-_WIDTH:]
        if sample.committed < committed or sample.end < end:
            return 0
        progress = self._progress
        skipped = 0
        if (
            self.is_late
            and sample.start is not None
            and sample.start > committed
            and (jump := progress.jump(sample.at, committed, sample.committed))
        ):
            was_interrupted = progress.is_interrupted or sample.at - progress.sampled_at > 2 * WINDOW_S
            # Offsets that move in a group that has stopped were reset on purpose.
            if not progress.interruptions.is_empty if was_interrupted else self.has_backlog:
                # After an interruption, it may have raced through the records just before they were deleted.
                has_reset = not was_interrupted and jump.is_reset(sample.start, end)
                skipped = jump.skipped(sample.start if has_reset else start)
        if not skipped:
            progress.note_step(sample.committed - committed)
        return skipped

    def set_commit_pattern(self, offset: int, moved_at: float, paused_s: float | None) -> None:
        """Adopt the last commit time and the commit interval from the commit log, if `offset` is still current.

        `moved_at` is a `time.monotonic()` value.
        """
        if self._numbers and self.committed == offset:
            self._progress.learn(moved_at, paused_s)

    def part(
        self,
        key: TopicPartition,
        owner: Member | None,
        ranges: OffsetRangeCache,
        *,
        is_held: bool,
        reaches_end: bool = True,
    ) -> GroupPartition:
        """Build the `GroupPartition` for this partition, with its lag, trend and status.

        `is_held` says whether it is assigned to a member, and `reaches_end` whether the group's commits reach
        the end offset.
        """
        at, committed, end, lag, start = self._numbers[-_WIDTH:]
        known_start = None if start == _UNKNOWN else start
        if committed == end:
            # Fast path: most partitions are fully consumed. Keywords would slow down every poll.
            self.is_late = False
            elapsed_s = (at - self._numbers[0]) / 1000
            growth = -self._numbers[_LAG] / elapsed_s if elapsed_s >= MIN_TREND_WINDOW_S else None
            return GroupPartition(
                *key, end, end, owner, growth, LagStatus.OK, 0, known_start, 0, 0.0, self._throughput()
            )
        samples = Samples._make(_COLUMNS(self._numbers))
        has_unread = self.has_unread
        if lag and not has_unread and not self.is_off_by_one:
            samples = samples.without_lag()
        has_unread = has_unread and not (lag == 1 and self._may_be_marker)
        time_lag_s, is_at_least = self._time_lag(key, ranges) if has_unread else (0.0, False)
        self.is_late = (time_lag_s or 0.0) >= NORMAL_TIME_LAG_S
        stall = self._progress.stall(time_lag_s) if committed > end or has_unread else None
        status = evaluate_status(
            samples,
            is_held=is_held,
            behind_s=time_lag_s,
            waits=self.is_blocked_by_transaction,
            trend_start=self._progress.interruptions.trend_start,
        )
        status = adjust_status(status, stall, time_lag_s)
        if committed > end:
            return GroupPartition(*key, committed, end, owner, status=status, start=known_start, stall=stall)
        deleted = 0 if 0 <= start <= committed else self._count_lost(samples)
        is_doubtful = not reaches_end and committed == end - 1 and (has_unread or bool(deleted))
        return GroupPartition(
            *key, committed, end, owner, trend(samples), status, samples.lags[-1], known_start, deleted,
            time_lag_s, self._throughput(), stall=stall, is_behind_at_least=is_at_least,
            is_off_by_one=self.is_off_by_one or (None if is_doubtful else False),
        )  # fmt: skip

    def _count_lost(self, samples: Samples) -> int | None:
        """Count the lost records, except for offsets that are known to hold nothing unprocessed."""
        deleted = count_lost_records(samples)
        read = self._read
        if not deleted:
            return deleted
        if (
            read is not None
            and read.from_offset <= self.committed
            and read.record.offset >= samples.starts[-1]
        ):
            return 0  # Only transaction markers and aborted records were deleted.
        return deleted - self.is_off_by_one

    def _throughput(self) -> GroupThroughput | None:
        """Return the consume and produce rates, or None if the offset was rewound or the window is too short.

        Commits arrive every few seconds, so a shorter window may contain none.
        """
        numbers = self._numbers
        elapsed_s = (numbers[-_WIDTH] - numbers[0]) / 1000
        read = numbers[_COMMITTED - _WIDTH] - numbers[_COMMITTED]
        written = numbers[_END - _WIDTH] - numbers[_END]
        if elapsed_s < MIN_WINDOW_S or read < 0:
            return None
        return GroupThroughput(read / elapsed_s, written / elapsed_s) if written or read else NO_THROUGHPUT

    @property
    def committed(self) -> int:
        """Return the latest committed offset."""
        return self._numbers[_COMMITTED - _WIDTH]

    # The first unread record

    @property
    def has_unread(self) -> bool:
        """Return whether the partition has lag that is not known to be only transaction markers."""
        return self._numbers[_LAG - _WIDTH] > 0 and self.first_unread < self._numbers[_END - _WIDTH]

    @property
    def _may_be_marker(self) -> bool:
        """Return whether the one remaining offset may be a transaction marker, which many clients never commit.

        This cannot be checked without reading it. A group that once reached the end offset either
        skips markers or meets none.
        """
        is_denied = self._read is not None and self._read.record.is_denied
        return is_denied and self._numbers[_LAG - _WIDTH] == 1 and not self._was_at_end

    def mark_off_by_one(self) -> None:
        """Treat the record at the committed offset as processed, until a commit reaches the end."""
        self.is_off_by_one = True
        self._update_first_unread()

    def _update_first_unread(self) -> None:
        """Recompute the offset of the first unread record, and note when it was first seen to exist."""
        offset = max(self.committed + self.is_off_by_one, self._numbers[-1])
        read = self._read
        is_known = read is not None and read.from_offset <= offset <= read.record.offset
        self.first_unread = read.record.offset if read is not None and is_known else offset
        if self.first_unread >= self._seen_end:
            self._seen_end = self._numbers[_END - _WIDTH]
            self._seen_ms = self._numbers[-_WIDTH]

    def may_need_fetch(self, now: float) -> bool:
        """Return whether there is an unread record that no recent fetch covers."""
        read = self._read
        is_covered = (
            read is not None
            and read.from_offset <= self.first_unread
            and now - read.read_at < REFETCH_INTERVAL_S
        )
        return not is_covered and self.has_unread

    def next_fetch_offset(self, written: WriteTimeEstimate | None) -> int | None:
        """Choose and remember the offset to fetch for the age of the first unread record, or return None if
        none is needed.

        `written` is the write time estimated from the end offsets.
        """
        now = time.monotonic()
        offset = self.first_unread
        read = self._read
        if not self.may_need_fetch(now):
            return None
        is_known = read is not None and read.record.offset == offset and read.written_at is not None
        is_precise = written is not None and written.doubt_s <= max(
            PRECISE_S, PRECISE_SHARE * (now - written.at)
        )
        # For a stalled partition the age is not enough: there may be no record at all, or an open transaction.
        is_progressing = self._progress.sampled_at - self._progress.waiting_since < NORMAL_TIME_LAG_S
        if (is_known or (is_precise and is_progressing)) and not self.is_blocked_by_transaction:
            return None
        self._fetch_offset = offset
        self._watched_at = (
            written.at if written is not None and is_precise and not self.is_blocked_by_transaction else None
        )
        return offset

    @property
    def requested_offset(self) -> int:
        """Return the offset that `next_fetch_offset` last chose."""
        return self._fetch_offset

    def set_first_record(self, record: FirstRecord) -> None:
        """Store the record that was fetched at the requested offset."""
        if record is POSTPONED:
            self._postpone_fetch()
            return
        now = time.monotonic()
        before = self._read
        was_blocked = self.is_blocked_by_transaction
        age_s = None if record.written_ms is None else time.time() - record.written_ms / 1000
        if self._watched_at is not None and age_s is not None and record.offset == self._fetch_offset:
            age_s = now - self._watched_at
        # A fetch that continues the previous one also finds the first record from the earlier offset.
        is_continuation = before is not None and before.record.offset == self._fetch_offset
        from_offset = before.from_offset if before is not None and is_continuation else self._fetch_offset
        self._read = _FetchedRecord(from_offset, record, None if age_s is None else now - age_s, now)
        self._update_first_unread()
        if was_blocked and not self.is_blocked_by_transaction:
            self._progress.restart(self._progress.sampled_at - 1)  # The wait was not the consumer's.

    def correct_write_time(self, key: TopicPartition, ranges: OffsetRangeCache) -> None:
        """Override the fetched record's timestamp if it predates a poll at which the record did not exist."""
        if (read := self._read) is None or read.written_at is None:
            return
        observed = ranges.written(key, read.record.offset)
        if observed is not None and read.written_at < ranges.absent_at(key, read.record.offset):
            self._read = read._replace(written_at=observed.at)

    def _postpone_fetch(self) -> None:
        """Treat the record as unreadable until it is fetched. An outdated one would overstate the time lag."""
        read = self._read
        offset = self._fetch_offset
        if offset != self.first_unread:
            return
        if read is not None and read.from_offset <= offset:
            is_known = read.record.offset == offset and read.written_at is not None
            is_recent = time.monotonic() - read.read_at < _OUTDATED_S
            if is_recent or (is_known and not self.is_blocked_by_transaction):
                return
        from_offset = read.from_offset if read is not None and read.record.offset == offset else offset
        self._read = _FetchedRecord(from_offset, FirstRecord(offset, None, None), None, -inf)

    @property
    def is_blocked_by_transaction(self) -> bool:
        """Return whether an open transaction blocks `read_committed` consumers at the first unread record."""
        read = self._read
        if read is None or read.record.stable is None or read.record.offset != self.first_unread:
            return False
        return read.record.stable <= read.record.offset and self.has_unread

    def _time_lag(self, key: TopicPartition, ranges: OffsetRangeCache) -> tuple[float | None, bool]:
        """Return the age of the first unread record, None if unknown, and whether it is only a lower bound."""
        now = time.monotonic()
        offset = self.first_unread
        read = self._read if self._read is not None and self._read.from_offset <= offset else None
        seen_at = min(self._seen_ms / 1000, ranges.seen_at(key, offset))
        at = None if read is None else read.written_at
        if at is not None and at > seen_at + CLOCK_SKEW_S:
            at = None  # The record existed before its timestamp: its producer's clock is ahead.
        if at is not None and read is not None and read.record.is_denied:
            # A later record's time is only a lower bound, and none at all once the group has passed that record.
            may_precede = ranges.written(key, offset) is None and now - read.read_at < _OUTDATED_S
            seen_at = min(at, seen_at) if read.record.offset == offset or may_precede else seen_at
            at = None
        is_exact = at is not None and read is not None and read.record.offset == offset
        if not is_exact and (written := ranges.written(key, offset)) is not None:
            at = written.at
        if at is not None:
            return max(0.0, now - min(at, seen_at)), False
        # A short lower bound would pass for a group that keeps up.
        is_late = read is not None and now - seen_at >= NORMAL_TIME_LAG_S
        return (now - seen_at, True) if is_late else (None, False)


def trend(samples: Samples) -> float | None:
    """Return the lag growth in records per second, or None if the samples cover too little time."""
    passed = samples.passed_s
    return (samples.lags[-1] - samples.lags[0]) / passed if passed >= MIN_TREND_WINDOW_S else None


def count_lost_records(samples: Samples) -> int | None:
    """Return the number of records deleted before they were consumed, or None if unknown.

    A client that deletes what it has just read, as Kafka Streams does, commits first, so a committed offset
    fetched before the start offset may be outdated. A loss therefore counts only when two consecutive samples
    show it.
    """
    committed = samples.committed[-1]
    start = samples.starts[-1]
    if samples.is_beyond_end:
        return None
    if committed == samples.ends[-1]:
        return 0
    if start <= committed:
        return None if start == _UNKNOWN else 0
    is_sure = samples.committed[-2:-1] == samples.committed[-1:] and samples.starts[-2] > committed
    return start - committed if is_sure else None


def evaluate_status(
    samples: Samples, *, is_held: bool, behind_s: float | None, waits: bool, trend_start: float = -inf
) -> LagStatus | None:
    """Return a partition's lag status, or None if the samples cover too little time.

    `is_held` says whether it is assigned to a member, `behind_s` is the age of the first unread record, and
    `waits` says whether an open transaction starts there. `trend_start` is when the consumer last resumed.
    """
    if samples.is_beyond_end:
        return LagStatus.BEYOND_END
    if not samples.lags[-1] or (behind_s is not None and behind_s < NORMAL_TIME_LAG_S):
        return LagStatus.OK
    if waits:
        return LagStatus.OPEN_TRANSACTION
    has_time = samples.passed_s >= MIN_WINDOW_S
    if not is_held and (has_time or behind_s is not None) and _has_stopped(samples):
        return LagStatus.STOPPED
    return _status_from_progress(samples, behind_s, trend_start) if has_time else None


def downgrade_busy_stalls(
    parts: Sequence[GroupPartition], has_backlog: Callable[[GroupPartition], bool] = lambda part: True
) -> Steps[tuple[GroupPartition, ...]]:
    """Downgrade STALLED to WARNING for partitions whose member is working through lag in another partition.

    Such a member is too slow rather than stuck. `has_backlog` rules out lag that only awaits the next commit.
    """
    busy: set[object] = set()
    for chunk in step_chunks(parts):
        lagging = (
            part
            for part in chunk
            if part.status in _PROGRESSING
            and (part.behind_s or 0.0) >= NORMAL_TIME_LAG_S
            and has_backlog(part)
        )
        busy.update(part.member and part.member.id for part in lagging)
        yield
    if not busy:
        return tuple(parts)
    adjusted = []
    pace = StepTimer()
    for part in parts:
        is_waiting = part.status is LagStatus.STALLED and (part.member and part.member.id) in busy
        adjusted.append(replace(part, status=LagStatus.WARNING) if is_waiting else part)
        if pace.is_over():
            yield
            pace.restart()
    return tuple(adjusted)


def _status_from_progress(samples: Samples, time_lag_s: float | None, trend_start: float) -> LagStatus:
    """Return OK, REWIND, STALLED or WARNING, depending on how the offset and lag changed in the window."""
    committed = samples.committed
    lags = samples.lags
    if 0 in lags:
        return LagStatus.OK
    if any(map(gt, committed, committed[1:], strict=False)):
        return LagStatus.REWIND
    if any(map(gt, lags, lags[1:], strict=False)):
        is_falling_behind = (time_lag_s or 0.0) >= FAR_BEHIND_S and _grows_across_commits(
            samples.since(trend_start)
        )
        return LagStatus.WARNING if is_falling_behind else LagStatus.OK
    return LagStatus.STALLED if committed[0] == committed[-1] else LagStatus.WARNING


def _grows_across_commits(samples: Samples) -> bool:
    """Return whether the latest commit left more lag than the window's first commit, or than it began with.

    The lag dips at every commit, however slow the consumer is. A commit falls between two samples, so the
    earlier sample's end offset gives the least lag that it can have left.
    """
    committed = samples.committed
    first = committed.count(committed[0])
    last = committed.index(committed[-1])
    return last > 0 and samples.ends[last - 1] - committed[last] > min(samples.lags[: first + 1])


def _has_stopped(samples: Samples) -> bool:
    """Return whether commits have stopped although there were records to read throughout the window.

    The time since the last commit must exceed the time for which commits were observed.
    """
    ats = samples.ats
    committed = samples.committed
    if min(samples.ends) <= committed[-1]:
        return False
    changes = [
        at for at, before, after in zip(ats[1:], committed, committed[1:], strict=False) if before != after
    ]
    return not changes or ats[-1] - changes[-1] > changes[-1] - ats[0]
