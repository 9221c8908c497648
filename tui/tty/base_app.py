"""The base class of ktui's applications, which exits on an internal error without printing local variables."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from selectors import DefaultSelector, SelectorKey
from typing import TYPE_CHECKING, Any, Final

from textual import events
from textual.app import App
from textual.driver import Driver
from textual.widgets import OptionList

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.tui.tty.keypad import as_main_key
from ktui.tui.tty.size import ignore_size_variables
from ktui.tui.tty.tmux import copy_through_tmux
from ktui.widgets.output.ordered_keys import InputEvent, OrderedKeysApp
from ktui.widgets.output.pointer import AimedEvent
lazy from ktui.tui.tty.web_driver import BrowserDriver

if TYPE_CHECKING:
    from ktui.widgets.output.flow_control import FlowControlledApp
else:
    # Textual's private modules may move in a newer version. Its default drawing and input handling apply then.
    try:
        from ktui.widgets.output.flow_control import FlowControlledApp
    except ImportError:

        class FlowControlledApp[Result](App[Result]):
            """A substitute that leaves drawing to Textual."""

            def redraw_screen(self) -> None:
                self.refresh()


_TEXTUAL_ERROR_CODE: Final = 1
"""Textual's exit code for an uncaught error. ktui uses other codes."""


class BaseApp[Result](OrderedKeysApp[Result], FlowControlledApp[Result]):
    """The base Textual application, with ordered key handling, a custom driver and crashes that leak no data."""

    def __init__(
        self, *, screen_priority: ScreenPriority | None = None, ansi_color: bool | None = None
    ) -> None:
        """Set up the application. Background work that shares `screen_priority` pauses while the UI is busy."""
        ignore_size_variables()
        super().__init__(ansi_color=ansi_color)
        self.screen_priority = screen_priority or ScreenPriority()

    async def on_event(self, event: events.Event) -> None:
        """Translate keypad keys, and repaint on ctrl+l whichever widget or dialog has the focus."""
        if isinstance(event, events.Key) and not event.is_forwarded:
            event = as_main_key(event)
            if event.key == "ctrl+l":
                self.repaint()
        await super().on_event(event)

    async def _dispatch_input(self, event: InputEvent | AimedEvent) -> None:
        """Ignore a page key while a list has no room for a line, because Textual would raise KeyError."""
        is_page_key = isinstance(event, events.Key) and event.key in ("pageup", "pagedown")
        lists = self.screen.query(OptionList) if is_page_key else ()
        if all(options.scrollable_content_region for options in lists):
            await super()._dispatch_input(event)

    def copy_to_clipboard(self, text: str) -> None:
        """Copy text with OSC 52, and through tmux if the application runs in it."""
        super().copy_to_clipboard(text)
        if not (self.is_headless or self.is_web):
            copy_through_tmux(text)

    def repaint(self) -> None:
        """Send the whole screen again, to erase what another program has written to the terminal."""
        self.redraw_screen()

    def run(self, **options: Any) -> Result | None:
        """Run the application on an event loop that takes priority over long computations on other threads."""
        with screen_loop(self.screen_priority) as loop:
            return super().run(**options, loop=loop)

    def get_driver_class(self) -> type[Driver]:
        """Return ktui's drivers in place of Textual's Linux and web drivers, and any other driver unchanged."""
        driver_class = super().get_driver_class()
        if driver_class.__name__ == "WebDriver":
            return BrowserDriver
        if driver_class.__name__ != "LinuxDriver":
            return driver_class
        try:
            from ktui.tui.tty.driver import BlockingInputDriver
        except ImportError:
            return driver_class
        return BlockingInputDriver

    @property
    def failure(self) -> Exception | None:
        """Return the error that ended the application, or None. The caller is responsible for reporting it."""
        error: Exception | None = getattr(self, "_exception", None)
        if error is None and self.return_code == _TEXTUAL_ERROR_CODE:
            return RuntimeError("Textual exited without reporting a reason")
        return error

    def _fatal_error(self) -> None:
        """Shut down without Textual's traceback, which would print every local variable, including names and
        passwords.
        """
        getattr(self, "_close_messages_no_wait", self.exit)()


# The UI's event loop signals when it is busy, so that long computations on other threads can pause.
class _IdleReportingSelector(DefaultSelector):
    """A selector that marks the UI as idle while the event loop waits for events."""

    def __init__(self, screen: ScreenPriority) -> None:
        super().__init__()
        self._screen = screen

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        """Wait for events, and mark the UI as idle for the duration of any blocking wait."""
        if timeout is not None and timeout <= 0:
            return super().select(timeout)
        self._screen.is_taken = False
        try:
            return super().select(timeout)
        finally:
            self._screen.is_taken = True


@contextmanager
def screen_loop(screen: ScreenPriority) -> Iterator[asyncio.AbstractEventLoop]:
    """Provide a new event loop that reports to `screen` when it is busy. Remaining tasks are cancelled on exit."""
    screen.is_taken = True
    try:
        with asyncio.Runner(
            loop_factory=lambda: asyncio.SelectorEventLoop(_IdleReportingSelector(screen))
        ) as runner:
            yield runner.get_loop()
    finally:
        screen.is_taken = False
