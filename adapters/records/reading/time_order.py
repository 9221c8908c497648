"""Merging of matched records from several partitions into timestamp order, releasing them once nothing older
can arrive.
"""

import asyncio
from bisect import bisect_right
from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import accumulate, chain
from typing import Final, NamedTuple

from ktui.adapters.common.columns import pick
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import BatchOrigin, LazyRecords, MixedRecords
from ktui.adapters.records.record_columns import RecordColumns, RecordsSize

_SEGMENT_RECORDS: Final = 500
"""The length from which a segment takes no more records."""
_SEGMENT_BYTES: Final = 1 << 18
_STEP_RECORDS: Final = 2_000
"""The records in the segments that a step of the merge finishes. A longer step would keep the UI thread waiting."""
_STEP_RECORDS_PER_PARTITION: Final = 32
"""Each step visits every partition, so with many partitions, it must be longer to be worth that."""
_MIN_RECORDS_PER_MS: Final = 10
"""The density per partition from which copying runs of records is faster than sorting single records."""
MAX_HELD_BYTES: Final = 16 << 20
"""The memory limit for waiting records, across all partitions."""


class _Place(NamedTuple):
    """A place in the merged order. Equal times are ordered by topic and partition, not by their arrival."""

    time: int
    topic: int
    """The position of the topic among those that are merged."""
    partition: int


@dataclass(slots=True)
class _Segment:
    """Consecutive matched records from one batch origin."""

    origin: BatchOrigin
    raws: RecordColumns
    times: list[int]
    """Non-decreasing sort times. A record that is older than its predecessor gets the predecessor's time."""
    kept: int
    """The memory of the records that are still waiting."""
    longest: int
    start: int = 0
    """The index of the first record that is still waiting."""

    @property
    def is_closed(self) -> bool:
        """Return whether the segment takes no more records. Its memory is freed only when all have been taken."""
        return self.start > 0 or len(self.times) >= _SEGMENT_RECORDS or self.kept >= _SEGMENT_BYTES


_LAST: Final = 1 << 63
"""A value above any timestamp, topic position or partition."""
_END: Final = _Place(_LAST, _LAST, _LAST)


class _Run(NamedTuple):
    """A part of a segment. It refers to the segment, because each copy of a column touches every record again."""

    segment: _Segment
    start: int
    stop: int
    kept: int = 0


class _PartitionQueue:
    """The matched records of one partition that have not been delivered yet."""

    def __init__(self) -> None:
        self.segments: deque[_Segment] = deque()
        self.count = 0
        self.kept = 0
        self.read_to = -1
        """The lower bound on the sort time of all future records."""

    def add(self, origin: BatchOrigin, columns: RecordColumns) -> None:
        """Append records to the last segment if it is short, and otherwise as a new segment."""
        size = columns.size()
        times = columns.timestamps
        # Timestamps are usually in order, and checking that is much faster than a running maximum.
        if times[0] < max(1, self.read_to) or times != sorted(times):
            times = list(accumulate([at or -1 for at in times], max, initial=self.read_to))[1:]
        last = self.segments[-1] if self.segments else None
        if last is None or last.origin is not origin or last.is_closed:
            self.segments.append(_Segment(origin, columns, times, size.kept, size.longest))
        else:
            last.times = last.times + times  # The list may be the column of timestamps itself.
            last.raws.copy_from(columns)
            last.kept += size.kept
            last.longest = max(last.longest, size.longest)
        self.count += len(times)
        self.kept += size.kept
        self.read_to = times[-1]

    def take(self, until: int) -> _Run | None:
        """Remove and return the records of the first segment up to the time `until`, or None if there are none."""
        first = self.segments[0]
        start = first.start
        stop = bisect_right(first.times, until, first.start)
        if stop == start:
            return None
        size = first.kept * (stop - start) // (len(first.times) - start)
        first.start = stop
        first.kept -= size
        self.count -= stop - start
        self.kept -= size
        if stop == len(first.times):
            self.segments.popleft()
        return _Run(first, start, stop, size)


