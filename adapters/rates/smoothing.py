"""Smooth the rate shown beside a sparkline, so that it is stable but follows a sudden change immediately."""

from __future__ import annotations

from typing import Final

from ktui.adapters.rates.frames import pack_lower_bound
from ktui.aliases import method_aliases

WINDOW_S: Final = 5.0
STEP_RATIO: Final = 0.5
"""The fraction of the mean by which a sample must differ to restart the mean."""
NOISE_RECORDS: Final = 2.0
"""A difference of up to this many records is counting noise, unless the mean has just restarted."""
_SLACK_S: Final = 0.5


@method_aliases(forget="reset")
class SmoothedRate:
    """A five-second moving average of a rate that restarts when a sample differs from it by more than half."""

    __slots__ = ("_is_partial", "_samples", "_seconds", "value")

    def __init__(self) -> None:
        self._samples: list[tuple[float, float]] = []
        self._seconds = 0.0
        self._is_partial = False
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
        mean = self.value
        if mean is not None:
            difference = abs(rate - mean)
            is_noise = difference * seconds <= NOISE_RECORDS and len(self._samples) > 1
            if difference > mean * STEP_RATIO and not is_noise:
                self._samples.clear()
                self._seconds = 0.0
        self._samples.append((rate, seconds))
        self._seconds += seconds
        while self._seconds > WINDOW_S + _SLACK_S and len(self._samples) > 1:
            self._seconds -= self._samples.pop(0)[1]
        total = 0.0
        for sample, duration in self._samples:
            total += sample * duration
        self.value = total / self._seconds
        return self.value

    def add_lower_bound(self, rate: float, seconds: float) -> None:
        """Add the rate of the measured part, or become unknown if that is NaN."""
        if rate == rate:
            self._add(rate, seconds, is_partial=True)
        else:
            self.reset()

    def reset(self) -> None:
        """Discard all samples, so that the value is unknown."""
        self._samples.clear()
        self._seconds = 0.0
        self.value = None
