"""A table whose cursor selects a single cell."""

from collections.abc import Sequence
from typing import ClassVar

from textual import events, on
from textual.binding import Binding, BindingType
from textual.strip import Strip

from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row
from ktui.widgets.tables.table_lines import GUTTER, row_runs
from ktui.widgets.tables.table_painter import TablePainter
from ktui.widgets.text.cells import Line
from ktui.widgets.text.painting import line_strip


class _GridPainter(TablePainter):
    """A painter with styled column titles, which highlights the first cell and one other cell of the cursor's row."""

    titles: Sequence[Line] = ()
    cursor_column: int | None = None
    """The index of the highlighted column, or None to hide the cursor."""

    def header(self, width: int, sort: tuple[str, bool] | None) -> Strip:
        runs = row_runs(Row(None, tuple(self.titles)), self.column_layout(width), width, is_selected=False)
        return line_strip(tuple(runs), width, self._styles)

    def row(self, row: Row, width: int, *, cursor: bool) -> Strip:
        if not cursor or self.cursor_column is None:
            return super().row(row, width, cursor=False)
        selected = super().row(row, width, cursor=True)
        layout = self.column_layout(width)
        if not 0 < self.cursor_column < len(layout):
            return selected
        first = layout[0]
        cell = layout[self.cursor_column]
        cuts = [GUTTER + x for x in (first.width, cell.start, cell.start + cell.width)]
        sources = (selected, super().row(row, width, cursor=False)) * 2
        return Strip.join(map(Strip.crop, sources, (0, *cuts), (*cuts, width), strict=False))


class Grid(BigTable):
    """A `BigTable` with a column cursor. The first column names the row, and selects all of it."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("left", "move_sideways(-1)", "Left", show=False),
        Binding("right", "move_sideways(1)", "Right", show=False),
    ]

    class ColumnChosen(BigTable.TableMessage):
        """Posted when the user moves the cursor to another column."""

    def __init__(self) -> None:
        super().__init__()
        self._painter: _GridPainter = _GridPainter((), self._tones)
        self.cursor_column = 0

    def show_titles(self, titles: Sequence[Line]) -> None:
        """Replace the column titles."""
        if titles != self._painter.titles:
            self._painter.titles = titles
            self._repaint_changed(range(1))

    def show_cursor(self, *, is_visible: bool) -> None:
        """Draw the cursor in `cursor_column`, or hide it."""
        column = self.cursor_column if is_visible else None
        if column != self._painter.cursor_column:
            self._painter.cursor_column = column
            self._row_cache.pop(self._index, None)
            self._painted = {y: line for y, line in self._painted.items() if not line.cursor}
            self._repaint_changed()

    def on_show(self) -> None:
        """Draw the changes that were made while the grid had no size."""
        self._repaint_all()

    def action_move_sideways(self, columns: int) -> None:
        """Move the cursor by the given number of columns."""
        self.cursor_column = max(0, min(self.cursor_column + columns, len(self.columns) - 1))
        self.post_message(self.ColumnChosen(self))

    def on_mouse_down(self, event: events.MouseDown) -> None:
        """Move the cursor to the column under the pointer. The click that follows selects the row."""
        key = self._painter.column_at(event.x, self._content_size.width)
        index = next((index for index, column in enumerate(self.columns) if column.key == key), 0)
        self.action_move_sideways(index - self.cursor_column)

    def action_mark(self) -> None:
        """Do nothing, because cells cannot be marked."""

    @on(BigTable.HeaderClicked)
    def _prevent_sorting(self, event: BigTable.HeaderClicked) -> None:
        """Keep the owner from sorting, because a click on a title only chooses the column."""
        event.stop()
