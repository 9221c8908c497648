"""Sorting and filtering of any table by the contents of its cells."""

import re
from collections.abc import Hashable, Sequence
from typing import Any, Final, NamedTuple

from ktui.adapters.common.steps import Steps, sorted_in_steps, step_chunks
from ktui.tui.cells.row_filter import is_measurement
from ktui.tui.cells.values import UNKNOWN_TEXTS, cell_value
from ktui.tui.lists.name_filter import NameFilter
from ktui.widgets.tables.rows import OrderedRows, Row, RowModel
from ktui.widgets.text.cells import Cell, ColumnSpec, Tone, as_line, plain

_SEVERITY: Final = {Tone.BAD: 2, Tone.WARN: 1}
_DIGITS: Final = re.compile(r"([0-9]{1,18})")


class CellSort(NamedTuple):
    """A sort order by the cells at one index of every row."""

    index_in_row: int
    column: ColumnSpec
    is_descending: bool


class RowCriteria(NamedTuple):
    """The sort order and the filter to apply to a table's rows. None leaves the rows as they are."""

    sort: CellSort | None = None
    name_filter: NameFilter | None = None


class ArrangedRows(NamedTuple):
    """Sorted and filtered rows with their keys. `unknown` counts the rows whose sort value is not known yet."""

    rows: OrderedRows
    keys: Sequence[Hashable]
    unknown: int = 0


def starts_descending(column: ColumnSpec) -> bool:
    """Return whether a column is first sorted in descending order, which puts the largest or worst rows on top."""
    return column.holds_status or is_measurement(column)


def arrange_rows(
    model: RowModel, criteria: RowCriteria, among: Sequence[int] | None = None
) -> Steps[ArrangedRows]:
    """Incrementally filter and sort a model's rows. The sort is stable, and rows without a value always come last.

    `among` lists the rows that pass the filter. Without it, the filter is matched against every cell.
    """
    sort, name_filter = criteria
    keys: dict[int, Hashable] = {}
    sort_keys: dict[int, Any] = {}
    without_value: list[int] = []
    unknown = 0
    for index in range(model.count) if among is None else among:
        row = model.row(index)
        yield
        if among is None and name_filter is not None and not _matches(row, name_filter):
            continue
        keys[index] = row.key
        cell = row.cells[sort.index_in_row] if sort and sort.index_in_row < len(row.cells) else ()
        if sort and (sort_key := _sort_key(cell, sort.column)) is not None:
            sort_keys[index] = sort_key
        else:
            without_value.append(index)
            unknown += plain(cell).strip() in UNKNOWN_TEXTS
    is_descending = sort is not None and sort.is_descending
    indexes = yield from sorted_in_steps(list(sort_keys), sort_keys.__getitem__, is_reversed=is_descending)
    indexes += without_value
    return ArrangedRows(
        (yield from _ordered_rows(model, indexes)), [keys[index] for index in indexes], unknown
    )


def reapply_order(model: RowModel, keys: Sequence[Hashable]) -> Steps[OrderedRows | None]:
    """Incrementally list a model's rows in the order of `keys`, or return None if it does not have exactly those."""
    if model.count != len(keys):
        return None
    indexes: list[int] = []
    for key in keys:
        if (index := model.index_of(key)) is None:
            return None
        indexes.append(index)
        yield
    # Rows that share a key would otherwise hide each other.
    return (yield from _ordered_rows(model, indexes)) if len(set(indexes)) == model.count else None


def _ordered_rows(model: RowModel, indexes: Sequence[int]) -> Steps[OrderedRows]:
    """Incrementally build the model that lists the rows at these indexes."""
    positions: dict[int, int] = {}
    for chunk in step_chunks(enumerate(indexes)):
        positions.update((index, position) for position, index in chunk)
        yield
    return OrderedRows(model, indexes, positions)


def _matches(row: Row, name_filter: NameFilter) -> bool:
    """Return whether any cell matches the filter or, for a filter that excludes, whether no cell does."""
    results = (name_filter.matches(plain(cell).strip()) for cell in row.cells)
    return all(results) if name_filter.is_inverse else any(results)


def _sort_key(cell: Cell, column: ColumnSpec) -> tuple[Any, ...] | None:
    """Return a key that is comparable with those of all other cells in the column, or None without a value."""
    value = cell_value(cell, column)
    if value is None:
        return None
    severity = max(_SEVERITY.get(run.tone, 0) for run in as_line(cell)) if column.holds_status else 0
    if isinstance(value, int | float):
        return severity, 1, value
    # Digits are compared as numbers, so that `broker-9` comes before `broker-10`.
    parts = _DIGITS.split(str(value).lower())
    return severity, 0, tuple(int(part) if index % 2 else part for index, part in enumerate(parts))
