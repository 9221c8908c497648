"""Relates the offsets of a partition to those of its copy, using the history of its offset syncs. Does no I/O."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Iterator
from itertools import pairwise


class OffsetMap:
    """The runs in which source and target offsets advance together, in the order in which they were copied.

    MirrorMaker writes a sync wherever a run starts: after transaction markers, compacted or deleted records, and a
    restart. The first run is assumed to extend back to the start of the copy.
    """

    __slots__ = ("_downstream", "_shifts")

    def __init__(self, upstream: int, downstream: int) -> None:
        self._downstream = array("q", [downstream])
        self._shifts = array("q", [upstream - downstream])

    def add(self, upstream: int, downstream: int) -> None:
        """Start a new run at a sync. If the copy's offsets went back, it was recreated or truncated."""
        while self._downstream and self._downstream[-1] >= downstream:
            self._downstream.pop()
            self._shifts.pop()
        self._downstream.append(downstream)
        self._shifts.append(upstream - downstream)

    def gaps(self) -> Iterator[range]:
        """Yield the source offsets that were skipped between two runs."""
        for (_, before), (start, after) in pairwise(zip(self._downstream, self._shifts, strict=True)):
            if after > before:
                yield range(start + before, start + after)

    def count_before(self, upstream: int, copies: range) -> int:
        """Return how many of the records at these offsets of the copy come from before a source offset."""
        starts, count, start = self._downstream, 0, copies.start
        for index in range(max(0, bisect_right(starts, start) - 1), len(starts)):
            stop = min(copies.stop, starts[index + 1]) if index + 1 < len(starts) else copies.stop
            count += max(0, min(stop, upstream - self._shifts[index]) - start)
            if (start := stop) >= copies.stop:
                break
        return count
