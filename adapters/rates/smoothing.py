"""Smooth the rate shown beside a sparkline, so that it is steady while the traffic is, but follows a real change.

The rate has shifted if the last three cells are away from the earlier level by more than the topic's own noise
explains, and for much longer than it usually strays that far. A cell is one to eight samples.
"""

from array import array
from bisect import bisect_left
from collections.abc import Sequence
from itertools import accumulate, pairwise
from math import inf
from operator import not_, sub
from typing import Final

from ktui.adapters.rates.chance import RUN, are_apart, dispersion, runs_of, strays, surprise
from ktui.adapters.rates.frames import pack_lower_bound

WINDOW_S: Final = 60.0
_SLACK_S: Final = 0.5
_MEMORY_S: Final = 150.0
_CELL_SAMPLES: Final = (1, 2, 4, 8)
_SHIFT_SURPRISE: Final = 11.0
_STRAY_SURPRISE: Final = 6.0
_PATIENCE: Final = 2
"""A shift lasts more than this many times as long as any earlier stray."""
_MIN_SHIFT: Final = 0.1
_MAX_BURST_S: Final = 15.0


class SmoothedRate:
    """The mean of the last minute, or since the rate last shifted."""

    __slots__ = (
        "_bursty_until",
        "_fell_from",
        "_is_partial",
        "_records",
        "_rose_at",
        "_samples",
        "_times",
        "_unsettled",
        "_usual_until",
        "_window",
        "value",
    )

    def __init__(self) -> None:
        self._is_partial = False
        self._start_over()

    def _start_over(self) -> None:
        # Running totals since the last shift, for at most `_MEMORY_S`. Their differences are exactly zero when idle.
        self._times = array("d", [0.0])
        self._records = array("d", [0.0])
        self._window = 0
        """The place in the totals at which the last minute starts."""
        self._unsettled = 0
        """The number of samples still to drop after a fall, because they may hold its last records."""
        self._samples = 0
        self._usual_until: dict[tuple[int, bool], tuple[int, float]] | None = None
        """By cell size and whether it is a rise, the sample up to which a stray to a level cannot be a shift."""
        self._rose_at = self._bursty_until = -inf
        self._fell_from = 0.0
        self.value: float | None = None

    @property
    def packed(self) -> float | None:
        """Return the average as a frame stores it, or None if it is unknown."""
        return pack_lower_bound(self.value) if self._is_partial and self.value is not None else self.value

    @property
    def window(self) -> tuple[int, float]:
        """Return the number of latest samples that the value averages, and their duration."""
        return len(self._times) - 1 - self._window, self._times[-1] - self._times[self._window]

    def add(self, rate: float, seconds: float) -> float:
        """Add the mean rate over the last `seconds`, and return the updated average."""
        return self._add(rate, seconds, is_partial=False)

    def add_lower_bound(self, rate: float, seconds: float) -> None:
        """Add the rate of the measured part, or become unknown if that is NaN."""
        if rate == rate:
            self._add(rate, seconds, is_partial=True)
        else:
            self.reset()

    def reset(self) -> None:
        """Discard all samples, so that the value is unknown."""
        if self.value is not None:
            self._start_over()

    def _add(self, rate: float, seconds: float, *, is_partial: bool) -> float:
        if is_partial != self._is_partial:  # Complete rates and lower bounds are never averaged together.
            self.reset()
            self._is_partial = is_partial
        times = self._times
        records = self._records
        if rate == 0 and records[-1] == records[0] and times[-1] - times[0] >= WINDOW_S:
            self._bursty_until -= seconds  # Most topics are idle, and their clock stands still.
            self._fell_from = 0.0  # The fall is too old to be a stall.
            return 0.0
        if (now := times[-1] + seconds) <= times[-1]:
            return rate if self.value is None else self.value
        times.append(now)
        records.append(records[-1] + rate * seconds)
        self._samples += 1
        if self._unsettled:
            self._unsettled -= 1
            self._forget(1)
        else:
            self._restart_if_shifted()
        while now - times[self._window] > WINDOW_S + _SLACK_S and self._window < len(times) - 2:
            self._window += 1
        while now - times[0] > _MEMORY_S and self._window:
            del times[0], records[0]
            self._window -= 1
        self.value = (records[-1] - records[self._window]) / (now - times[self._window])
        return self.value

    def _cell_rates(self, start: int, size: int) -> list[float]:
        """Return the mean of each `size` samples from `start` on."""
        edges = zip(self._times[start::size], self._records[start::size], strict=True)
        return [(later - earlier) / (end - began) for (began, earlier), (end, later) in pairwise(edges)]

    def _forget(self, samples: int) -> None:
        del self._times[:samples], self._records[:samples]
        self._window = max(0, self._window - samples)

    def _restart_if_shifted(self) -> None:
        times = self._times
        records = self._records
        for size in _CELL_SAMPLES:
            start = len(times) - 1 - RUN * size
            if start < RUN * size or self._samples % size:  # Each size is tested when a cell is full.
                return
            # The first of the three cells may hold the transition.
            before = (records[start] - records[0]) / (times[start] - times[0])
            after = (records[-1] - records[start + size]) / (times[-1] - times[start + size])
            if abs(after - before) <= _MIN_SHIFT * before or after == self.value == 0:
                continue
            if (level := self._new_level(start, size, before, after)) is not None:
                self._learn_bursts(before, level)
                self._restart(start + size, before, level)
                return

    def _new_level(self, start: int, size: int, before: float, after: float) -> float | None:
        """Return the new level, if the three cells from `start` on are a shift."""
        # Can chance explain it?
        seconds = self._times[-1] - self._times[start]
        is_rise = after > before
        if surprise(after * seconds, before * seconds) < _SHIFT_SURPRISE:
            return None
        until, level = (self._usual_until or {}).get((size, is_rise), (0, 0.0))
        if self._samples <= until and not are_apart(level, after):
            return None

        # Are all three cells part of it?
        latest = self._cell_rates(start, size)
        if is_rise:
            after = max(before, min(latest[1:]))  # A burst or a catch-up is no measure of the new level.
        evidence = surprise(after * seconds, before * seconds)
        if evidence < _SHIFT_SURPRISE or strays(latest, before, after) != [range(RUN)]:
            return None

        # Is it unusual for this topic? A silence is judged only by its length.
        rates = self._cell_rates(start % size, size)
        cell_s = seconds / RUN
        if (missing := _cells_until_unusual(rates, cell_s, before, after)) > 0:
            # Batched traffic gets here in every pause, so the search is not repeated while it cannot succeed.
            self._usual_until = self._usual_until or {}
            self._usual_until[size, is_rise] = self._samples + (missing - 1) * size, after
            return None
        if is_rise and self._may_be_burst(before, after):
            return None
        if after and evidence < _SHIFT_SURPRISE * dispersion(rates[:-RUN], cell_s, apart=1):
            return None
        return after

    def _may_be_burst(self, before: float, after: float) -> bool:
        """Return whether a rise comes soon after a burst, and has not yet lasted longer than bursts do."""
        now = self._times[-1]
        if now >= self._bursty_until:
            return False
        start = bisect_left(self._times, now - _MAX_BURST_S)
        return min(self._cell_rates(max(0, start - 1), 1)) <= (before + after) / 2

    def _learn_bursts(self, before: float, after: float) -> None:
        """Note a brief rise, so that the next ones are averaged. A catch-up differs: it ends at the old level."""
        now = self._times[-1]
        if after > before:
            self._rose_at = now
            self._bursty_until = -inf
        elif now - self._rose_at >= _MAX_BURST_S:
            self._fell_from = before
        elif after == 0 or are_apart(after, self._fell_from):
            self._bursty_until = now + _MEMORY_S
        else:
            self._fell_from = 0.0  # One stall has one catch-up.

    def _restart(self, start: int, before: float, after: float) -> None:
        if after == 0:
            # Keep the whole silence, so that the next gap between batches is known to be usual.
            start = bisect_left(self._records, self._records[-1])
        elif after < before:
            self._unsettled = RUN - 1
        self._forget(start)
        self._window = 0
        self._usual_until = None

    @classmethod
    def of(cls, rates: Sequence[float]) -> float:
        """Return the smoothed rate after up to a minute of one-second samples."""
        if (
            not any(rates) or _is_steady(rates) or _pauses_regularly(rates)
        ):  # This saves replaying most partitions.
            return sum(rates) / len(rates)
        smoothed = cls()
        return [smoothed.add(rate, 1.0) for rate in rates][-1]


