"""Asks which topic or partition a key is meant for, if the selected row leads to several."""

from collections.abc import Sequence
from typing import ClassVar, Final

from textual import events, on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.widget import Widget

from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.application.subject_line import subject_lines
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.lists.rebuild import InputPriority
from ktui.tui.subject import Kind, subject_of
from ktui.tui.text.sanitise import safe
from ktui.tui.views.choices import Choice, find_choices
from ktui.tui.views.messages import ShowNotification
from ktui.tui.views.view import View
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.tables.big_table import HEADER_HEIGHT, BigTable
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.text.cells import ColumnSpec, TextRun

_MIN_ROWS: Final = 3


async def pick_location(view: View, command: str) -> Location | None:
    """Return where the command leads from the selected row, asking only if there is a choice."""
    subject = view.filtered_subject()
    kind = Kind.TOPIC if subject.nearest(Kind.GROUP) is None else Kind.PARTITION
    choices = await InputPriority(view).run(find_choices(command, subject, view.cluster_state))
    if not choices:
        view.post_message(ShowNotification(f"No {kind} is known for this row."))
        return None
    if len(choices) == 1:
        return choices[0].location
    return await view.app.push_screen_wait(Picker(BY_NAME[command].title, kind, choices))


class Picker(Dialog[Location | None]):
    """A list of names that narrows as the user types."""

    BINDINGS: ClassVar[list[BindingType]] = [Binding("escape", "dismiss", show=False)]

    def __init__(self, action: str, kind: Kind, choices: Sequence[Choice]) -> None:
        super().__init__()
        self._action_name = action
        self._kind = kind
        self._choices = {choice.name: choice for choice in choices}
        self._typed = ""
        names = ColumnSpec("name", kind.upper(), 24, grow=True, min_width=16, holds_names=True)
        self._table = BigTable((names, ColumnSpec("state", "STATE", 20, holds_status=True)))
        self._table.styles.height = HEADER_HEIGHT + max(_MIN_ROWS, len(choices))
        self._full_name = LinesPanel()
        self._key_bar = KeyBar()

    def compose_boxes(self) -> ComposeResult:
        yield self.make_box(f"Select a {self._kind}", self._table, self._full_name, self._key_bar)

    def scrolling_part(self) -> Widget:
        return self._table

    def on_mount(self) -> None:
        self._narrow("")
        self._table.focus()

    def on_key(self, event: events.Key) -> None:
        if event.key == "backspace":
            self._narrow(self._typed[:-1])
        elif event.is_printable and event.character:
            self._narrow(self._typed + event.character)
        else:
            return
        event.stop()

    def on_paste(self, event: events.Paste) -> None:
        self._narrow(self._typed + event.text.strip())

    def _narrow(self, text: str) -> None:
        self._typed = text.lstrip("/")  # No topic has a slash, and every other list needs one first.
        matching = filter(NameFilter(self._typed).matches, self._choices)
        rows = [Row(name, (TextRun(safe(name)), self._choices[name].state)) for name in matching]
        self._table.empty_text = f"No {self._kind} matches /{safe(self._typed)}."
        self._table.show(TupleModel(rows))
        self._table.move_to_index(0)
        self._table.move_to_key(self._typed)
        typed = ("/", safe(self._typed) or "filter")
        self._key_bar.show((("enter", self._action_name), ("esc", "cancel"), typed))

    @on(BigTable.Highlighted)
    def _show_full_name(self, event: BigTable.Highlighted) -> None:
        event.stop()
        self._full_name.show(subject_lines(subject_of(self._kind, event.key), self.text_width))
        self.fit_scrolling_part()

    @on(BigTable.Selected)
    def _choose(self, event: BigTable.Selected) -> None:
        event.stop()
        self.dismiss(self._choices[str(event.key)].location)
