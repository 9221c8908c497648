"""Smooth the rate shown beside a sparkline, so that it is steady while the traffic is, but follows a real change."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from math import sqrt
from typing import Final

from ktui.adapters.rates.frames import pack_lower_bound
from ktui.aliases import method_aliases

WINDOW_S: Final = 60.0
_SLACK_S: Final = 0.5
_RUN: Final = 4
_MAX_BURST_S: Final = 15.0
_BURST_MEMORY_S: Final = 150.0
_MAX_SPREAD: Final = 3.0
"""The maximum ratio between two samples of steady traffic."""


@method_aliases(forget="reset")
class SmoothedRate:
    """The last minute's mean, or since four samples in a row left the median, which batches do not move."""

    __slots__ = (
        "_bursty_until",
        "_ceiling",
        "_floor",
        "_is_in_batch",
        "_is_partial",
        "_rates",
        "_records",
        "_shift",
        "_stalled_rate",
        "_times",
        "value",
    )

    def __init__(self) -> None:
        # Running totals at the start of the window and after each sample. Their differences are exactly zero when idle.
        self._times = array("d", [0.0])
        self._records = array("d", [0.0])
        self._rates = array("f")
        self._shift = 0
        """Whether the window began with a rise (1) or a fall (-1)."""
        self._bursty_until = 0.0
        self._stalled_rate = 0.0
        """The steady rate before the last fall, to which a producer returns once it has caught up."""
        self._floor = self._ceiling = 0.0
        """The usual range before the last rise."""
        self._is_in_batch = self._is_partial = False
        self.value: float | None = None

    @property
    def packed(self) -> float | None:
        """Return the average as a frame stores it, or None if it is unknown."""
        return pack_lower_bound(self.value) if self._is_partial and self.value is not None else self.value

    def add(self, rate: float, seconds: float) -> float:
        """Add the mean rate over the last `seconds`, and return the updated average."""
        return self._add(rate, seconds, is_partial=False)

    def _add(self, rate: float, seconds: float, *, is_partial: bool) -> float:
        if is_partial != self._is_partial:  # Complete rates and lower bounds are never averaged together.
            self.reset()
            self._is_partial = is_partial
        times, records, rates, mean = self._times, self._records, self._rates, self.value
        if mean == rate == 0 and times[-1] - times[0] >= WINDOW_S - seconds:  # Most topics are idle.
            self._bursty_until -= seconds  # `_times` does not advance while the topic is idle.
            return 0.0
        if (now := times[-1] + seconds) <= times[-1]:
            return rate if mean is None else mean
        times.append(now)
        records.append(records[-1] + rate * seconds)
        rates.append(rate)
        if mean is not None and len(rates) > _RUN and abs(sqrt(rate) - sqrt(mean)) > 1:
            self._restart_if_shifted()
        while now - times[0] > WINDOW_S + _SLACK_S and len(times) > 2:
            del times[0], records[0], rates[0]
            self._shift = 0
        # A burst was shown late, so its end must be too, or a part of it would never be counted.
        last = max(_RUN - 1, len(times) - _RUN) if self._shift > 0 else -1
        self.value = (records[last] - records[0]) / (times[last] - times[0])
        return self.value

    def _restart_if_shifted(self) -> None:
        times, rates = self._times, self._rates
        low, high = _usual_range(rates[:-_RUN])
        shift = (min(rates[-_RUN:]) > high) - (max(rates[-_RUN:]) < low)
        is_bursty = times[-1] < self._bursty_until
        if is_bursty and self._has_lasting_rise():
            self._restart(1, low, high)
            self._shift = 0
            return
        # A brief rise was a batch. While those recur, only the plain mean counts each of them exactly once.
        was_brief = shift < 0 < self._shift and times[-_RUN] - times[0] < _MAX_BURST_S
        if (was_brief and not self._has_caught_up()) or (self._is_in_batch and rates[-1] < (self.value or 0)):
            self._bursty_until, self._is_in_batch = times[-1] + _BURST_MEMORY_S, False
        elif is_bursty and shift > 0:
            self._is_in_batch = True
        # No batch ends below the rate before it, or below a rate that has lasted longer than any batch.
        if shift and (not is_bursty or max(rates[-_RUN:]) < max(self._floor, self._lasting_rate(_RUN))):
            self._restart(shift, low, high)

    def _restart(self, shift: int, low: float, high: float) -> None:
        self._is_in_batch = False
        if shift > 0:
            self._ceiling = high
            if self._times[-1] - self._times[0] >= WINDOW_S:  # The last fall is too old to be a stall.
                self._stalled_rate = 0.0
        else:
            self._stalled_rate = self._lasting_rate(_RUN) or self._stalled_rate
        # The first sample holds the transition.
        del self._times[:-_RUN], self._records[:-_RUN], self._rates[: 1 - _RUN]
        self._shift, self._floor = shift, low if shift > 0 else min(self._floor, *self._rates)

    def _start_of_span(self, end: int) -> int:
        """Return the start of the last samples before `end` that outlast a batch. It is negative if none do."""
        return min(bisect_left(self._times, self._times[end] - _MAX_BURST_S), end - _RUN) - 1

    def _lasting_rate(self, skipped: int) -> float:
        """Return the lowest rate of the span before the last `skipped` samples, or 0 if it is short or uneven."""
        end = len(self._rates) - skipped
        start = self._start_of_span(end)
        span = self._rates[start:end] if start >= 0 else (0.0,)
        return min(span) if max(span) <= _MAX_SPREAD * min(span) else 0.0

    def _has_caught_up(self) -> bool:
        """Return whether a rise has ended near the rate before a stall. A batch ends at the rate that it rose from."""
        return self._stalled_rate > 0 and min(self._rates[-_RUN:]) > max(
            self._ceiling, self._stalled_rate / 2
        )

    def _has_lasting_rise(self) -> bool:
        """Return whether the traffic has been unusually high for longer than a batch takes."""
        start = self._start_of_span(len(self._rates))
        return start > 0 and self._lasting_rate(0) > _usual_range(self._rates[:start])[1]

    def add_lower_bound(self, rate: float, seconds: float) -> None:
        """Add the rate of the measured part, or become unknown if that is NaN."""
        if rate == rate:
            self._add(rate, seconds, is_partial=True)
        else:
            self.reset()

    def reset(self) -> None:
        """Discard all samples, so that the value is unknown."""
        if self.value is not None:
            del self._times[:-1], self._records[:-1], self._rates[:]
            self._shift, self._is_in_batch, self.value = 0, False, None
            self._bursty_until = self._stalled_rate = self._floor = 0.0

    @classmethod
    def _of(cls, rates: Sequence[float]) -> float:
        """Return the smoothed rate after up to a minute of one-second samples."""
        low, high = _usual_range(rates)
        is_steady = low <= min(rates) and max(rates) <= high
        if is_steady or all(
            low <= one <= high or low <= other <= high for one, other in pairwise(rates[::2])
        ):
            return sum(rates) / len(rates)  # No four samples in a row are unusual.
        smoothed = cls()
        return [smoothed.add(rate, 1.0) for rate in rates][-1]


def _usual_range(rates: Sequence[float]) -> tuple[float, float]:
    """Return the range around the median that chance explains. A random count's root has a deviation of 0.5."""
    root = sqrt(sorted(rates)[(len(rates) - 1) // 2])
    margin = max(1.5, 0.15 * root)
    return max(0.0, root - margin) ** 2, (root + margin) ** 2
