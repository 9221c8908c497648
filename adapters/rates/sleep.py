"""A machine that slept: its steady clock stood still, and what was counted meanwhile belongs to no second."""

from __future__ import annotations

import time
from typing import Final

NOTICED_S: Final = 3.0
"""How far the wall clock must drift from the steady one; time servers correct less than this at once."""


class SleepWatch:
    """Compares the clocks whenever it is asked."""

    def __init__(self) -> None:
        self._apart_s = self._difference()

    def is_over(self) -> bool:
        """Whether the machine slept, or its clock was set, since this was asked last."""
        before, self._apart_s = self._apart_s, self._difference()
        return abs(self._apart_s - before) > NOTICED_S

    @staticmethod
    def _difference() -> float:
        return time.time() - time.monotonic()
