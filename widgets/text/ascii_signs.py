"""Everything that the program draws itself in ASCII, for terminals that cannot show more: one cell for one cell."""

from __future__ import annotations

from typing import Final

from rich.segment import Segment
from textual.color import Color
from textual.filter import LineFilter
from textual.scrollbar import ScrollBarRender

_SIGNS: Final = {
    "▁▂▃▄▅▆▇█": "_.:-=+*#",
    "●○◆▲▼✕✓": "o.@!vx+",
    "…·≈▏": "~.~|",
    "→←↑↓▸▾▶▼◂›": "><^v>v>v<>",
    "×┊╌": "x:~",
    "─━│┃┌┐└┘├┤┬┴┼╭╮╰╯": "-=||+++++++++++++",
    "▔▕▎▊▌▐▀░▒▓": "-|||>|-.:#",
}
TABLE: Final = str.maketrans({
    sign: plain for signs, plains in _SIGNS.items() for sign, plain in zip(signs, plains, strict=True)
})  # fmt: skip
SIGNS: Final = frozenset("".join(_SIGNS))
"""What is drawn as something else."""


class AsciiSigns(LineFilter):
    """Writes the signs that it knows in ASCII; texts from elsewhere must not have any of them."""

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        return [
            segment if segment.text.isascii() else Segment(segment.text.translate(TABLE), *segment[1:])
            for segment in segments
        ]


class AsciiScrollBar(ScrollBarRender):
    """Ends with whole cells: halves of a cell have no letters."""

    VERTICAL_BARS = [" "] * 8
    HORIZONTAL_BARS = [" "] * 8
