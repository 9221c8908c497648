"""A virtualised table widget that reads only the visible rows of its model."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from typing import ClassVar

from textual import events
from textual.binding import Binding, BindingType
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip

from ktui.frozen import frozen
from ktui.widgets.tables.regions import line_regions
from ktui.widgets.tables.reused_rows import RowStore
from ktui.widgets.tables.rows import EMPTY_MODEL, OrderedRows, Row, RowModel
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.tables.table_painter import TablePainter
from ktui.widgets.text.cells import ColumnSpec, TextRun, plain
from ktui.widgets.text.fitting import wrap_line
from ktui.widgets.text.tones import ToneStyles, tone_css

HEADER_HEIGHT = 1
EMPTY_TEXT_LINE = 2
MAX_CACHED_ROWS = 1_000
"""The maximum number of rendered rows to cache."""


@frozen
class _RenderedLine:
    """A cached strip, with the row and cursor state that it was rendered from."""

    strip: Strip
    row: Row | None = None
    cursor: bool = False


@frozen
class _Anchor:
    """A row that stays on the same screen line while the rows around it change."""

    key: Hashable
    line: int
    is_cursor: bool


class BigTable(ScrollView, can_focus=True, inherit_bindings=False):
    """A virtualised table that displays a `RowModel` of any size.

    The cursor follows its row's key across updates, and only changed lines are repainted. An `arranger` may
    sort and filter the model. An index then still refers to the model, and a position to the listed rows.
    """

    ALLOW_SELECT = False
    DEFAULT_CSS = (
        "BigTable { height: 1fr; background: $background; color: $foreground; overflow: hidden auto;"
        " scrollbar-size-vertical: 1; scrollbar-gutter: stable; }\n" + tone_css("BigTable")
    )
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up,k", "move(-1)", "Up", show=False, id="table.up"),
        Binding("down,j", "move(1)", "Down", show=False, id="table.down"),
        Binding("pageup", "page(-1)", "Page up", show=False, id="table.page_up"),
        Binding("pagedown", "page(1)", "Page down", show=False, id="table.page_down"),
        Binding("home,g", "first", "First row", show=False, id="table.first"),
        Binding("end,G", "last", "Last row", show=False, id="table.last"),
        Binding("enter", "select", "Open", show=False, id="table.open"),
        Binding("space", "mark", "Mark", show=False, id="table.mark"),
    ]

    class TableMessage(Message):
        """The base class of messages posted by a `BigTable`."""

        def __init__(self, table: BigTable) -> None:
            super().__init__()
            self.table = table

        @property
        def control(self) -> BigTable:
            return self.table

    class Highlighted(TableMessage):
        """Posted when user input or new data moves the cursor to another key. `key` is None if the table is empty."""

        def __init__(self, table: BigTable, key: Hashable | None, *, index: int) -> None:
            super().__init__(table)
            self.key = key
            self.index = index

    class Selected(TableMessage):
        """Posted when the user opens a row with enter or a double click."""

        def __init__(self, table: BigTable, key: Hashable, *, index: int) -> None:
            super().__init__(table)
            self.key = key
            self.index = index

    class MarkToggled(TableMessage):
        """Posted when the user marks or unmarks a row."""

        def __init__(self, table: BigTable, key: Hashable) -> None:
            super().__init__(table)
            self.key = key

    class HeaderClicked(TableMessage):
        """Posted when the user clicks a column header."""

        def __init__(self, table: BigTable, column: str) -> None:
            super().__init__(table)
            self.column = column

    def __init__(
        self,
        columns: Sequence[ColumnSpec] = (),
        *,
        empty_text: str = "",
        sort: tuple[str, bool] | None = None,
        follow_top: bool = False,
        divert_paging: Callable[[int], bool] | None = None,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self._divert_paging = divert_paging
        """A function that may page something else instead of the table, and returns whether it did."""
        self._tones = ToneStyles(self)
        self._painter = TablePainter(tuple(columns), self._tones)
        self._empty_text = empty_text
        self._sort = sort
        self._follow_top = follow_top
        self.can_mark = False
        """Whether the owner displays marks. Only then does marking a row advance the cursor."""
        self.arranger: Callable[[RowModel], None] | None = None
        """The function that receives each new model, and passes its sorted and filtered rows to `show_arranged`."""
        self.is_untouched: Callable[[], bool] = lambda: False
        """The function that returns whether the user has yet to act. Until then, a cursor on top stays there."""
        self._chosen_key: Hashable | None = None
        """The row that was last opened or selected by its key, which even an untouched cursor follows."""
        self._model: RowModel = EMPTY_MODEL
        """The rows as they are listed."""
        self._marks: frozenset[Hashable] = frozenset()
        self._stays_on_top = False
        self._returns_to_top = False
        self._store = RowStore()
        self._rows: dict[int, Row] = {}
        """The rows that have been read from the model, by position."""
        self._key: Hashable | None = None
        self._index = -1
        self._highlighted_key: Hashable | None = None
        self._painted: dict[int, _RenderedLine] = {}
        """The rendered lines, by screen line."""
        self._row_cache: dict[int, _RenderedLine] = {}
        """The rendered rows by index in the current model, so that scrolling does not rebuild them."""
        self._painted_width = -1
        self._is_repaint_deferred = False
        self._known_body_height = 0
        self._reveal_on_resize = True

    # Content

    @property
    def model(self) -> RowModel:
        return self._model.source if isinstance(self._model, OrderedRows) else self._model

    @property
    def listed_rows(self) -> RowModel:
        """Return the rows as they are listed, after the arranger has sorted and filtered them."""
        return self._model

    @property
    def cursor_index(self) -> int:
        """Return the model's index of the row under the cursor, or -1 if the table is empty."""
        if isinstance(self._model, OrderedRows) and self._index >= 0:
            return self._model.indexes[self._index]
        return self._index

    @property
    def cursor_key(self) -> Hashable | None:
        """Return the key of the row under the cursor, or None if the table is empty."""
        return self._key if self._index >= 0 else None

    @property
    def visible_rows(self) -> Sequence[int]:
        """Return the model's indexes of the rows in the viewport."""
        positions = self._visible_positions
        if isinstance(self._model, OrderedRows):
            return self._model.indexes[positions.start : positions.stop]
        return positions

    @property
    def marks(self) -> frozenset[Hashable]:
        """Return the keys of the marked rows, including rows that are not listed."""
        return self._marks

    @marks.setter
    def marks(self, marks: frozenset[Hashable]) -> None:
        if marks != self._marks:
            self._marks = marks
            self._forget_rows()
            self._repaint_changed()

    @property
    def _visible_positions(self) -> range:
        top = self.scroll_offset.y
        return range(top, min(self._model.count, top + self._body_height))

    @property
    def columns(self) -> tuple[ColumnSpec, ...]:
        return self._painter.columns

    @property
    def shown_columns(self) -> tuple[str, ...]:
        """Return the keys of the columns that fit in the current width."""
        return tuple(placed.spec.key for placed in self._painter.column_layout(self._content_size.width))

    def set_columns(self, columns: Sequence[ColumnSpec]) -> None:
        """Replace the columns, repainting the table if they changed."""
        if tuple(columns) != self._painter.columns:
            self._painter.use_columns(tuple(columns))
            self._repaint_all()

    @property
    def sort(self) -> tuple[str, bool] | None:
        """Return the sorted column's key and whether the order is descending, or None if unsorted."""
        return self._sort

    @sort.setter
    def sort(self, sort: tuple[str, bool] | None) -> None:
        if sort == self._sort:
            return
        self._sort = sort
        if self._painter.show_sort_column(None if sort is None else sort[0], self._content_size.width):
            self._repaint_all()
        else:
            self._repaint_changed(range(HEADER_HEIGHT))

    @property
    def empty_text(self) -> str:
        return self._empty_text

    @empty_text.setter
    def empty_text(self, text: str) -> None:
        self._empty_text = text
        if not self._model.count:
            self._repaint_changed()

    def show(self, model: RowModel) -> None:
        """Display a new immutable model, keeping the cursor and scroll position on the same rows.

        Only the rows that changed are repainted.
        """
        (self.arranger or self.show_arranged)(model)

    def stay_on_top(self) -> None:
        """Keep a cursor that is on the first row there when the next model is shown, instead of following its row."""
        self._stays_on_top = True

    def choose_row(self) -> None:
        """Make the cursor follow its row, even on top of an untouched table."""
        self._chosen_key = self._key

    def return_to_top(self) -> None:
        """Show the next model from its first row. A lower cursor follows its row only if that is then visible."""
        self._stays_on_top = True
        self._returns_to_top = self._index > 0

    def clear(self) -> None:
        """Remove the rows and the marks, and forget the cursor, which otherwise returns to a row with its key."""
        self.marks = frozenset()
        self.show(EMPTY_MODEL)
        self._key = None

    def show_arranged(self, model: RowModel) -> None:
        """Display rows as they are, without passing them to the arranger."""
        anchor = self._scroll_anchor()
        self._model = model
        self._forget_rows()
        if self._painter.label_among(model):
            # An unchanged row may get another label. The strips stay, to find the lines that need a refresh.
            self._painted = {y: _RenderedLine(painted.strip) for y, painted in self._painted.items()}
        self._restore_cursor()
        self._is_repaint_deferred = True
        if self.virtual_size.height != model.count + HEADER_HEIGHT:
            self.virtual_size = Size(0, model.count + HEADER_HEIGHT)
        if self._returns_to_top:
            self._scroll_rows_to(0)
        else:
            self._restore_scroll(anchor)
        self._returns_to_top = False
        self._is_repaint_deferred = False
        self._reveal_on_resize |= not self._body_height
        self._repaint_changed()
        self._post_highlighted()

    def move_to_key(self, key: Hashable) -> bool:
        """Move the cursor to the row with this key, and return whether the row exists."""
        index = self._model.index_of(key)
        if index is not None:
            self._chosen_key = key
            self.move_to_index(index)
        return index is not None

    def move_to_index(self, index: int) -> None:
        """Move the cursor to a position among the listed rows, clamped to the table, and scroll it into view."""
        count = self._model.count
        if not count:
            return
        index = max(0, min(index, count - 1))
        if index != self._index:
            self._key = self._model.row(index).key
            self._index = index
            # A row that is chosen while a large table is being sorted keeps the cursor.
            self._returns_to_top = False
        top = self._offset_to_reveal(self._index, self.scroll_offset.y)
        if top == self.scroll_offset.y:
            self._repaint_changed()
        else:
            self._scroll_rows_to(top)
        self._post_highlighted()

    # Cursor and viewport

    @property
    def _body_height(self) -> int:
        """Return the number of screen lines available for rows, below the header."""
        return max(0, self._content_size.height - HEADER_HEIGHT)

    @property
    def _content_size(self) -> Size:
        """Return the size of the visible content area, excluding scrollbars."""
        return self.scrollable_content_region.size

    def _restore_cursor(self) -> None:
        """Put the cursor on its row in the new model, or on the nearest index if the row is gone.

        A cursor on the first row stays there with `follow_top`, or if nobody chose that row.
        """
        count = self._model.count
        # A table that was only emptied for a moment returns to its row.
        is_unchosen = self._index == 0 and self._key != self._chosen_key and self.is_untouched()
        stays_on_top = is_unchosen or ((self._follow_top or self._stays_on_top) and self._index <= 0)
        self._stays_on_top = False
        found = None if self._key is None or stays_on_top else self._model.index_of(self._key)
        if self._returns_to_top and (found is None or found >= self._body_height):
            found = None
            self._index = 0
        if found is not None:
            self._index = found
        elif count:
            self._index = max(0, min(self._index, count - 1))
            self._key = self._model.row(self._index).key
        else:
            self._index = -1

    def _scroll_anchor(self) -> _Anchor | None:
        """Return the row to hold in place during an update: the cursor's row if visible, or else the first
        visible row.
        """
        top = self.scroll_offset.y
        if self._key is not None and self._index in self._visible_positions:
            return _Anchor(self._key, self._index - top, is_cursor=True)
        first = self._painted.get(HEADER_HEIGHT)
        return _Anchor(first.row.key, 0, is_cursor=False) if first and first.row else None

    def _restore_scroll(self, anchor: _Anchor | None) -> None:
        """Scroll so that the anchor row stays on its screen line. A table scrolled to the top stays there."""
        top = self.scroll_offset.y
        if anchor and top > 0:
            index = self._index if anchor.is_cursor else self._model.index_of(anchor.key)
            top = top if index is None else index - anchor.line
        top = max(0, min(top, self._model.count - self._body_height))
        if anchor and anchor.is_cursor and self._index >= 0:
            top = self._offset_to_reveal(self._index, top)
        self._scroll_rows_to(top)

    def _offset_to_reveal(self, index: int, top: int) -> int:
        """Return the scroll offset nearest to `top` at which row `index` is visible."""
        return max(0, min(max(top, index - self._body_height + 1), index)) if self._body_height else top

    def _scroll_rows_to(self, top: int) -> None:
        """Scroll, without animation, so that row `top` is the first visible row."""
        if top != self.scroll_offset.y:
            self.scroll_to(y=top, animate=False, force=True)

    def _post_highlighted(self) -> None:
        """Post `Highlighted` if the cursor's key has changed since it was last posted."""
        if self.cursor_key != self._highlighted_key:
            self._highlighted_key = self.cursor_key
            self.post_message(self.Highlighted(self, self.cursor_key, index=self.cursor_index))

    def on_resize(self) -> None:
        """Keep a visible cursor in view when the table gets shorter."""
        top = self.scroll_offset.y
        if self._reveal_on_resize or top <= self._index < top + self._known_body_height:
            self._scroll_rows_to(self._offset_to_reveal(max(0, self._index), top))
        self._known_body_height = self._body_height
        self._reveal_on_resize = not self._body_height

    # Drawing

    def watch_scroll_y(self, old_value: float, new_value: float) -> None:
        """Move the scrollbar and repaint only the lines that scrolling changed."""
        if self.show_vertical_scrollbar:
            self.vertical_scrollbar.position = new_value
        if round(old_value) != round(new_value) and not self._is_repaint_deferred:
            self._repaint_changed()

    def notify_style_update(self) -> None:
        """Discard the cached styles and lines after a style change."""
        super().notify_style_update()
        self._tones.invalidate()
        self._clear_line_caches()

    def render_lines(self, crop: Region) -> list[Strip]:
        """Check the width once for all lines, because Textual derives it from the whole layout."""
        self._invalidate_if_resized(self._content_size.width)
        return super().render_lines(crop)

    def render_line(self, y: int) -> Strip:
        painted = self._painted.get(y)
        if painted is None:
            self._invalidate_if_resized(self._content_size.width)
            painted = self._painted[y] = self._paint(y, None)
        return painted.strip

    def _invalidate_if_resized(self, width: int) -> None:
        """Clear the line caches if they were rendered for a different width."""
        if self._painted_width != width:
            self._painted_width = width
            self._clear_line_caches()

    def _clear_line_caches(self) -> None:
        self._painted.clear()
        self._row_cache.clear()

    def _forget_rows(self) -> None:
        """Discard everything that was derived from the model's rows and the marks."""
        self._rows.clear()
        self._row_cache.clear()

    def _row_at(self, position: int) -> Row:
        """Return the row at a position with its mark, reading it from the model only once."""
        row = self._rows.get(position)
        if row is None:
            if len(self._rows) >= MAX_CACHED_ROWS:
                self._rows.clear()
            row = self._store.row(self._model, position)
            row = self._rows[position] = replace(row, marked=True) if row.key in self._marks else row
        return row

    def _repaint_all(self) -> None:
        """Clear the line caches and refresh the whole table."""
        self._clear_line_caches()
        self.refresh()

    def _repaint_changed(self, lines: Iterable[int] | None = None) -> None:
        """Render the given screen lines (all by default) and refresh those that changed."""
        width, height = self._content_size
        self._invalidate_if_resized(width)
        if lines is None:  # Drop lines below the viewport: they would be stale if the table grew again.
            self._painted = {y: painted for y, painted in self._painted.items() if y < height}
        changed: list[int] = []
        for y in range(height) if lines is None else lines:
            if y >= height:
                break
            old = self._painted.get(y)
            new = self._painted[y] = self._paint(y, old)
            if new is not old and (old is None or old.strip != new.strip):
                changed.append(y)
        if changed:
            self.refresh(*line_regions(changed, width))

    def _paint(self, y: int, old: _RenderedLine | None) -> _RenderedLine:
        """Render screen line `y` (header, row or filler), reusing a cached line if it is unchanged."""
        width = self._painted_width
        if y < HEADER_HEIGHT:
            return _RenderedLine(self._painter.header(width, self._sort))
        index = self.scroll_offset.y + y - HEADER_HEIGHT
        if index >= self._model.count:
            text = "" if self._model.count else _message_line(self._empty_text, width, y - EMPTY_TEXT_LINE)
            return _RenderedLine(self._painter.placeholder(text, width))
        cursor = index == self._index
        cached = self._row_cache.get(index)
        if cached and cached.cursor == cursor:
            return cached
        row = self._row_at(index)
        is_unchanged = old and old.row == row and old.cursor == cursor
        new = (
            old
            if old and is_unchanged
            else _RenderedLine(self._painter.row(row, width, cursor=cursor), row, cursor)
        )
        if len(self._row_cache) >= MAX_CACHED_ROWS:
            self._row_cache.clear()
        self._row_cache[index] = new
        return new

    # Keys and mouse

    def action_move(self, rows: int) -> None:
        """Move the cursor by the given number of rows."""
        self.move_to_index(self._index + rows)

    def action_page(self, pages: int) -> None:
        """Scroll the table and move the cursor by `pages` screenfuls."""
        if self._divert_paging is not None and self._divert_paging(pages):
            return
        step = pages * max(1, self._body_height)
        max_top = max(0, self._model.count - self._body_height)
        top = max(0, min(self.scroll_offset.y + step, max_top))
        self._is_repaint_deferred = True
        self._scroll_rows_to(top)
        self._is_repaint_deferred = False
        self.move_to_index(self._index + step)

    def action_first(self) -> None:
        """Move the cursor to the first row."""
        self.move_to_index(0)

    def action_last(self) -> None:
        """Move the cursor to the last row."""
        self.move_to_index(self._model.count - 1)

    def action_select(self) -> None:
        """Post `Selected` for the row under the cursor."""
        if self._index >= 0:
            self.choose_row()
            self.post_message(self.Selected(self, self._key, index=self.cursor_index))

    def action_mark(self) -> None:
        """Post `MarkToggled` for the row under the cursor, and move down if marking is enabled."""
        if self._index >= 0:
            self.post_message(self.MarkToggled(self, self._key))
            if self.can_mark:
                self.move_to_index(self._index + 1)

    def on_click(self, event: events.Click) -> None:
        """Report a header click, or move the cursor to the clicked row and open it on a double click."""
        offset = event.get_content_offset(self)
        if offset is None:
            return
        if offset.y < HEADER_HEIGHT:
            column = self._painter.column_at(offset.x, self._content_size.width)
            if column is not None:
                self.post_message(self.HeaderClicked(self, column))
            return
        index = self.scroll_offset.y + offset.y - HEADER_HEIGHT
        if index < self._model.count:
            self.move_to_index(index)
            if event.chain == 2:
                self.action_select()


def _message_line(message: str, width: int, number: int) -> str:
    """Return one line of the wrapped message of an empty table, or nothing outside it."""
    room = max(2, width - GUTTER)
    lines = [piece for text in message.splitlines() for piece in wrap_line((TextRun(text),), room)]
    return plain(lines[number]) if 0 <= number < len(lines) else ""
