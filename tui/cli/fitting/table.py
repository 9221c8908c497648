"""Prints a table by its `Layout`. A cell that overflows pushes the rest of its row to the next line, as in `df`."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.tui.cli.colour import colourise
from ktui.tui.cli.fitting.layout import BLANKS, GAP, Column, Layout
from ktui.tui.cli.fitting.prose import printed_width, wrap
from ktui.widgets.text.cells import Tone

_DETAIL_INDENT: Final = "    "
_ACRONYMS: Final = frozenset({"ID", "ISR", "RF"})
_LABELS: Final = {"ELIGIBLE": "eligible leader replicas"}
"""The labels of columns whose titles are unclear outside their table."""
_MAX_NAME_SPACES: Final = 2
"""A cell with more spaces is a sentence, and may be wrapped."""
_MIN_SENTENCE_WIDTH: Final = 24


def fitted_lines(
    columns: Sequence[Column], width: int, indent: str, *, is_coloured: bool, optional: Sequence[str] = ()
) -> Iterator[str]:
    """Yield the lines of a table. Only a single word, value or command that is wider than `width` exceeds it."""
    layout = Layout(columns, width - len(indent), optional)
    if layout.shared:
        caption = GAP.join(f"{_label(column)} {column.cells[0]}" for column in layout.shared)
        yield from wrap(f"{indent}All rows:{GAP}{caption}", width)
    for line in _row_lines(layout.grid, [column.title for column in layout.grid], width, indent):
        yield colourise(line, Tone.TITLE, is_coloured=is_coloured)
    heading = None
    for index in range(len(columns[0].cells)):
        if layout.heading is not None and layout.heading.cells[index] != heading:
            heading = layout.heading.cells[index]
            yield from _overflow_lines(layout.heading, heading, len(indent), width)
        yield from _row_lines(layout.grid, [column.cells[index] for column in layout.grid], width, indent)
        for column in layout.below:
            if (cell := column.cells[index]) not in BLANKS or column.is_essential:
                yield from _detail_lines(column, cell, width, indent)
    if layout.unknown:
        yield from wrap(f"{indent}Unknown: {', '.join(map(_label, layout.unknown))}", width)
    if layout.omitted:
        yield from wrap(
            indent + omission_note([each.name for each in columns if each in layout.omitted]), width
        )


def omission_note(titles: Sequence[str]) -> str:
    """Return the footnote that names the columns for which the terminal is too narrow."""
    return f"No room for {', '.join(titles)}. Use --csv to see all."


def fitted_row(cells: Sequence[str], widths: Sequence[int], width: int) -> list[str]:
    """Return the lines of a row whose other rows are not known yet. Only the first column shrinks."""
    grid = [Column(" " * each, ()) for each in widths]
    grid[0].width = min(widths[0], max(0, width - sum(each + len(GAP) for each in widths[1:])))
    return _row_lines(grid, cells, width, "")


def _label(column: Column) -> str:
    return _LABELS.get(column.name) or " ".join(
        word.lower() if word.isupper() and word not in _ACRONYMS else word for word in column.name.split()
    )


def _detail_lines(column: Column, cell: str, width: int, indent: str) -> Iterator[str]:
    """Yield a labelled cell, which goes below its row."""
    label = f"{indent}{_DETAIL_INDENT}{_label(column)}: "
    if column.is_verbatim and printed_width(label + cell) > width:
        yield label.rstrip()
        yield from _overflow_lines(column, cell, len(label), width)
    else:
        yield from wrap(label + cell, width, len(label))


def _row_lines(grid: Sequence[Column], cells: Sequence[str], width: int, indent: str) -> list[str]:
    lines = [""]
    used = 0
    start = len(indent)
    for column, cell in zip(grid, cells, strict=True):
        size = printed_width(cell)
        at = start + column.width - size if column.is_right else start
        start += column.width + len(GAP)
        for piece in _overflow_lines(column, cell, at, width) if cell else ():
            text = piece.lstrip(" ")
            offset = len(piece) - len(text)
            if used and offset < used + len(GAP):
                lines.append("")
                used = 0
            lines[-1] += " " * (offset - used) + text
            used = offset + printed_width(text)
    return lines


def _overflow_lines(column: Column, cell: str, start: int, width: int) -> Iterator[str]:
    """Yield a cell indented by `start`. To stay within `width`, a sentence wraps and a name moves to the left."""
    size = printed_width(cell)
    if start + size <= width or column.is_verbatim or cell.count(" ") <= _MAX_NAME_SPACES:
        yield " " * min(start, width - size) + cell
        return
    for line in wrap(cell, max(_MIN_SENTENCE_WIDTH, width - start), 0):
        yield " " * min(start, width - printed_width(line)) + line
