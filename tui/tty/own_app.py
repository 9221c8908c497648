"""What our applications share; an error of their own ends them without what they held."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from selectors import DefaultSelector, SelectorKey
from typing import TYPE_CHECKING, Any, Final, TypeVar

from textual.app import App
from textual.driver import Driver

from ktui.adapters.common.yield_to_screen import ScreenPriority
from ktui.widgets.output.keys_in_order import KeysInOrder

if TYPE_CHECKING:
    from ktui.widgets.output.newest_frames import NewestFrames
else:
    # Parts of Textual that are its own may have moved in a newer one: then it draws and reads in its own way.
    try:
        from ktui.widgets.output.newest_frames import NewestFrames
    except ImportError:
        NewestFrames = App

Result = TypeVar("Result")
_FAILED: Final = 1
"""Textual's code for an error that nobody caught; ktui has others."""


class OwnApp(KeysInOrder[Result], NewestFrames[Result]):
    def __init__(
        self, *, screen_priority: ScreenPriority | None = None, ansi_color: bool | None = None
    ) -> None:
        """What has the same right of way stands aside while this application has something to do."""
        super().__init__(ansi_color=ansi_color)
        self.screen_priority = screen_priority or ScreenPriority()

    def run(self, **options: Any) -> Result | None:
        """On a loop that comes before long work on other threads."""
        with screen_loop(self.screen_priority) as loop:
            return super().run(**options, loop=loop)

    def get_driver_class(self) -> type[Driver]:
        found = super().get_driver_class()
        if found.__name__ != "LinuxDriver":  # a browser's, for one
            return found
        try:
            from ktui.tui.tty.own_driver import OwnDriver
        except ImportError:
            return found
        return OwnDriver

    @property
    def failure(self) -> Exception | None:
        """The error that ended it; whoever ran it reports that."""
        error: Exception | None = getattr(self, "_exception", None)
        if error is None and self.return_code == _FAILED:
            return RuntimeError("Textual exited without reporting a reason")
        return error

    def _fatal_error(self) -> None:
        """Textual would print every local variable, names and passwords among them."""
        getattr(self, "_close_messages_no_wait", self.exit)()


# The loop of the screen: it says when it has something to do, so that long work elsewhere stands aside.
class _TellingSelector(DefaultSelector):
    """A loop that waits for events has nothing to do."""

    def __init__(self, screen: ScreenPriority) -> None:
        super().__init__()
        self._screen = screen

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        if timeout is not None and timeout <= 0:
            return super().select(timeout)
        self._screen.is_taken = False
        try:
            return super().select(timeout)
        finally:
            self._screen.is_taken = True


@contextmanager
def screen_loop(screen: ScreenPriority) -> Iterator[asyncio.AbstractEventLoop]:
    """A new loop; what still runs on it is cancelled in the end."""
    screen.is_taken = True
    try:
        with asyncio.Runner(
            loop_factory=lambda: asyncio.SelectorEventLoop(_TellingSelector(screen))
        ) as runner:
            yield runner.get_loop()
    finally:
        screen.is_taken = False
