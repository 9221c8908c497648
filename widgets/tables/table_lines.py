"""Format a table's header and rows as text runs. Does not depend on Textual."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.names import TableNames, title_with_prefix
from ktui.widgets.tables.row_cells import GUTTER as GUTTER
from ktui.widgets.tables.row_cells import MARK_SIGN as MARK_SIGN
from ktui.widgets.tables.row_cells import fitted_runs, sized_cells
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.text.cells import Align, TextRun, Tone, as_line
from ktui.widgets.text.fitting import fit, text_width

type ClippedNames = Mapping[tuple[int, str], str]
"""The text to show for each shortened name, by column index and name."""
NO_CLIPPED_NAMES: Final[ClippedNames] = {}


def header_line(
    columns: Sequence[PlacedColumn], sort: tuple[str, bool] | None, names: TableNames | None = None
) -> TextRun:
    """Return the column titles as one run, with an arrow on the sorted column.

    `sort` is the sorted column's key and whether the order is descending. With `names`, a title is followed
    by the prefix that its cells omit.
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
        title += arrow
        if spec.spark_title and placed.width >= spec.width:
            title = fit(title.rstrip(), spec.width - spec.spark_width) + spec.spark_title
        if names and (prefix := names.prefix(placed)):
            title = title_with_prefix(spec.title + (arrow or " "), prefix, placed.width)
        parts.append(fit(title, placed.width + placed.gap))
    return TextRun("".join(parts).rstrip(), Tone.TITLE)


def row_runs(
    row: Row,
    columns: Sequence[PlacedColumn],
    width: int,
    *,
    is_selected: bool,
    clipped: ClippedNames = NO_CLIPPED_NAMES,
    names: TableNames | None = None,
) -> Iterator[TextRun]:
    """Yield the text runs of a row's gutter and cells, exactly `width` cells in total.

    The caller applies the row's tone to runs in the normal tone.
    """
    names = names or TableNames()
    for cell in sized_cells(row, columns, width, is_selected=is_selected, names=names, clipped=clipped):
        yield from fitted_runs(cell)


def clip_lookalikes(rows: Sequence[Row], columns: Sequence[PlacedColumn]) -> ClippedNames:
    """Return labels for the names in these rows that do not fit, for a table whose headings show no prefix."""
    names = TableNames(TupleModel(rows), moves_prefix=False)
    return {
        (column.index, runs[0].text): label
        for column in columns
        for row in rows
        if column.index < len(row.cells)
        and (runs := as_line(row.cells[column.index]))
        and (label := names.shorten(runs, column.width, column)[0].text) != runs[0].text
    }
