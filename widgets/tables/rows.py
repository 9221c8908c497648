"""Table rows, and the models that look them up by index or key."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Protocol

from ktui.frozen import frozen
from ktui.widgets.text.cells import Cell, ColumnSpec, TextRun, Tone


@frozen
class Row:
    """A table row, with `cells` in column order and a one-cell symbol (`sign`) in the gutter.

    Text in the normal tone takes the row's tone. A marked row shows the mark instead of its symbol.
    """

    key: Hashable
    cells: tuple[Cell, ...]
    tone: Tone = Tone.NORMAL
    marked: bool = False
    sign: str | TextRun = ""


def cells_in_order(
    columns: Sequence[ColumnSpec], cells: Mapping[str, Cell], *, default: Cell | None = None
) -> tuple[Cell, ...]:
    """Return the cell for each column's key. Raises KeyError if one is missing and there is no `default`."""
    if default is None:
        return tuple([cells[column.key] for column in columns])
    # The default would hide a misspelt or outdated key.
    if unknown := cells.keys() - {column.key for column in columns}:
        raise KeyError(min(unknown))
    return tuple([cells.get(column.key, default) for column in columns])


class RowModel(Protocol):
    """An immutable list of table rows that are built on demand. New data needs a new model."""

    @property
    def count(self) -> int:
        """Return the number of rows."""

    def row(self, index: int) -> Row:
        """Return the row at `index`."""

    def index_of(self, key: Hashable) -> int | None:
        """Return the index of the row with this key, or None if there is none."""


class TupleModel:
    """A row model for tables that are small enough to build all their rows in advance."""

    def __init__(self, rows: Sequence[Row]) -> None:
        self._rows = tuple(rows)
        self._index = {row.key: index for index, row in enumerate(self._rows)}

    @property
    def count(self) -> int:
        return len(self._rows)

    def row(self, index: int) -> Row:
        return self._rows[index]

    def index_of(self, key: Hashable) -> int | None:
        """Return the index of the row with this key, or None if there is none."""
        return self._index.get(key)


class OrderedRows:
    """A row model that lists some or all rows of another model in a different order.

    `indexes` holds the source index of each listed row, and `positions` is its inverse.
    """

    def __init__(self, source: RowModel, indexes: Sequence[int], positions: Mapping[int, int]) -> None:
        self.source = source
        self.indexes = indexes
        self._positions = positions

    @property
    def count(self) -> int:
        return len(self.indexes)

    def row(self, index: int) -> Row:
        return self.source.row(self.indexes[index])

    def index_of(self, key: Hashable) -> int | None:
        """Return the position of the row with this key, or None if it is not listed."""
        index = self.source.index_of(key)
        return None if index is None else self._positions.get(index)


EMPTY_MODEL: RowModel = TupleModel(())
