"""Keeps one table sorted and filtered by the contents of its cells while its view replaces the rows."""

from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import Final

from textual.widget import Widget

from ktui.adapters.common.steps import Steps
from ktui.tui.cells.row_order import ArrangedRows, RowCriteria, arrange_rows, reapply_order
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel

_RESORTED_ROWS_PER_S: Final = 1_000
"""The pace at which a table is sorted again while some of its sort values are unknown."""


class TableArranger:
    """The arranger of one table. It sorts large tables in time slices, and keeps an order for a while so that
    rows do not jump.
    """

    def __init__(
        self,
        table: BigTable,
        owner: Widget,
        criteria: Callable[[], RowCriteria],
        monotonic: Callable[[], float],
        no_match: Callable[[NameFilter], str] = attrgetter("no_match_message"),
        select: Callable[[RowModel], Steps[Sequence[int]]] | None = None,
    ) -> None:
        self.sort: tuple[str, bool] | None = None
        """The key of the sort column and whether the order is descending, or None for the view's own order."""
        self._table = table
        self._criteria = criteria
        self._monotonic = monotonic
        self._no_match = no_match
        self._select = select
        self._model = table.model
        self._requested = self._applied = RowCriteria()
        self._arranged: ArrangedRows | None = None
        self._sorted_at = 0.0
        self._rebuild = IncrementalRebuilder(owner, lambda: self.arrange(self._model), self._show)
        table.arranger = self._receive

    @property
    def unknown_count(self) -> int:
        """Return the number of rows whose value in the sort column is not known yet."""
        return 0 if self._arranged is None else self._arranged.unknown

    def arrange(self, model: RowModel) -> Steps[RowModel]:
        """Incrementally sort and filter a model. The table can show that model at once afterwards."""
        criteria = self._criteria()
        previous = self._arranged
        if criteria == RowCriteria() or not model.count:
            self._arranged = None
            return model
        if previous is not None and criteria == self._applied:
            if previous.rows.source is model:
                return previous.rows
            hold_s = min(RESORT_S, model.count / _RESORTED_ROWS_PER_S) if previous.unknown else RESORT_S
            is_fresh = criteria.name_filter is None and self._monotonic() - self._sorted_at < hold_s
            if is_fresh and (rows := (yield from reapply_order(model, previous.keys))) is not None:
                self._arranged = previous._replace(rows=rows)
                return rows
        among = (yield from self._select(model)) if self._select and criteria.name_filter else None
        arranged = yield from arrange_rows(model, criteria, among)
        self._sorted_at = self._monotonic()
        self._arranged = arranged
        self._applied = criteria
        return arranged.rows

    def _receive(self, model: RowModel) -> None:
        """Arrange a new model and then show it. Work on an earlier model is abandoned if it is no longer useful."""
        criteria = self._criteria()
        is_obsolete = criteria != self._requested or not model.count
        self._model = model
        self._requested = criteria
        self._rebuild.request(from_start=is_obsolete)

    def _show(self, rows: RowModel) -> None:
        if self._model.count and not rows.count and self._applied.name_filter is not None:
            self._table.empty_text = self._no_match(self._applied.name_filter)
        self._table.show_arranged(rows)
