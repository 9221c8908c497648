"""Builds a table from the columns and cells of the main topic, partition or group table."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Cell, ColumnSpec


class MainTable:
    """The columns of a main table, and the cells of its rows, by key."""

    def __init__(self, columns: Sequence[ColumnSpec]) -> None:
        self._columns = {column.key: column for column in columns}

    def column(self, key: str, /, **changes: Any) -> ColumnSpec:
        """Return a column. A new `key` or `label` keeps a name that saved sort orders or exports rely on."""
        return replace(self._columns[key], **changes)

    def cells(self, row: Row) -> dict[str, Cell]:
        return dict(zip(self._columns, row.cells, strict=True))


def with_export_order(keys: str, *columns: ColumnSpec) -> tuple[ColumnSpec, ...]:
    """Return the columns. Those with these keys come first in a CSV file, where scripts rely on their positions."""
    first = keys.split()
    positions = {key: index - len(first) for index, key in enumerate(first)}
    return tuple(replace(column, export_position=positions.get(column.key, 0)) for column in columns)


def with_cells(row: Row, columns: Sequence[ColumnSpec], cells: dict[str, Cell]) -> Row:
    """Return the row with the cell for each column's key."""
    return Row(row.key, cells_in_order(columns, cells), row.tone, sign=row.sign)


def with_value(cell: Cell, value: object) -> Cell:
    """Return a cell that looks the same, but is sorted and exported as `value`."""
    if isinstance(cell, tuple):
        return replace(cell[0], value=value), *cell[1:]
    return replace(cell, value=value)
