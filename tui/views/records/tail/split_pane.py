"""The widget that shows the record list with the selected record next to it or below it."""

from dataclasses import replace

from textual.containers import Container, Vertical
from textual.content import Content
from textual.geometry import Size

from ktui.adapters.common.formats import counted
from ktui.adapters.records.record import Record
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.key_history import KeyChanges, change_lines
from ktui.tui.views.records.tail.record_text import RecordDisplayOptions, lines_below, lines_beside
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.tail_lines import GUTTER, TailLines
from ktui.widgets.text.cells import Line
from ktui.widgets.text.fitting import cut

_BESIDE_MIN_WIDTH = 130
"""The terminal width from which the record is shown next to the list. Below it, the list needs the full width."""
_BELOW_MIN_HEIGHT = 24
"""The terminal height from which the record is shown below the list."""
_MIN_RECORD_HEIGHT = 6
_MAX_KEY_WIDTH = 40
_CHANGE_LINES_BELOW = 2
_CHANGE_LINES_BESIDE = 8
_MARGINS = 4
"""The width taken by the border around the record and one space on each side."""


class ListAndRecord(Container):
    """A container with the record list and a pane for the selected record, arranged to suit the terminal size."""

    DEFAULT_CSS = """
    ListAndRecord { height: 1fr; layout: vertical; }
    ListAndRecord.-beside { layout: horizontal; }
    ListAndRecord > #list { width: 1fr; height: 1fr; }
    ListAndRecord > #list > Note { width: 1fr; padding-left: 2; }
    ListAndRecord > #record { border: round $border-blurred; padding: 0 1; border-title-color: $foreground; }
    ListAndRecord > #record > LinesPanel { height: 1fr; }
    ListAndRecord.-below > #record { border: none; border-top: solid $border-blurred; }
    """

    def __init__(self) -> None:
        self.lines = TailLines()
        self._heading = Note()
        self._text = LinesPanel()
        self._record = Vertical(self._text, id="record")
        self._terminal_size = Size(80, 24)
        super().__init__(Vertical(self._heading, self.lines, id="list"), self._record)

    def fit(self, room: Size) -> None:
        """Place the record pane beside or below the list, or hide it, for a terminal of size `room`."""
        self._terminal_size = room
        is_beside = room.width >= _BESIDE_MIN_WIDTH
        self.set_class(is_beside, "-beside")
        self.set_class(not is_beside, "-below")
        self._record.display = is_beside or room.height >= _BELOW_MIN_HEIGHT
        self._record.styles.width = room.width - self.list_width if is_beside else "100%"
        self._record.styles.height = "100%" if is_beside else self._height_below

    @property
    def _height_below(self) -> int:
        """Return the height of the record pane when it is below the list."""
        return max(_MIN_RECORD_HEIGHT, self._terminal_size.height // 4)

    @property
    def list_width(self) -> int:
        width = self._terminal_size.width
        return width - max(50, 3 * width // 8) if width >= _BESIDE_MIN_WIDTH else width

    @property
    def line_width(self) -> int:
        """Return the width available for a line of the list, excluding the gutter."""
        return self.list_width - GUTTER

    @property
    def shows_record(self) -> bool:
        """Return whether the record pane is visible."""
        return self._record.display

    def show_heading(self, heading: Line) -> None:
        """Show the column headings above the list."""
        self._heading.show(heading)

    def show_record(
        self,
        record: Record | None,
        place: str,
        options: RecordDisplayOptions,
        now: float,
        changes: KeyChanges | None,
    ) -> None:
        """Show a record in the record pane, or clear the pane if `record` is None.

        `place` is the record's position for the title, such as `3 of 28 records`.
        """
        if not self.shows_record:
            return
        if record is None:
            self._text.show(())
        elif self.has_class("-beside"):
            options = replace(options, width=self._terminal_size.width - self.list_width - _MARGINS)
            changed = change_lines(changes, options.width, _CHANGE_LINES_BESIDE)
            self._text.show((*changed, *([()] if changed else ()), *lines_beside(record, options, now)))
        else:
            options = replace(options, width=self._terminal_size.width - _MARGINS)
            changed = change_lines(changes, options.width, _CHANGE_LINES_BELOW)
            height = self._height_below - 1 - len(changed)
            self._text.show((*changed, *lines_below(record, options, now, height)))
        title = (
            ""
            if record is None
            else f" {cut(safe(options.decode_key(record).text), _MAX_KEY_WIDTH) or 'record'}  {place}".rstrip()
            + " "
        )
        if self._record.border_title != title:
            self._record.border_title = Content(title)


def format_position(number: int, count: int) -> str:
    """Format a record's position in the list, as in `3 of 28 records`."""
    return f"{number:,} of {counted(count, 'record')}"
