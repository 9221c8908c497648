"""The one-page help, which is also a searchable menu of the current screen's actions."""

from collections.abc import Callable, Sequence
from math import ceil
from typing import ClassVar, Final

from textual import events
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.screen import Screen

from ktui.tui.text.sanitise import safe
from ktui.tui.tty.unexpected_errors import log_unexpected_error
from ktui.tui.views.help.actions import Action, search
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import SafeModalScreen
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width, wrap_line

_KEYS: Final = (
    ("enter", "run"), ("↑ ↓ ← →", "select"), ("tab", "legend and all keys"), ("^p", "all commands"), ("esc", "close"),
)  # fmt: skip
_FIXED_ROWS: Final = 6
"""The title, the purpose, two empty lines, the description and the key bar."""
_MIN_COLUMN_WIDTH: Final = 26
_DESCRIBED_WIDTH: Final = 76
"""The column width from which each action has its description beside it."""
_LABEL_WIDTH: Final = 20
_MAX_QUERY_LENGTH: Final = 40


class ActionMenu(SafeModalScreen[str | None]):
    """A page of actions. It is dismissed with the name of the command to run, if one was chosen."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape", "back", show=False),
        Binding("f1", "dismiss", show=False),
        Binding("enter", "choose", show=False),
        Binding("up", "move(-1, 0)", show=False),
        Binding("down", "move(1, 0)", show=False),
        Binding("left", "move(0, -1)", show=False),
        Binding("right", "move(0, 1)", show=False),
        Binding("tab", "reference", show=False, priority=True),
        Binding("ctrl+p", "palette", show=False, priority=True),
    ]

    def __init__(
        self,
        screen: str,
        purpose: str,
        actions: Sequence[Action],
        others: Sequence[Action],
        reference: Callable[[], Screen[None]],
        notes: Sequence[str] = (),
    ) -> None:
        super().__init__()
        self._screen_name = screen
        self._purpose = purpose
        self._notes = notes
        self._reference = reference
        self._own = actions
        self._all = (*actions, *others)
        self._listed = actions
        self._query: str | None = None
        """The search text, or None before a search has begun."""
        self._selected = 0
        self._rows = 1
        self._title = StatusLine(classes="title")
        self._panel = LinesPanel()
        self._description = StatusLine()
        self._key_bar = KeyBar()

    def compose(self) -> ComposeResult:
        yield from (self._title, self._panel, self._description, self._key_bar)

    def on_mount(self) -> None:
        self._key_bar.show(_KEYS)
        self._draw()

    def on_resize(self) -> None:
        self._draw()

    def on_key(self, event: events.Key) -> None:
        """Edit the search text. Before a search, `q` and `?` close the page, so `/` begins one explicitly."""
        if event.key == "backspace":
            self._search((self._query or "")[:-1] or None)
        elif event.key == "ctrl+u":
            self._search("")
        elif not event.is_printable or event.character is None:
            return
        elif self._query is None and event.character in "q?":
            self.dismiss()
        elif self._query is None and event.character == "/":
            self._search("")
        else:
            self._search(f"{self._query or ''}{event.character}"[:_MAX_QUERY_LENGTH])
        event.stop()

    def action_back(self) -> None:
        """Clear the search, or close the page."""
        if self._query is None:
            self.dismiss()
        else:
            self._search(None)

    def action_choose(self) -> None:
        if self._listed:
            self.dismiss(self._listed[self._selected].command.name)

    def action_move(self, rows: int, columns: int) -> None:
        self._selected = max(0, min(len(self._listed) - 1, self._selected + rows + columns * self._rows))
        self._draw()

    def action_reference(self) -> None:
        self.dismiss()
        try:
            self.app.push_screen(self._reference())
        except ImportError as error:
            # For example, after an upgrade. A crash would interrupt running changes.
            self.app.notify(log_unexpected_error(error, "the reference"), severity="error", markup=False)

    def action_palette(self) -> None:
        self.dismiss()
        self.app.call_later(self.app.action_command_palette)

    def _search(self, query: str | None) -> None:
        self._query = query
        self._selected = 0
        self._listed = search(self._all, query.strip()) if query and query.strip() else self._own
        self._draw()

    def _draw(self) -> None:
        name = (TextRun("Help", Tone.TITLE), TextRun(f"  {self._screen_name}", Tone.MUTED))
        is_searching = self._query is not None
        prompt = (
            TextRun(f"/{safe(self._query or '')}", Tone.ACCENT)
            if is_searching
            else TextRun("type / to search", Tone.MUTED)
        )
        self._title.show((StatusSegment(name), StatusSegment((prompt,), grow_right=True)))
        paragraphs = () if is_searching else self._notes
        notes = [line for text in paragraphs for line in wrap_line((TextRun(text),), self.app.size.width - 2)]
        self._panel.show(((TextRun(self._purpose, Tone.MUTED),), *notes, (), *self._grid(len(notes))))
        description: Line = ()
        if self._listed:
            action = self._listed[self._selected]
            description = (TextRun(f"{action.command.display_name}  ", Tone.KEY), TextRun(action.description))
        self._description.show((StatusSegment(description),))

    def _grid(self, note_rows: int) -> list[Line]:
        """Lay out the actions down as few columns as hold them, scrolling sideways only if they still do not fit."""
        if not self._listed:
            return [(TextRun("No action here matches. Press ctrl+p to search the commands of all screens."),)]
        width = self.app.size.width - 2
        height = max(1, self.app.size.height - _FIXED_ROWS - note_rows)
        columns = max(1, min(ceil(len(self._listed) / height), width // _MIN_COLUMN_WIDTH))
        self._rows = min(height, ceil(len(self._listed) / columns))
        first = max(0, self._selected // self._rows - columns + 1) * self._rows
        lines: list[Line] = [()] * self._rows
        for start in range(first, min(len(self._listed), first + columns * self._rows), self._rows):
            column = self._listed[start : start + self._rows]
            key_width = max(text_width(_short_key(action)) for action in column)
            for row, action in enumerate(column):
                lines[row] += _cell(
                    action, key_width, width // columns, is_selected=start + row == self._selected
                )
        return lines


def _short_key(action: Action) -> str:
    """Return the action's key, or nothing if it has only a `:` word, which the description line shows."""
    return "" if action.key == action.command.display_name else action.key


def _cell(action: Action, key_width: int, width: int, *, is_selected: bool) -> Line:
    """Format an action in exactly `width` cells."""
    room = width - key_width - 4
    is_described = width >= _DESCRIBED_WIDTH
    return (
        TextRun("▌" if is_selected else " ", Tone.ACCENT),
        TextRun(f"{fit(_short_key(action), key_width)}  ", Tone.KEY),
        TextRun(
            fit(action.label, _LABEL_WIDTH if is_described else room),
            Tone.TITLE if is_selected else Tone.NORMAL,
        ),
        TextRun(f" {fit(action.description, room - _LABEL_WIDTH)}" if is_described else " ", Tone.MUTED),
    )
