"""Detect system sleep. The monotonic clock stops during sleep, so rates that span it are invalid."""

import time
from typing import Final

MIN_DRIFT_S: Final = 3.0
"""The drift between the wall and monotonic clocks that indicates sleep. Time servers make smaller corrections."""


class SleepDetector:
    """A detector of system sleep that compares the wall clock with the monotonic clock."""

    def __init__(self) -> None:
        self._offset_s = self._clock_offset()

    def has_slept(self) -> bool:
        """Return whether the machine slept, or its clock was changed, since the previous call."""
        return self.step_s() != 0

    def step_s(self) -> float:
        """Return how far sleep or a change of the clock has moved the wall clock since the previous call."""
        before = self._offset_s
        self._offset_s = self._clock_offset()
        step_s = self._offset_s - before
        return step_s if abs(step_s) > MIN_DRIFT_S else 0.0

    @staticmethod
    def _clock_offset() -> float:
        """Return the wall clock minus the monotonic clock, in seconds."""
        return time.time() - time.monotonic()
