"""Render a table's header, rows and placeholder text as strips."""

from __future__ import annotations

from collections.abc import Sequence

from rich.style import Style
from textual.strip import Strip

from ktui.aliases import method_aliases
from ktui.widgets.tables._name_layout import lay_out_names
from ktui.widgets.tables._names import TableNames
from ktui.widgets.tables.columns import PlacedColumn
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.tables.table_lines import GUTTER, header_line, row_runs
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone, line
from ktui.widgets.text.painting import build_strip, line_strip
from ktui.widgets.text.tones import ToneStyles


@method_aliases(placed="column_layout", sentence="placeholder")
class TablePainter:
    """A renderer of single table lines. It knows the columns, the styles and the names in the rows."""

    def __init__(self, columns: tuple[ColumnSpec, ...], styles: ToneStyles) -> None:
        self._styles = styles
        self.columns = columns
        self._placed: tuple[PlacedColumn, ...] = ()
        self._width = -1
        self._sorted_by: str | None = None
        self._names = TableNames()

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
        self._sorted_by, self._width = key, -1
        return self.column_layout(width) != before

    def column_layout(self, width: int) -> tuple[PlacedColumn, ...]:
        """Return the visible columns and their positions at `width`, cached for the last width."""
        if width != self._width:
            self._width = width
            self._placed = lay_out_names(self.columns, width - GUTTER, self._sorted_by, self._names)
        return self._placed

    def distinguish_names(self, rows: Sequence[Row], width: int) -> bool:
        """Label names by comparing them with those in these rows, and return whether any text may change."""
        return self.label_among(TupleModel(rows))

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

        def style(tone: Tone) -> Style:
            shown = row.tone if tone is Tone.NORMAL else tone
            return self._styles.selected(shown) if cursor else self._styles[shown]

        runs = row_runs(row, self.column_layout(width), width, is_selected=cursor, names=self._names)
        return build_strip(((run.text, style(run.tone)) for run in runs), width)
