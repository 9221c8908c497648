"""Decides whether a mouse event would still reach what the user aimed at."""

from typing import Any, NamedTuple

from textual import events
from textual.errors import NoWidget
from textual.screen import Screen
from textual.widget import Widget

PointerEvent = events.MouseDown | events.MouseUp | events.MouseMove


class AimedEvent(NamedTuple):
    """A mouse event, and the screen that was shown when it arrived. That is None if one was still opening."""

    event: PointerEvent
    screen: Screen[Any] | None


class PointerGuard:
    """A filter for mouse events whose target has closed or was replaced.

    Textual finds the target in the last layout, which still contains the widgets that were removed since.
    """

    def __init__(self, double_click_s: float) -> None:
        self._double_click_s = double_click_s
        self._press: events.MouseDown | None = None
        self._is_press_dropped = False
        self.pressed: Widget | None = None
        """The target of the last press that was admitted."""

    def admits(self, aimed: AimedEvent, screen: Screen[Any]) -> bool:
        """Return whether to deliver an event to the current screen. A release is delivered if its press was."""
        event = aimed.event
        if isinstance(event, events.MouseUp):
            return not self._is_press_dropped
        try:
            target, _ = screen.get_widget_at(event.x, event.y)
        except NoWidget:
            target = screen
        is_valid = aimed.screen is screen and target.is_attached
        if isinstance(event, events.MouseDown):
            # The second half of a double-click must not press whatever the first half has uncovered or opened.
            is_valid = is_valid and (target is self.pressed or not self._repeats_press(event))
            self._is_press_dropped = not is_valid
            if is_valid:
                self._press = event
                self.pressed = target
        return is_valid

    def _repeats_press(self, event: events.MouseDown) -> bool:
        return (
            self._press is not None
            and event.screen_offset == self._press.screen_offset
            and event.time - self._press.time <= self._double_click_s
        )
