"""An app base class that sends only the newest frame, and only when the terminal has caught up.

It tracks how much output the terminal has yet to read, and how fast the terminal reads.
"""

import time
from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

from rich.color import ColorSystem
from rich.console import COLOR_SYSTEMS, RenderableType
from textual import events, on

# Textual has no public way to change how a frame is composed.
from textual._compositor import Compositor, CompositorUpdate, LayoutUpdate  # noqa: PLC2701
from textual.app import App
from textual.dom import DOMNode
from textual.driver import Driver
from textual.screen import Screen
from textual.timer import Timer
from textual.widget import Widget

from ktui.widgets.output.compositor import CullingCompositor
from ktui.widgets.output.screen_buffer import DiffUpdate, ScreenBuffer

WINDOW_BYTES: Final = 1_000
"""The number of unread bytes below which another frame may be sent, so that small changes go out immediately."""
RESPONSE_TIMEOUT_S: Final = 2.0
SLOW_BYTES_PER_S: Final = 30_000.0
"""The speed below which, twice in a row, frames are split so that the response to a key need not wait for a
whole frame.
"""
CHUNK_DURATION_S: Final = 0.075
_FRAME_NUMBERS: Final = 40
"""The number of distinct frame numbers. Every supported terminal has at least this many columns."""
EXIT_TIMEOUT_S: Final = 1.5
"""The time to wait on exit for the terminal's last response, which the shell would read as key presses."""


class _SentFrame(NamedTuple):
    """The size and send time of an unacknowledged frame."""

    size: int
    at: float


class FrameTracker:
    """A tracker of the frames that the terminal has not yet acknowledged.

    Each frame ends by moving the cursor to the column that matches the frame's number and querying its
    position. The response identifies the frame.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._sent: dict[int, _SentFrame] = {}
        """The unacknowledged frames by number, oldest first."""
        self._number = 0
        self._sends_queries = True
        self._has_responded = False
        self._min_round_trip_s = float("inf")
        """The shortest time from a frame to its acknowledgement, which estimates the link's latency."""
        self._speeds = (float("inf"), float("inf"))
        """The last two measured speeds, in bytes per second."""
        self.patience_s = RESPONSE_TIMEOUT_S

    @property
    def has_room(self) -> bool:
        """Return whether few enough bytes are unacknowledged to send another frame."""
        return sum(sent.size for sent in self._sent.values()) < WINDOW_BYTES

    @property
    def has_pending(self) -> bool:
        """Return whether any frame is still unacknowledged."""
        return bool(self._sent)

    @property
    def max_frame_bytes(self) -> float:
        """Return the size limit for the next frame, which is infinite unless the link is slow."""
        speed = max(self._speeds)
        return max(WINDOW_BYTES, speed * CHUNK_DURATION_S) if speed < SLOW_BYTES_PER_S else float("inf")

    def register_frame(self, size: int) -> str:
        """Record a frame of `size` bytes and return the cursor position query to append to it.

        Returns "" for a terminal that never responds.
        """
        if not self._sends_queries:
            return ""
        self._number = (self._number + 1) % _FRAME_NUMBERS
        self._sent.pop(self._number, None)
        self._sent[self._number] = _SentFrame(size, self._clock())
        return f"\x1b[1;{self._number + 1}H\x1b[6n"

    def acknowledge(self, column: int, at: float) -> None:
        """Record that the terminal had read frame number `column`, and all earlier frames, by time `at`."""
        self._sends_queries = self._has_responded = True
        self.patience_s = RESPONSE_TIMEOUT_S
        if column not in self._sent:
            return
        numbers = [*self._sent]
        read = [self._sent.pop(number) for number in numbers[: numbers.index(column) + 1]]
        self._measure(sum(sent.size for sent in read), at - read[0].at)

    def _measure(self, size: int, seconds: float) -> None:
        """Update the latency and speed estimates, given that `size` bytes took `seconds` to be acknowledged."""
        self._min_round_trip_s = min(self._min_round_trip_s, seconds)
        if size >= WINDOW_BYTES:
            self._speeds = (self._speeds[1], size / max(seconds - self._min_round_trip_s, 1e-6))

    def give_up(self) -> None:
        """Drop the unacknowledged frames and double the timeout, since a response may have been lost.

        A terminal that has never responded is not queried again. A stalled terminal gets little further output.
        """
        self._sends_queries = self._has_responded
        self.patience_s *= 2
        self._sent.clear()


class FlowControlledApp[Result](App[Result]):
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

    def _register_child(self, parent: DOMNode, child: Widget, before: int | None, after: int | None) -> None:
        if isinstance(child, Screen) and type(getattr(child, "_compositor", None)) is Compositor:
            # Textual has no option for another compositor.
            child._compositor = CullingCompositor()  # noqa: SLF001
        super()._register_child(parent, child, before, after)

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
        except AttributeError, TypeError, ValueError:
            # This version of Textual builds frames differently. Send them unmodified from now on.
            self._screen_buffer = None
            self._is_format_supported = False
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
            callback = self._deferred_action
            self._deferred_action = None
            callback()
        self._send_frame()

    # Resizing, suspending and exiting

    @on(Driver.SignalResume)
    @on(events.Resize)
    def redraw_screen(self) -> None:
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
