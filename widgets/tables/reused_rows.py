"""Keeps a table's rows from one model to the next, so that filtering and sorting build only the new ones."""

from collections.abc import Hashable
from typing import Final

from ktui.widgets.tables.rows import Row, RowModel

_MAX_ROWS: Final = 1_000


class ReusableRows:
    """A mixin for a row model whose rows depend only on a common context and on one item each."""

    context: object

    def item_at(self, index: int) -> Hashable:
        raise NotImplementedError


class RowStore:
    """The rows that were built in the latest context, by item."""

    def __init__(self) -> None:
        self._context: object = None
        self._rows: dict[Hashable, Row] = {}

    def row(self, model: RowModel, index: int) -> Row:
        if not isinstance(model, ReusableRows):
            return model.row(index)
        is_same = model.context is self._context or model.context == self._context
        if not is_same or len(self._rows) >= _MAX_ROWS:
            self._rows.clear()
        self._context = model.context
        item = model.item_at(index)
        if item not in self._rows:
            self._rows[item] = model.row(index)
        return self._rows[item]
