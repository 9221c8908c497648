"""A widget that follows an endless stream of lines in bounded memory, and can be paused."""

from typing import ClassVar, Protocol

from textual import events
from textual.binding import Binding, BindingType
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import SELECTED_MARK, Line, TextRun, Tone, line
from ktui.widgets.text.fitting import fit_line, wrap_line
from ktui.widgets.text.painting import build_strip, line_strip
from ktui.widgets.text.tones import ToneStyles, tone_css

GUTTER = 2
"""The width of the cursor mark and the space after it."""


class LineSource(Protocol):
    """An immutable range of numbered lines.

    Later lines have higher numbers, and each line keeps its number in the next source.
    """

    @property
    def first(self) -> int:
        """Return the number of the oldest line."""

    @property
    def end(self) -> int:
        """Return the number of the newest line plus one."""

    def line(self, number: int) -> Line:
        """Return the line with this number. Lines are built on demand, and only while visible."""


class EmptyLineSource:
    """A `LineSource` without any lines."""

    first = 0
    end = 0

    def line(self, number: int) -> Line:
        """Raise LookupError, because there are no lines."""
        raise LookupError(number)


class TailLines(Widget, can_focus=True):
    """A widget that follows the newest lines of a stream, or pauses with a cursor on one line.

    While paused, it keeps the displayed source if the newest source has dropped the visible lines, so at most
    two sources are alive. It draws when `show` is called, and repaints only the lines that changed.
    """

    ALLOW_SELECT = False
    DEFAULT_CSS = "TailLines { height: 1fr; background: $background; color: $foreground; }\n" + tone_css(
        "TailLines"
    )
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up,k", "move(-1)", "Up", show=False, id="tail.up"),
        Binding("down,j", "move(1)", "Down", show=False, id="tail.down"),
        Binding("pageup", "page(-1)", "Page up", show=False, id="tail.page_up"),
        Binding("pagedown", "page(1)", "Page down", show=False, id="tail.page_down"),
        Binding("home,g", "first", "Oldest", show=False, id="tail.first"),
        Binding("end,G", "follow", "Newest", show=False, id="tail.last"),
        Binding("enter", "open", "Open", show=False, id="tail.open"),
    ]

    class LineMessage(Message):
        """The base class of `TailLines` messages that refer to a line."""

        def __init__(self, lines: TailLines, number: int | None) -> None:
            super().__init__()
            self.lines = lines
            self.number = number
            """The number of the line under the cursor or of the newest line, or None if there are no lines."""

        @property
        def control(self) -> TailLines:
            return self.lines

    class Moved(LineMessage):
        """Posted when the cursor moves, or when following starts or stops."""

    class Opened(LineMessage):
        """Posted when the user opens a line with enter or a double click."""

    def __init__(self, *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self.empty_text = ""
        self.is_following = True
        self.stands_on_first = False
        """Whether to pause with the cursor on the first line as soon as one arrives."""
        self._tones = ToneStyles(self)
        self._newest: LineSource = EmptyLineSource()
        self._shown: LineSource = self._newest
        self._top = 0
        self._cursor = 0
        self._painted: list[Strip] = []
        self._strip_cache: dict[int, tuple[Line, Strip]] = {}
        """The strips of lines that are not under the cursor, so that a visible line is built only once."""
        self._drawn_end = 0
        self.draws = 0
        """The number of redraws that changed something, for tests and for pacing."""

    # Content

    def show(self, source: LineSource, *, cursor: int | None = None) -> None:
        """Update the widget with the newest source.

        Pass `cursor` if the source is a different list of lines. The cursor then moves to that line number.
        """
        self._newest = source
        if cursor is not None:
            self._shown = source
            self._place_cursor(cursor)
        elif self.is_following or source.first <= self._top:
            self._shown = source
        self.redraw()

    def restart_with(self, source: LineSource) -> None:
        """Switch to an unrelated source and follow it from its end."""
        self._newest = self._shown = source
        self.is_following = True
        self.redraw()

    def redraw(self) -> None:
        """Recompute the visible lines and refresh those that changed."""
        width, height = self.size
        if not (width and height):
            return
        if self.stands_on_first and self._shown.end > self._shown.first:
            self.stands_on_first = self.is_following = False
            self._place_cursor(self._shown.first)
        if self.is_following:
            self._top = max(self._shown.first, self._shown.end - height)
            self._cursor = max(self._shown.first, self._shown.end - 1)
        before = self._painted
        self._painted = [self._build_strip(y, width) for y in range(height)]
        changed = [y for y in range(height) if y >= len(before) or before[y] != self._painted[y]]
        if len(self._strip_cache) > 4 * height:
            self._strip_cache.clear()
        if changed:
            self.draws += 1
            self.refresh(*line_regions(changed, width))

    @property
    def is_racing(self) -> bool:
        """Return whether more than a screenful of lines has arrived since this property was last read."""
        previous_end = self._drawn_end
        self._drawn_end = self._newest.end
        return self._newest.end - previous_end > self.size.height > 0

    @property
    def cursor(self) -> int | None:
        """Return the line number under the cursor (the newest while following), or None if there are no lines."""
        return self._cursor if self._shown.first <= self._cursor < self._shown.end else None

    @property
    def shown(self) -> LineSource:
        """Return the displayed source, which may be older than the last one passed to `show`."""
        return self._shown

    @property
    def newer(self) -> int:
        """Return the number of lines that arrived after the last visible line."""
        return max(0, self._newest.end - min(self._shown.end, self._top + max(1, self.size.height)))

    # Painting

    def _build_strip(self, y: int, width: int) -> Strip:
        """Return the strip for screen line `y`, highlighted if it is under the cursor."""
        number = self._top + y
        if number >= self._shown.end:
            is_empty = self._shown.end == self._shown.first
            message = line(TextRun(self.empty_text, Tone.MUTED))
            rows = wrap_line(message, width - GUTTER) if is_empty else ()
            return line_strip(
                (TextRun(" " * GUTTER), *(rows[y] if y < len(rows) else ())), width, self._tones
            )
        content = self._shown.line(number)
        if not self.is_following and number == self._cursor:
            marked = (TextRun(SELECTED_MARK, Tone.MARK), TextRun(" "), *fit_line(content, width - GUTTER))
            return build_strip(((run.text, self._tones.selected(run.tone)) for run in marked), width)
        cached = self._strip_cache.get(number)
        if cached is None or cached[0] is not content or cached[1].cell_length != width:
            cached = self._strip_cache[number] = (
                content,
                line_strip((TextRun(" " * GUTTER), *content), width, self._tones),
            )
        return cached[1]

    def render_line(self, y: int) -> Strip:
        if y < len(self._painted) and self._painted[y].cell_length == self.size.width:
            return self._painted[y]
        return self._build_strip(y, self.size.width)

    def on_resize(self) -> None:
        """Keep the cursor visible and redraw every line."""
        if not self.is_following:
            self._place_cursor(self._cursor)
        self._painted = []
        self.redraw()

    def notify_style_update(self) -> None:
        """Discard the cached styles and strips after a style change."""
        super().notify_style_update()
        self._tones.invalidate()
        self._painted = []
        self._strip_cache.clear()
        self.refresh()

    # Navigation

    def follow(self, wanted: bool = True) -> None:
        """Start following the newest line, or pause in place if `wanted` is False."""
        self.stands_on_first = False
        if wanted:
            self._shown = self._newest
        elif self.is_following:
            self._cursor = max(self._shown.first, self._shown.end - 1)
        self.is_following = wanted
        self._notify_moved()

    def go_to(self, number: int) -> None:
        """Pause with the cursor on the given line."""
        self.is_following = False
        self._place_cursor(number)
        self._notify_moved()

    def _place_cursor(self, number: int) -> None:
        """Move the cursor to the existing line nearest to `number`, and scroll it into view."""
        first = self._shown.first
        end = self._shown.end
        height = max(1, self.size.height)
        self._cursor = min(max(number, first), max(first, end - 1))
        max_top = max(first, end - height)
        self._top = min(max(self._top, self._cursor - height + 1, first), self._cursor, max_top)

    def _notify_moved(self) -> None:
        """Redraw the widget and post `Moved`."""
        self.redraw()
        self.post_message(self.Moved(self, self.cursor))

    def action_move(self, step: int) -> None:
        """Move the cursor by `step` lines. Moving up while following pauses on the newest line."""
        if self.is_following:
            # Pausing on an empty list would leave the cursor on the oldest line once the lines arrive.
            if step > 0 or self._shown.end == self._shown.first:
                return
            self._cursor = max(self._shown.first, self._shown.end - 1)
            self.go_to(self._cursor)
            return
        if self._cursor + step >= self._shown.end and self._newest.first <= self._shown.end:
            self._shown = self._newest
        self.go_to(self._cursor + step)

    def action_page(self, pages: int) -> None:
        """Move the cursor by `pages` screenfuls."""
        self.action_move(pages * max(1, self.size.height - 1))

    def action_first(self) -> None:
        """Pause on the oldest line."""
        self.go_to(self._shown.first)

    def action_follow(self) -> None:
        """Resume following the newest line."""
        self.follow()

    def action_open(self) -> None:
        """Post `Opened` for the line under the cursor."""
        if self.cursor is not None:
            self.post_message(self.Opened(self, self.cursor))

    def on_click(self, event: events.Click) -> None:
        """Pause on the clicked line, and open it on a double click."""
        number = self._top + event.y
        if number < self._shown.end:
            self.go_to(number)
            if event.chain == 2:
                self.action_open()

    def on_mouse_scroll_up(self, event: events.MouseScrollUp) -> None:
        event.stop()
        self.action_move(-3)

    def on_mouse_scroll_down(self, event: events.MouseScrollDown) -> None:
        event.stop()
        self.action_move(3)
