"""Merging of matched records from several partitions into timestamp order, releasing them once nothing older
can arrive.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_right
from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import accumulate, chain
from typing import Final

from ktui.adapters.common.columns import pick
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import BatchOrigin, LazyRecords, MixedRecords
from ktui.adapters.records.record_columns import RecordColumns, RecordsSize

_SEGMENT_RECORDS: Final = 2_000
"""The number of records per partition that are merged in one step, so that the UI thread is not kept waiting."""
_MIN_RECORDS_PER_MS: Final = 10
"""The density per partition from which copying runs of records is faster than sorting single records."""
MAX_HELD_BYTES: Final = 16 << 20
"""The memory limit for waiting records, across all partitions."""
_MAX_TIMESTAMP: Final = 1 << 63
"""A value later than any timestamp."""


@dataclass(slots=True)
class _Segment:
    """A run of consecutive matched records from one partition."""

    origins: list[BatchOrigin] = field(default_factory=list)
    raws: RecordColumns = field(default_factory=RecordColumns)
    times: list[int] = field(default_factory=list)
    """Non-decreasing sort times. A record that is older than its predecessor gets the predecessor's time."""
    kept: int = 0
    longest: int = 0


class _PartitionQueue:
    """The matched records of one partition that have not been delivered yet."""

    def __init__(self) -> None:
        self.segments: deque[_Segment] = deque()
        self.kept = 0
        self.read_to = -1
        """The lower bound on the sort time of all future records."""

    def add(self, records: LazyRecords) -> None:
        """Append records to the last segment, starting a new segment if it is full."""
        columns = RecordColumns.of(records.raws)
        size, times = columns.size(), columns.timestamps
        if not self.segments or len(self.segments[-1].times) >= _SEGMENT_RECORDS:
            self.segments.append(_Segment())
        last = self.segments[-1]
        last.origins += [records.origin] * len(records)
        last.raws.copy_from(columns)
        times = times.copy() if all(times) else [at or -1 for at in times]
        times[0] = max(times[0], self.read_to)
        # Timestamps are usually in order, and checking that is much faster than a running maximum.
        last.times += times if times == sorted(times) else accumulate(times, max)
        last.kept += size.kept
        last.longest = max(last.longest, size.longest)
        self.kept += size.kept
        self.read_to = last.times[-1]

    def take(self, until: int) -> _Segment | None:
        """Remove and return the records of the first segment up to the time `until`, or None if there are none."""
        first = self.segments[0]
        count = bisect_right(first.times, until)
        if not count:
            return None
        if count == len(first.times):
            self.kept -= first.kept
            return self.segments.popleft()
        size = first.kept * count // len(first.times)
        taken = _Segment(first.origins[:count], first.raws[:count], first.times[:count], size, first.longest)
        del first.origins[:count], first.raws[:count], first.times[:count]
        first.kept -= size
        self.kept -= size
        return taken


