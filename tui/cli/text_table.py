"""Formats rows as aligned columns for standard output."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ktui.tui.cli.colour import colourise
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, Tone, plain
from ktui.widgets.text.fitting import text_width

GAP = "  "


def table_lines(
    titles: Sequence[str],
    rows: Sequence[Sequence[str]],
    *,
    right: Sequence[str] = (),
    tones: Sequence[Tone] = (),
    is_coloured: bool = False,
) -> Iterator[str]:
    """Yield the header and the rows of an aligned text table.

    `right` lists the titles of the right-aligned columns. `tones` gives the colour of each row's last cell.
    """
    widths = [
        max([text_width(title), *(text_width(row[column]) for row in rows)])
        for column, title in enumerate(titles)
    ]
    yield colourise(_join_cells(titles, titles, widths, right).rstrip(), Tone.TITLE, is_coloured=is_coloured)
    for index, row in enumerate(rows):
        tone = tones[index] if tones else Tone.NORMAL
        text = _join_cells(row, titles, widths, right).rstrip()
        last = row[-1]
        if last and tone is not Tone.NORMAL and text.endswith(last):
            text = text[: -len(last)] + colourise(last, tone, is_coloured=is_coloured)
        yield text


def screen_table_lines(columns: Sequence[ColumnSpec], rows: Sequence[Row]) -> Iterator[str]:
    """Format the columns and rows of a console screen as a plain text table."""
    return table_lines([column.title for column in columns], [tuple(map(plain, row.cells)) for row in rows])


def row_line(cells: Sequence[str], widths: Sequence[int]) -> str:
    """Format one row with fixed column widths, for output whose other rows are not known yet."""
    return _join_cells(cells, cells, widths, ()).rstrip()


def _join_cells(
    cells: Sequence[str], titles: Sequence[str], widths: Sequence[int], right: Sequence[str]
) -> str:
    """Pad the cells to their column widths and join them into one line."""
    padded = []
    for cell, title, width in zip(cells, titles, widths, strict=True):
        space = " " * (width - text_width(cell))
        padded.append(space + cell if title in right else cell + space)
    return GAP.join(padded)
