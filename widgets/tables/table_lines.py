"""The lines of a table as runs of text: its header, and rows in their columns. Knows nothing of Textual."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.widgets.tables.columns import GAP, Placed
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import SELECTED_MARK, Align, Cell, ColumnSpec, Line, Run, Tone, as_line
from ktui.widgets.text.fitting import cut_middle, fit, fit_line

GUTTER: Final = 3
"""The mark of the selected row, the sign of any, and a blank."""
MARK_SIGN: Final = "*"


def header_line(columns: Sequence[Placed], sort: tuple[str, bool] | None) -> Run:
    """`sort`: the key of the sorted column, and whether the greatest comes first."""
    parts = [" " * GUTTER]
    for placed in columns:
        spec = placed.spec
        arrow = ("↓" if sort[1] else "↑") if sort and sort[0] == spec.key else ""
        title = fit(spec.title, placed.width - len(arrow), spec.align)
        if arrow and spec.align is Align.LEFT:
            title = title.rstrip()
        parts.append(fit(title + arrow, placed.width) + " " * GAP)
    return Run("".join(parts).rstrip(), Tone.TITLE)


def row_runs(row: Row, columns: Sequence[Placed], width: int, *, is_selected: bool) -> Iterator[Run]:
    """Together `width` cells; what is normal has the tone of the row."""
    yield Run(SELECTED_MARK if is_selected else " ", Tone.MARK)
    yield from fit_line(_sign(row), GUTTER - 1)
    used = GUTTER
    for placed in columns:
        room = min(placed.width, width - used)
        cell: Cell = row.cells[placed.index] if placed.index < len(row.cells) else ()
        yield from _fitted(cell, room, placed.spec)
        used += room
        gap = min(GAP, width - used)
        yield Run(" " * gap)
        used += gap
    yield Run(" " * (width - used))


def _sign(row: Row) -> Run:
    if row.marked:
        return Run(MARK_SIGN, Tone.MARK)
    return row.sign if isinstance(row.sign, Run) else Run(row.sign)


def _fitted(cell: Cell, width: int, spec: ColumnSpec) -> Line:
    whole = as_line(cell)
    if spec.holds_names and len(whole) == 1:
        whole = (Run(cut_middle(whole[0].text, width), whole[0].tone),)
    return fit_line(whole[0] if len(whole) == 1 else whole, width, spec.align)
