"""Distinguish a lasting change of a rate from chance, and from the bursts and pauses that are usual for it."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, count
from math import dist
from operator import sub
from typing import Final

_TOLERANCE: Final = 0.1
"""The fraction by which a sample may differ from the mean without starting a run."""
_SHIFT_SIGMAS: Final = 4.5
_BURST_SIGMAS: Final = 3.5
_BURST_MARGIN: Final = 2.5
"""The factor by which a shift must exceed the usual bursts."""
_MAX_BURST_S: Final = 6.0
"""A shift that is reversed within this time was a burst or a pause after all."""
_BURST_MEMORY_S: Final = 150.0
_MAX_BURSTS: Final = 8
_LONG_RUN: Final = 12
"""The number of samples between checks of whether the usual bursts really explain a run."""
_COMPARED_SAMPLES: Final = 10


class ShiftDetector:
    """A detector that follows each run of samples on one side of the mean, in constant time per sample.

    A run is measured by its excess: the records that arrived beyond those expected, which is negative in a pause.
    It is a shift once it has levelled off with an excess that neither random arrivals nor the usual bursts explain.
    """

    __slots__ = (
        "_baseline",
        "_baseline_s",
        "_bursts",
        "_deviation",
        "_excess",
        "_length",
        "_records",
        "_run_s",
        "_samples",
        "_shift",
        "_shifted_at",
        "_times",
        "_usual",
        "_usual_until",
    )

    def __init__(self, times: Sequence[float], records: Sequence[float]) -> None:
        self._times, self._records = times, records
        """The running totals behind the mean, which the caller updates before `add`."""
        self._length = 0
        """The number of samples in the current run."""
        self._samples = 0
        """The number of samples since the current run last jumped, or 0 if there is no run."""
        self._baseline = self._baseline_s = 0.0
        """The mean before the run, and the time that it covered."""
        self._run_s = self._excess = self._deviation = 0.0
        self._shift = self._shifted_at = 0.0
        """The last shift in messages per second, and when it began."""
        self._bursts: Sequence[tuple[float, float]] = ()
        """The size and time of the latest bursts and pauses."""
        self._usual = self._usual_until = 0.0

    def add(self, rate: float, seconds: float, now: float, mean: float, mean_s: float) -> int:
        """Compare a sample with the `mean` of the `mean_s` before it.

        Return how many of the latest samples are at a new level, or 0 if the rate has not shifted.
        """
        if self._samples:
            deviation = rate - self._baseline
            if deviation * self._excess > 0 and abs(deviation) > _TOLERANCE * self._baseline:
                return self._extend_run(deviation, seconds, now)
            if self._exceeds_chance(_BURST_SIGMAS):
                self._remember_burst(abs(self._excess), now)
            self._samples = 0
        deviation = rate - mean
        if abs(deviation) > _TOLERANCE * mean:
            self._baseline, self._baseline_s, self._deviation = mean, mean_s, deviation
            self._samples = self._length = 1
            self._run_s, self._excess = seconds, deviation * seconds
        return 0

    def _extend_run(self, deviation: float, seconds: float, now: float) -> int:
        is_level = 0.5 <= deviation / self._deviation <= 2.0
        self._samples = self._samples + 1 if is_level else 1
        self._length += 1
        self._run_s += seconds
        self._excess += deviation * seconds
        self._deviation = deviation
        if now < self._usual_until and abs(self._excess) <= _BURST_MARGIN * self._usual:
            if self._length % _LONG_RUN or not self._has_left_usual_range():
                return 0
            self._samples = _LONG_RUN
        elif not is_level:
            return 0
        if self._baseline and not self._exceeds_chance(_SHIFT_SIGMAS):
            is_pause = self._excess <= -self._baseline * self._run_s / 2
            is_long = self._run_s > max(self._baseline_s, _MAX_BURST_S)
            if is_long and not is_pause and not self._exceeds_chance(_BURST_SIGMAS):
                # So short a baseline may never prove this shift, and would hide the next. Start again from the mean.
                self._samples = 0
            return 0
        began_at = now - self._run_s
        if deviation * self._shift < 0 and (lasted_s := began_at - self._shifted_at) <= _MAX_BURST_S:
            self._remember_burst(abs(self._shift) * lasted_s, now)
        self._shift, self._shifted_at = deviation, began_at
        samples, self._samples = self._samples, 0
        return samples // 2  # The earlier half includes the transition.

    def _has_left_usual_range(self) -> bool:
        """Return whether the latest samples are all beyond the same quartile of those before the run.

        Batches leave most samples at the level of their pauses. The spikes of a failover or a deployment are as large,
        but the traffic around them is steady, so they must not hide that it has stopped.
        """
        times, records = self._times, self._records
        rates = [(records[at] - records[at - 1]) / (times[at] - times[at - 1]) for at in range(1, len(times))]
        earlier, latest = sorted(rates[: -self._length]), rates[-_COMPARED_SAMPLES:]
        if len(earlier) < _COMPARED_SAMPLES:
            return False
        low, high = earlier[len(earlier) // 4], earlier[len(earlier) * 3 // 4]
        if self._baseline > 1.5 * high:  # Batches carry much of the traffic, and may still be arriving.
            return False
        return max(latest) < low * (1 - _TOLERANCE) or min(latest) > high * (1 + _TOLERANCE)

    def _exceeds_chance(self, sigmas: float) -> bool:
        """Return whether random arrivals, whose variance equals their number, are unlikely to explain the run."""
        records = self._baseline * self._run_s + self._excess / 2
        variance = records * (1 + self._run_s / self._baseline_s)  # The baseline is an estimate too.
        return self._excess * self._excess > sigmas * sigmas * variance

    def _remember_burst(self, size: float, now: float) -> None:
        """Take the second largest of the recent bursts as usual, so that a single spike hides no later shift."""
        recent = [burst for burst in self._bursts[1 - _MAX_BURSTS :] if now - burst[1] < _BURST_MEMORY_S]
        self._bursts = [*recent, (size, now)]
        if recent:
            self._usual, at = sorted(self._bursts)[-2]
            self._usual_until = at + _BURST_MEMORY_S


def is_plainly_steady(rates: Sequence[float]) -> bool:
    """Return whether the running total of one-second samples strays no further from a line than noise explains.

    This is much faster than passing each sample to a `ShiftDetector`.
    """
    total = sum(rates)
    if not total:
        return True
    excess: list[float] = sorted(map(sub, accumulate(rates), count(0.0, total / len(rates))))
    squared_range = (excess[-1] - excess[0]) ** 2
    if squared_range <= 4 * total:  # Kuiper's test for random arrivals, at 99%.
        return True
    # Bursts add noise, which the steps between samples measure. The two steps of a single spike do not count.
    return squared_range <= dist(rates[1:], rates[:-1]) ** 2 - 2 * (max(rates) - min(rates)) ** 2
