"""Lets the inputs hold any text unchanged, and display placeholders for what a terminal must not receive."""

import re
from itertools import islice
from typing import Final

from rich.cells import cell_len
from rich.text import Text
from textual import events
from textual.geometry import Size
from textual.widget import Widget
from textual.widgets.text_area import Document, EditResult, Location, WrappedDocument

from ktui.widgets.forms.pastes import restore_line_breaks

_UNDECODED_BYTE: Final = re.compile("[\ud800-\udfff]")
_MAX_UNDERLINED: Final = 200
"""The number of placeholders that are styled in a line. Thousands of styles would slow down every key press."""


def mask(text: str, *, keep: str = "") -> str:
    """Replace each non-printable character with one `?`, so that positions stay the same."""
    if text.isprintable():
        return text
    return text.translate(
        {ord(char): "?" for char in set(text) if not char.isprintable() and char not in keep}
    )


def masked_text(text: str, *, keep: str = "") -> Text:
    """Return the text for display, with placeholders underlined to tell them from question marks."""
    shown = mask(text, keep=keep)
    result = Text(shown, no_wrap=True, overflow="ignore", end="")
    hidden = (match for match in re.finditer(r"\?", shown) if text[match.start()] != "?")
    for match in islice(hidden, _MAX_UNDERLINED):
        result.stylize("bold underline", *match.span())
    return result


def take_paste(widget: Widget, event: events.Paste) -> str:
    """Consume a paste and return its text. If it is not valid UTF-8, say so and return an empty string."""
    event.prevent_default().stop()
    if _UNDECODED_BYTE.search(event.text):
        widget.notify(
            "Nothing was pasted: the text is not valid UTF-8. Check the terminal's encoding.",
            severity="error",
        )
        return ""
    return restore_line_breaks(event.text)


def take_invisible_character(event: events.Key) -> str:
    """Consume and return a typed character that Textual would ignore, such as a no-break space, if there is one."""
    if event.character is None or event.is_printable or event.character.isascii():
        return ""
    event.prevent_default().stop()
    return event.character


class ExactDocument(Document):
    """A document whose lines end only at line feeds. Textual's also splits at form feeds, U+2028 and others."""

    def __init__(self, text: str) -> None:
        super().__init__("")
        self.lines[:] = text.split("\n")

    def replace_range(self, start: Location, end: Location, text: str) -> EditResult:
        top, bottom = sorted((min(start, self.end), min(end, self.end)))
        replaced = self.get_text_range(top, bottom)
        new = (self.lines[top[0]][: top[1]] + text).split("\n")
        end_location = top[0] + len(new) - 1, len(new[-1])
        new[-1] += self.lines[bottom[0]][bottom[1] :]
        self.lines[top[0] : bottom[0] + 1] = new
        return EditResult(end_location, replaced)

    def get_size(self, tab_width: int) -> Size:
        widths = (cell_len(mask(line, keep="\t").expandtabs(tab_width)) for line in self.lines)
        return Size(max(widths), len(self.lines))


class MaskedWrapping(WrappedDocument):
    """A layout of unwrapped lines that places the cursor by what is displayed."""

    def get_sections(self, line_index: int) -> list[str]:
        return [mask(self.document[line_index], keep="\t")]
