"""Convert text runs to Textual strips with as few segments as possible."""

from collections.abc import Iterable
from typing import Final

from rich.segment import Segment
from rich.style import Style
from textual.strip import Strip

from ktui.widgets.text.cells import Line
from ktui.widgets.text.fitting import fit_line
from ktui.widgets.text.pieces import merge_pieces
from ktui.widgets.text.tones import ToneStyles

_CONTROLS: Final = dict.fromkeys((*range(0x20), *range(0x7F, 0xA0)))


def build_strip(pieces: Iterable[tuple[str, Style]], width: int) -> Strip:
    """Build a strip from (text, style) pieces that total `width` cells, merging neighbours that look the same."""
    # Titles and errors quote what the user entered, and a paste can contain escape sequences.
    segments = [
        Segment(text if text.isprintable() else text.translate(_CONTROLS), style)
        for text, style in merge_pieces(pieces)
    ]
    return Strip(segments, width)


def line_strip(whole: Line, width: int, styles: ToneStyles) -> Strip:
    """Convert a line to a styled strip of exactly `width` cells."""
    return build_strip(((run.text, styles[run.tone]) for run in fit_line(whole, width)), width)
