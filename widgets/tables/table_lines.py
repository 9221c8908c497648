"""Format a table's header and rows as text runs. Does not depend on Textual."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import SELECTED_MARK, Align, Cell, Line, TextRun, Tone, as_line
from ktui.widgets.text.distinct_names import cut_distinct
from ktui.widgets.text.fitting import cell_width, cut, cut_middle, fit, fit_line, text_width

GUTTER: Final = 3
"""The width of the gutter: the selection mark, the row's symbol and a space."""
MARK_SIGN: Final = "*"
_MAX_SYMBOL_WIDTH: Final = 2

ClippedNames = Mapping[tuple[int, str], str]
"""The text to show for each name that would otherwise look like another, by column index and name."""
NO_CLIPPED_NAMES: Final[ClippedNames] = {}


def header_line(columns: Sequence[PlacedColumn], sort: tuple[str, bool] | None) -> TextRun:
    """Return the column titles as one run, with an arrow on the sorted column.

    `sort` is the sorted column's key and whether the order is descending.
    """
    parts = [" " * GUTTER]
    for placed in columns:
        spec = placed.spec
        arrow = ("↓" if sort[1] else "↑") if sort and sort[0] == spec.key else ""
        # The arrow moves into the gap after a title that fills its column.
        is_full = text_width(spec.title) >= placed.width and placed is not columns[-1]
        title = fit(spec.title, placed.width - (0 if is_full else len(arrow)), spec.align)
        if arrow and spec.align is Align.LEFT:
            title = title.rstrip()
        parts.append(fit(title + arrow, placed.width + placed.gap))
    return TextRun("".join(parts).rstrip(), Tone.TITLE)


def row_runs(
    row: Row,
    columns: Sequence[PlacedColumn],
    width: int,
    *,
    is_selected: bool,
    clipped: ClippedNames = NO_CLIPPED_NAMES,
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
        yield from _fit_cell(as_line(cell), column_width, placed, clipped)
        used += column_width
        gap = min(placed.gap, width - used)
        yield TextRun(" " * gap)
        used += gap
    yield TextRun(" " * (width - used))


def _gutter_symbol(row: Row) -> TextRun:
    """Return the mark for a marked row, or otherwise the row's own symbol."""
    if row.marked:
        return TextRun(MARK_SIGN, Tone.MARK)
    return row.sign if isinstance(row.sign, TextRun) else TextRun(row.sign)


def _fit_cell(runs: Line, width: int, column: PlacedColumn, clipped: ClippedNames) -> Line:
    """Pad or truncate a cell to its column's width. Names are truncated in the middle."""
    if runs and (column.spec.holds_names or clipped):
        name, room = runs[0].text, _name_width(runs, width)
        text = clipped.get((column.index, name))
        if text is None and column.spec.holds_names and text_width(name) >= room:
            text = cut_middle(name, room)
        if text is not None:
            runs = (TextRun(text, runs[0].tone), *(runs[1:] if room < width else ()))
    return fit_line(runs[0] if len(runs) == 1 else runs, width, column.spec.align)


def _name_width(runs: Line, width: int) -> int:
    """Return the cells available to the name that starts a cell. A symbol after it, such as `*`, is kept."""
    suffix = cell_width(runs[1:]) if len(runs) > 1 else 0
    return width - suffix if suffix <= _MAX_SYMBOL_WIDTH else width


def clip_lookalikes(rows: Sequence[Row], columns: Sequence[PlacedColumn]) -> ClippedNames:
    """Find the names in these rows that would look the same after truncation, and truncate them differently.

    Outside the columns that hold names, a single word counts as a name, as a client ID or a config key does.
    """
    clipped: dict[tuple[int, str], str] = {}
    for column in columns:
        if column.spec.align is not Align.LEFT:
            continue
        by_width: dict[int, list[str]] = {}
        for row in rows:
            runs = as_line(row.cells[column.index]) if column.index < len(row.cells) else ()
            if runs and (column.spec.holds_names or " " not in runs[0].text):
                room = _name_width(runs, column.width)
                if text_width(runs[0].text) > room:
                    by_width.setdefault(room, []).append(runs[0].text)
        clip = cut_middle if column.spec.holds_names else cut
        for room, names in by_width.items():
            shown = cut_distinct(names, room, clip)
            clipped |= {
                (column.index, name): text for name, text in shown.items() if text != clip(name, room)
            }
    return clipped
