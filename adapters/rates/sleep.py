"""Detect system sleep. The monotonic clock stops during sleep, so rates that span it are invalid."""

from __future__ import annotations

import time
from typing import Final

NOTICED_S: Final = 3.0
"""The drift between the wall and monotonic clocks that indicates sleep. Time servers make smaller corrections."""


class SleepWatch:
    """A detector of system sleep that compares the wall clock with the monotonic clock."""

    def __init__(self) -> None:
        self._apart_s = self._difference()

    def is_over(self) -> bool:
        """Return whether the machine slept, or its clock was changed, since the previous call."""
        before, self._apart_s = self._apart_s, self._difference()
        return abs(self._apart_s - before) > NOTICED_S

    @staticmethod
    def _difference() -> float:
        """Return the wall clock minus the monotonic clock, in seconds."""
        return time.time() - time.monotonic()
