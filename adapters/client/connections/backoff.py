"""Reconnect backoff for an address that could not be reached."""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import Final

from ktui.adapters.common.errors import ConnectError

INITIAL_BACKOFF_S: Final = 0.1
MAX_BACKOFF_S: Final = 5.0
MAX_REFUSED_BACKOFF_S: Final = 1.0
"""The maximum delay after a refused connection. Retrying is cheap, and a restarted broker should be seen soon."""
_JITTER: Final = 0.2


class Backoff:
    """An exponential reconnect backoff that doubles with each consecutive failure, with 20% jitter."""

    def __init__(self, clock: Callable[[], float], jitter: Callable[[], float] = random.random) -> None:
        self._clock = clock
        self._jitter = jitter
        self._failures = 0
        self._until = 0.0
        self.error: ConnectError | None = None
        """The last failure, or None after a success."""

    def active_error(self) -> ConnectError | None:
        """Return the last failure if it is too early to try again, and otherwise None."""
        return self.error if self._clock() < self._until else None

    def record_failure(self, error: ConnectError) -> None:
        """Record a failed connection attempt and start the next, longer delay."""
        self.error = error
        delay = min(INITIAL_BACKOFF_S * 2**self._failures, _max_delay_s(error))
        self._failures = min(self._failures + 1, 16)
        self._until = self._clock() + delay * (1 + _JITTER * (2 * self._jitter() - 1))

    def reset(self) -> None:
        """Clear the failures, so that the next attempt may start immediately."""
        self._failures = 0
        self._until = 0.0
        self.error = None


def _max_delay_s(error: ConnectError) -> float:
    """Return the maximum backoff delay for this kind of failure."""
    return MAX_REFUSED_BACKOFF_S if error.is_refused else MAX_BACKOFF_S
