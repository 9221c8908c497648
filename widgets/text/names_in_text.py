"""Shortens the names within a line of text, so that the facts after them stay visible."""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from ktui.widgets.text.cells import Line, TextRun, plain
from ktui.widgets.text.fitting import cut, text_width
from ktui.widgets.text.labels import Labels
from ktui.widgets.text.name_index import NameIndex

LONG_NAME: Final = re.compile(r"[A-Za-z_][\w.-]{22,}\w", re.ASCII)
"""Matches a word that is too long to be English, and has only the characters of a topic name."""
_MIN_NAME_WIDTH: Final = 16


def label_name(name: str, width: int) -> str:
    """Shorten a name that is shown outside a list. A partition number may follow it."""
    return Labels(NameIndex(())).partition_label(name, width)


def shorten_names(line: Line, width: int, clip: Callable[[str, int], str] = label_name) -> Line:
    """Shorten the longest names in a line until all but its spare runs fit `width`. It may still be too wide."""
    needed = [run.text for run in line if not run.is_spare]
    excess = sum(map(text_width, needed)) - width
    if excess <= 0:
        return line
    lengths = sorted(len(name) for text in needed for name in LONG_NAME.findall(text))
    if not lengths:
        return line
    room = sum(lengths) - excess
    while len(lengths) > 1 and lengths[0] <= room // len(lengths):
        room -= lengths.pop(0)
    each = max(_MIN_NAME_WIDTH, min(2 * _MIN_NAME_WIDTH, 2 * width // 5), room // len(lengths))
    return tuple(replace(run, text=LONG_NAME.sub(lambda name: clip(name[0], each), run.text)) for run in line)


def fit_text(text: str, width: int) -> str:
    """Truncate a sentence to `width` cells, shortening its names first."""
    return cut(plain(shorten_names((TextRun(text),), width)), width)
