"""Convert text runs to Textual strips with as few segments as possible."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from rich.segment import Segment
from rich.style import Style
from textual.strip import Strip

from ktui.widgets.text.cells import Line
from ktui.widgets.text.fitting import fit_line
from ktui.widgets.text.tones import ToneStyles

_CONTROLS: Final = dict.fromkeys((*range(0x20), *range(0x7F, 0xA0)))


def build_strip(pieces: Iterable[tuple[str, Style]], width: int) -> Strip:
    """Build a strip from (text, style) pieces that total `width` cells, merging neighbours that look the same."""
    texts: list[str] = []
    styles: list[Style] = []
    for text, style in pieces:
        if not text:
            continue
        if styles and (
            styles[-1] is style or _is_same_whitespace(text, style, styles[-1]) or styles[-1] == style
        ):
            texts[-1] += text
        elif len(styles) == 1 and _is_same_whitespace(texts[0], styles[0], style):
            texts[0] += text
            styles[0] = style
        else:
            texts.append(text)
            styles.append(style)
    # Titles and errors quote what the user entered, and a paste can contain escape sequences.
    texts = [text if text.isprintable() else text.translate(_CONTROLS) for text in texts]
    return Strip([Segment(text, style) for text, style in zip(texts, styles, strict=True)], width)


def line_strip(whole: Line, width: int, styles: ToneStyles) -> Strip:
    """Convert a line to a styled strip of exactly `width` cells."""
    return build_strip(((run.text, styles[run.tone]) for run in fit_line(whole, width)), width)


def _is_same_whitespace(text: str, style: Style, other: Style) -> bool:
    """Return whether `text` is whitespace that looks the same in both styles."""
    return (
        text.isspace()
        and style.bgcolor == other.bgcolor
        and not (style.reverse or other.reverse or style.underline or other.underline)
        and not (style.strike or other.strike)
    )
