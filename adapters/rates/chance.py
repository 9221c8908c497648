"""Tells a change in a rate from chance and from a topic's own noise. The figure, marks and sparklines share this."""

from collections.abc import Iterable, Sequence
from itertools import groupby
from math import log, sqrt
from typing import Final

RUN: Final = 3
"""The number of cells in a row that make a change. One batch can touch two."""
FACTOR: Final = 1.7
"""The ratio between two distinct levels. It is below two, so that a rate that has exactly halved counts."""
_SQUARED_STEP_BY_CHANCE: Final = 0.82
"""The roots of two random counts differ by less than the root of this in four cases out of five."""


def surprise(records: float, expected: float) -> float:
    """Return the log-likelihood ratio of a count. Random arrivals exceed x with a probability below exp(-x)."""
    expected = max(expected, 0.1)
    if records <= 0:
        return expected
    return records * log(records / expected) - (records - expected)


def are_apart(one: float, other: float, factor: float = FACTOR) -> bool:
    """Return whether one rate exceeds the other by more than a factor."""
    return one > factor * other or other > factor * one


def runs_of(flags: Iterable[bool]) -> list[range]:
    """Return the places of each unbroken run of true flags."""
    runs = []
    start = 0
    for flag, group in groupby(flags):
        end = start + len(list(group))
        if flag:
            runs.append(range(start, end))
        start = end
    return runs


def strays(rates: Sequence[float], before: float, after: float) -> list[range]:
    """Return the runs of cells that are more than halfway from one level to another."""
    halfway = (before + after) / 2
    if after > before:
        return runs_of([rate > halfway for rate in rates])
    return runs_of([rate <= halfway for rate in rates])


def dispersion(rates: Sequence[float], cell_s: float, apart: int) -> float:
    """Return how many times more these cells vary than random arrivals would, or 1 if they vary less.

    Only cells that are close together are compared, and the largest steps are left out. So a spike, a step or a
    ramp adds nothing.
    """
    roots = list(map(sqrt, rates))
    steps = sorted([abs(one - other) for one, other in zip(roots, roots[apart:], strict=False)])
    if len(steps) < 2:
        return 1.0
    left_out = min(max(2, len(steps) // 5), len(steps) - 1)
    step = steps[-1 - left_out]
    return max(1.0, cell_s * step * step / _SQUARED_STEP_BY_CHANCE)
