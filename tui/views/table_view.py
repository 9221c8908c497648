"""The base class for screens that consist of one sortable, filterable table."""

from collections.abc import Hashable, Sequence
from typing import ClassVar

from textual import on
from textual.widget import Widget

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location
from ktui.tui.cells.rates import IN_TABLES, SparkWidths
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.text.verdict import NO_VISIBLE_TOPICS_MESSAGE
from ktui.tui.views.messages import VisibleRowsChanged
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec

MAX_ROW_AGE_S = 10.0
"""The interval at which rows are rebuilt even if nothing changed, so that idle topics' sparklines fill up."""


class TableView(TableScreen):
    """A view of one large table with sorting, filtering and row marking.

    Subclasses implement `build`, which runs incrementally whenever the cluster state changes. The cursor stays
    on the same row key across rebuilds.
    """

    COLUMNS: ClassVar[tuple[ColumnSpec, ...]]
    SORTS: ClassVar[tuple[str, ...]] = ()
    """The keys of the columns that `build` sorts by itself, according to `sort`. The first is the initial one.

    All other columns are sorted by the values of their cells.
    """
    GREATEST_FIRST: ClassVar[frozenset[str]] = frozenset()
    """The columns of `SORTS` that sort in descending order by default."""
    HAS_FILTER: ClassVar[bool] = True
    """Whether `build` applies `name_filter` itself. Otherwise, the filter is matched against every cell."""
    CAN_MARK: ClassVar[bool] = False
    """Whether rows can be marked, so that a change applies to all marked rows."""
    SPARKS: ClassVar[SparkWidths] = IN_TABLES
    _HAS_PRIORITY_ORDER: ClassVar[bool] = False
    """Whether the default order differs from its column's, because it puts rows such as the worst first."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.sort: tuple[str, bool] = (self.SORTS[0] if self.SORTS else "", False)
        """The column of `SORTS` that `build` sorts by, and whether its default direction is reversed."""
        self._has_user_sort = False
        """Whether the user has chosen `sort`."""
        self.table = BigTable(self.COLUMNS, divert_paging=self._page_details)
        self.table.can_mark = self.CAN_MARK
        self.rebuild: IncrementalRebuilder[RowModel] = IncrementalRebuilder(
            self, self._build_arranged, self.show_model
        )
        self._built_from = (state.rates, state.groups)
        self._built_at = -MAX_ROW_AGE_S
        self._has_new_filter = False
        self._displayed_filter = ""
        """The filter that the displayed rows reflect. It lags behind `name_filter` while they are being rebuilt."""

    def _page_details(self, pages: int) -> bool:
        """Page a detail panel instead of the table, and return whether that happened. This view has no panel."""
        return False

    @property
    def active_table(self) -> BigTable:
        return self.table

    def table_columns(self) -> Sequence[ColumnSpec]:
        return self.columns(self.spark_width)

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        """Return the columns for a given sparkline width. The width never affects their number or order."""
        return self.COLUMNS

    @property
    def spark_width(self) -> int:
        """Return the sparkline width for the current terminal width."""
        return self._spark_width_at(self.available_width)

    def _spark_width_at(self, width: int) -> int:
        return self.SPARKS.at(width)

    def on_resize(self) -> None:
        self._fit_columns()
        self.rebuild.request()  # Other rows may now be visible, and their data may have to be requested.

    def _fit_columns(self) -> None:
        """Fit the columns to the width of the terminal."""
        self.table.set_columns(tuple(self.columns(self.spark_width)))

    def content(self) -> Sequence[Widget]:
        return (self.table,)

    def focus_content(self) -> None:
        self.table.focus()

    def build(self) -> Steps[RowModel]:
        """Build the row model for the current state, filter and sort order, yielding to the event loop."""
        raise NotImplementedError

    def _build_arranged(self) -> Steps[RowModel]:
        """Build the row model and have it arranged, so that `show_model` finds the table up to date."""
        model = yield from self.build()
        yield from self.arranger.arrange(model)
        return model

    def show_model(self, model: RowModel) -> None:
        """Display a newly built row model. After a filter change, move the cursor to an exact match if there is one."""
        empty_text = self.replace_if_paused(self.empty_text(model))
        self.table.empty_text = empty_text if model.count else self._explained(empty_text)
        previous_key = self.table.cursor_key
        self.table.show(model)
        self._displayed_filter = self.name_filter.text
        if self.table.listed_rows.count:
            self._matched_filter = self._displayed_filter
        if self._has_new_filter:
            self._has_new_filter = False
            # If the user typed a full name, prefer that row to rows that only contain the name.
            if (
                not self.table.move_to_key(self.name_filter.text.strip())
                and self.table.cursor_key != previous_key
            ):
                self.table.move_to_index(0)
        self.show_title()

    def empty_text(self, model: RowModel) -> str:
        """Return the message to show when the table has no rows."""
        if not self.state.snapshot.is_loaded:
            return "Nothing has been loaded yet."
        if not self.name_filter.is_empty:
            return self.name_filter.no_match_message
        if self.state.snapshot.sees_no_topic:
            return NO_VISIBLE_TOPICS_MESSAGE
        return "Nothing to show."

    def update_view(self) -> None:
        """Drop obsolete marks, refresh the title and schedule a rebuild of the rows."""
        self._end_used_marks()
        if self.marks and self.state.newest.is_loaded:
            self.marks = frozenset(filter(self._is_mark_valid, self.marks))
        super().update_view()
        self._built_from = (self.state.rates, self.state.groups)
        self._built_at = self.state.monotonic()
        self.rebuild.request()

    def tick(self) -> None:
        """Refresh the view once per second, rebuilding the rows only if they may have changed."""
        rates, groups = self._built_from
        is_same = groups is self.state.groups and self._shows_same_rates(rates)
        is_same = is_same and self._changes_done == self.state.changes_done
        if (
            self.has_time_dependent_rows
            or not is_same
            or self.state.monotonic() - self._built_at >= MAX_ROW_AGE_S
        ):
            self.update_view()
        else:
            super().update_view()

    def _shows_same_rates(self, before: RatesSnapshot) -> bool:
        """Return whether the rows look the same with the current rates as with the earlier ones."""
        return self.state.rates.is_like(before)

    @property
    def has_time_dependent_rows(self) -> bool:
        """Return whether the rows can change while the cluster and its rates stay the same."""
        return True

    def rebuild_from_start(self) -> None:
        """Restart the row rebuild from scratch, because the user has changed which rows to show or their order."""
        super().update_view()
        self.rebuild.request(from_start=True)

    def redraw_rows(self) -> None:
        self.rebuild_from_start()

    def show_location(self, place: Location) -> None:
        """Fit the columns to the terminal and show the view at the given location."""
        self._fit_columns()
        super().show_location(place)

    # Filtering and sorting

    def row_filter(self) -> NameFilter | None:
        return None if self.HAS_FILTER else self.name_filter

    def set_filter(self, text: str) -> None:
        if text != self.name_filter.text:
            self.name_filter = NameFilter(text)
            self._has_new_filter = not self.name_filter.is_empty
            self.rebuild_from_start()

    def sort_by(self, column: str, is_descending: bool) -> None:
        if column in self.SORTS:
            self.set_sort(column, is_descending != (column in self.GREATEST_FIRST))
        else:
            super().sort_by(column, is_descending)

    def set_sort(self, column: str, is_descending: bool) -> None:
        """Sort by a column of `SORTS` and rebuild the rows. `is_descending` reverses its default direction."""
        self.sort = (column, is_descending)
        self._has_user_sort = True
        self._set_cell_sort(None)

    def _clear_sort(self) -> None:
        self._use_default_sort()
        super()._clear_sort()

    def _use_default_sort(self) -> None:
        self.sort = (self._default_column, False)
        self._has_user_sort = False

    @property
    def _default_column(self) -> str:
        return self.SORTS[0] if self.SORTS else ""

    @property
    def _chosen_sort(self) -> tuple[str, bool] | None:
        return self.effective_sort if self._has_user_sort else super().effective_sort

    @property
    def effective_sort(self) -> tuple[str, bool] | None:
        """Return the sort column and whether the order is descending, or None for the view's default order."""
        column, is_reversed = self.sort
        own = (column, is_reversed != (column in self.GREATEST_FIRST)) if self.SORTS else None
        return super().effective_sort or own

    @property
    def has_default_order(self) -> bool:
        return self._HAS_PRIORITY_ORDER or not self.SORTS

    def starts_descending(self, column: ColumnSpec) -> bool:
        return (
            column.key in self.GREATEST_FIRST
            if column.key in self.SORTS
            else super().starts_descending(column)
        )

    # Marks

    @property
    def effective_marks(self) -> frozenset[Hashable]:
        """Return the marks that a change applies to, which excludes rows hidden by a filter or a key such as `z`."""
        listed = super().effective_marks
        if self._displayed_filter == self.name_filter.text:
            return listed
        matches = self.name_filter.matches
        return frozenset(key for key in listed if matches(str(key[0] if isinstance(key, tuple) else key)))

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked row may still exist, because it is listed or a filter could be hiding it."""
        return bool(self._displayed_filter) or self.table.model.index_of(marked) is not None

    def _mark_all(self) -> None:
        """Mark every listed row. Raises `CommandError` while the rows still reflect an earlier filter."""
        if self._displayed_filter != self.name_filter.text:
            raise CommandError("Nothing was marked, because the list is still being filtered. Try again.")
        super()._mark_all()

    # Commands

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the commands of the selected object and of every list."""
        offered = {"filter", "copy"} if self.table.cursor_key is not None else {"filter"}
        if self.history_location() is not None:
            offered.add("history")
        return super().offered_commands() | offered

    @on(BigTable.Highlighted)
    def _handle_cursor_move(self, event: BigTable.Highlighted) -> None:
        """Update the title and the offered commands, and report that the visible rows may have changed."""
        event.stop()
        super().update_view()
        self.post_message(VisibleRowsChanged())
