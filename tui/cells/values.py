"""The exact values behind table cells, which tables sort by and export.

A cell whose text is exact needs nothing from this module. Build a cell that rounds, abbreviates or escapes its
value with one of these functions, or pass `value` to its `TextRun`.
"""

import re
from typing import Final

from ktui.tui.text.formats import DENIED, UNKNOWN, size
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import MAX_TIMESTAMP_S
from ktui.widgets.text.cells import NO_VALUE, Align, Cell, ColumnSpec, TextRun, Tone, as_line, plain

UNKNOWN_TEXTS: Final = frozenset({UNKNOWN, "…"})
"""The placeholders for a value that is unknown or still loading."""
_PLACEHOLDERS: Final = UNKNOWN_TEXTS | {"", "-"}
_INTEGER: Final = re.compile(r"-?[0-9][0-9,]{0,30}")


class Timestamp(float):
    """Seconds since the epoch, which are exported as an ISO 8601 time."""

    __slots__ = ()


def text_cell(text: str, tone: Tone = Tone.NORMAL) -> TextRun:
    """Build a cell for text from a cluster, which is escaped on the screen and exported unchanged."""
    return TextRun(safe(text), tone, value=text)


def size_cell(size_bytes: int | None, tone: Tone = Tone.NORMAL) -> TextRun:
    """Build a cell for a byte count, such as `4.1Ki`."""
    return TextRun(size(size_bytes), tone, value=None if size_bytes is None or size_bytes < 0 else size_bytes)


def time_cell(text: str, at: float | None, tone: Tone = Tone.MUTED) -> TextRun:
    """Build a cell that shows `text` for a time in seconds since the epoch, or for None if there is no such time."""
    return TextRun(text, tone, value=Timestamp(at) if at is not None and 0 <= at <= MAX_TIMESTAMP_S else None)


def cell_value(cell: Cell, column: ColumnSpec) -> object:
    """Return a cell's exact value, or None if it is unknown or absent.

    Without an explicit value, that is the cell's text, or the integer that a right-aligned column shows.
    """
    runs = as_line(cell)
    for run in runs:
        if run.value is not NO_VALUE:
            return run.value
    text = (runs[0].text if len(runs) == 1 else plain(runs)).strip()
    if column.align is Align.RIGHT:
        if _INTEGER.fullmatch(text):
            return int(text.replace(",", ""))
        if text == DENIED:
            return None
    return None if text in _PLACEHOLDERS else text
