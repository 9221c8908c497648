"""Colours terminal output. Colour is disabled in a pipe, with NO_COLOR, and on a dumb terminal."""

import os
import sys
from typing import Final, TextIO

import click

from ktui.widgets.text.cells import Tone

_COLOURS: Final = {Tone.BAD: "red", Tone.WARN: "yellow", Tone.GOOD: "green", Tone.ACCENT: "cyan"}


def supports_colour(stream: TextIO | None = None) -> bool:
    """Return whether to use colour on the stream, which defaults to standard output."""
    output = stream or sys.stdout
    return output.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def colourise(text: str, tone: Tone, *, is_coloured: bool) -> str:
    """Return the text with the ANSI style for the tone, or unchanged if `is_coloured` is false."""
    if not is_coloured:
        return text
    if tone is Tone.TITLE:
        return click.style(text, bold=True)
    colour = _COLOURS.get(tone)
    return text if colour is None else click.style(text, fg=colour)
