"""The base class for screens that consist of one sortable, filterable table."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import ClassVar

from textual import on
from textual.widget import Widget

from ktui.aliases import method_aliases
from ktui.tui.actions.page_stack import Location
from ktui.tui.cells.rates import IN_TABLES, SparkWidths
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.lists.slices import Steps
from ktui.tui.text.verdict import NO_VISIBLE_TOPICS_MESSAGE
from ktui.tui.views.messages import OthersInSight
from ktui.tui.views.view import View
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone, plain

MAX_ROW_AGE_S = 10.0
"""The interval at which rows are rebuilt even if nothing changed, so that idle topics' sparklines fill up."""


@method_aliases(
    rows_tell_time="has_time_dependent_rows", shown_marks="effective_marks", shown_sort="effective_sort"
)
class TableView(View):
    """A view of one large table with sorting, filtering and row marking.

    Subclasses implement `build`, which runs incrementally whenever the cluster state changes. The cursor stays
    on the same row key across rebuilds.
    """

    COLUMNS: ClassVar[tuple[ColumnSpec, ...]]
    SORTS: ClassVar[tuple[str, ...]] = ()
    """The keys of the sortable columns. The first is the initial sort column."""
    GREATEST_FIRST: ClassVar[frozenset[str]] = frozenset()
    """The columns that sort in descending order by default."""
    HAS_FILTER: ClassVar[bool] = True
    CAN_MARK: ClassVar[bool] = False
    """Whether rows can be marked, so that a change applies to all marked rows."""
    SPARKS: ClassVar[SparkWidths] = IN_TABLES

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.sort: tuple[str, bool] = (self.SORTS[0] if self.SORTS else "", False)
        self.name_filter = NameFilter()
        self.marks: frozenset[Hashable] = frozenset()
        """The keys of the marked rows, including rows that are not visible."""
        self.table = BigTable(self.COLUMNS, sort=self.effective_sort)
        self.table.can_mark = self.CAN_MARK
        self.rebuild: IncrementalRebuilder[RowModel] = IncrementalRebuilder(self, self.build, self.show_model)
        self._built_from = (state.rates, state.groups)
        self._built_at = -MAX_ROW_AGE_S
        self._changes_done = state.changes_done
        self._has_new_filter = False

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        """Return the columns for a given sparkline width. The width never affects their number or order."""
        return self.COLUMNS

    @property
    def spark_width(self) -> int:
        """Return the sparkline width for the current terminal width."""
        return self.SPARKS.at(self.available_width)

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

    def show_model(self, model: RowModel) -> None:
        """Display a newly built row model. After a filter change, move the cursor to an exact match if there is one."""
        self.table.empty_text = self.replace_if_paused(self.empty_text(model))
        previous_key = self.table.cursor_key
        self.table.show(model)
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
        self._built_from, self._built_at = (self.state.rates, self.state.groups), self.state.monotonic()
        self.rebuild.request()

    def tick(self) -> None:
        """Refresh the view once per second, rebuilding the rows only if they may have changed."""
        rates, groups = self._built_from
        is_same = groups is self.state.groups and self.state.rates.is_like(rates)
        is_same = is_same and self._changes_done == self.state.changes_done
        if (
            self.has_time_dependent_rows
            or not is_same
            or self.state.monotonic() - self._built_at >= MAX_ROW_AGE_S
        ):
            self.update_view()
        else:
            super().update_view()

    @property
    def has_time_dependent_rows(self) -> bool:
        """Return whether the rows can change while the cluster and its rates stay the same."""
        return True

    def rebuild_from_start(self) -> None:
        """Restart the row rebuild from scratch, because the user has changed which rows to show or their order."""
        super().update_view()
        self.rebuild.request(from_start=True)

    def show_location(self, place: Location) -> None:
        """Fit the columns to the terminal and show the view at the given location."""
        self._fit_columns()
        super().show_location(place)
        self.table.sort = self.effective_sort

    # Filtering and sorting

    @property
    def filter_text(self) -> str:
        return self.name_filter.text

    def set_filter(self, text: str) -> None:
        if text != self.name_filter.text:
            self.name_filter = NameFilter(text)
            self._has_new_filter = not self.name_filter.is_empty
            self.rebuild_from_start()

    def set_sort(self, column: str, is_descending: bool) -> None:
        """Sort by a column and rebuild the rows. `is_descending` reverses the column's default direction."""
        self.sort = (column, is_descending)
        self.table.sort = self.effective_sort
        self.rebuild_from_start()

    @property
    def effective_sort(self) -> tuple[str, bool] | None:
        """Return the sort column and whether the order is descending, or None if the table is not sortable."""
        column, is_reversed = self.sort
        return (column, is_reversed != (column in self.GREATEST_FIRST)) if self.SORTS else None

    @on(BigTable.HeaderClicked)
    def _sort_by_column(self, event: BigTable.HeaderClicked) -> None:
        """Sort by the clicked column, or reverse the order if it is already the sort column."""
        event.stop()
        if event.column in self.SORTS:
            self.set_sort(event.column, event.column == self.sort[0] and not self.sort[1])

    def sort_remark(self) -> Line:
        """Return the title-line note that shows the sort column and direction."""
        if self.effective_sort is None:
            return ()
        column, is_descending = self.effective_sort
        title = next((spec.title for spec in self.COLUMNS if spec.key == column), column).strip().lower()
        return (TextRun(f"sort: {title} {'↓' if is_descending else '↑'}", Tone.MUTED),)

    def mark_remark(self) -> Line:
        """Return the title-line note that counts the marked rows and the marked rows that are hidden."""
        if hidden := len(self.marks) - len(self.effective_marks):
            return (TextRun(f"{len(self.effective_marks):,} marked, {hidden:,} hidden", Tone.WARN),)
        return (TextRun(f"{len(self.marks):,} marked", Tone.ACCENT),) if self.marks else ()

    @property
    def effective_marks(self) -> frozenset[Hashable]:
        """Return the marks that a change applies to, which excludes rows hidden by a filter or a key such as `z`."""
        if not self.HAS_FILTER:
            return self.marks
        listed = (key for key in self.marks if self.table.model.index_of(key) is not None)
        matches = self.name_filter.matches  # The rows may still reflect the previous filter.
        return frozenset(key for key in listed if matches(str(key[0] if isinstance(key, tuple) else key)))

    def remarks(self) -> Sequence[Line]:
        """Return the title-line notes about marks and sort order."""
        return tuple(filter(None, (self.mark_remark(), self.sort_remark())))

    def filter_remark(self) -> Line:
        """Return the title-line note that describes the name filter."""
        return self.name_filter.remark

    # Marks

    @on(BigTable.MarkToggled)
    def _toggle_mark(self, event: BigTable.MarkToggled) -> None:
        """Mark or unmark a row, if the view supports marks."""
        event.stop()
        if self.CAN_MARK:
            self._end_used_marks()
            self.set_marks(self.marks ^ {event.key})

    def _end_used_marks(self) -> None:
        """Clear the marks if a change has been applied since they were set."""
        if self._changes_done != self.state.changes_done:
            self._changes_done, self.marks = self.state.changes_done, frozenset()

    def _is_mark_valid(self, marked: Hashable) -> bool:
        """Return whether a marked topic or partition still exists in the cluster."""
        name, index = marked if isinstance(marked, tuple) else (marked, 0)
        topic = self.state.newest.topics.get(name)
        return topic is not None and index < topic.partition_count

    def set_marks(self, marks: frozenset[Hashable]) -> None:
        if marks != self.marks:
            self.marks = marks
            self.update_view()

    # Commands

    def offered_commands(self) -> frozenset[str]:
        """Return the names of the copy, history, filter, mark and sort commands that currently apply."""
        offered = {"copy"} if self.table.cursor_key is not None else set()
        if self.history_location() is not None:
            offered.add("history")
        if self.HAS_FILTER:
            offered.add("filter")
        if self.CAN_MARK and self.table.cursor_key is not None:
            offered.add("mark")
        if self.marks:
            offered.add("unmark")
        if len(self.SORTS) > 1:
            offered |= {"sort", "reverse"}
        return frozenset(offered)

    def run_command(self, name: str) -> None:
        """Handle the `mark`, `unmark`, `sort` and `reverse` commands."""
        match name:
            case "mark":
                self.table.action_mark()
            case "unmark":
                self.set_marks(frozenset())
            case "sort":
                column = self.SORTS[(self.SORTS.index(self.sort[0]) + 1) % len(self.SORTS)]
                self.set_sort(column, False)
            case "reverse":
                self.set_sort(self.sort[0], not self.sort[1])

    @on(BigTable.Highlighted)
    def _handle_cursor_move(self, event: BigTable.Highlighted) -> None:
        """Update the title and the offered commands, and report that the visible rows may have changed."""
        event.stop()
        super().update_view()
        self.post_message(OthersInSight())

    def clipboard_text(self) -> str | None:
        """Return the selected row as tab-separated text, or None if no row is selected."""
        if self.table.cursor_key is None:
            return None
        row = self.table.model.row(self.table.cursor_index)
        return "\t".join(plain(cell).strip() for cell in row.cells)
