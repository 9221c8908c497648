"""Scales the counts of one sparkline by themselves, so that a change shows and chance does not."""

from __future__ import annotations

from itertools import groupby
from math import sqrt
from typing import Final

from ktui.widgets.charts.sparklines import Values

TOP: Final = 7
_MIN_TOTAL: Final = 30
"""Fewer events than this have no shape, and are drawn as ticks."""
_MIN_PER_POOL: Final = 20
_MIN_MISSING: Final = 5
"""Empty cells in which this many events were due are a real pause, which is never smoothed over."""


def count_heights(counts: Values) -> Values:
    """Return a height from 0 to `TOP` for the count of each cell. The usual count is just below the middle."""
    busy = [count for count in counts if count]
    if sum(busy) < _MIN_TOTAL:
        return tuple(count and 1 for count in counts)
    if len(busy) == len(counts) and _is_steady(min(busy), max(busy)):
        return (TOP // 2,) * len(counts)
    mean, heights = sum(busy) / len(busy), list(counts)
    cells: list[tuple[int, float]] = []
    for count, run in groupby(range(len(counts)), counts.__getitem__):
        places = list(run)
        if count is not None and (count or mean * len(places) < _MIN_MISSING):
            cells += [(place, count) for place in places]
    size = next((size for size in (1, 3) if size * mean >= _MIN_PER_POOL), 5)
    pooled = dict(cells)
    if size > 1:
        for at, (place, _) in enumerate(cells):
            pool = cells[max(0, min(at - at % size, len(cells) - size)) :][:size]
            pooled[place] = size * sum(count for _, count in pool) / len(pool)
    ranked = sorted(pooled.values())
    usual = ranked[len(ranked) // 2]
    top = max(ranked[-2:][0], 2 * usual) or ranked[-1]  # One spike is clipped.
    margin = _margin(usual) if usual else 0.0
    for place, count in pooled.items():
        level = usual if abs(sqrt(count) - sqrt(usual)) < margin else count
        heights[place] = count and min(TOP, max(1, int(TOP * level / top + 0.4)))
    return tuple(heights)


def _margin(count: float) -> float:
    """Return how far the root of another count must be from that of this one to get another height."""
    # The root of a random count has a deviation of 0.5. A difference of a tenth is not worth a step either.
    return max(1.5, 0.05 * sqrt(count))


def _is_steady(lowest: float, highest: float) -> bool:
    """Return whether all counts in this range get the usual height, as those of most busy topics do."""
    return lowest >= _MIN_PER_POOL and sqrt(highest) - sqrt(lowest) < _margin(lowest)
