"""Gives the UI thread priority by pausing long work on other threads while the UI's event loop is busy.

The GIL makes two busy threads take turns, which would double the response time to a key press. So long work
checks here between steps of a few milliseconds.
"""

import asyncio
import time
from collections.abc import Iterable, Iterator
from selectors import DefaultSelector, SelectorKey
from typing import Final

from ktui.adapters.common.idle_ui import UI_OF_LOOP

POLL_INTERVAL_S: Final = 0.001
MAX_PAUSE_S: Final = 0.01
MIN_RUN_S: Final = 0.005
"""The time that other threads may run after each maximum pause, even if the UI stays busy."""
LONG_ITERATION_S: Final = 0.002


class ScreenPriority:
    """A flag that makes background threads pause while the UI is busy.

    The UI's event loop sets `is_taken` while it works. Without a UI, the flag is never set.
    """

    __slots__ = ("_run_until", "is_taken")

    def __init__(self) -> None:
        self.is_taken = False
        self._run_until = 0.0

    def wait(self) -> None:
        """Block the calling background thread until the UI is idle, for at most 10 ms."""
        if not self.is_taken or time.monotonic() < self._run_until:
            return
        deadline = time.monotonic() + MAX_PAUSE_S
        while self.is_taken:
            if time.monotonic() > deadline:
                self._run_until = time.monotonic() + MIN_RUN_S
                return
            time.sleep(POLL_INTERVAL_S)

    def iterate[T](self, items: Iterable[T]) -> Iterator[T]:
        """Yield the items, pausing before each one while the UI is busy."""
        for item in items:
            if self.is_taken:
                self.wait()
            yield item


class _YieldingSelector(DefaultSelector):
    """A selector that pauses for a busy UI after each long iteration of the event loop."""

    def __init__(self, screen: ScreenPriority) -> None:
        super().__init__()
        self._screen = screen
        self._iteration_started_at = time.monotonic()

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        if self._screen.is_taken and time.monotonic() - self._iteration_started_at >= LONG_ITERATION_S:
            self._screen.wait()
        ready = super().select(timeout)
        self._iteration_started_at = time.monotonic()
        return ready


def create_yielding_loop(screen: ScreenPriority) -> asyncio.AbstractEventLoop:
    """Create an event loop for a background thread that pauses between long iterations while the UI is busy."""
    loop = asyncio.SelectorEventLoop(_YieldingSelector(screen))
    UI_OF_LOOP[loop] = screen
    return loop
