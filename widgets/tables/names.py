"""Labels the names in a table's cells by comparing them with the names in all of its rows."""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Final

from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.rows import EMPTY_MODEL, OrderedRows, Row, RowModel, TupleModel
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, as_line, plain
from ktui.widgets.text.fitting import ELLIPSIS, cell_width, cut, text_width
from ktui.widgets.text.labels import Labels
from ktui.widgets.text.name_index import NameIndex
from ktui.widgets.text.names_in_text import LONG_NAME, shorten_names

type NameParts = Sequence[Sequence[str]]
"""A column's names in any order, in one or more parts."""

_MAX_SCANNED_ROWS: Final = 200
_MAX_SYMBOL_WIDTH: Final = 2


class NamedRows:
    """A mixin for a row model that can list its names without building its rows."""

    def column_names(self, key: str) -> NameParts:
        """Return the names in the column with this key, or nothing if it has none."""
        raise NotImplementedError


class NameList(tuple[TextRun, ...]):
    """A cell that lists names. It shows `summary` instead in a column that is narrower than `min_width`."""

    summary: TextRun
    min_width: int

    @classmethod
    def of(cls, runs: Iterable[TextRun], summary: TextRun, min_width: int) -> NameList:
        cell = cls(runs)
        cell.summary = summary
        cell.min_width = min_width
        return cell


class TableNames:
    """The labels of a table's columns. They are kept for as long as the models list the same names."""

    def __init__(self, model: RowModel = EMPTY_MODEL, *, moves_prefix: bool = True) -> None:
        self._moves_prefix = moves_prefix
        self._model = model
        self._columns: dict[tuple[int, str], tuple[ColumnSpec, Labels]] = {}

    def use_model(self, model: RowModel) -> bool:
        """Switch to another model, and return whether labels that are in use may have changed."""
        self._model = model
        has_changed = False
        for (index, key), (spec, labels) in self._columns.items():
            names = self._read(index, spec)
            if names.parts != labels.index.parts:
                self._columns[index, key] = (spec, Labels(names, len(spec.title)))
                has_changed = True
        return has_changed

    def forget_columns(self) -> None:
        self._columns.clear()

    def labels(self, column: PlacedColumn) -> Labels:
        key = (column.index, column.spec.key)
        if key not in self._columns:
            names = self._read(column.index, column.spec)
            self._columns[key] = (column.spec, Labels(names, len(column.spec.title)))
        return self._columns[key][1]

    def _read(self, index: int, spec: ColumnSpec) -> NameIndex:
        model = self._model
        source = model.source if isinstance(model, OrderedRows) else model
        if isinstance(source, NamedRows):
            return NameIndex(source.column_names(spec.key))
        if model.count > _MAX_SCANNED_ROWS and not isinstance(source, TupleModel):
            return NameIndex(())
        return NameIndex([sorted(set(_names_in(map(model.row, range(model.count)), index, spec)))])

    def prefix(self, column: PlacedColumn) -> str:
        """Return the start of a column's names that its heading shows instead of its cells."""
        return (
            self.labels(column).prefix(column.width) if column.spec.holds_names and self._moves_prefix else ""
        )

    def shorten(self, runs: Line, width: int, column: PlacedColumn) -> Line:
        """Replace the names in a cell with labels, as far as `width` requires."""
        if not runs or column.spec.align is not Align.LEFT:
            return runs
        if column.spec.holds_names:
            return self._with_label(runs, width, column)
        if isinstance(runs, NameList):
            return (runs.summary,) if width < runs.min_width else runs
        if cell_width(runs) <= width:
            return runs
        if " " in plain(runs):
            return shorten_names(runs, width, partial(self._label_in_text, column))
        # A single word, such as a client ID, is truncated as usual unless that hides where it differs.
        forks = self.labels(column).index.forks(runs[0].text)
        return self._with_label(runs, width, column) if forks and forks[-1] >= width - 1 else runs

    def _with_label(self, runs: Line, width: int, column: PlacedColumn) -> Line:
        """Label the name that starts a cell. A symbol after it, such as `*`, is always kept."""
        name = runs[0]
        rest = runs[1:]
        if not rest and len(name.text) <= width and name.text.isascii() and not self.prefix(column):
            return runs
        suffix = cell_width(rest)
        room = width - suffix if suffix <= _MAX_SYMBOL_WIDTH else width
        label = TextRun(self.labels(column).label(name.text, room, self.prefix(column)), name.tone)
        return (label, *rest) if cell_width(label) < width else (label,)

    def _label_in_text(self, column: PlacedColumn, name: str, width: int) -> str:
        return self.labels(column).partition_label(name, width)


def title_with_prefix(title: str, prefix: str, width: int) -> str:
    """Return a column's title, followed by as much as fits of the prefix that its cells omit."""
    return f"{title} {cut(prefix + ELLIPSIS, max(1, width - text_width(title) - 1))}" if prefix else title


def _names_in(rows: Iterable[Row], index: int, spec: ColumnSpec) -> Iterator[str]:
    for row in rows:
        runs = as_line(row.cells[index]) if index < len(row.cells) else ()
        if not spec.holds_names and " " in (text := plain(runs)):
            yield from LONG_NAME.findall(text)
        elif runs and runs[0].text:
            yield runs[0].text