class TimestampMerger:
    """A buffer that merges the records of several partitions by timestamp.

    Records of one partition stay in offset order, whatever their timestamps are.
    """

    def __init__(self, most_held: int | None = None) -> None:
        self._most_held = most_held or MAX_HELD_BYTES
        self._by_partition: dict[int, _PartitionQueue] = {}
        self.released = asyncio.Event()
        """Set when records leave the buffer."""

    def add(self, partition: int, records: LazyRecords) -> None:
        """Queue the next matched records of a partition."""
        self._queue_for(partition).add(records)

    def advance(self, partition: int, time_ms: int) -> None:
        """Record that a partition has been scanned up to a timestamp, with or without matches."""
        waiting = self._queue_for(partition)
        waiting.read_to = max(waiting.read_to, time_ms)

    def is_full(self, partition: int) -> bool:
        """Return whether a partition exceeds its share of memory, so that others must be read first."""
        waiting = self._by_partition.get(partition)
        return waiting is not None and waiting.kept > self.share

    def has_room(self, partition: int) -> bool:
        """Return whether a partition may add records: within its share, or as long as the others leave memory."""
        return (
            not self.is_full(partition)
            or sum(waiting.kept for waiting in self._by_partition.values()) < self._most_held
        )

    @property
    def has_full(self) -> bool:
        """Return whether any partition exceeds its share of memory."""
        return any(map(self.is_full, self._by_partition))

    @property
    def share(self) -> int:
        """Return the number of bytes that each partition may buffer."""
        return self._most_held // max(1, len(self._by_partition))

    def __len__(self) -> int:
        return sum(
            len(segment.times) for waiting in self._by_partition.values() for segment in waiting.segments
        )

    def next(self, awaited: Iterable[int]) -> MixedRecords | None:
        """Remove and return records that precede anything the `awaited` partitions can still produce, or None."""
        return merge_ready_records([(self, awaited)])

    def safe_until(self, awaited: Iterable[int]) -> int:
        """Return the latest timestamp up to which records can be released in order from the first segments."""
        longer = (waiting for waiting in self._by_partition.values() if len(waiting.segments) > 1)
        ends = [waiting.segments[0].times[-1] for waiting in longer]
        return min(
            chain(ends, (self._queue_for(partition).read_to for partition in awaited)), default=_MAX_TIMESTAMP
        )

    def take(self, until: int) -> list[_Segment]:
        """Remove and return the records up to the time `until` from the first segment of each partition."""
        non_empty = [waiting for waiting in self._by_partition.values() if waiting.segments]
        taken = [segment for waiting in non_empty if (segment := waiting.take(until)) is not None]
        if taken:
            self.released.set()
        return taken

    def refilter(self, wanted: Filter | None) -> int:
        """Keep only the waiting records that match a new filter, or none if it is None.

        Returns the number of records tested. Raises `EvaluationPendingError` if the filter cannot run yet.
        """
        if wanted is None:
            self._by_partition.clear()
            return 0
        count = len(self)
        if count:
            retained = (
                (index, old) for index, old in self._by_partition.items() if wanted.includes_partition(index)
            )
            self._by_partition = {partition: _filter_queue(old, wanted) for partition, old in retained}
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
    until = min(order.safe_until(awaited) for order, awaited in orders)
    taken = [segment for order, _ in orders for segment in order.take(until)]
    return _merge_segments(taken) if taken else None


def _merge_segments(segments: list[_Segment]) -> MixedRecords:
    """Merge segments into one sequence of records, sorted by time."""
    size = RecordsSize(
        sum(segment.kept for segment in segments), max(segment.longest for segment in segments)
    )
    if len(segments) == 1:
        return MixedRecords(segments[0].origins, segments[0].raws, size)
    merged = _Segment()
    runs = _long_runs(segments)
    for segment, run in runs or [(segment, slice(None)) for segment in segments]:
        merged.origins += segment.origins[run]
        merged.raws.copy_from(segment.raws, run)
    if runs:
        return MixedRecords(merged.origins, merged.raws, size)
    times = list(chain.from_iterable(segment.times for segment in segments))
    order = sorted(range(len(times)), key=times.__getitem__)
    return MixedRecords(pick(merged.origins, order), merged.raws.picked(order), size)


def _long_runs(segments: list[_Segment]) -> list[tuple[_Segment, slice]]:
    """Return the runs of records with equal times in merge order, or nothing if they may be too short to pay off.

    On a busy topic, many records share each millisecond.
    """
    span_ms = max(one.times[-1] for one in segments) - min(one.times[0] for one in segments)
    if sum(len(one.times) for one in segments) < _MIN_RECORDS_PER_MS * span_ms * len(segments):
        return []
    runs = []
    for segment in segments:
        start, times = 0, segment.times
        while start < len(times):
            end = bisect_right(times, times[start], start)
            runs.append((segment, slice(start, end)))
            start = end
    return sorted(runs, key=lambda run: run[0].times[run[1].start])


def _filter_queue(old: _PartitionQueue, wanted: Filter) -> _PartitionQueue:
    """Return a copy of a partition queue with only the records that match the filter."""
    filtered = _PartitionQueue()
    for segment in old.segments:
        for origin, raw in zip(segment.origins, segment.raws, strict=True):
            if wanted.holds(raw):
                filtered.add(LazyRecords(origin.topic, origin.partition, origin.kind, [raw]))
    filtered.read_to = old.read_to
    return filtered
