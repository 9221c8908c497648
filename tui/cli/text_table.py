"""Formats rows as aligned columns for standard output."""

from collections.abc import Iterator, Sequence

from ktui.tui.cli.colour import colourise
from ktui.tui.cli.fitting.layout import GAP, Column
from ktui.tui.cli.fitting.prose import printed_width
from ktui.tui.cli.fitting.table import fitted_lines, fitted_row
from ktui.tui.cli.fitting.width import output_width
from ktui.widgets.text.cells import Tone


def table_lines(
    titles: Sequence[str],
    rows: Sequence[Sequence[str]],
    *,
    right: Sequence[str] = (),
    tones: Sequence[Tone] = (),
    is_coloured: bool = False,
    essential: Sequence[str] = (),
    optional: Sequence[str] = (),
    indent: str = "",
) -> Iterator[str]:
    """Yield the header and the rows of an aligned text table, fitted to standard output if that is a terminal.

    `right` lists the titles of the right-aligned columns, and `essential` those that stay even if they are empty.
    A narrow terminal omits the `optional` ones, in that order, before a row takes two lines.
    `tones` gives the colour of each row's last cell.
    """
    if (width := output_width()) is None:
        yield from (indent + line for line in _aligned_lines(titles, rows, right, tones, is_coloured))
        return
    cells = [[row[index] for row in rows] for index in range(len(titles))]
    for index, tone in enumerate(tones):
        cells[-1][index] = colourise(cells[-1][index], tone, is_coloured=is_coloured)
    columns = [
        Column(title, each, title in right, title in essential)
        for title, each in zip(titles, cells, strict=True)
    ]
    yield from fitted_lines(columns, width, indent, is_coloured=is_coloured, optional=optional)


def _aligned_lines(
    titles: Sequence[str],
    rows: Sequence[Sequence[str]],
    right: Sequence[str],
    tones: Sequence[Tone],
    is_coloured: bool,
) -> Iterator[str]:
    widths = [
        max([printed_width(title), *(printed_width(row[column]) for row in rows)])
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


def row_line(cells: Sequence[str], widths: Sequence[int]) -> str:
    """Format one row with fixed column widths, for output whose other rows are not known yet."""
    if (width := output_width()) is not None:
        return "\n".join(fitted_row(cells, widths, width))
    return _join_cells(cells, cells, widths, ()).rstrip()


def _join_cells(
    cells: Sequence[str], titles: Sequence[str], widths: Sequence[int], right: Sequence[str]
) -> str:
    """Pad the cells to their column widths and join them into one line."""
    padded = []
    for cell, title, width in zip(cells, titles, widths, strict=True):
        space = " " * (width - printed_width(cell))
        padded.append(space + cell if title in right else cell + space)
    return GAP.join(padded)
