"""Limits the liveness probes that failed connections cause."""

from dataclasses import field
from math import inf
from typing import Final

from ktui.adapters.common.backoff import Backoff
from ktui.frozen import mutable

MIN_INTERVAL_S: Final = 1.0
_BACKOFF: Final = Backoff(MIN_INTERVAL_S, 120.0)
"""The limit exceeds the pool's idle timeout, so that one probe's closed connection cannot keep causing the next."""
_MIN_IDLE_TIMEOUT_S: Final = 9.0
"""Few proxies close an idle connection sooner."""


@mutable
class _ClosureBackoff:
    """The growing pause between the probes that closed connections cause. Some proxies close them all the time."""

    _closed_at: float = -inf
    _backoff_s: float = 0.0

    def admit(self, now: float) -> bool:
        elapsed_s = now - self._closed_at
        if elapsed_s < self._backoff_s:
            return False
        self._closed_at = now
        self._backoff_s = _BACKOFF.after(self._backoff_s if elapsed_s < 2 * _BACKOFF.max_s else 0.0)
        return True


@mutable
class ProbeLimit:
    """The recent probes of one broker. Times are monotonic."""

    running: int = 0
    sent_at: float = -inf
    triggered_at: float = -inf
    """The time of the last probe that did not wait for a poll."""
    _idle: _ClosureBackoff = field(default_factory=_ClosureBackoff)
    _active: _ClosureBackoff = field(default_factory=_ClosureBackoff)
    """Kept apart, so that a proxy's idle timeout does not hide the closures of a crash."""

    def admit_failure(self, now: float, idle_s: float | None) -> bool:
        """Return whether a failed connection deserves a probe. `idle_s` is None if it never opened."""
        return idle_s is None or (self._idle if idle_s >= _MIN_IDLE_TIMEOUT_S else self._active).admit(now)

    def reset_backoff(self) -> None:
        self._idle = _ClosureBackoff()
        self._active = _ClosureBackoff()
