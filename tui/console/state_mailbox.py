"""The handoff of cluster states from the feed's thread to the UI.

Only the newest state is kept, and updates are throttled while the UI is slow.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import is_same_except_quorum
from ktui.adapters.live.state_publisher import ClusterState

SLOW_S: Final = 0.15
"""The event loop lag above which updates are throttled."""
MIN_GAP_S: Final = 0.125
MAX_GAP_S: Final = 2.0


class PendingState(NamedTuple):
    """A cluster state that the UI has not taken yet."""

    state: ClusterState
    is_only_later: bool
    """Whether only the time has changed since the last state that was taken."""


class StateMailbox:
    """A single-slot mailbox that passes the newest cluster state from the feed's thread to the UI thread.

    `wake` must be thread-safe. While the cluster is idle, the UI is not woken and takes the state on its next
    tick.
    """

    def __init__(self, wake: Callable[[], object], *, wakes_always: bool = False) -> None:
        self._wake = wake
        self._wakes_always = wakes_always
        self._newest: PendingState | None = None
        self._last = ClusterState()
        """The last state that was put, whether or not it was taken."""
        self._is_woken = False

    def put(self, state: ClusterState) -> None:
        """Replace the pending state, and wake the UI if more than the time has changed. Call this on the feed's
        thread.
        """
        last = self._last
        self._last = state
        pending = self._newest
        is_idle = is_same_except_quorum(last.snapshot, state.snapshot) and state.is_only_later(last)
        is_idle = is_idle and not self._wakes_always
        self._newest = PendingState(state, is_idle and (pending is None or pending.is_only_later))
        if not self._is_woken and not is_idle:
            self._is_woken = True
            self._wake()

    def take(self) -> PendingState | None:
        """Remove and return the pending state, or None if there is none. Call this on the UI thread."""
        self._is_woken = False
        arrived = self._newest
        self._newest = None
        return arrived


class UpdateThrottle:
    """An adaptive delay between screen updates, which is zero until the UI's event loop lags."""

    def __init__(self) -> None:
        self.seconds = 0.0

    def record_lag(self, late_s: float) -> None:
        """Double the delay if the event loop lagged, or halve it otherwise. Call this once per second."""
        if late_s > SLOW_S:
            self.seconds = min(MAX_GAP_S, max(MIN_GAP_S, self.seconds * 2))
        elif self.seconds:
            self.seconds = self.seconds / 2 if self.seconds > MIN_GAP_S else 0.0
