"""The base class for screens that describe a single resource in several tabs."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from textual import on
from textual.widget import Widget

from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.text.sanitise import safe
from ktui.tui.views.tab_names import tab_names
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.text.cells import Line

TAB_STEPS: Final = {"next-tab": 1, "previous-tab": -1}


class TabbedView(TableScreen):
    """A view of one resource, with a summary at the top and a table for each tab below it."""

    def __init__(
        self, state: ConsoleState, tables: Mapping[str, BigTable], *, wraps_facts: bool = False
    ) -> None:
        """Create a view with one tab for each entry in `tables`, which is keyed by tab name."""
        super().__init__(state)
        self.subject = ""
        """The name of the resource being shown."""
        self.tables = tables
        self.tab = next(iter(tables))
        self._facts = LinesPanel(wrap=wraps_facts, classes="facts")
        self._tab_line = StatusLine(classes="tabs")

    def content(self) -> Sequence[Widget]:
        return (self._facts, self._tab_line, *self.tables.values())

    @property
    def table(self) -> BigTable:
        """Return the table of the active tab."""
        return self.tables[self.tab]

    @property
    def active_table(self) -> BigTable:
        return self.table

    @property
    def _saved_table_name(self) -> str | None:
        return None if self._location is None else f"{self._location.screen}/{self.tab}"

    def set_subject(self, subject: str) -> None:
        """Switch to another resource, and reset the active tab, the filter and all tables."""
        self.subject = subject
        self.tab = next(iter(self.tables))
        self.name_filter = NameFilter()
        for table in self.tables.values():
            table.clear()

    def show_location(self, place: Location) -> None:
        """Show the location's resource, and activate the tab named by its `aspect` if there is one."""
        if str(place.subject) != self.subject:
            self.set_subject(str(place.subject))
        if place.aspect is not None and place.aspect in self.tables:
            self.tab = place.aspect
        super().show_location(place)

    def linked_location(self, place: Location) -> Location:
        is_first_tab = self.tab == next(iter(self.tables))
        return replace(super().linked_location(place), aspect=None if is_first_tab else self.tab)

    def update_view(self) -> None:
        """Refresh the parts common to all tabs. Subclasses fill the active table before calling this."""
        self._end_used_marks()
        self.table.empty_text = self.replace_if_paused(self.table.empty_text)
        if not self.table.listed_rows.count:
            self.table.empty_text = self._explained(self.table.empty_text)
        super().update_view()

    def focus_content(self) -> None:
        self.table.focus()

    def show_facts(self, lines: Sequence[Line]) -> None:
        """Display summary lines above the tabs, unless they are unchanged."""
        if tuple(lines) != tuple(self._facts.lines):
            self._facts.show(lines)

    def show_tabs(self, note: Line = ()) -> None:
        """Draw the tab names with `note` at the right, and display only the active tab's table."""
        self._display_active_table()
        names = tab_names(self.tables, self.tab)
        self._tab_line.show([StatusSegment(names), StatusSegment(note, grow_right=True)])

    def _display_active_table(self) -> None:
        for tab, table in self.tables.items():
            table.display = tab == self.tab

    def go_to_tab(self, tab: str) -> None:
        """Activate a tab and focus its table."""
        self.tab = tab
        self.update_view()
        self.focus_content()

    def all_commands(self) -> frozenset[str]:
        return super().all_commands() | {"previous-tab"}

    def run_command(self, name: str) -> None:
        """Handle `next-tab` and `previous-tab` by cycling through the tabs."""
        if name in TAB_STEPS:
            tabs = list(self.tables)
            self.go_to_tab(tabs[(tabs.index(self.tab) + TAB_STEPS[name]) % len(tabs)])
        else:
            super().run_command(name)

    def _tab_at(self, place: Location | None) -> str | None:
        """Return the tab of this page that a location stands for, if any."""
        here = self._location
        is_here = place and here and (place.screen, place.subject) == (here.screen, here.subject)
        return place.aspect if place and is_here and place.aspect in self.tables else None

    def _is_showing(self, place: Location | None) -> bool:
        return self._tab_at(place) == self.tab

    def show_in_place(self, place: Location) -> bool:
        if (tab := self._tab_at(place)) is not None:
            self.go_to_tab(tab)
        return tab is not None

    def export_table(self, name: str, file_format: str) -> bool:
        """Start writing the active tab to a file that is named after the resource and the tab."""
        return super().export_table(f"{self.subject}-{self.tab}", file_format)

    @on(BigTable.Highlighted)
    def _handle_row_highlighted(self, event: BigTable.Highlighted) -> None:
        """Update the title and the offered commands after a cursor move, without rebuilding the table."""
        event.stop()
        super().update_view()

    def clipboard_text(self) -> str | None:
        """Return the selected row as tab-separated text, or the resource's name if no row is selected."""
        return super().clipboard_text() or safe(self.subject)
