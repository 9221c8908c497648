"""A borderless single-line text input that rejects control characters."""

from __future__ import annotations

from collections.abc import Callable

from rich.highlighter import Highlighter
from rich.text import Text
from textual import events
from textual.actions import SkipAction
from textual.suggester import Suggester
from textual.widgets import Input


def printable(text: str) -> str:
    """Return the text with its non-printable characters removed."""
    return "".join(character for character in text if character.isprintable())


class _ControlCharacterMask(Highlighter):
    """A highlighter that displays non-printable characters as `?`.

    A value from a file or a cluster is left unchanged, but cannot send escape sequences to the terminal.
    """

    def highlight(self, text: Text) -> None:
        """Replace each non-printable character in the displayed text with `?`."""
        text.plain = "".join(character if character.isprintable() else "?" for character in text.plain)


class LineInput(Input):
    """A compact single-line input with a steady cursor that drops control characters."""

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
            _ControlCharacterMask(),
            suggester=suggester,
            password=is_secret,
            select_on_focus=False,
            compact=True,
            id=id,
            classes=classes,
        )
        self.cursor_blink = False
        self.takes_pasted: Callable[[str], bool] | None = None
        """A hook that sees pasted text first and returns whether it handled it. If not, the first line is inserted."""

    def on_paste(self, event: events.Paste) -> None:
        """Offer pasted text to the `takes_pasted` hook, and suppress the paste if the hook handles it."""
        if self.takes_pasted is not None and self.takes_pasted(event.text):
            event.prevent_default()
            event.stop()

    def replace(self, text: str, start: int, end: int) -> None:
        """Replace a range of the value with `text`, dropping non-printable characters."""
        super().replace(printable(text), start, end)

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
