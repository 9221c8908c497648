"""Smooth the rate shown beside a sparkline, so that it is steady while the traffic is, but follows a real change."""

from __future__ import annotations

from array import array
from typing import Final

from ktui.adapters.rates._level_shifts import ShiftDetector
from ktui.adapters.rates.frames import pack_lower_bound
from ktui.aliases import method_aliases

WINDOW_S: Final = 60.0
_SLACK_S: Final = 0.5


@method_aliases(forget="reset")
class SmoothedRate:
    """The mean of a rate over the last minute, or since the rate last shifted to another level."""

    __slots__ = ("_is_partial", "_records", "_shifts", "_times", "value")

    def __init__(self) -> None:
        # Running totals at the start of the window and after each sample. Their differences are exactly zero when idle.
        self._times = array("d", [0.0])
        self._records = array("d", [0.0])
        self._shifts: ShiftDetector | None = None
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
        times, records, mean = self._times, self._records, self.value
        began = times[-1]
        mean_s = began - times[0]
        if mean == rate == 0 and mean_s >= WINDOW_S - seconds:  # Most topics are idle.
            self._shifts = None
            return 0.0
        now, total = began + seconds, records[-1] + rate * seconds
        if now <= began:
            return rate if mean is None else mean
        times.append(now)
        records.append(total)
        if mean is not None:
            self._shifts = self._shifts or ShiftDetector(times, records)
            if kept := self._shifts.add(rate, seconds, now, mean, mean_s):
                del times[: -kept - 1], records[: -kept - 1]
        while now - times[0] > WINDOW_S + _SLACK_S and len(times) > 2:
            del times[0], records[0]
        self.value = (total - records[0]) / (now - times[0])
        return self.value

    def add_lower_bound(self, rate: float, seconds: float) -> None:
        """Add the rate of the measured part, or become unknown if that is NaN."""
        if rate == rate:
            self._add(rate, seconds, is_partial=True)
        else:
            self.reset()

    def reset(self) -> None:
        """Discard all samples, so that the value is unknown."""
        if self.value is not None:
            del self._times[:-1], self._records[:-1]
            self._shifts = self.value = None
