"""The base class for table views that show the details of the selected row below the table."""

from collections.abc import Callable, Hashable, Sequence
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.adapters.common.steps import Steps
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.rebuild import IncrementalRebuilder
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width
from ktui.widgets.text.names_in_text import shorten_names

MAX_TABLE_SHARE: Final = 0.6
"""The largest share of the height that the table can use while the detail panel is shown.

A table that needs more takes the full height, unless the view sets `KEEPS_DETAILS`.
"""
SPACER_HEIGHT: Final = 1


class DetailPanel(LinesPanel):
    """A panel that calls `make` whenever it is resized, so that its lines can be rebuilt to fit."""

    def __init__(self, make: Callable[[], None]) -> None:
        super().__init__(classes="details")
        self._rebuild = make

    def on_resize(self) -> None:
        self._rebuild()


class DetailedTableView(TableView):
    """A table view with a panel below it that describes the selected row, if there is enough space."""

    KEEPS_DETAILS: ClassVar[bool] = False
    """Whether the detail panel stays visible below a long table, because no other screen shows its content."""
    TABLE_SHARE: ClassVar[float] = MAX_TABLE_SHARE
    _DETAILS_IGNORE_FILTER: ClassVar[bool] = False
    """Whether the details can stay as they are while the user types a filter."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.detail_panel = DetailPanel(self._refresh_details)
        self.detail_panel.display = False
        self._detailed: tuple[object, Hashable] = (None, None)
        """The cluster state and the row that the details were last built for."""
        self._detail_rebuilder: IncrementalRebuilder[Sequence[Line]] = IncrementalRebuilder(
            self, self.details, self.detail_panel.show
        )

    def details(self) -> Steps[Sequence[Line]]:
        """Build the detail lines for the selected row incrementally. The number of lines is not limited."""
        raise NotImplementedError

    def content(self) -> Sequence[Widget]:
        return (self.table, self.detail_panel)

    def _page_details(self, pages: int) -> bool:
        """Scroll details that only this screen shows, unless the table has rows out of view in that direction."""
        panel = self.detail_panel
        table = self.table
        if not (self.KEEPS_DETAILS and panel.display):
            return False
        has_more = panel.scroll_y < panel.max_scroll_y and table.scroll_y >= table.max_scroll_y
        if can_scroll := has_more if pages > 0 else panel.scroll_y > 0:
            panel.action_scroll_page(pages)
        return can_scroll

    def show_model(self, model: RowModel) -> None:
        """Display new rows and resize the table and the detail panel to fit them."""
        is_new_filter = self._displayed_filter != self.name_filter.text
        super().show_model(model)
        if is_new_filter and self._has_current_details:
            self._divide_height()
        else:
            self._update_layout()

    def on_resize(self) -> None:
        super().on_resize()
        self._update_layout()

    @on(BigTable.Highlighted)
    def _handle_row_highlighted(self) -> None:
        """Refresh the detail panel when the cursor moves to another row."""
        if not self._has_current_details:
            self._refresh_details()

    @property
    def _has_current_details(self) -> bool:
        state, key = self._detailed
        return self._DETAILS_IGNORE_FILTER and state is self.cluster_state and key == self.table.cursor_key

    @property
    def _keeps_details(self) -> bool:
        return self.KEEPS_DETAILS

    def _update_layout(self) -> None:
        self._divide_height()
        self._refresh_details()

    def _divide_height(self) -> None:
        """Divide the height between the table and the detail panel, and hide the panel if it does not fit."""
        rows = HEADER_HEIGHT + self.table.listed_rows.count
        fits = rows <= self.TABLE_SHARE * self.size.height
        shows_details = rows > HEADER_HEIGHT and (fits or self._keeps_details)
        table_height = (
            "1fr" if not shows_details else str(rows + SPACER_HEIGHT) if fits else f"{self.TABLE_SHARE:.0%}"
        )
        if table_height != str(self.table.styles.height).removesuffix(".0"):
            self.table.styles.height = table_height
        if self.detail_panel.display != shows_details:
            self.detail_panel.display = shows_details

    def _refresh_details(self) -> None:
        """Schedule a rebuild of the detail panel if it is visible and a row is selected."""
        if self.detail_panel.display and self.table.cursor_key is not None:
            if self.detail_panel.scroll_y and self._detailed[1] != self.table.cursor_key:
                self.detail_panel.action_scroll_start()
            self._detailed = (self.cluster_state, self.table.cursor_key)
            self._detail_rebuilder.request()

    @property
    def detail_height(self) -> int:
        """Return the detail panel's height in lines, or the view's height until the panel has been laid out."""
        return self.detail_panel.size.height or self.size.height


def heading(title: Sequence[TextRun], width: int) -> Line:
    """Return a horizontal rule of `width` cells that contains a title."""
    left = (TextRun("─ ", Tone.RULE), *shorten_names(tuple(title), width - len("─  ")), TextRun(" "))
    return (*left, TextRun("─" * max(0, width - cell_width(left)), Tone.RULE))
