"""A table with the details of its selected row below it, where its rows leave room for them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import ClassVar, Final

from textual import on
from textual.widget import Widget

from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.rebuild import Rebuild
from ktui.tui.lists.slices import Steps
from ktui.tui.views.table_view import TableView
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.tables.rows import RowModel
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width

MOST_OF_TABLE: Final = 0.6
"""The table's share of the height; a table that needs more takes all of it."""
BLANK: Final = 1


class Details(LinesPanel):
    """Lines that are made to fit, and made anew for another height."""

    def __init__(self, make: Callable[[], None]) -> None:
        super().__init__(classes="details")
        self._make = make

    def on_resize(self) -> None:
        self._make()


class DetailedTableView(TableView):
    KEEPS_DETAILS: ClassVar[bool] = False
    """Whether the details keep their room beside a longer table, since no other screen shows them."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self.detail_panel = Details(self._tell)
        self.detail_panel.display = False
        self._detailing: Rebuild[Sequence[Line]] = Rebuild(self, self.details, self.detail_panel.show)

    def details(self) -> Steps[Sequence[Line]]:
        """The steps to what is told of the row under the cursor; as many lines as one likes."""
        raise NotImplementedError

    def content(self) -> Sequence[Widget]:
        return (self.table, self.detail_panel)

    def show_model(self, model: RowModel) -> None:
        super().show_model(model)
        self._share_room()

    def on_resize(self) -> None:
        super().on_resize()
        self._share_room()

    @on(BigTable.Highlighted)
    def _other_row(self) -> None:
        self._tell()

    def _share_room(self) -> None:
        rows = HEADER_HEIGHT + self.table.model.count
        fits = rows <= MOST_OF_TABLE * self.size.height
        has_room = rows > HEADER_HEIGHT and (fits or self.KEEPS_DETAILS)
        wanted = "1fr" if not has_room else str(rows + BLANK) if fits else f"{MOST_OF_TABLE:.0%}"
        if wanted != str(self.table.styles.height).removesuffix(".0"):
            self.table.styles.height = wanted
        if self.detail_panel.display != has_room:
            self.detail_panel.display = has_room
        self._tell()

    def _tell(self) -> None:
        if self.detail_panel.display and self.table.cursor_key is not None:
            self._detailing.ask()

    @property
    def detail_height(self) -> int:
        """Lines that can be seen, or a guess before there is a panel."""
        return self.detail_panel.size.height or self.size.height


def heading(title: Sequence[Run], width: int) -> Line:
    """A line across the screen with a title in it."""
    left = (Run("─ ", Tone.RULE), *title, Run(" "))
    return (*left, Run("─" * max(0, width - cell_width(left)), Tone.RULE))
