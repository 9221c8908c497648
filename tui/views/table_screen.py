"""The base class of every screen that shows a table. It provides sorting, filtering, marking and export."""

import sys
from collections.abc import Callable, Hashable, Sequence
from pathlib import Path
from typing import ClassVar, Final

from textual import on

from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.selection import Resource
from ktui.tui.cells.row_filter import passing_rows
from ktui.tui.cells.row_order import CellSort, RowCriteria, starts_descending
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.empty_result import explain_empty_result
from ktui.tui.lists.matching import Matcher
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.query import STATE, Query
from ktui.tui.lists.rebuild import InputPriority
from ktui.tui.lists.relations import has_all_group_offsets
from ktui.tui.lists.sort_argument import parse_sort_argument
from ktui.tui.lists.state_names import state_completions
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.chart_data import file_stem
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.keys import FILTER_KEY_HINTS, QUALIFIER_HINTS, KeyEntry
from ktui.tui.views.messages import ShowNotification, VisibleRowsChanged
from ktui.tui.views.table_arranger import TableArranger
from ktui.tui.views.view import View
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone, plain
lazy from ktui.tui.exports.new_files import last_export, track_export
lazy from ktui.tui.exports.table_file import export_table, tab_separated

MAX_MARKS: Final = 1_000
"""The largest list whose rows can all be marked at once."""
_ONLY_PROBLEMS: Final = "is:problem"
_CLEAR_SORT: Final = "clear"
_HAVE_PROBLEMS: Final = (Kind.TOPIC, Kind.PARTITION, Kind.BROKER, Kind.GROUP, Kind.CONNECTOR, Kind.MIRRORED)
_MIN_ROWS_FOR_PROGRESS: Final = 2_000


