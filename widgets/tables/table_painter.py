"""Render a table's header, rows and placeholder text as strips."""

from collections.abc import Sequence
from typing import Final

from textual.strip import Strip

from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.name_layout import lay_out_names
from ktui.widgets.tables.names import TableNames
from ktui.widgets.tables.row_cells import SizedCell, fitted_runs, sized_cells
from ktui.widgets.tables.rows import Row, RowModel
from ktui.widgets.tables.table_lines import GUTTER, header_line
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone, line
from ktui.widgets.text.painting import build_strip, line_strip
from ktui.widgets.text.pieces import Piece, merge_pieces
from ktui.widgets.text.tones import ToneStyles

MAX_CACHED_CELLS: Final = 1_000


class TablePainter:
    """A renderer of single table lines. It knows the columns, the styles and the names in the rows."""

    def __init__(self, columns: tuple[ColumnSpec, ...], styles: ToneStyles) -> None:
        self._styles = styles
        self.columns = columns
        self._placed: tuple[PlacedColumn, ...] = ()
        self._width = -1
        self._sorted_by: str | None = None
        self._names = TableNames()
        self._cells: dict[tuple[SizedCell, Tone, bool, int], Sequence[Piece]] = {}
        """The styled cells, by everything that their look depends on. A row mostly changes in one or two cells."""

    def use_columns(self, columns: tuple[ColumnSpec, ...]) -> None:
        """Replace the columns and invalidate the cached layout."""
        self.columns = columns
        self._names.forget_columns()
        self._width = -1

    def show_sort_column(self, key: str | None, width: int) -> bool:
        """Make room for the sort column, and return whether that changes the layout."""
        if key == self._sorted_by:
            return False
        before = self.column_layout(width)
        self._sorted_by = key
        self._width = -1
        return self.column_layout(width) != before

    def column_layout(self, width: int) -> tuple[PlacedColumn, ...]:
        """Return the visible columns and their positions at `width`, cached for the last width."""
        if width != self._width:
            self._width = width
            self._placed = lay_out_names(self.columns, width - GUTTER, self._sorted_by, self._names)
        return self._placed

    def label_among(self, model: RowModel) -> bool:
        """Label names by comparing them with all names in a model, and return whether any text may change."""
        has_changed = self._names.use_model(model)
        if has_changed:
            self._width = -1
        return has_changed

    def column_at(self, x: int, width: int) -> str | None:
        """Return the key of the column at cell `x`, or None if there is none."""
        for placed in self.column_layout(width):
            start = placed.start + GUTTER
            if start <= x < start + placed.width + placed.gap:
                return placed.spec.key
        return None

    def header(self, width: int, sort: tuple[str, bool] | None) -> Strip:
        """Render the header line, with an arrow on the sorted column."""
        return line_strip(
            line(header_line(self.column_layout(width), sort, self._names)), width, self._styles
        )

    def placeholder(self, text: str, width: int) -> Strip:
        """Render a line of muted text, such as the message for an empty table."""
        return line_strip(line(TextRun(" " * GUTTER + text, Tone.MUTED)), width, self._styles)

    def row(self, row: Row, width: int, *, cursor: bool) -> Strip:
        """Render a row, highlighted if `cursor` is set."""
        pieces: list[Piece] = []
        for cell in sized_cells(row, self.column_layout(width), width, is_selected=cursor, names=self._names):
            key = (cell, row.tone, cursor, self._styles.revision)
            if (styled := self._cells.get(key)) is None:
                if len(self._cells) >= MAX_CACHED_CELLS:
                    self._cells.clear()
                styled = self._cells[key] = self._style_cell(cell, row.tone, cursor=cursor)
            pieces += styled
        return build_strip(pieces, width)

    def _style_cell(self, cell: SizedCell, row_tone: Tone, *, cursor: bool) -> Sequence[Piece]:
        """Fit and style a cell. Leading spaces stay separate, because they can join the previous cell."""
        style = self._styles.selected if cursor else self._styles.__getitem__
        pieces = [
            (run.text, style(row_tone if run.tone is Tone.NORMAL else run.tone)) for run in fitted_runs(cell)
        ]
        first = next((at for at, (text, _) in enumerate(pieces) if text.strip()), len(pieces))
        return (*pieces[:first], *merge_pieces(pieces[first:]))
