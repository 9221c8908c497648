"""The schedule for redrawing time-dependent text."""

from collections.abc import Callable
from typing import Final

REDRAW_INTERVAL_S: Final = 0.95
"""The minimum age of the screen before it is redrawn only because time has passed or the controllers' log has grown.
"""
IDLE_REDRAW_INTERVAL_S: Final = 1.95
"""The minimum age of the screen before such a redraw while the cluster is idle."""


class RedrawSchedule:
    """A schedule that decides when to redraw time-dependent text, less often while the cluster is idle."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._drawn_at = -REDRAW_INTERVAL_S
        self._is_idle = False

    def mark_drawn(self) -> None:
        """Record that the screen is being redrawn now, and leave idle mode."""
        self._drawn_at = self._clock()
        self._is_idle = False

    def mark_idle(self) -> None:
        """Record that an update arrived in which only the time had changed."""
        self._is_idle = True

    def is_due(self) -> bool:
        """Return whether this tick should redraw.

        A redraw also ends idle mode, so the normal interval applies again if updates stop arriving.
        """
        if self._clock() - self._drawn_at < (IDLE_REDRAW_INTERVAL_S if self._is_idle else REDRAW_INTERVAL_S):
            return False
        if self._is_idle:
            self.mark_drawn()
        return True
