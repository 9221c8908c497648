"""The backoff for retrying rejected credentials. Many accounts are locked after a few wrong passwords."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import Final

LOGIN_BACKOFFS_S: Final = (30.0, 600.0)
"""The delays after the first and the second rejection."""
MAX_LOGIN_ATTEMPTS: Final = len(LOGIN_BACKOFFS_S) + 1
"""The maximum number of automatic attempts. Further attempts need a request from the user or new credentials."""

Clock = Callable[[], float]


class LoginBackoff:
    """The rejection count and retry delay for one account on one server."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._next_at = 0.0
        self.refusals = 0
        """The number of rejections since the last success."""

    @property
    def wait_s(self) -> float:
        """Return the seconds until the next attempt is allowed: 0 for now, or infinity until `retry_now` is called."""
        return max(self._next_at - self._clock(), 0.0)

    def record_rejection(self, more_s: float = 0.0) -> None:
        """Count a rejection and start the next delay, extended by `more_s` seconds."""
        wait_s = more_s + (
            LOGIN_BACKOFFS_S[self.refusals] if self.refusals < len(LOGIN_BACKOFFS_S) else math.inf
        )
        self.refusals += 1
        self._next_at = self._clock() + wait_s

    def restore(self, refusals: int, wait_s: float) -> None:
        """Restore the rejection count and remaining delay that an earlier process saved."""
        self.refusals = refusals
        self._next_at = self._clock() + wait_s

    def record_success(self) -> None:
        """Reset the rejection count and the delay."""
        self.refusals = 0
        self._next_at = 0.0

    def retry_now(self) -> None:
        """End the current delay, so that the next attempt is allowed immediately."""
        self._next_at = 0.0
