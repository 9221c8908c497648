"""An application that sends a frame when the terminal has taken the one before, and then the newest."""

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
"""How long leaving waits for the terminal's answer, which the shell would take for keys."""


class NewestFrames(App[Result]):
    """What has been written cannot be taken back: a slow line would hold seconds of it before the answer to a key.

    So each frame ends with a question that every terminal answers when it has read so far. What changes meanwhile
    goes with the next frame, and only cells that look different are sent.
    """

    def __init__(self, *, ansi_color: bool | None = None) -> None:
        super().__init__(ansi_color=ansi_color)
        self._copy: ScreenCopy | None = None
        self._is_known = True
        self._under_way = FramesUnderWay(time.monotonic)
        self._patience: Timer | None = None
        self._when_answered: Callable[[], None] | None = None

    def _display(self, screen: Screen[object], renderable: RenderableType | None) -> None:
        if self._is_known and isinstance(renderable, LayoutUpdate) and not self._has_room_for(renderable):
            self._copy = ScreenCopy(renderable.region.size, self._colour_system())
        if self._copy is None or self.is_headless or not isinstance(renderable, CompositorUpdate):
            super()._display(screen, renderable)
            return
        try:
            self._copy.take(renderable)
        except (AttributeError, TypeError, ValueError):
            # A Textual whose frames are made otherwise: from here on they are sent as it makes them.
            self._copy, self._is_known = None, False
            super()._display(screen, renderable)
            screen.refresh(layout=True)
            return
        self._send()

    def _has_room_for(self, update: LayoutUpdate) -> bool:
        return self._copy is not None and self._copy.size == update.region.size

    def _colour_system(self) -> ColorSystem:
        return COLOR_SYSTEMS.get(self.console.color_system or "", ColorSystem.TRUECOLOR)

    def _send(self) -> None:
        """The newest frame, if the terminal is ready for it and shows another one."""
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
        """Called when Textual really writes it; what it writes."""
        assert self._copy is not None
        self._copy.is_sent()
        return text + self._under_way.question(len(text.encode(errors="replace")))

    # Answers

    def on_cursor_position(self, event: events.CursorPosition) -> None:
        # When it came, not when this busy loop gets to it.
        self._under_way.answered(event.x, event.time)
        self._go_on()

    def _give_up_waiting(self) -> None:
        self._patience = None
        self._under_way.give_up()
        self._go_on()

    def _go_on(self) -> None:
        if self._patience is not None and self._under_way.has_room:
            self._patience.stop()
            self._patience = None
        if self._when_answered is not None and not self._under_way.is_asking:
            act, self._when_answered = self._when_answered, None
            act()
        self._send()

    # Where the screen becomes another one's

    @on(Driver.SignalResume)
    @on(events.Resize)
    def _draw_anew(self) -> None:
        """What was sent is not there any more."""
        if self._copy is not None:
            self._copy.forget()
            if self._copy.size == self.size:
                self._send()

    def exit(
        self, result: Result | None = None, return_code: int = 0, message: RenderableType | None = None
    ) -> None:
        self._after_answers(partial(super().exit, result, return_code, message))

    def action_suspend_process(self) -> None:
        self._after_answers(super().action_suspend_process)

    def _after_answers(self, act: Callable[[], None]) -> None:
        if not self._under_way.is_asking:
            act()
            return
        self._when_answered = act
        self.set_timer(LAST_ANSWER_S, self._give_up_waiting)
