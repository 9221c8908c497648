"""A view that is one big table: sorted, filtered, and rebuilt in slices when the picture changes."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import ClassVar

from textual import on
from textual.widget import Widget

from ktui.tui.actions.page_stack import Place
from ktui.tui.cells.rates import IN_TABLES, SparkWidths
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import Rebuild
from ktui.tui.lists.slices import Steps
from ktui.tui.text.verdict import NO_TOPIC_SEEN
from ktui.tui.views.messages import OthersInSight
from ktui.tui.views.view import View
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, Run, Tone, plain

SAME_ROWS_S = 10.0
"""Rows are made anew after this long also while nothing moves: the lines of idle topics become whole."""


class TableView(View):
    """Subclasses build the model; the cursor stays on its key by itself."""

    COLUMNS: ClassVar[tuple[ColumnSpec, ...]]
    SORTS: ClassVar[tuple[str, ...]] = ()
    """Columns one can sort by; the first is the order at the start."""
    GREATEST_FIRST: ClassVar[frozenset[str]] = frozenset()
    """Those whose order begins with the greatest, unless it is reversed."""
    HAS_FILTER: ClassVar[bool] = True
    CAN_MARK: ClassVar[bool] = False
    """Whether rows can be marked, so that a change is about all of them."""
    SPARKS: ClassVar[SparkWidths] = IN_TABLES

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.sort: tuple[str, bool] = (self.SORTS[0] if self.SORTS else "", False)
        self.name_filter = NameFilter()
        self.marks: frozenset[Hashable] = frozenset()
        """Keys of the marked rows, in sight or not."""
        self.table = BigTable(self.COLUMNS, sort=self.shown_sort)
        self.table.can_mark = self.CAN_MARK
        self.rebuild: Rebuild[RowModel] = Rebuild(self, self.build, self.show_model)
        self._made_with = (state.rates, state.groups)
        self._made_at = -SAME_ROWS_S
        self._changes_done = state.changes_done
        self._is_filtered_anew = False

    def columns(self, spark_width: int) -> Sequence[ColumnSpec]:
        """The columns for this width of a sparkline; their number and order never change."""
        return self.COLUMNS

    @property
    def spark_width(self) -> int:
        return self.SPARKS.at(self.room)

    def on_resize(self) -> None:
        self._fit_columns()
        self.rebuild.ask()  # Other rows may be in sight, and what they tell may have to be asked for.

    def _fit_columns(self) -> None:
        """Fit the columns to the width of the terminal."""
        self.table.set_columns(tuple(self.columns(self.spark_width)))

    def content(self) -> Sequence[Widget]:
        return (self.table,)

    def focus_content(self) -> None:
        self.table.focus()

    def build(self) -> Steps[RowModel]:
        """The steps to the model of what is wanted now."""
        raise NotImplementedError

    def show_model(self, model: RowModel) -> None:
        self.table.empty_text = self.unless_paused(self.empty_text(model))
        before = self.table.cursor_key
        self.table.show(model)
        if self._is_filtered_anew:
            self._is_filtered_anew = False
            # Who types a whole name means that row, not one whose name merely has it.
            if not self.table.move_to_key(self.name_filter.text.strip()) and self.table.cursor_key != before:
                self.table.move_to_index(0)
        self.show_title()

    def empty_text(self, model: RowModel) -> str:
        """The text of a table without rows."""
        if not self.state.snapshot.is_loaded:
            return "Nothing has been loaded yet."
        if not self.name_filter.is_empty:
            return self.name_filter.nothing_text
        if self.state.snapshot.sees_no_topic:
            return NO_TOPIC_SEEN
        return "Nothing to show."

    def update_view(self) -> None:
        self._end_used_marks()
        if self.marks and self.state.newest.is_loaded:
            self.marks = frozenset(filter(self._is_there, self.marks))
        super().update_view()
        self._made_with, self._made_at = (self.state.rates, self.state.groups), self.state.monotonic()
        self.rebuild.ask()

    def tick(self) -> None:
        rates, groups = self._made_with
        is_same = groups is self.state.groups and self.state.rates.is_like(rates)
        is_same = is_same and self._changes_done == self.state.changes_done
        if self.rows_tell_time or not is_same or self.state.monotonic() - self._made_at >= SAME_ROWS_S:
            self.update_view()
        else:
            super().update_view()

    @property
    def rows_tell_time(self) -> bool:
        """Whether the rows can change although the cluster and its rates do not."""
        return True

    def rebuild_from_start(self) -> None:
        """The user wants other rows than before."""
        super().update_view()
        self.rebuild.ask(from_start=True)

    def show_place(self, place: Place) -> None:
        self._fit_columns()
        super().show_place(place)
        self.table.sort = self.shown_sort

    # The filter and the order

    @property
    def filter_text(self) -> str:
        return self.name_filter.text

    def set_filter(self, text: str) -> None:
        if text != self.name_filter.text:
            self.name_filter = NameFilter(text)
            self._is_filtered_anew = not self.name_filter.is_empty
            self.rebuild_from_start()

    def set_sort(self, column: str, is_descending: bool) -> None:
        self.sort = (column, is_descending)
        self.table.sort = self.shown_sort
        self.rebuild_from_start()

    @property
    def shown_sort(self) -> tuple[str, bool] | None:
        """The column, and whether its greatest value stands at the top."""
        column, is_reversed = self.sort
        return (column, is_reversed != (column in self.GREATEST_FIRST)) if self.SORTS else None

    @on(BigTable.HeaderClicked)
    def _sort_by_column(self, event: BigTable.HeaderClicked) -> None:
        event.stop()
        if event.column in self.SORTS:
            self.set_sort(event.column, event.column == self.sort[0] and not self.sort[1])

    def sort_remark(self) -> Line:
        if self.shown_sort is None:
            return ()
        column, is_descending = self.shown_sort
        title = next((spec.title for spec in self.COLUMNS if spec.key == column), column).strip().lower()
        return (Run(f"sort: {title} {'↓' if is_descending else '↑'}", Tone.MUTED),)

    def mark_remark(self) -> Line:
        if hidden := len(self.marks) - len(self.shown_marks):
            return (Run(f"{len(self.shown_marks):,} marked, {hidden:,} hidden", Tone.WARN),)
        return (Run(f"{len(self.marks):,} marked", Tone.ACCENT),) if self.marks else ()

    @property
    def shown_marks(self) -> frozenset[Hashable]:
        """Those that count: a change is never about rows that a filter or a key such as `z` hides."""
        if not self.HAS_FILTER:
            return self.marks
        listed = (key for key in self.marks if self.table.model.index_of(key) is not None)
        matches = self.name_filter.matches  # The rows may still be those of the filter before.
        return frozenset(key for key in listed if matches(str(key[0] if isinstance(key, tuple) else key)))

    def remarks(self) -> Sequence[Line]:
        return tuple(filter(None, (self.mark_remark(), self.sort_remark())))

    def filter_remark(self) -> Line:
        return self.name_filter.remark

    # Marks

    @on(BigTable.MarkToggled)
    def _mark(self, event: BigTable.MarkToggled) -> None:
        event.stop()
        if self.CAN_MARK:
            self._end_used_marks()
            self.set_marks(self.marks ^ {event.key})

    def _end_used_marks(self) -> None:
        if self._changes_done != self.state.changes_done:
            self._changes_done, self.marks = self.state.changes_done, frozenset()

    def _is_there(self, marked: Hashable) -> bool:
        """Whether the cluster still has this topic or partition."""
        name, index = marked if isinstance(marked, tuple) else (marked, 0)
        topic = self.state.newest.topics.get(name)
        return topic is not None and index < topic.partition_count

    def set_marks(self, marks: frozenset[Hashable]) -> None:
        if marks != self.marks:
            self.marks = marks
            self.update_view()

    # Commands

    def offers(self) -> frozenset[str]:
        offered = {"copy"} if self.table.cursor_key is not None else set()
        if self.history_here() is not None:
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
    def _cursor_moved(self, event: BigTable.Highlighted) -> None:
        event.stop()
        super().update_view()
        self.post_message(OthersInSight())

    def copied_text(self) -> str | None:
        """The row under the cursor as on the screen, columns by tabs."""
        if self.table.cursor_key is None:
            return None
        row = self.table.model.row(self.table.cursor_index)
        return "\t".join(plain(cell).strip() for cell in row.cells)
