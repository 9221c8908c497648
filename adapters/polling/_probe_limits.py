"""Limits the liveness probes that failed connections cause."""

from __future__ import annotations

from math import inf
from typing import Final

from ktui.frozen import mutable

MIN_INTERVAL_S: Final = 1.0
_MAX_BACKOFF_S: Final = 120.0
"""This exceeds the pool's idle timeout, so that the end of one probe's connection cannot keep causing the next."""


@mutable
class ProbeLimit:
    """The recent probes of one broker. Times are monotonic."""

    running: int = 0
    sent_at: float = -inf
    triggered_at: float = -inf
    """The time of the last probe that did not wait for a poll."""
    _closed_at: float = -inf
    _backoff_s: float = 0.0

    def admit_closure(self, now: float) -> bool:
        """Return whether a closed connection deserves a probe. Some proxies close idle ones all the time."""
        elapsed_s = now - self._closed_at
        if elapsed_s < self._backoff_s:
            return False
        doubled_s = 2 * self._backoff_s if elapsed_s < 2 * _MAX_BACKOFF_S else 0.0
        self._closed_at, self._backoff_s = now, min(max(MIN_INTERVAL_S, doubled_s), _MAX_BACKOFF_S)
        return True

    def reset_backoff(self) -> None:
        self._backoff_s = 0.0
