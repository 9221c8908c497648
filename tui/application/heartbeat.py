"""The once-per-second timer that updates displayed times, detects a lost terminal and measures event loop lag."""

import asyncio
import time
from typing import Final, Protocol

from textual.timer import Timer, TimerCallback

from ktui.tui.console.state_mailbox import UpdateThrottle
from ktui.tui.tty import terminal, unexpected_errors

PERIOD_S: Final = 1.0


class HeartbeatHost(Protocol):
    """The interface that the heartbeat requires of the application."""

    @property
    def is_headless(self) -> bool: ...

    def set_interval(self, interval: float, callback: TimerCallback | None = None) -> Timer: ...
    def leave(self, code: int) -> None:
        """Exit the application with the given code."""

    def show_notification(self, message: str) -> None:
        """Show a transient notification."""

    def tick(self) -> None:
        """Run the once-per-second update of the screen."""


class Heartbeat:
    """A once-per-second timer that ticks the application, plus the signal and error handlers for the process.

    Create it when the application is mounted. `stop` removes the timer and the event loop's handlers.
    """

    def __init__(self, app: HeartbeatHost, gap: UpdateThrottle) -> None:
        self._app = app
        self._throttle = gap
        self._due_at = time.monotonic() + PERIOD_S
        self._timer = app.set_interval(PERIOD_S, self._beat)
        self._loop = asyncio.get_running_loop()
        if not app.is_headless:
            for number, code in terminal.CODE_OF_SIGNAL.items():
                # Without these handlers, Textual dies immediately and leaves the alternate screen on and echo off.
                self._loop.add_signal_handler(number, self._handle_signal, code)
        unexpected_errors.install_error_handlers(self._loop, app.show_notification)

    def _handle_signal(self, code: int) -> None:
        """Exit the application with the signal's code, or end the process immediately if the terminal is gone."""
        if terminal.is_lost():
            terminal.abandon()
        self._app.leave(code)

    def _beat(self) -> None:
        """Check that the terminal is still there, report the event loop's lag to the throttle and tick the
        application.
        """
        if not self._app.is_headless and terminal.is_lost():
            terminal.abandon()
        now = time.monotonic()
        self._throttle.record_lag(now - self._due_at)
        self._due_at = now + PERIOD_S
        self._app.tick()

    def stop(self) -> None:
        """Stop the timer and remove the event loop's exception and signal handlers."""
        self._timer.stop()
        self._loop.set_exception_handler(None)
        if not self._app.is_headless:
            for number in terminal.CODE_OF_SIGNAL:
                self._loop.remove_signal_handler(number)