class TimestampMerger:
    """A buffer that merges the records of several partitions by timestamp.

    Records of one partition stay in offset order, whatever their timestamps are.
    """

    def __init__(self, most_held: int | None = None) -> None:
        self._most_held = most_held or MAX_HELD_BYTES
        self._by_partition: dict[int, _PartitionQueue] = {}
        self._kept = 0
        self._live: set[int] = set()
        self.released = asyncio.Event()
        """Set when records leave the buffer."""

    def add(self, partition: int, records: LazyRecords) -> None:
        """Queue the next matched records of a partition."""
        waiting = self._queue_for(partition)
        self._kept -= waiting.kept
        waiting.add(records.origin, RecordColumns.of(records.raws))
        self._kept += waiting.kept

    def advance(self, partition: int, time_ms: int) -> None:
        """Record that a partition has been scanned up to a timestamp, with or without matches."""
        waiting = self._queue_for(partition)
        waiting.read_to = max(waiting.read_to, time_ms)

    def mark_live(self, partition: int) -> None:
        """Stop waiting for a partition's records of an equal time. Past its backlog, there may be no end to them."""
        self._live.add(partition)

    def is_full(self, partition: int) -> bool:
        """Return whether a partition exceeds its share of memory, so that others must be read first."""
        waiting = self._by_partition.get(partition)
        return waiting is not None and waiting.kept > self.share

    def has_room(self, partition: int) -> bool:
        """Return whether a partition may add records: within its share, or as long as the others leave memory."""
        return self._kept < self._most_held or not self.is_full(partition)

    @property
    def has_full(self) -> bool:
        """Return whether any partition exceeds its share of memory."""
        share = self.share
        return any(waiting.kept > share for waiting in self._by_partition.values())

    @property
    def share(self) -> int:
        """Return the number of bytes that each partition may buffer."""
        return self._most_held // max(1, len(self._by_partition))

    def __len__(self) -> int:
        return sum([waiting.count for waiting in self._by_partition.values()])

    def next(self, awaited: Iterable[int]) -> MixedRecords | None:
        """Remove and return records that precede anything the `awaited` partitions can still produce, or None."""
        return merge_ready_records([(self, awaited)])

    def safe_until(self, awaited: Iterable[int], topic: int) -> _Place:
        """Return the place up to which the next step can release records in order."""
        limits = [(self._queue_for(partition).read_to, partition) for partition in awaited]
        ends = sorted(
            (segment.times[-1], partition, len(segment.times) - segment.start)
            for partition, waiting in self._by_partition.items()
            for segment in waiting.segments
        )
        room = max(_STEP_RECORDS, _STEP_RECORDS_PER_PARTITION * len(self._by_partition))
        for time, partition, count in ends:
            if (room := room - count) <= 0:
                limits.append((time, partition))
                break
        places = [(time, _LAST, _LAST) if one in self._live else (time, topic, one) for time, one in limits]
        return _Place(*min(places, default=_END))

    def take(self, until: _Place, topic: int) -> list[_Run]:
        """Remove and return the records up to a place, partition by partition."""
        taken = []
        for partition, waiting in sorted(self._by_partition.items()):
            time = until.time if (topic, partition) <= until[1:] else until.time - 1
            while waiting.segments and (run := waiting.take(time)) is not None:
                taken.append(run)
                self._kept -= run.kept
        if taken:
            self.released.set()
        return taken

    def refilter(self, wanted: Filter | None) -> int:
        """Keep only the waiting records that match a new filter, or none if it is None.

        Returns the number of records tested. Raises `EvaluationPendingError` if the filter cannot run yet.
        """
        if wanted is None:
            self._by_partition.clear()
            self._live.clear()
            self._kept = 0
            return 0
        count = len(self)
        if count:
            retained = (
                (index, old) for index, old in self._by_partition.items() if wanted.includes_partition(index)
            )
            self._by_partition = {partition: _filter_queue(old, wanted) for partition, old in retained}
            self._kept = sum(waiting.kept for waiting in self._by_partition.values())
        return count

    def _queue_for(self, partition: int) -> _PartitionQueue:
        """Return the queue of a partition, creating it if needed."""
        waiting = self._by_partition.get(partition)
        if waiting is None:
            waiting = self._by_partition[partition] = _PartitionQueue()
        return waiting


def merge_ready_records(orders: Sequence[tuple[TimestampMerger, Iterable[int]]]) -> MixedRecords | None:
    """Remove and merge the records that are safe to deliver across several topics, or return None.

    Each topic's buffer is paired with its awaited partitions.
    """
    until = min(order.safe_until(awaited, topic) for topic, (order, awaited) in enumerate(orders))
    taken = [run for topic, (order, _) in enumerate(orders) for run in order.take(until, topic)]
    return _merge_runs(taken) if taken else None


def _merge_runs(runs: list[_Run]) -> MixedRecords:
    """Merge the runs of several partitions into one sequence of records, sorted by time."""
    size = RecordsSize(sum(run.kept for run in runs), max(run.segment.longest for run in runs))
    ordered = runs if len(runs) == 1 else _equal_time_runs(runs)
    origins: list[BatchOrigin] = []
    raws = RecordColumns()
    for segment, start, stop, _ in ordered or runs:
        origins += [segment.origin] * (stop - start)
        raws.copy_from(segment.raws, slice(start, stop))
    if ordered:
        return MixedRecords(origins, raws, size)
    times = list(chain.from_iterable(run.segment.times[run.start : run.stop] for run in runs))
    order = sorted(range(len(times)), key=times.__getitem__)
    return MixedRecords(pick(origins, order), raws.picked(order), size)


def _equal_time_runs(runs: list[_Run]) -> list[_Run]:
    """Return the runs of records with equal times in merge order, or nothing if they may be too short to pay off.

    On a busy topic, many records share each millisecond.
    """
    span_ms = max(run.segment.times[run.stop - 1] for run in runs) - min(map(_first_time, runs))
    if sum(run.stop - run.start for run in runs) < _MIN_RECORDS_PER_MS * span_ms * len(runs):
        return []
    parts = []
    for segment, start, stop, _ in runs:
        while start < stop:
            parts.append(_Run(segment, start, bisect_right(segment.times, segment.times[start], start, stop)))
            start = parts[-1].stop
    return sorted(parts, key=_first_time)


def _first_time(run: _Run) -> int:
    return run.segment.times[run.start]


def _filter_queue(old: _PartitionQueue, wanted: Filter) -> _PartitionQueue:
    """Return a copy of a partition queue with only the records that match the filter."""
    filtered = _PartitionQueue()
    for segment in old.segments:
        if raws := [raw for raw in segment.raws[segment.start :] if wanted.holds(raw)]:
            filtered.add(segment.origin, RecordColumns.of(raws))
    filtered.read_to = old.read_to
    return filtered
