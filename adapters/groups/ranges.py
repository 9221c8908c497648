"""Caches partition start and end offsets, and estimates from them when records were written."""

from array import array
from bisect import bisect_right
from collections.abc import Collection, Iterable, Mapping
from itertools import filterfalse
from math import inf
from typing import Any, Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, StepTimer, step_chunks

END_HISTORY_S: Final = 600.0
"""The time for which past end offsets are retained."""


class WriteTimeEstimate(NamedTuple):
    """An estimate of when a record was written, as a `time.monotonic()` value."""

    at: float
    doubt_s: float
    """The uncertainty: the time between the two end offset samples around the record."""


class EndTimes:
    """The end offsets of one partition over the last ten minutes, each with the last time it was observed."""

    __slots__ = ("_ats", "_ends")

    def __init__(self) -> None:
        self._ends = array("q")
        self._ats = array("d")

    def add(self, end: int, at: float) -> None:
        """Record that `end` was the end offset at time `at`, and drop expired entries."""
        ends = self._ends
        ats = self._ats
        if ends and end == ends[-1]:
            ats[-1] = max(at, ats[-1])
            return
        if ends and end < ends[-1]:
            # The topic was recreated.
            del ends[:], ats[:]
        ends.append(end)
        ats.append(at)
        while len(ats) > 2 and at - ats[1] > END_HISTORY_S:
            del ends[0], ats[0]

    def written(self, offset: int) -> WriteTimeEstimate | None:
        """Estimate when the offset was written, or return None if it is outside the observed range."""
        after = bisect_right(self._ends, offset)
        if not 0 < after < len(self._ends):
            return None
        first, last = self._ends[after - 1 : after + 1]
        since, until = self._ats[after - 1 : after + 1]
        return WriteTimeEstimate(since + (offset - first) / (last - first) * (until - since), until - since)

    def absent_at(self, offset: int) -> float:
        after = bisect_right(self._ends, offset)
        return self._ats[after - 1] if after else -inf

    def seen_at(self, offset: int) -> float:
        """Return a time at which the offset already existed, or infinity."""
        after = bisect_right(self._ends, offset)
        return self._ats[after] if after < len(self._ats) else inf


class OffsetRangeCache:
    """A cache of the start and end offsets of all queried partitions.

    A start offset is retained when it is not queried again, because it can only grow.
    """

    def __init__(self) -> None:
        self.ends: dict[TopicPartition, int] = {}
        self.starts: dict[TopicPartition, int] = {}
        self._times: dict[TopicPartition, EndTimes] = {}

    def take(
        self,
        ends: Mapping[TopicPartition, tuple[int, float]],
        starts: Mapping[TopicPartition, int],
        requested: Iterable[TopicPartition],
    ) -> Steps[None]:
        """Store new start and end offsets. A partition in `requested` but not in `ends` loses its end offset."""
        for keys in step_chunks(requested):
            for key in filterfalse(ends.__contains__, keys):
                self.ends.pop(key, None)
            yield
        pace = StepTimer()
        for key, (end, at) in ends.items():
            if self.starts.get(key, 0) > end:
                del self.starts[key]  # The topic was recreated.
            self.ends[key] = end
            if (times := self._times.get(key)) is None:
                times = self._times[key] = EndTimes()
            times.add(end, at)
            if pace.is_over():
                yield
                pace.restart()
        for chunk in step_chunks(starts.items()):
            self.starts.update(chunk)
            yield

    @property
    def count(self) -> int:
        """Return the number of cached partitions."""
        return max(len(self.ends), len(self.starts), len(self._times))

    def keep(self, keys: Collection[TopicPartition]) -> Steps[None]:
        """Drop all partitions except `keys`."""
        tables: tuple[dict[TopicPartition, Any], ...] = (self.ends, self.starts, self._times)
        for table in tables:
            yield from keep_only(table, keys)

    def forget_times(self) -> None:
        """Discard the history of end offsets."""
        self._times.clear()

    def written(self, key: TopicPartition, offset: int) -> WriteTimeEstimate | None:
        """Estimate when the record at the offset was written, or return None if the partition was not observed then."""
        times = self._times.get(key)
        return None if times is None else times.written(offset)

    def absent_at(self, key: TopicPartition, offset: int) -> float:
        """Return the last time at which the record at the offset did not exist yet, or minus infinity."""
        times = self._times.get(key)
        return -inf if times is None else times.absent_at(offset)

    def seen_at(self, key: TopicPartition, offset: int) -> float:
        """Return a time at which the record at the offset already existed, or infinity."""
        times = self._times.get(key)
        return inf if times is None else times.seen_at(offset)


def keep_only(table: dict[TopicPartition, Any], keys: Collection[TopicPartition]) -> Steps[None]:
    """Delete all entries of `table` except `keys`, incrementally."""
    for chunk in step_chunks(list(table)):
        for key in filterfalse(keys.__contains__, chunk):
            del table[key]
        yield
