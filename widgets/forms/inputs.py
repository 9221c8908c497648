"""Form inputs for multi-line text and for choosing among a few values."""

from collections.abc import Sequence
from typing import ClassVar

from rich.style import Style
from rich.text import Text
from textual import events
from textual.binding import Binding, BindingType
from textual.message import Message
from textual.strip import Strip
from textual.widgets import TextArea
from textual.widgets.text_area import DocumentNavigator

from ktui.widgets.forms.exact_text import (
    ExactDocument,
    MaskedWrapping,
    masked_text,
    take_invisible_character,
    take_paste,
)
from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.prefixes import common_prefix

LINES_HEIGHT = 3


class LinesInput(TextArea):
    """A multi-line plain text input. Tab moves the focus out of it."""

    DEFAULT_CSS = f"""
    LinesInput, LinesInput:focus {{
        height: {LINES_HEIGHT}; padding: 0; background: $surface; scrollbar-size-vertical: 1;
        & .text-area--cursor-line {{ background: transparent; }}
    }}
    LinesInput:nocolor .text-area--cursor, LinesInput:ansi .text-area--cursor {{
        color: $foreground; background: transparent; text-style: reverse;
    }}
    """

    BINDINGS: ClassVar[list[BindingType]] = [Binding("ctrl+n", "complete", "Complete", show=False)]

    def __init__(self, value: str = "", *, words: Sequence[str] = (), id: str | None = None) -> None:
        """Create the input. `words` are the completions for the start of a line."""
        super().__init__(value, compact=True, soft_wrap=False, show_line_numbers=False, id=id)
        self.cursor_blink = False
        self._words = tuple(words)

    @property
    def text_before_cursor(self) -> str:
        """Return the current line up to the cursor."""
        row, column = self.cursor_location
        return str(self.document.get_line(row))[:column]

    def action_complete(self) -> None:
        """Complete the current line to the longest common prefix of the matching words."""
        prefix = self.text_before_cursor
        matches = [word for word in self._words if word.startswith(prefix)]
        if matches:
            self.insert(common_prefix(min(matches), max(matches))[len(prefix) :])

    def action_cursor_up(self, select: bool = False) -> None:
        """Move the cursor up, or focus the previous field from the first line."""
        if self.cursor_location[0] == 0 and not select:
            self.screen.focus_previous()
        else:
            super().action_cursor_up(select)

    def action_cursor_down(self, select: bool = False) -> None:
        """Move the cursor down, or focus the next field from the last line."""
        if self.cursor_location[0] == self.document.line_count - 1 and not select:
            self.screen.focus_next()
        else:
            super().action_cursor_down(select)

    def on_paste(self, event: events.Paste) -> None:
        self._insert_input(take_paste(self, event))

    def on_key(self, event: events.Key) -> None:
        self._insert_input(take_invisible_character(event))

    def _insert_input(self, text: str) -> None:
        if text and not self.read_only:
            self.move_cursor(
                self.replace(text, *self.selection, maintain_selection_offset=False).end_location
            )

    def get_line(self, line_index: int) -> Text:
        """Return a line for display, with `?` for each non-printable character."""
        return masked_text(self.document.get_line(line_index), keep="\t")

    def _set_document(self, text: str, language: str | None) -> None:
        """Load the text into an `ExactDocument`. Textual has no public way to choose the class."""
        super()._set_document("", language)
        self.document = ExactDocument(text)
        self.wrapped_document = MaskedWrapping(self.document, tab_width=self.indent_width)
        self.navigator = DocumentNavigator(self.wrapped_document)
        self._rewrap_and_refresh_virtual_size()


class Choice(LineWidget, can_focus=True):
    """A single-line selector of a few values, which the user cycles through with the arrow keys or starts to type."""

    DEFAULT_CSS = "Choice { width: 1fr; background: $surface; }"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("left,h", "choose(-1)", "Previous", show=False),
        Binding("right,l,space", "choose(1)", "Next", show=False),
        Binding("enter", "submit", "Enter", show=False),
    ]

    class Changed(Message):
        """Posted when the user selects another value."""

        def __init__(self, choice: Choice) -> None:
            super().__init__()
            self.choice = choice

    class Submitted(Message):
        """Posted when the user accepts the current value with enter."""

    def __init__(self, choices: tuple[str, ...], value: str, *, id: str | None = None) -> None:
        super().__init__(id=id)
        self._choices = choices or (value,)
        self._index = self._choices.index(value) if value in self._choices else 0
        self._typed = ""

    @property
    def value(self) -> str:
        return self._choices[self._index]

    @value.setter
    def value(self, value: str) -> None:
        if value in self._choices:
            self._index = self._choices.index(value)
            self.repaint_changed()

    def build_line(self, width: int) -> Line:
        """Return the selected value, with an arrow on each side that has more choices."""
        before = "◂ " if self._index else "  "
        after = " ▸" if self._index + 1 < len(self._choices) else ""
        return line(TextRun(before, Tone.KEY), self.value, TextRun(after, Tone.KEY))

    def render_line(self, y: int) -> Strip:
        strip = super().render_line(y)
        return strip.apply_style(Style(reverse=True)) if self.has_focus else strip

    def on_click(self) -> None:
        self.action_choose(1)

    async def _on_key(self, event: events.Key) -> None:
        """Select the value that starts with the letters typed so far, or the next that starts with this one."""
        typed = self._typed
        self._typed = ""
        if not (event.is_printable and event.character):
            return
        letter = event.character.lower()
        # A key that cycles through the values can continue a word, but not start one.
        attempts = [(typed + letter, 0)] if typed else []
        attempts += [] if letter in "hl " else [(letter, self._index + 1 if typed == letter else 0)]
        for start, first in attempts:
            for index in (*range(first, len(self._choices)), *range(first)):
                if self._choices[index].lower().startswith(start):
                    event.stop()
                    self._typed = start
                    self.action_choose(index - self._index)
                    return

    def action_choose(self, step: int) -> None:
        """Move the selection by `step`, wrapping around, and post `Changed`."""
        self._index = (self._index + step) % len(self._choices)
        self.repaint_changed()
        self.post_message(self.Changed(self))

    def action_submit(self) -> None:
        self.post_message(self.Submitted())
