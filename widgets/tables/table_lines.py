"""Format a table's header and rows as text runs. Does not depend on Textual."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.widgets.tables.columns import GAP, PlacedColumn
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import SELECTED_MARK, Align, Cell, ColumnSpec, Line, TextRun, Tone, as_line
from ktui.widgets.text.fitting import cut_middle, fit, fit_line

GUTTER: Final = 3
"""The width of the gutter: the selection mark, the row's symbol and a space."""
MARK_SIGN: Final = "*"


def header_line(columns: Sequence[PlacedColumn], sort: tuple[str, bool] | None) -> TextRun:
    """Return the column titles as one run, with an arrow on the sorted column.

    `sort` is the sorted column's key and whether the order is descending.
    """
    parts = [" " * GUTTER]
    for placed in columns:
        spec = placed.spec
        arrow = ("↓" if sort[1] else "↑") if sort and sort[0] == spec.key else ""
        title = fit(spec.title, placed.width - len(arrow), spec.align)
        if arrow and spec.align is Align.LEFT:
            title = title.rstrip()
        parts.append(fit(title + arrow, placed.width) + " " * GAP)
    return TextRun("".join(parts).rstrip(), Tone.TITLE)


def row_runs(
    row: Row, columns: Sequence[PlacedColumn], width: int, *, is_selected: bool
) -> Iterator[TextRun]:
    """Yield the text runs of a row's gutter and cells, exactly `width` cells in total.

    The caller applies the row's tone to runs in the normal tone.
    """
    yield TextRun(SELECTED_MARK if is_selected else " ", Tone.MARK)
    yield from fit_line(_gutter_symbol(row), GUTTER - 1)
    used = GUTTER
    for placed in columns:
        column_width = min(placed.width, width - used)
        cell: Cell = row.cells[placed.index] if placed.index < len(row.cells) else ()
        yield from _fit_cell(cell, column_width, placed.spec)
        used += column_width
        gap = min(GAP, width - used)
        yield TextRun(" " * gap)
        used += gap
    yield TextRun(" " * (width - used))


def _gutter_symbol(row: Row) -> TextRun:
    """Return the mark for a marked row, or otherwise the row's own symbol."""
    if row.marked:
        return TextRun(MARK_SIGN, Tone.MARK)
    return row.sign if isinstance(row.sign, TextRun) else TextRun(row.sign)


def _fit_cell(cell: Cell, width: int, spec: ColumnSpec) -> Line:
    """Pad or truncate a cell to its column's width. Names are truncated in the middle."""
    runs = as_line(cell)
    if spec.holds_names and len(runs) == 1:
        runs = (TextRun(cut_middle(runs[0].text, width), runs[0].tone),)
    return fit_line(runs[0] if len(runs) == 1 else runs, width, spec.align)
