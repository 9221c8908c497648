"""Draws symbols and scrollbars in ASCII, for terminals without Unicode."""

from rich.segment import Segment
from textual.color import Color
from textual.filter import LineFilter
from textual.scrollbar import ScrollBarRender

from ktui.widgets.text.ascii_symbols import TABLE


class AsciiFilter(LineFilter):
    """A line filter that replaces known symbols with ASCII. Text from other sources must not contain them."""

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        """Return the segments with each known symbol replaced by its ASCII equivalent."""
        return [
            segment if segment.text.isascii() else Segment(segment.text.translate(TABLE), *segment[1:])
            for segment in segments
        ]


class AsciiScrollBar(ScrollBarRender):
    """A scrollbar renderer that uses only whole cells, since ASCII has no partial blocks."""

    VERTICAL_BARS = [" "] * 8
    HORIZONTAL_BARS = [" "] * 8
