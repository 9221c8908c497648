"""Base classes for dialogs: a centred box that always fits on the screen."""

from collections.abc import Callable
from functools import partial
from typing import Protocol, runtime_checkable

from textual.app import ComposeResult
from textual.await_complete import AwaitComplete
from textual.containers import Vertical
from textual.content import Content
from textual.screen import ModalScreen
from textual.widget import Widget

from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.names_in_text import fit_text

MIN_BODY_HEIGHT = 2
WIDE_TERMINAL_COLUMNS = 140
"""The terminal width from which dialogs are wider, unless another widget is to their left."""
_BOX_WIDTHS = (76, 120)
"""The widths that the style sheet gives to a normal and a wide box."""
_TITLE_MARGIN = 6
_FRAME_WIDTH = 5
"""The cells that the border, the padding and a scrollbar take from a box."""


@runtime_checkable
class TitledApp(Protocol):
    """An application whose title bar stays visible above its dialogs."""

    def make_title_bar(self) -> Widget:
        """Return a new one-line title bar for a dialog. The application keeps it up to date."""


class SafeModalScreen[Result](ModalScreen[Result]):
    """A modal screen that dismisses only itself, and only once.

    Textual's own `dismiss` pops whichever screen is on top.
    """

    _close_on_top: Callable[[], object] | None = None

    @property
    def is_open(self) -> bool:
        """Return whether the screen is still on the stack. A closed screen stays attached briefly."""
        return self.is_attached and self in self.app.screen_stack

    def dismiss(self, result: Result | None = None) -> AwaitComplete:
        """Close this screen now, or as soon as the screens above it have closed."""
        if self.is_open and self.app.screen is self:
            return super().dismiss(result)
        self._close_on_top = self._close_on_top or partial(self.dismiss, result)
        return AwaitComplete()

    def on_screen_resume(self) -> None:
        """Complete a dismissal that was deferred while another screen was on top."""
        if self._close_on_top is not None:
            self._close_on_top()


class Dialog[Result](SafeModalScreen[Result]):
    """A centred modal box whose one scrolling widget gets the height that the others leave free.

    The dialog covers the screen, so it repeats the title bar of a `TitledApp`.
    """

    DEFAULT_CSS = """
    Dialog { align: center middle; }
    Dialog > #box {
        width: 76; max-width: 100%; height: auto; max-height: 100%;
        padding: 0 1; border: round $border; background: $background; color: $foreground;
    }
    Dialog > #box.wide:first-child { width: 120; }
    Dialog > .title-bar { dock: top; }
    Dialog #buttons { height: 1; margin-top: 1; }
    Dialog LinesPanel { height: auto; }
    """

    title_bar: Widget | None = None

    def compose(self) -> ComposeResult:
        yield from self.compose_boxes()
        if isinstance(self.app, TitledApp):
            self.title_bar = self.app.make_title_bar().add_class("title-bar")
            yield self.title_bar

    def compose_boxes(self) -> ComposeResult:
        """Yield the box from `make_box`, and any widgets beside it. Subclasses must implement this."""
        raise NotImplementedError

    def make_box(self, title: str, *parts: Widget) -> Vertical:
        """Create the dialog's titled box around the given widgets."""
        is_wide = self.app.size.width >= WIDE_TERMINAL_COLUMNS
        box = Vertical(*parts, id="box", classes="wide" if is_wide else "")
        width = min(self.app.size.width, _BOX_WIDTHS[is_wide])
        box.border_title = Content(fit_text(title, width - _TITLE_MARGIN))
        return box

    @property
    def text_width(self) -> int:
        """Return the cells that a line of text can take without wrapping, even before the box has been laid out."""
        box_width = self.query_one("#box").styles.width
        assert box_width is not None
        return min(int(box_width.value), self.app.size.width) - _FRAME_WIDTH

    def scrolling_part(self) -> Widget:
        """Return the widget that scrolls when the dialog is too tall. Subclasses must implement this."""
        raise NotImplementedError

    def on_resize(self) -> None:
        self.call_after_refresh(self.fit_scrolling_part)

    def fit_scrolling_part(self) -> None:
        """Limit the scrolling widget's height so that the whole dialog fits on the screen."""
        if not self.is_open:  # Textual runs a deferred call even if the dialog has closed since.
            return
        part = self.scrolling_part()
        box = self.query_one("#box")
        others = (child for child in box.children if child is not part and child.display)
        taken = sum(
            self._child_height(child, box.size.width) + child.styles.margin.height for child in others
        )
        taken += part.styles.margin.height + (self.title_bar is not None)
        part.styles.max_height = max(MIN_BODY_HEIGHT, self.size.height - taken - 2)

    def _child_height(self, child: Widget, width: int) -> int:
        """Return the height that a child widget needs.

        A `LinesPanel` is measured by its current content, because its laid-out height may be out of date.
        """
        if isinstance(child, LinesPanel) and width:
            return child.get_content_height(self.size, self.size, width)
        return child.outer_size.height
