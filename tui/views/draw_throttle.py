"""Limits a constantly changing screen to about ten redraws per second, or fewer on a busy machine."""

from collections.abc import Callable
from typing import Final

from textual.timer import Timer
from textual.widget import Widget

from ktui.widgets.output.ordered_keys import SETTLE_DELAY_S, OrderedKeysApp

MIN_DRAW_INTERVAL_S: Final = 0.1
FAST_SCROLL_INTERVAL_S: Final = 0.25
"""The interval between redraws while each redraw replaces every line, which is too fast to read anyway."""
MAX_DRAW_INTERVAL_S: Final = 2.0
_LATE_THRESHOLD_S: Final = 0.15


class DrawThrottle:
    """A rate limiter that coalesces redraw requests.

    A timer that fires late indicates an overloaded event loop, so the interval is then increased.
    """

    def __init__(self, owner: Widget, draw: Callable[[], bool], clock: Callable[[], float]) -> None:
        """Create a throttle for `draw`, which returns True if the content changes too fast to read."""
        self._owner = owner
        self._draw = draw
        self._clock = clock
        self._timer: Timer | None = None
        self._due = 0.0
        self._drawn_at = -MAX_DRAW_INTERVAL_S
        self.gap_s = MIN_DRAW_INTERVAL_S

    def request_draw(self) -> None:
        """Draw now if the interval since the last redraw has elapsed, or schedule a single redraw for then."""
        if self._timer is not None:
            return
        now = self._clock()
        self._due = max(now, self._drawn_at + self.gap_s)
        if self._due <= now:
            self._draw_unless_busy()
        else:
            self._timer = self._owner.set_timer(self._due - now, self._draw_unless_busy)

    def _draw_unless_busy(self) -> None:
        """Let the response to a key go first. A redraw waits only once, so that a held key cannot starve it."""
        app = self._owner.app
        if isinstance(app, OrderedKeysApp) and app.is_handling_input:
            self._due += SETTLE_DELAY_S
            self._timer = self._owner.set_timer(SETTLE_DELAY_S, self._draw_when_due)
        else:
            self._draw_when_due()

    def _draw_when_due(self) -> None:
        """Run the scheduled redraw, and double the interval if the timer fired late."""
        delay_s = self._clock() - self._due
        self._timer = None
        if delay_s > _LATE_THRESHOLD_S:
            self.gap_s = min(MAX_DRAW_INTERVAL_S, self.gap_s * 2)
        self.draw_now(is_late=delay_s > _LATE_THRESHOLD_S)

    def draw_now(self, *, is_late: bool = False) -> None:
        """Draw immediately, ignoring the interval. Unless `is_late`, move the interval back towards normal."""
        if self._timer is not None:  # This redraw replaces the scheduled one.
            self._timer.stop()
            self._timer = None
        is_too_fast = self._draw()
        self._drawn_at = self._clock()
        if not is_late:
            normal_gap_s = FAST_SCROLL_INTERVAL_S if is_too_fast else MIN_DRAW_INTERVAL_S
            self.gap_s = (
                normal_gap_s if self.gap_s <= FAST_SCROLL_INTERVAL_S else max(normal_gap_s, self.gap_s * 0.8)
            )
