"""The screen first: long work on other threads stands aside while the loop of the screen has something to do.

An interpreter runs one thread at a time, and two that work take turns: a key would be answered after twice its own
time. So long work looks here between steps of few milliseconds.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable, Iterator
from selectors import DefaultSelector, SelectorKey
from typing import Final, TypeVar

from ktui import old_names_of

T = TypeVar("T")

LOOK_AGAIN_S: Final = 0.001
MOST_S: Final = 0.01
LEAST_S: Final = 0.005
"""How long other threads may run after each `MOST_S`, even if the screen is never done."""
LONG_S: Final = 0.002


class ScreenPriority:
    """`is_taken` is set by the loop of the screen; without a screen it never is."""

    __slots__ = ("_goes_on_until", "is_taken")

    def __init__(self) -> None:
        self.is_taken = False
        self._goes_on_until = 0.0

    def wait(self) -> None:
        """Called on another thread: wait until the screen is done, but not for long."""
        if not self.is_taken or time.monotonic() < self._goes_on_until:
            return
        until = time.monotonic() + MOST_S
        while self.is_taken:
            if time.monotonic() > until:
                self._goes_on_until = time.monotonic() + LEAST_S
                return
            time.sleep(LOOK_AGAIN_S)

    def before_each(self, items: Iterable[T]) -> Iterator[T]:
        """What long work goes through, item by item, standing aside in between."""
        for item in items:
            if self.is_taken:
                self.wait()
            yield item


class _YieldingSelector(DefaultSelector):
    """Between two rounds of a loop it stands aside, if the last one was long."""

    def __init__(self, screen: ScreenPriority) -> None:
        super().__init__()
        self._screen = screen
        self._began_at = time.monotonic()

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        if self._screen.is_taken and time.monotonic() - self._began_at >= LONG_S:
            self._screen.wait()
        ready = super().select(timeout)
        self._began_at = time.monotonic()
        return ready


def yielding_loop(screen: ScreenPriority) -> asyncio.AbstractEventLoop:
    """For another thread than that of the screen: its long work stands aside, step by step."""
    return asyncio.SelectorEventLoop(_YieldingSelector(screen))


__getattr__ = old_names_of(__name__)
