"""One line of typed text: no border, no blinking, no control characters from the clipboard."""

from __future__ import annotations

from collections.abc import Callable

from rich.highlighter import Highlighter
from rich.text import Text
from textual import events
from textual.suggester import Suggester
from textual.widgets import Input


def printable(text: str) -> str:
    return "".join(character for character in text if character.isprintable())


class _Printable(Highlighter):
    """A value from a file or a cluster stays as it is, and sends no escape sequence to the terminal."""

    def highlight(self, text: Text) -> None:
        text.plain = "".join(character if character.isprintable() else "?" for character in text.plain)


class LineInput(Input):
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
            _Printable(),
            suggester=suggester,
            password=is_secret,
            select_on_focus=False,
            compact=True,
            id=id,
            classes=classes,
        )
        self.cursor_blink = False
        self.takes_pasted: Callable[[str], bool] | None = None
        """Sees a pasted text first, and says whether it took it; else its first line is put in here."""

    def on_paste(self, event: events.Paste) -> None:
        if self.takes_pasted is not None and self.takes_pasted(event.text):
            event.prevent_default()
            event.stop()

    def replace(self, text: str, start: int, end: int) -> None:
        super().replace(printable(text), start, end)

    def put(self, value: str) -> None:
        """Sets the text without a Changed message, the cursor after its end."""
        with self.prevent(Input.Changed):
            self.value = value
        self.cursor_position = len(value)
