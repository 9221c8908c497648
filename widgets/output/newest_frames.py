"""An app base class that sends only the newest frame, and only when the terminal has caught up.

It tracks how much output the terminal has yet to read, and how fast the terminal reads.
"""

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

from ktui.widgets.output.screen_copy import DiffUpdate, ScreenBuffer
from ktui.widgets.output.unread_frames import FrameTracker

Result = TypeVar("Result")
EXIT_TIMEOUT_S: Final = 1.5
"""The time to wait on exit for the terminal's last response, which the shell would read as key presses."""


class FlowControlledApp(App[Result]):
    """An app that sends only changed cells, and skips frames while the terminal is behind.

    Written output cannot be recalled, so on a slow link seconds of it would queue up ahead of the response to a
    key. Each frame therefore ends with a query that the terminal answers once it has read that far. Changes
    made in the meantime go into the next frame.
    """

    def __init__(self, *, ansi_color: bool | None = None) -> None:
        super().__init__(ansi_color=ansi_color)
        self._screen_buffer: ScreenBuffer | None = None
        self._is_format_supported = True
        self._frames = FrameTracker(time.monotonic)
        self._response_timer: Timer | None = None
        self._deferred_action: Callable[[], None] | None = None

    def _display(self, screen: Screen[object], renderable: RenderableType | None) -> None:
        """Record Textual's update in the screen buffer and send only the difference.

        Falls back to Textual's own output if the update has an unexpected format.
        """
        if (
            self._is_format_supported
            and isinstance(renderable, LayoutUpdate)
            and not self._buffer_matches(renderable)
        ):
            self._screen_buffer = ScreenBuffer(renderable.region.size, self._colour_system())
        if self._screen_buffer is None or self.is_headless or not isinstance(renderable, CompositorUpdate):
            super()._display(screen, renderable)
            return
        try:
            self._screen_buffer.apply_update(renderable)
        except (AttributeError, TypeError, ValueError):
            # This version of Textual builds frames differently. Send them unmodified from now on.
            self._screen_buffer, self._is_format_supported = None, False
            super()._display(screen, renderable)
            screen.refresh(layout=True)
            return
        self._send_frame()

    def _buffer_matches(self, update: LayoutUpdate) -> bool:
        """Return whether the screen buffer exists and has the same size as the update."""
        return self._screen_buffer is not None and self._screen_buffer.size == update.region.size

    def _colour_system(self) -> ColorSystem:
        """Return the console's colour system, defaulting to true colour."""
        return COLOR_SYSTEMS.get(self.console.color_system or "", ColorSystem.TRUECOLOR)

    def _send_frame(self) -> None:
        """Send the changed cells if the terminal is ready, or otherwise start the response timer."""
        if self._screen_buffer is None or self._deferred_action is not None:
            return
        if not self._frames.has_room:
            if self._response_timer is None:
                self._response_timer = self.set_timer(self._frames.patience_s, self._give_up_waiting)
            return
        text = self._screen_buffer.difference(self._frames.max_frame_bytes)
        if text:
            super()._display(self.screen, DiffUpdate(text, self._finish_frame))

    def _finish_frame(self, text: str) -> str:
        """Mark a frame as written and return its text with a cursor position query appended.

        This is called when Textual actually writes the frame.
        """
        assert self._screen_buffer is not None
        self._screen_buffer.mark_sent()
        return text + self._frames.register_frame(len(text.encode(errors="replace")))

    # Terminal responses

    def on_cursor_position(self, event: events.CursorPosition) -> None:
        """Treat a cursor position report as the acknowledgement of a frame, and resume output."""
        # Use the arrival time, because a busy event loop may handle the event late.
        self._frames.acknowledge(event.x, event.time)
        self._resume_output()

    def _give_up_waiting(self) -> None:
        """Stop waiting for the terminal's responses and resume output."""
        self._response_timer = None
        self._frames.give_up()
        self._resume_output()

    def _resume_output(self) -> None:
        """Run any deferred exit or suspend once no query is outstanding, then try to send the next frame."""
        if self._response_timer is not None and self._frames.has_room:
            self._response_timer.stop()
            self._response_timer = None
        if self._deferred_action is not None and not self._frames.has_pending:
            callback, self._deferred_action = self._deferred_action, None
            callback()
        self._send_frame()

    # Resizing, suspending and exiting

    @on(Driver.SignalResume)
    @on(events.Resize)
    def _redraw_screen(self) -> None:
        """Resend the whole screen after a resize or resume, when the terminal's contents are lost."""
        if self._screen_buffer is not None:
            self._screen_buffer.invalidate()
            if self._screen_buffer.size == self.size:
                self._send_frame()

    def exit(
        self, result: Result | None = None, return_code: int = 0, message: RenderableType | None = None
    ) -> None:
        """Exit once the terminal has answered all outstanding queries, or after a timeout."""
        self._run_when_acknowledged(partial(super().exit, result, return_code, message))

    def action_suspend_process(self) -> None:
        """Suspend once the terminal has answered all outstanding queries, or after a timeout."""
        self._run_when_acknowledged(super().action_suspend_process)

    def _run_when_acknowledged(self, callback: Callable[[], None]) -> None:
        """Run a callback once the terminal has acknowledged every frame, or after a timeout."""
        if not self._frames.has_pending:
            callback()
            return
        self._deferred_action = callback
        self.set_timer(EXIT_TIMEOUT_S, self._give_up_waiting)
