"""Runs two versions in turns, and tells a regression from noise."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import accumulate, cycle, islice, permutations
from math import comb, inf
from statistics import median
from typing import Final, NamedTuple

TOLERANCE: Final = 1.15
CONFIDENCE: Final = 0.95
MIN_ROUNDS: Final = 6
"""The fewest rounds that give an interval with this confidence."""


class Verdict(StrEnum):
    PASS = "pass"
    SLOWER = "slower"
    INCONCLUSIVE = "inconclusive"


class Round(NamedTuple):
    """The seconds of three adjacent runs. The control runs the same code as `current`."""

    current: float
    release: float
    control: float


class Interval(NamedTuple):
    """The confidence interval of a median ratio."""

    low: float
    high: float


def median_interval(ratios: Sequence[float]) -> Interval:
    """Return the interval of the sign test, which assumes no distribution and so tolerates stalls of the machine."""
    ordered = sorted(ratios)
    count = len(ratios)
    tails = accumulate(comb(count, below) / 2**count for below in range(count))
    rank = sum(2 * tail <= 1 - CONFIDENCE for tail in tails)
    low, high = (ordered[rank - 1], ordered[-rank]) if rank else (0.0, inf)
    return Interval(low, high)


@dataclass(frozen=True)
class Comparison:
    """The rounds of one timing. Ratios are taken within a round, because a machine's speed drifts."""

    rounds: Sequence[Round]

    @property
    def medians(self) -> Round:
        return Round(*map(median, zip(*self.rounds, strict=True)))

    @property
    def ratio(self) -> Interval:
        return median_interval([each.current / each.release for each in self.rounds])

    @property
    def control(self) -> Interval:
        return median_interval([each.control / each.current for each in self.rounds])

    @property
    def verdict(self) -> Verdict:
        if self.control.low < 1 / TOLERANCE or self.control.high > TOLERANCE:
            return Verdict.INCONCLUSIVE
        if self.ratio.low > TOLERANCE:
            return Verdict.SLOWER
        is_suspect = median(each.current / each.release for each in self.rounds) > TOLERANCE
        return Verdict.INCONCLUSIVE if is_suspect else Verdict.PASS


def compare(current: Callable[[], float], release: Callable[[], float], rounds: int) -> Comparison:
    """Warm up both versions, and then cycle through every order, so that neither gains from its position."""
    current()
    release()
    runs = {"current": current, "release": release, "control": current}
    orders = islice(cycle(permutations(runs)), rounds)
    return Comparison([Round(**{name: runs[name]() for name in order}) for order in orders])
