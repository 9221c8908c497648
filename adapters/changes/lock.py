"""The write lock of a production cluster, which refuses changes until the user unlocks it for a limited time."""

import math
import time
from collections.abc import Callable

from ktui.adapters.client.connections.config import ConnectionConfig


class WriteLock:
    """A safety lock that refuses changes to a cluster unless it has been unlocked.

    The UI thread sets it and the feed's thread reads it. That is safe because each update is a single
    assignment.
    """

    def __init__(self, *, is_locked: bool, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._monotonic = monotonic
        self._open_until = -math.inf if is_locked else math.inf

    @staticmethod
    def from_config(target: ConnectionConfig) -> WriteLock:
        """Create a lock that starts locked if the connection config says so."""
        return WriteLock(is_locked=target.is_locked)

    @property
    def is_locked(self) -> bool:
        return self._monotonic() >= self._open_until

    @property
    def remaining_s(self) -> float | None:
        """Return the seconds until the lock closes again, or None if it is locked or stays open indefinitely."""
        remaining = self._open_until - self._monotonic()
        return remaining if 0 < remaining < math.inf else None

    def unlock(self, for_s: float) -> None:
        """Allow changes for the given number of seconds, replacing any earlier deadline."""
        self._open_until = self._monotonic() + for_s

    def lock(self) -> None:
        """Refuse changes from now on."""
        self._open_until = -math.inf

    def engage(self) -> None:
        """Lock a cluster that has turned out to be production, unless the user has unlocked it."""
        if self._open_until == math.inf:
            self.lock()
