"""How often a login that was refused is tried again: many accounts are locked after a few wrong passwords."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import Final

WAITS_S: Final = (30.0, 600.0)
"""After the first refusal and after the second."""
MOST_TRIES: Final = len(WAITS_S) + 1
"""That ktui makes by itself; after them somebody has to want it, or there has to be another secret."""

Clock = Callable[[], float]


class LoginTries:
    """Those of one account at one place."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._next_at = 0.0
        self.refusals = 0
        """Since it was accepted last."""

    @property
    def wait_s(self) -> float:
        """Until it may be tried; 0: now, inf: not before `wish`."""
        return max(self._next_at - self._clock(), 0.0)

    def refused(self, more_s: float = 0.0) -> None:
        """`more_s`: beyond the usual wait."""
        wait_s = more_s + (WAITS_S[self.refusals] if self.refusals < len(WAITS_S) else math.inf)
        self.refusals += 1
        self._next_at = self._clock() + wait_s

    def recall(self, refusals: int, wait_s: float) -> None:
        """Go on where an earlier process was."""
        self.refusals = refusals
        self._next_at = self._clock() + wait_s

    def accepted(self) -> None:
        self.refusals = 0
        self._next_at = 0.0

    def wish(self) -> None:
        """Somebody wants it to be tried now."""
        self._next_at = 0.0
