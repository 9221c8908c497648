"""Once a second: the time on the screen, whether the terminal is still there, and whether the screen keeps up."""

from __future__ import annotations

import asyncio
import time
from typing import Final, Protocol

from textual.timer import Timer, TimerCallback

from ktui.tui.console.newest_picture import PictureGap
from ktui.tui.tty import terminal, unexpected_errors

PERIOD_S: Final = 1.0


class Watched(Protocol):
    """What is needed of the application."""

    @property
    def is_headless(self) -> bool: ...

    def set_interval(self, interval: float, callback: TimerCallback | None = None) -> Timer: ...
    def leave(self, code: int) -> None: ...
    def say(self, sentence: str) -> None: ...
    def tick(self) -> None: ...


class Heartbeat:
    """Made when the application is mounted; `stop` takes back what it did to the process."""

    def __init__(self, app: Watched, gap: PictureGap) -> None:
        self._app = app
        self._gap = gap
        self._due_at = time.monotonic() + PERIOD_S
        self._timer = app.set_interval(PERIOD_S, self._round)
        self._loop = asyncio.get_running_loop()
        if not app.is_headless:
            for number, code in terminal.CODE_OF_SIGNAL.items():
                # Without these Textual dies at once and leaves the alternate screen and no echo behind.
                self._loop.add_signal_handler(number, self._signalled, code)
        unexpected_errors.watch(self._loop, app.say)

    def _signalled(self, code: int) -> None:
        if terminal.is_lost():
            terminal.abandon()
        self._app.leave(code)

    def _round(self) -> None:
        if not self._app.is_headless and terminal.is_lost():
            terminal.abandon()
        now = time.monotonic()
        self._gap.judge(now - self._due_at)
        self._due_at = now + PERIOD_S
        self._app.tick()

    def stop(self) -> None:
        self._timer.stop()
        self._loop.set_exception_handler(None)
        if not self._app.is_headless:
            for number in terminal.CODE_OF_SIGNAL:
                self._loop.remove_signal_handler(number)
