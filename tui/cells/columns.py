"""Declares each column of a screen's table once, with its layout, cell, help and sort order."""

from collections.abc import Callable, Hashable
from functools import Placeholder, partial
from typing import Any, Never, cast

from ktui.frozen import frozen
from ktui.widgets.text.cells import Cell, ColumnSpec

type Legend = tuple[tuple[str, str], ...]
"""Pairs of a term and its meaning, for a screen's help."""


@frozen
class Sort[Item, Facts, Value]:
    """How a screen sorts its items by a column without building their rows."""

    key: Callable[[Item, Facts], Value]
    """Returns the value to sort an item by. The facts are whatever else the screen knows, such as rates."""
    is_descending: bool = True
    """Whether the column shows the greatest or worst values first, until the user reverses it."""
    revision: Callable[[Facts], Hashable] = lambda _: None
    """Returns a value that changes with the facts that `key` reads, so that a cached order is refreshed."""

    def key_with(self, facts: Facts) -> Callable[[Item], Value]:
        """Return the key as a function of the item alone."""
        return partial(self.key, cast("Item", Placeholder), facts)


@frozen
class Column[Item, Context, Layout, Order]:
    """One column of a screen's table.

    An item is what a row shows, and the context is what all rows share. The layout holds what the columns' widths
    and presence depend on.
    """

    spec: ColumnSpec | Callable[[Layout], ColumnSpec]
    """The key, title and widths. Only the widths and ranks may depend on the layout."""
    cell: Callable[[Item, Context], Cell]
    """Builds the cell of a visible row. The cell carries the exact value (see `values.py`)."""
    help: str = ""
    """The meaning of the column's title in the screen's help."""
    terms: Legend = ()
    """Further entries for the help, such as the words that the cells use."""
    sort: Order | None = None
    """Without this, the table builds every row and sorts by the cells' exact values."""
    is_presorted: bool = False
    """Whether the screen's items are already in this column's order, so that it needs no `sort`."""
    shown_if: Callable[[Layout], bool] | None = None

    def spec_in(self, layout: Layout) -> ColumnSpec:
        return self.spec if isinstance(self.spec, ColumnSpec) else self.spec(layout)


class Columns[Item, Context = None, Layout = None, Order: Sort[Any, Any, Any] = Never]:
    """The columns of a table from left to right, from which a screen derives its heading, rows, orders and help."""

    def __init__(self, *columns: Column[Item, Context, Layout, Order], layout: Layout | None = None) -> None:
        """`layout` applies until the screen knows its size and contents. Fixed columns need none."""
        self.declared = columns
        self.layout = cast("Layout", layout)
        self._by_key = {column.spec_in(self.layout).key: column for column in columns}
        if len(self._by_key) < len(columns):
            raise ValueError("Two columns have the same key.")

    def specs(self, layout: Layout | None = None) -> tuple[ColumnSpec, ...]:
        """Return the specs of the columns that a layout shows."""
        layout = self.layout if layout is None else layout
        return tuple(
            column.spec_in(layout)
            for column in self.declared
            if column.shown_if is None or column.shown_if(layout)
        )

    def cells(self, item: Item, context: Context, layout: Layout | None = None) -> tuple[Cell, ...]:
        """Build an item's cell for each column that a layout shows."""
        layout = self.layout if layout is None else layout
        return tuple(
            [
                column.cell(item, context)
                for column in self.declared
                if column.shown_if is None or column.shown_if(layout)
            ]
        )

    def sort(self, key: str) -> Order:
        """Return how to sort by a column. Raises KeyError if the column declares no `sort`."""
        if (sort := self._by_key[key].sort) is None:
            raise KeyError(key)
        return sort

    def sort_keys(self, initial: str) -> tuple[str, ...]:
        """Return the keys of the columns that the screen sorts by itself, starting with the initial one."""
        keys = (key for key, column in self._by_key.items() if column.sort or column.is_presorted)
        return (initial, *(key for key in keys if key != initial))

    @property
    def greatest_first(self) -> frozenset[str]:
        """Return the keys of the columns whose `sort` is descending at first."""
        return frozenset(
            key for key, column in self._by_key.items() if column.sort and column.sort.is_descending
        )

    def legend(self, *first: str) -> Legend:
        """Return the help of all columns, starting with those that have these keys."""
        return self.legend_of(*first, *(key for key in self._by_key if key not in first))

    def legend_of(self, *keys: str) -> Legend:
        """Return the help of only the columns with these keys."""
        entries: list[tuple[str, str]] = []
        for key in keys:
            column = self._by_key[key]
            if column.help:
                entries.append((column.spec_in(self.layout).title.strip(), column.help))
            entries += column.terms
        return tuple(entries)
