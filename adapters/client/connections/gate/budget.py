"""The token buckets behind the traffic limit."""

from collections.abc import Callable
from time import monotonic
from typing import Final

BURST_WINDOW_S: Final = 5.0
"""The number of seconds of unspent traffic budget that can accumulate."""


class TrafficBudget:
    """A bucket for polls, which overflows into a spare one for fetches.

    A response's size is unknown in advance, so either can be overdrawn. A fetch's debt never delays a poll.
    """

    def __init__(self, bytes_per_s: float, *, clock: Callable[[], float] = monotonic) -> None:
        self._bytes_per_s = bytes_per_s
        self._clock = clock
        self._updated_at = clock()
        self._capacity = self._balance = self._spare = bytes_per_s * BURST_WINDOW_S

    def spend(self, size: int, *, is_spare: bool = False) -> None:
        """Take bytes from one of the buckets."""
        self._refill()
        if is_spare:
            self._spare -= size
        else:
            self._balance -= size

    def debt_s(self) -> float:
        """Return the seconds until the polls so far are paid for."""
        self._refill()
        return max(0.0, -self._balance / self._bytes_per_s)

    def spare_bytes(self) -> float:
        """Return the bytes that polls have left unused."""
        self._refill()
        return max(0.0, self._spare)

    def _refill(self) -> None:
        now = self._clock()
        earned = self._balance + (now - self._updated_at) * self._bytes_per_s
        self._updated_at = now
        self._balance = min(earned, self._capacity)
        self._spare = min(self._spare + earned - self._balance, self._capacity)
