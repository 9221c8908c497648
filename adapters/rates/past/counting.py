"""Turns the offsets of partitions at past times into counts, and decides which counts are doubtful."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import pairwise
from operator import add, or_
from typing import Final, NamedTuple

from ktui.adapters.rates.past.model import Doubt, TrafficSeries, TrafficStep
from ktui.adapters.rates.past.time_index import TimeIndex
from ktui.adapters.rates.past.tolerance import tolerance_ms

_ZERO_IS_KNOWN: Final = Doubt.UNKNOWN_CONFIG | Doubt.COARSE
_INTERPOLATED: Final = 1 << len(Doubt)


@dataclass
class PartitionSearch:
    """The state of one partition during a query."""

    doubts: Doubt = Doubt.NONE
    """The doubts that are not tied to a period."""
    index: TimeIndex | None = None
    error: str | None = None
    searched: int = 0
    """The number of timestamps that need no further lookup."""

    def is_idle_since(self, at_ms: int) -> bool:
        """Return whether the partition is known to have no record with at least this timestamp."""
        return self.index is not None and self.index.offset_at(at_ms) == self.index.end


class StepCounts(NamedTuple):
    """A count and its doubts for each step. The doubts are plain integers, which combine much faster than flags."""

    messages: list[float]
    doubts: list[int]

    def plus(self, other: StepCounts) -> StepCounts:
        return StepCounts(
            list(map(add, self.messages, other.messages, strict=False)),
            list(map(or_, self.doubts, other.doubts, strict=False)),
        )


def count_partition(search: PartitionSearch, boundaries: Sequence[int]) -> StepCounts:
    """Count a partition's messages per step. Between known offsets that are further apart, they are spread evenly."""
    steps = len(boundaries) - 1
    index = search.index
    counts = StepCounts([0.0] * steps, [int(Doubt.UNREAD)] * steps)
    if index is None:
        return counts
    offsets = enumerate(map(index.offset_at, boundaries))
    known = [(position, offset) for position, offset in offsets if offset is not None]
    general, hidden_from = _partition_doubts(search.doubts, index, boundaries)
    for (left, low), (right, high) in pairwise(known):
        doubts = general
        if doubts and (low >= index.end or not high):
            doubts &= ~int(Doubt.COMPACTED | Doubt.UNKNOWN_CONFIG)  # Nothing was there to compact.
        if index.follows_deletion(low):
            doubts |= int(Doubt.DELETED)
        if high >= hidden_from:
            doubts |= int(Doubt.FUTURE_TIMESTAMP)
        if high < low:  # The log changed between the two lookups.
            continue
        if right - left > 1:
            doubts |= int(Doubt.COARSE)
        length = boundaries[right] - boundaries[left]
        for step in range(left, right):
            counts.messages[step] = (high - low) * (boundaries[step + 1] - boundaries[step]) / length
            counts.doubts[step] = doubts | (_INTERPOLATED if step > left else 0)
    return counts


def _partition_doubts(doubts: Doubt, index: TimeIndex, boundaries: Sequence[int]) -> tuple[int, int]:
    """Return the doubts of all steps, and the offset from which a future timestamp hides the records."""
    future = index.offset_at(boundaries[-1] + tolerance_ms(boundaries))
    if future is None or future >= index.end:
        return int(doubts), index.end + 1
    # Timestamps that run past the present come from a fast clock, which shifts the earlier steps too.
    is_shifted = index.offset_at(boundaries[-1]) not in (future, None)
    return int(doubts | Doubt.FUTURE_TIMESTAMP if is_shifted else doubts), future


def build_series(
    counts: StepCounts, searches: Sequence[PartitionSearch], boundaries: Sequence[int]
) -> TrafficSeries:
    """Build the series of some partitions from the sum of their counts. A doubtful zero becomes unknown."""
    flags = {value: Doubt(value & ~_INTERPOLATED) for value in set(counts.doubts)}
    hiding = ~(int(_ZERO_IS_KNOWN) | _INTERPOLATED)
    steps = tuple(
        TrafficStep(start, end, None if doubts & hiding and not messages else messages, flags[doubts])
        for (start, end), messages, doubts in zip(pairwise(boundaries), *counts, strict=True)
    )
    indexes = [search.index for search in searches]
    return TrafficSeries(
        steps,
        reduce(or_, flags.values(), Doubt.NONE),
        tuple(dict.fromkeys(search.error for search in searches if search.error)),
        all(search.is_idle_since(boundaries[0]) for search in searches)
        and any(index is not None and index.end > index.first for index in indexes),
        frozenset(at for at, own in zip(boundaries, counts.doubts, strict=False) if own & _INTERPOLATED),
    )