def _cells_until_unusual(rates: Sequence[float], cell_s: float, before: float, after: float) -> int:
    """Return how many more cells the current stray needs to outlast the earlier ones that were not chance."""
    *others, current = strays(rates, before, after)
    for run in sorted(others, key=len, reverse=True):
        records = cell_s * sum(rates[run.start : run.stop])
        expected = cell_s * before * len(run)
        if surprise(records, expected) > _STRAY_SURPRISE:
            return _PATIENCE * len(run) + 1 - len(current)
    return 0


def _is_steady(rates: Sequence[float]) -> bool:
    """Return whether no three cells of one-second samples are further from the mean than chance explains."""
    totals = [0.0, *accumulate(rates)]
    for size in _CELL_SAMPLES:
        if sums := list(map(sub, totals[RUN * size :], totals, strict=False)):
            expected = RUN * size * totals[-1] / len(rates)
            for records in (min(sums), max(sums)):
                is_far = abs(records - expected) > _MIN_SHIFT / 2 * expected
                if is_far and surprise(records, expected) > _STRAY_SURPRISE:
                    return False
    return True


def _pauses_regularly(rates: Sequence[float]) -> bool:
    """Return whether short bursts alternate with pauses, none of which is much longer than the others."""
    pauses = sorted(map(len, runs_of(map(not_, rates))))
    if len(pauses) < 2 or pauses[-1] > _PATIENCE * pauses[-2]:
        return False
    return max(map(len, runs_of(map(bool, rates)))) <= _MAX_BURST_S
