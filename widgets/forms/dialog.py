"""The frame of the dialogs: a box in the middle that never grows over the screen's edges."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TypeVar

from textual.await_complete import AwaitComplete
from textual.containers import Vertical
from textual.content import Content
from textual.screen import ModalScreen
from textual.widget import Widget

from ktui.widgets.lines.lines_panel import LinesPanel

Result = TypeVar("Result")
LEAST_BODY_HEIGHT = 2
WIDE_FROM = 140
"""Columns of a terminal in which a dialog is wider, unless something stands to its left."""


class ClosesOnce(ModalScreen[Result]):
    """Textual's `dismiss` takes away whichever screen is on top; this one closes only itself, and only once."""

    _close_on_top: Callable[[], object] | None = None

    @property
    def is_open(self) -> bool:
        """A screen that was closed stays attached for a moment."""
        return self.is_attached and self in self.app.screen_stack

    def dismiss(self, result: Result | None = None) -> AwaitComplete:
        """Below another screen it closes as soon as that one has gone."""
        if self.is_open and self.app.screen is self:
            return super().dismiss(result)
        self._close_on_top = self._close_on_top or partial(self.dismiss, result)
        return AwaitComplete()

    def on_screen_resume(self) -> None:
        if self._close_on_top is not None:
            self._close_on_top()


class Dialog(ClosesOnce[Result]):
    """Gives its one scrolling part the height that the other parts leave."""

    DEFAULT_CSS = """
    Dialog { align: center middle; }
    Dialog > #box {
        width: 76; max-width: 100%; height: auto; max-height: 100%;
        padding: 0 1; border: round $border; background: $background; color: $foreground;
    }
    Dialog > #box.wide:first-child { width: 120; }
    Dialog #buttons { height: 1; margin-top: 1; }
    Dialog LinesPanel { height: auto; }
    """

    def make_box(self, title: str, *parts: Widget) -> Vertical:
        box = Vertical(*parts, id="box", classes="wide" if self.app.size.width >= WIDE_FROM else "")
        box.border_title = Content(title)
        return box

    def scrolling_part(self) -> Widget:
        raise NotImplementedError

    def on_resize(self) -> None:
        self.call_after_refresh(self.fit_scrolling_part)

    def fit_scrolling_part(self) -> None:
        part = self.scrolling_part()
        box = self.query_one("#box")
        others = (child for child in box.children if child is not part and child.display)
        taken = sum(self._height_of(child, box.size.width) + child.styles.margin.height for child in others)
        part.styles.max_height = max(LEAST_BODY_HEIGHT, self.size.height - taken - 2)

    def _height_of(self, child: Widget, width: int) -> int:
        """Lines have the height of what they say now: the one on the screen may be older."""
        if isinstance(child, LinesPanel) and width:
            return child.get_content_height(self.size, self.size, width)
        return child.outer_size.height
