"""Divides a table row into cells whose look depends only on their own values, so that they can be cached."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.names import TableNames
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import SELECTED_MARK, Align, Line, TextRun, Tone, as_line, plain
from ktui.widgets.text.fitting import cell_width, fit_line, text_width

GUTTER: Final = 3
"""The width of the gutter: the selection mark, the row's symbol and a space."""
MARK_SIGN: Final = "*"
_MIN_WIDTH_BESIDE_NOTE: Final = 19
"""The least width that a note leaves to a long name, provided that no word is cut."""
_ENOUGH_BESIDE_NOTE: Final = 22
"""The width from which a name is readable although a word is cut."""
_WORD: Final = re.compile(r"[^\W_]+")

type SizedCell = tuple[Line, int, Align, int]
"""A cell's runs with their names shortened, its width, its alignment and the gap after it."""

_SELECTED: Final[SizedCell] = ((TextRun(SELECTED_MARK, Tone.MARK),), 1, Align.LEFT, 0)
_UNSELECTED: Final[SizedCell] = ((TextRun(" ", Tone.MARK),), 1, Align.LEFT, 0)


class NotedCell(tuple[TextRun, ...]):
    """A cell that has shrunk for a note. If the names have the room, they take the note and the cell is `whole`."""

    whole: Line
    notes: Sequence[TextRun]
    """The forms of the note, longest first."""

    @classmethod
    def of(cls, runs: Line, whole: Line, notes: Sequence[TextRun]) -> NotedCell:
        cell = cls(runs)
        cell.whole = whole
        cell.notes = notes
        return cell


def sized_cells(
    row: Row,
    columns: Sequence[PlacedColumn],
    width: int,
    *,
    is_selected: bool,
    names: TableNames,
    clipped: Mapping[tuple[int, str], str] | None = None,
) -> Iterator[SizedCell]:
    """Yield a row's gutter, its cells and the padding that fills `width`."""
    yield _SELECTED if is_selected else _UNSELECTED
    yield (_gutter_symbol(row),), GUTTER - 1, Align.LEFT, 0
    room = width - GUTTER
    note = _note_beside_name(row, columns, names)
    for column in columns:
        spec = column.spec
        size = column.width
        gap = column.gap
        if size + gap > room:
            gap = max(0, room - size)
            size = min(size, room)
        runs = as_line(row.cells[column.index]) if column.index < len(row.cells) else ()
        if note and column is columns[0]:
            cells = size - text_width(note.text)
            runs = (*fit_line(names.shorten(runs, cells, column), cells), note)
        elif spec.spark_width:
            runs = cell.whole if note and isinstance(cell := row.cells[column.index], NotedCell) else runs
            runs = runs[:1] if column.width < spec.width else runs
        elif clipped and runs and (text := clipped.get((column.index, runs[0].text))):
            runs = (TextRun(text, runs[0].tone), *(runs[1:] if text_width(text) < size else ()))
        else:
            runs = names.shorten(runs, size, column)
        yield runs, size, spec.align, gap
        room -= size + gap
    yield (), room, Align.LEFT, 0


def _note_beside_name(row: Row, columns: Sequence[PlacedColumn], names: TableNames) -> TextRun | None:
    """Return the longest form of a row's note that leaves the name readable or whole, if there is one."""
    if not (columns and columns[0].spec.holds_names and NotedCell in map(type, row.cells)):
        return None
    noted = next(cell for cell in row.cells if type(cell) is NotedCell)
    name = as_line(row.cells[columns[0].index])

    def is_readable(width: int) -> bool:
        if width >= min(_ENOUGH_BESIDE_NOTE, cell_width(name)):
            return True
        return width >= _MIN_WIDTH_BESIDE_NOTE and _words(names.shorten(name, width, columns[0])) <= _words(
            name
        )

    return next((note for note in noted.notes if is_readable(columns[0].width - text_width(note.text))), None)


def _words(runs: Line) -> set[str]:
    return set(_WORD.findall(plain(runs)))


def fitted_runs(cell: SizedCell) -> Line:
    """Pad or truncate a cell to its width, and append its gap."""
    runs, width, align, gap = cell
    fitted = fit_line(runs[0] if len(runs) == 1 else runs, width, align)
    return (*fitted, TextRun(" " * gap)) if gap else fitted


def _gutter_symbol(row: Row) -> TextRun:
    """Return the mark for a marked row, or otherwise the row's own symbol."""
    if row.marked:
        return TextRun(MARK_SIGN, Tone.MARK)
    return row.sign if isinstance(row.sign, TextRun) else TextRun(row.sign)