class TableScreen(View):
    """A view with one active table, which the user can sort by any column, filter, mark and export.

    A subclass only fills the table. If the table's `can_mark` is set, it also implements `resource_for`, or
    includes `effective_marks` in its selection.
    """

    _ROWS: ClassVar[Kind | None] = None
    """The type of the rows, or CLUSTER for a mix. If None, they are not objects, and qualifiers are plain text."""
    _SEARCHED: ClassVar[str] = "the names"
    """What plain text is matched against, if the view does that itself."""
    _FILTERS_OWN_ROWS: ClassVar[bool] = False
    """Whether the view applies filters such as `topic:orders` itself, as it has too many rows to build them all."""
    _HAS_PROBLEM_TOGGLE: ClassVar[bool] = False
    """Whether `z` is a switch of the view that outlasts the filter. Otherwise it adds `is:problem` to the filter."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.name_filter = NameFilter()
        self._parsed = Query(self.name_filter)
        self._arrangers: dict[BigTable, TableArranger] = {}
        self._restored_sorts: dict[BigTable, tuple[str, bool]] = {}
        """The orders that come from an earlier run, until the user chooses another."""
        self._is_restoring_sort = False
        self._changes_done = state.changes_done
        self._matched_filter = ""
        """The last filter that listed rows. If they disappear, the filter is not to blame."""
        self._listed_marks: tuple[object, frozenset[Hashable]] = (None, frozenset())
        """The marks that are among the listed rows, after the rows and marks that they were computed from."""

    @property
    def active_table(self) -> BigTable:
        """Return the table that the keys apply to."""
        raise NotImplementedError

    def keep_selection(self) -> None:
        self.active_table.choose_row()

    def table_columns(self) -> Sequence[ColumnSpec]:
        """Return the columns of the rows that the active table receives next."""
        return self.active_table.columns

    def row_filter(self) -> NameFilter | None:
        """Return the filter to match against every cell, or None if the view filters the rows itself."""
        return None

    def redraw_rows(self) -> None:
        """Fill the active table again, because the user has changed which rows to show or their order."""
        self.update_view()

    def _row_subject(self, key: Hashable) -> Subject:
        """Return what the row with this key stands for. The key is None if the table is empty."""
        return NO_SUBJECT

    def _current_subject(self) -> Subject:
        return self._row_subject(self.active_table.cursor_key)

    def update_view(self) -> None:
        self._restore_sort()
        self.active_table.sort = self.effective_sort
        super().update_view()

    def status_notes(self) -> Sequence[Line]:
        """Return the title-line notes about marks and sort order."""
        return tuple(filter(None, (self.mark_note(), self.sort_note())))

    def clipboard_text(self) -> str | None:
        """Return the marked rows, or else the selected row, as tab-separated values. Return None if there is none."""
        table = self.active_table
        if table.cursor_key is None:
            return None
        marked = (index for key in self.effective_marks if (index := table.model.index_of(key)) is not None)
        indexes = sorted(marked) or [table.cursor_index]
        return "\n".join(tab_separated(table.model.row(index), table.columns) for index in indexes)

    def clipboard_name(self) -> str | None:
        table = self.active_table
        match None if self.effective_marks else table.cursor_key:
            case str(name) if name in plain(table.model.row(table.cursor_index).cells[0]):
                return name
            case (str(topic), int(index)) if self.state.snapshot.topics.get(topic) is not None:
                return f"{topic}-{index}"
        return None

    # Commands

    def table_commands(self) -> frozenset[str]:
        """Return the names of the sort and mark commands that currently apply."""
        table = self.active_table
        applies = {
            "sort": table.display and bool(self.sortable_columns()),
            "reverse": self.effective_sort is not None,
            "mark": table.can_mark and table.cursor_key is not None,
            "mark-all": table.can_mark and table.cursor_key is not None,
            "unmark": bool(self.marks),
            "only-problems": self._row_kind in _HAVE_PROBLEMS and not self._HAS_PROBLEM_TOGGLE,
        }
        return frozenset(name for name, is_offered in applies.items() if is_offered)

    def run_table_command(self, name: str, argument: str = "") -> None:
        """Run a command from `table_commands`. Raises `CommandError` if its argument is invalid."""
        match name:
            case "sort" if argument.strip().lower() == _CLEAR_SORT:
                self._clear_sort()
            case "sort" if argument:
                column, is_descending = parse_sort_argument(argument, self.sortable_columns())
                self.sort_by(
                    column.key, self.starts_descending(column) if is_descending is None else is_descending
                )
            case "sort":
                self._sort_by_next_column()
            case "reverse" if (sort := self.effective_sort) is not None:
                self.sort_by(sort[0], not sort[1])
            case "mark":
                self.active_table.action_mark()
            case "only-problems":
                self._toggle_problems_only()
            case "mark-all":
                self._mark_all()
            case "unmark":
                self.set_marks(frozenset())

    def why_unavailable(self, command: str) -> str | None:
        """Explain why a command for the table or its selected row does not apply."""
        table = self.active_table
        is_marking = command in ("mark", "mark-all")
        if is_marking and not table.can_mark:
            return "These rows cannot be marked, because no command applies to several of them."
        if table.cursor_key is None and (is_marking or command in ("open", "copy")):
            return "The table has no rows."
        if command == "reverse" and "sort" in self.table_commands():
            return (
                f"The table is in its default order. Press {self.state.key('sort')} to choose a sort column."
            )
        return {
            "sort": "This table cannot be sorted.",
            "reverse": "This table cannot be sorted.",
            "unmark": "No rows are marked.",
            "open": "This row has nothing to open.",
        }.get(command) or super().why_unavailable(command)

    # Filtering

    @property
    def filter_text(self) -> str:
        return self.name_filter.text

    def set_filter(self, text: str) -> None:
        self.name_filter = NameFilter(text)
        self.redraw_rows()

    def filter_note(self) -> Line:
        """Return the title-line note that describes the filter."""
        if (error := self._query.error) is not None:
            return (TextRun(safe(error), Tone.BAD),)
        note = (TextRun(" (some groups unknown)", Tone.WARN),) if self._lacks_groups else ()
        if self._row_kind is Kind.GROUP and self._query.uses(Kind.BROKER):
            return (*self._query.name_filter.note, *note, TextRun(" (replica or coordinator)", Tone.MUTED))
        return (*self._query.name_filter.note, *note)

    @property
    def _lacks_groups(self) -> bool:
        """Return whether the filter depends on offsets that are not all known, so that it may miss rows."""
        needs = (Kind.TOPIC, STATE) if self._row_kind is Kind.GROUP else (Kind.GROUP,)
        return self._query.uses(*needs) and not has_all_group_offsets(self.state.groups)

    @property
    def _row_kind(self) -> Kind | None:
        return self._ROWS

    @property
    def _active_filter(self) -> NameFilter:
        return self.row_filter() or self.name_filter

    @property
    def _query(self) -> Query:
        if self._parsed.name_filter is not self._active_filter:
            self._parsed = Query(self._active_filter)
        return self._parsed

    def filter_hints(self) -> tuple[KeyEntry, ...]:
        has_qualifiers = self._row_kind is not None and self.FILTER_HINTS is FILTER_KEY_HINTS
        return QUALIFIER_HINTS if has_qualifiers else self.FILTER_HINTS

    def filter_completions(self, text: str) -> Sequence[tuple[str, str]]:
        return () if self._row_kind is None else state_completions(text, self._row_kind)

    def _matcher(self) -> Matcher:
        return Matcher(self._query, self.cluster_state)

    @property
    def _needs_subjects(self) -> bool:
        """Return whether the filter takes more than names, so that the arranger applies it instead of the view."""
        return self._row_kind is not None and not (self._query.is_plain or self._FILTERS_OWN_ROWS)

    @property
    def _matches_name(self) -> Callable[[str], bool]:
        """Return the test that a view applies to names while it builds its rows."""
        return (NameFilter() if self._needs_subjects else self._active_filter).matches

    def _passing_rows(self, model: RowModel) -> Steps[Sequence[int]]:
        return passing_rows(model, self.table_columns(), self._row_subject, self._matcher())

    def _explained(self, empty_text: str) -> str:
        """Add what was searched and what to try, if the text says that the filter matches nothing."""
        if self._active_filter.is_empty or empty_text != self._active_filter.no_match_message:
            return empty_text
        if self._active_filter.text == self._matched_filter:
            return f"No matches are left. Press {self.state.key('back')} to clear the filter."
        if any(term.qualifier for term in self._query.terms):  # A leading ~ would swallow the qualifiers.
            empty_text = self._active_filter.no_match_summary
        searched = "all columns except measurements" if self._searches_cells else self._SEARCHED
        return f"{empty_text}\n{explain_empty_result(self._matcher(), searched, self._row_kind)}"

    @property
    def _searches_cells(self) -> bool:
        model = self.active_table.model
        return self.row_filter() is not None and not (
            model.count and self._row_subject(model.row(0).key).text
        )

    def _toggle_problems_only(self) -> None:
        text = self.filter_text
        if _ONLY_PROBLEMS in text.split():
            self.set_filter(text.replace(_ONLY_PROBLEMS, "").strip())
        else:
            self.set_filter(f"{_ONLY_PROBLEMS} {text.replace(f'!{_ONLY_PROBLEMS}', '')}".strip())

    # Sorting

    @property
    def arranger(self) -> TableArranger:
        """Return the arranger of the active table."""
        table = self.active_table
        if table not in self._arrangers:
            table.is_untouched = lambda: self.is_untouched
            self._arrangers[table] = TableArranger(
                table,
                self,
                lambda: self._row_criteria(table),
                self.state.monotonic,
                self._no_match_message,
                self._passing_rows,
            )
        return self._arrangers[table]

    def _no_match_message(self, name_filter: NameFilter) -> str:
        """Return the message for a table whose rows the arranger has all filtered out."""
        return self._explained(name_filter.no_match_message)

    def _row_criteria(self, table: BigTable) -> RowCriteria:
        """Return the sort order and the filter that a table's arranger must apply. A hidden table needs neither."""
        if table is not self.active_table:
            return RowCriteria()
        name_filter = self._active_filter if self._needs_subjects else self.row_filter()
        return RowCriteria(
            self._cell_sort, None if name_filter is None or name_filter.is_empty else name_filter
        )

    @property
    def _cell_sort(self) -> CellSort | None:
        """Return the order that the arranger applies, or None if there is none or its column no longer exists."""
        if (sort := self.arranger.sort) is None:
            return None
        columns = enumerate(self.table_columns())
        return next(
            (CellSort(index, column, sort[1]) for index, column in columns if column.key == sort[0]), None
        )

    @property
    def effective_sort(self) -> tuple[str, bool] | None:
        """Return the sort column and whether the order is descending, or None for the view's default order."""
        return None if self._cell_sort is None else self.arranger.sort

    @property
    def _chosen_sort(self) -> tuple[str, bool] | None:
        """Return the order that the user has chosen, or None for the default order, even if that has a column."""
        return self.effective_sort

    @property
    def _default_column(self) -> str:
        """Return the key of the column that the default order is based on, if there is one."""
        return ""

    def _clear_sort(self) -> None:
        """Return to the default order, in later runs too."""
        self._set_cell_sort(None)

    @property
    def has_default_order(self) -> bool:
        """Return whether the view has an order of its own, such as worst first, that no column stands for."""
        return True

    def sortable_columns(self) -> Sequence[ColumnSpec]:
        """Return the columns that the table can be sorted by, including those that do not fit on the screen."""
        return [column for column in self.active_table.columns if column.is_sortable]

    def sort_arguments(self) -> Sequence[str]:
        return [*(column.name for column in self.sortable_columns()), _CLEAR_SORT]

    def starts_descending(self, column: ColumnSpec) -> bool:
        """Return whether a column is sorted in descending order until the user reverses it."""
        return starts_descending(column)

    def sort_by(self, column: str, is_descending: bool) -> None:
        """Sort by the column with this key, and show the first rows of the new order."""
        self._set_cell_sort((column, is_descending))

    def _set_cell_sort(self, sort: tuple[str, bool] | None) -> None:
        self.arranger.sort = sort
        if self._is_restoring_sort:  # The saved order can load after the user has chosen a row.
            self.active_table.stay_on_top()
        else:
            self.active_table.return_to_top()
        self._restored_sorts.pop(self.active_table, None)
        if (table := self._saved_table_name) is not None:
            self.state.memory.note_sort(table, self._chosen_sort)
        self.redraw_rows()
        self.post_message(VisibleRowsChanged())

    @property
    def _saved_table_name(self) -> str | None:
        """Return the name that the sort order is remembered by, or None if the location dictates the order."""
        place = self._location
        if place is None or place.aspect is not None:
            return None
        return place.screen if place.subject is None else f"{place.screen}/one"

    def _restore_sort(self) -> None:
        """Apply the order that the table had in an earlier run, if its column still exists."""
        sort = self.state.memory.sort_to_restore(self._saved_table_name or "")
        if sort is not None and any(column.key == sort[0] for column in self.sortable_columns()):
            self._is_restoring_sort = True
            self.sort_by(*sort)
            self._is_restoring_sort = False
            self._restored_sorts[self.active_table] = sort

    def _sort_by_next_column(self) -> None:
        """Sort by the next column, which is shown if it was hidden. After the last one, return to the default order."""
        columns = self._sort_cycle()
        keys = [column.key for column in columns]
        current, _ = self._chosen_sort or ("", False)
        if later := columns[keys.index(current) + 1 :] if current in keys else columns:
            self.sort_by(later[0].key, self.starts_descending(later[0]))
        else:
            self._clear_sort()

    def _sort_cycle(self) -> Sequence[ColumnSpec]:
        """Return the columns from the one after the default column. That comes last, unless it is the default order."""
        columns = [column for column in self.sortable_columns() if column.min_spare < sys.maxsize]
        default = next((at for at, column in enumerate(columns) if column.key == self._default_column), None)
        if default is None:
            return columns
        return columns[default + 1 :] + columns[: default + self.has_default_order]

    @on(BigTable.HeaderClicked)
    def _sort_by_clicked_column(self, event: BigTable.HeaderClicked) -> None:
        """Sort by the clicked column, or reverse the order if it is already the sort column."""
        event.stop()
        current, is_descending = self.effective_sort or ("", False)
        for column in self.sortable_columns():
            if column.key == event.column:
                self.sort_by(
                    column.key, not is_descending if column.key == current else self.starts_descending(column)
                )

    def sort_progress(self) -> tuple[int, int]:
        """Return the number of rows whose value in the sort column is known, and the number of all rows."""
        count = self.active_table.listed_rows.count
        return count - self.arranger.unknown_count, count

    def sort_note(self) -> Line:
        """Return the title-line note that shows the sort order and, while values are missing, how many are known."""
        if self.effective_sort is None:
            return ()
        key, is_descending = self.effective_sort
        name = next((column.name for column in self.table_columns() if column.key == key), key)
        known, total = self.sort_progress()
        progress = f" ({number(known)} of {number(total)} known)" if known < total else ""
        text = f"sort: {name} {'↓' if is_descending else '↑'}{progress}"
        if self._is_sort_restored:
            return TextRun(f"saved {text} ", Tone.ACCENT), TextRun(f"(:sort {_CLEAR_SORT})", Tone.MUTED)
        return (TextRun(text, Tone.MUTED),)

    @property
    def _is_sort_restored(self) -> bool:
        return self._restored_sorts.get(self.active_table, ()) == self._chosen_sort

    # Marking

    @property
    def marks(self) -> frozenset[Hashable]:
        """Return the keys of the marked rows, including rows that are not listed."""
        return self.active_table.marks

    @marks.setter
    def marks(self, marks: frozenset[Hashable]) -> None:
        self.active_table.marks = marks

    @property
    def effective_marks(self) -> frozenset[Hashable]:
        """Return the marks that a change applies to, which excludes rows hidden by a filter or a key such as `z`."""
        rows = self.active_table.listed_rows
        marks = self.marks
        if self._listed_marks[0] != (rows, marks):
            self._listed_marks = (
                (rows, marks),
                frozenset(key for key in marks if rows.index_of(key) is not None),
            )
        return self._listed_marks[1]

    def set_marks(self, marks: frozenset[Hashable]) -> None:
        if marks != self.marks:
            self.marks = marks
            self.update_view()

    def resource_for(self, key: Hashable) -> Resource | None:
        """Return the resource that the row with this key stands for, or None if changes cannot apply to it."""
        return None

    def marked_resources(self) -> tuple[Resource, ...]:
        """Return the resources of the marked rows that are listed, in the order of the table."""
        rows = self.active_table.listed_rows
        found = {key: resource for key in self.effective_marks if (resource := self.resource_for(key))}
        return tuple(found[key] for key in sorted(found, key=lambda key: rows.index_of(key) or 0))

    def mark_note(self) -> Line:
        """Return the title-line note that counts the marked rows and the marked rows that are hidden."""
        if hidden := len(self.marks) - len(self.effective_marks):
            return (TextRun(f"{len(self.effective_marks):,} marked, {hidden:,} hidden", Tone.WARN),)
        return (TextRun(f"{len(self.marks):,} marked", Tone.ACCENT),) if self.marks else ()

    @on(BigTable.MarkToggled)
    def _toggle_mark(self, event: BigTable.MarkToggled) -> None:
        """Mark or unmark a row, or explain why the table has no marks."""
        event.stop()
        if event.table.can_mark:
            self._end_used_marks()
            self.set_marks(self.marks ^ {event.key})
        elif (reason := self.why_unavailable("mark")) is not None:
            self.post_message(ShowNotification(reason))

    def _mark_all(self) -> None:
        """Mark every listed row. Raises `CommandError` if there are too many."""
        rows = self.active_table.listed_rows
        if rows.count > MAX_MARKS:
            raise CommandError(
                f"Cannot mark {number(rows.count)} rows, because the limit is {number(MAX_MARKS)}. "
                f"Press {self.state.key('filter')} to filter the list first."
            )
        self._end_used_marks()
        self.set_marks(self.marks | {rows.row(index).key for index in range(rows.count)})

    def _end_used_marks(self) -> None:
        """Clear the marks of every table if a change has been applied since they were set."""
        if self._changes_done != self.state.changes_done:
            self._changes_done = self.state.changes_done
            for table in (self.active_table, *self._arrangers):
                table.marks = frozenset()

    # Export

    def exported_rows(self) -> Steps[RowModel]:
        """Incrementally collect all rows that pass the filter, even if the table lists only the first of them."""
        yield from ()
        return self.active_table.listed_rows

    def export_table(self, name: str, file_format: str) -> bool:
        """Start writing the table to a file, and return whether there is a table with rows to write."""
        if not (self.active_table.display and self.active_table.listed_rows.count):
            return False
        path = Path(f"{file_stem(name, self.state.now())}.{file_format}")
        self.run_worker(self._export_table(path), group="export", exit_on_error=False)
        return True

    async def _export_table(self, path: Path) -> None:
        """Write the table in time slices, and report the result in a notification."""
        if reminder := last_export().reminder():
            self.notify(safe(reminder), severity="warning", markup=False)
        priority = InputPriority(self)
        columns = self.active_table.columns
        with track_export(path):
            rows = await priority.run(self.exported_rows())
        if rows.count >= _MIN_ROWS_FOR_PROGRESS:
            self.post_message(ShowNotification(f"Exporting {counted(rows.count, 'row')} to {path.name}…"))
        self.post_message(ShowNotification(await export_table(rows, columns, path, priority.pause)))
