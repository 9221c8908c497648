"""Relates the offsets of a partition to those of its copy, using the history of its offset syncs. Does no I/O."""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from itertools import pairwise


class OffsetMap:
    """The runs in which source and target offsets advance together, in the order in which they were copied.

    MirrorMaker writes a sync wherever a run starts: after transaction markers, compacted or deleted records, and a
    restart. The first run is assumed to extend back to the start of the copy.
    """

    __slots__ = ("_downstream", "_last_synced", "_shifts", "dropped")

    def __init__(self, upstream: int, downstream: int) -> None:
        self._downstream = array("q", [downstream])
        self._last_synced = array("q", [downstream])
        self._shifts = array("q", [upstream - downstream])
        self.dropped: tuple[range, ...] = ()
        """The source offsets that the copy lost when it was recreated or truncated, and that were not copied again."""

    @property
    def has_one_run(self) -> bool:
        return len(self._shifts) == 1

    def extend(self, downstream: int) -> None:
        """Note the last sync of the current run."""
        self._last_synced[-1] = downstream

    def add(self, upstream: int, downstream: int) -> None:
        """Start a new run at a sync. If the copy's offsets went back, it was recreated or truncated."""
        if downstream <= self._last_synced[-1]:
            start = self.origin_of(downstream) if downstream else 0
            self._keep_dropped_before(start)
            self.dropped += (range(start, upstream),)
            kept = bisect_left(self._downstream, downstream)
            del self._downstream[kept:], self._last_synced[kept:], self._shifts[kept:]
            if kept:
                self.extend(min(self._last_synced[-1], downstream - 1))
        if self.dropped:
            self._keep_dropped_before(upstream)
        self._downstream.append(downstream)
        self._last_synced.append(downstream)
        self._shifts.append(upstream - downstream)

    def _keep_dropped_before(self, upstream: int) -> None:
        self.dropped = tuple(
            range(one.start, min(one.stop, upstream)) for one in self.dropped if one.start < upstream
        )

    def origin_of(self, downstream: int) -> int:
        """Return the source offset of a record of the copy. It is exact only between two syncs of one run."""
        return downstream + self._shifts[max(0, bisect_right(self._downstream, downstream) - 1)]

    def first_synced(self, upstream: int) -> tuple[int, int] | None:
        """Return the first source offset from `upstream` on whose offset in the copy is exact, and that offset."""
        found = None
        for index in reversed(range(len(self._shifts))):
            shift = self._shifts[index]
            downstream = max(upstream - shift, self._downstream[index])
            if downstream > self._last_synced[index]:
                break
            found = downstream + shift, downstream
            if found[0] == upstream:
                break
        return found

    def gaps(self) -> Iterator[range]:
        """Yield the source offsets that were skipped between two runs."""
        for (_, before), (start, after) in pairwise(zip(self._downstream, self._shifts, strict=True)):
            if after > before:
                yield range(start + before, start + after)

    def count_before(self, upstream: int, copies: range) -> int:
        """Return how many of the records at these offsets of the copy come from before a source offset."""
        starts = self._downstream
        count = 0
        start = copies.start
        for index in range(max(0, bisect_right(starts, start) - 1), len(starts)):
            stop = min(copies.stop, starts[index + 1]) if index + 1 < len(starts) else copies.stop
            count += max(0, min(stop, upstream - self._shifts[index]) - start)
            if (start := stop) >= copies.stop:
                break
        return count
