"""A borderless single-line text input that keeps its text unchanged."""

from collections.abc import Callable

from rich.cells import cell_len
from rich.segment import Segment
from rich.text import Text
from textual import events
from textual.actions import SkipAction
from textual.geometry import Size
from textual.reactive import Reactive
from textual.strip import Strip
from textual.suggester import Suggester
from textual.widgets import Input

from ktui.widgets.forms.exact_text import mask, masked_text, take_invisible_character, take_paste
from ktui.widgets.text.fitting import ELLIPSIS


def printable(text: str) -> str:
    """Return the text with its non-printable characters removed."""
    return "".join(character for character in text if character.isprintable())


class LineInput(Input):
    """A compact single-line input with a steady cursor that displays non-printable characters as `?`."""

    DEFAULT_CSS = """
    LineInput, LineInput:focus {
        background: $surface;
        background-tint: transparent;
    }
    LineInput:ansi > .input--cursor, LineInput:nocolor > .input--cursor, LineInput:nocolor > .input--selection {
        background: transparent;
        color: $foreground;
        text-style: reverse;
    }
    """
    virtual_size = Reactive(Size(0, 0))  # Textual's own lays out the whole screen for each character.

    def __init__(
        self,
        value: str = "",
        *,
        placeholder: str = "",
        suggester: Suggester | None = None,
        is_secret: bool = False,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(
            value,
            placeholder,
            suggester=suggester,
            password=is_secret,
            select_on_focus=False,
            compact=True,
            id=id,
            classes=classes,
        )
        self.cursor_blink = False
        self.takes_pasted: Callable[[str], bool] | None = None
        """A hook that sees pasted text first and returns whether it handled it. If not, the text is inserted."""

    def _watch_virtual_size(self, before: Size, now: Size) -> None:
        if max(before.width, now.width) >= self.size.width:  # The range of scrolling changes.
            self.refresh(layout=True)

    def on_paste(self, event: events.Paste) -> None:
        """Insert pasted text without its final line breaks, unless the `takes_pasted` hook handles it."""
        text = take_paste(self, event)
        if not text or (self.takes_pasted is not None and self.takes_pasted(event.text)):
            return
        text = text.rstrip("\r\n")  # Some terminals paste one CRLF as two line breaks.
        if self.password and "\n" in text:  # Nobody would see the mistake.
            self.notify(
                "Nothing was pasted: the text has several lines. Copy only the secret.", severity="error"
            )
        else:
            self.replace(text, *self.selection)

    def on_key(self, event: events.Key) -> None:
        if character := take_invisible_character(event):
            self.replace(character, *self.selection)

    @property
    def _value(self) -> Text:
        """Return the text to display. A highlighter would get it only after Rich has removed some characters."""
        return super()._value if self.password else masked_text(self.value)

    def render_line(self, y: int) -> Strip:
        """End text that does not fit with an ellipsis, so that a prefilled name cannot pass for a shorter one."""
        strip = super().render_line(y)
        width = self.scrollable_content_region.width
        hidden = self._position_to_cell(len(self.value)) - self.scroll_offset.x - width
        if y or self.has_focus or hidden <= 0 or width < 2:
            return strip
        return Strip.join((strip.crop(0, width - 1), Strip([Segment(ELLIPSIS, self.rich_style)])))

    def _position_to_cell(self, position: int) -> int:
        return position if self.password else cell_len(mask(self.value[:position]))

    def action_copy(self) -> None:
        """Copy the selection to the clipboard, unless the text is a secret."""
        if self.password:
            raise SkipAction
        super().action_copy()

    def action_cut(self) -> None:
        """Move the selection to the clipboard. A secret is only deleted."""
        if self.password:
            self.delete_selection()
        else:
            super().action_cut()

    def put(self, value: str) -> None:
        """Set the text and move the cursor to its end, without posting `Changed`."""
        with self.prevent(Input.Changed):
            self.value = value
        self.cursor_position = len(value)
