"""An app base class that sends only the newest frame, and only when the terminal has caught up."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from typing import Final, TypeVar

from rich.color import ColorSystem
from rich.console import COLOR_SYSTEMS, RenderableType
from textual import events, on
from textual._compositor import CompositorUpdate, LayoutUpdate
from textual.app import App
from textual.driver import Driver
from textual.screen import Screen
from textual.timer import Timer

from ktui.widgets.output.screen_copy import Difference, ScreenCopy
from ktui.widgets.output.unread_frames import FramesUnderWay

Result = TypeVar("Result")
LAST_ANSWER_S: Final = 1.5
"""The time to wait on exit for the terminal's last response, which the shell would read as key presses."""


class NewestFrames(App[Result]):
    """An app that sends only changed cells, and skips frames while the terminal is behind.

    Written output cannot be recalled, so on a slow link seconds of it would queue up ahead of the response to a
    key. Each frame therefore ends with a query that the terminal answers once it has read that far. Changes
    made in the meantime go into the next frame.
    """

    def __init__(self, *, ansi_color: bool | None = None) -> None:
        super().__init__(ansi_color=ansi_color)
        self._copy: ScreenCopy | None = None
        self._is_known = True
        self._under_way = FramesUnderWay(time.monotonic)
        self._patience: Timer | None = None
        self._when_answered: Callable[[], None] | None = None

    def _display(self, screen: Screen[object], renderable: RenderableType | None) -> None:
        """Record Textual's update in the screen buffer and send only the difference.

        Falls back to Textual's own output if the update has an unexpected format.
        """
        if self._is_known and isinstance(renderable, LayoutUpdate) and not self._has_room_for(renderable):
            self._copy = ScreenCopy(renderable.region.size, self._colour_system())
        if self._copy is None or self.is_headless or not isinstance(renderable, CompositorUpdate):
            super()._display(screen, renderable)
            return
        try:
            self._copy.take(renderable)
        except (AttributeError, TypeError, ValueError):
            # This version of Textual builds frames differently. Send them unmodified from now on.
            self._copy, self._is_known = None, False
            super()._display(screen, renderable)
            screen.refresh(layout=True)
            return
        self._send()

    def _has_room_for(self, update: LayoutUpdate) -> bool:
        """Return whether the screen buffer exists and has the same size as the update."""
        return self._copy is not None and self._copy.size == update.region.size

    def _colour_system(self) -> ColorSystem:
        """Return the console's colour system, defaulting to true colour."""
        return COLOR_SYSTEMS.get(self.console.color_system or "", ColorSystem.TRUECOLOR)

    def _send(self) -> None:
        """Send the changed cells if the terminal is ready, or otherwise start the response timer."""
        if self._copy is None or self._when_answered is not None:
            return
        if not self._under_way.has_room:
            if self._patience is None:
                self._patience = self.set_timer(self._under_way.patience_s, self._give_up_waiting)
            return
        text = self._copy.difference(self._under_way.most_bytes)
        if text:
            super()._display(self.screen, Difference(text, self._sent))

    def _sent(self, text: str) -> str:
        """Mark a frame as written and return its text with a cursor position query appended.

        This is called when Textual actually writes the frame.
        """
        assert self._copy is not None
        self._copy.is_sent()
        return text + self._under_way.question(len(text.encode(errors="replace")))

    # Terminal responses

    def on_cursor_position(self, event: events.CursorPosition) -> None:
        """Treat a cursor position report as the acknowledgement of a frame, and resume output."""
        # Use the arrival time, because a busy event loop may handle the event late.
        self._under_way.answered(event.x, event.time)
        self._go_on()

    def _give_up_waiting(self) -> None:
        """Stop waiting for the terminal's responses and resume output."""
        self._patience = None
        self._under_way.give_up()
        self._go_on()

    def _go_on(self) -> None:
        """Run any deferred exit or suspend once no query is outstanding, then try to send the next frame."""
        if self._patience is not None and self._under_way.has_room:
            self._patience.stop()
            self._patience = None
        if self._when_answered is not None and not self._under_way.is_asking:
            act, self._when_answered = self._when_answered, None
            act()
        self._send()

    # Resizing, suspending and exiting

    @on(Driver.SignalResume)
    @on(events.Resize)
    def _draw_anew(self) -> None:
        """Resend the whole screen after a resize or resume, when the terminal's contents are lost."""
        if self._copy is not None:
            self._copy.forget()
            if self._copy.size == self.size:
                self._send()

    def exit(
        self, result: Result | None = None, return_code: int = 0, message: RenderableType | None = None
    ) -> None:
        """Exit once the terminal has answered all outstanding queries, or after a timeout."""
        self._after_answers(partial(super().exit, result, return_code, message))

    def action_suspend_process(self) -> None:
        """Suspend once the terminal has answered all outstanding queries, or after a timeout."""
        self._after_answers(super().action_suspend_process)

    def _after_answers(self, act: Callable[[], None]) -> None:
        """Run a callback once the terminal has acknowledged every frame, or after a timeout."""
        if not self._under_way.is_asking:
            act()
            return
        self._when_answered = act
        self.set_timer(LAST_ANSWER_S, self._give_up_waiting)
