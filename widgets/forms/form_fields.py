"""Form fields: a label, an input or choice, and a hint or error below it."""

from collections.abc import Mapping
from dataclasses import KW_ONLY
from enum import StrEnum
from typing import ClassVar, Final

from textual import events, on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, Vertical
from textual.message import Message
from textual.suggester import SuggestFromList

from ktui.frozen import frozen
from ktui.widgets.forms.inputs import Choice, LinesInput
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import TextRun, Tone, line

LABEL_WIDTH = 22
ARROWS: Final = (
    Binding("up", "app.focus_previous", "Previous field", show=False),
    Binding("down", "app.focus_next", "Next field", show=False),
)


class FieldKind(StrEnum):
    """The type of input that a form field accepts."""

    TEXT = "text"
    INT = "int"
    CHOICE = "choice"
    LINES = "lines"
    SECRET = "secret"
    """Text that is masked on screen."""


@frozen
class FieldSpec:
    """The definition of a form field: its key, label, initial value and input type."""

    key: str
    label: str
    _: KW_ONLY
    value: str = ""
    hint: str = ""
    origin: str = ""
    """The source of the initial value, shown instead of the hint until the value is changed."""
    kind: FieldKind = FieldKind.TEXT
    required: bool = False
    choices: tuple[str, ...] = ()
    lists_choices: bool = False
    """Whether to list all choices below the field instead of a hint."""
    when: tuple[str, frozenset[str]] | None = None
    """Another field's key, and the values of that field for which this one is shown. Ignored if the form has no
    such field.
    """
    suggestions: tuple[str, ...] = ()
    """Completions for the typed text. The right arrow accepts one, or ctrl+n in a multi-line field."""
    placeholder: str = ""
    """The text that an empty single-line input shows."""
    width: int | None = None
    """The width of a short input, which has its hint beside it. Other inputs fill the row."""
    section: str = ""
    """The heading that is shown above this field."""
    is_advanced: bool = False
    """Whether the field is hidden until the user expands the advanced fields, which must come last."""


def is_field_visible(spec: FieldSpec, values: Mapping[str, str]) -> bool:
    """Return whether a field's `when` condition allows it to be shown, given the form's values."""
    return spec.when is None or values.get(spec.when[0], next(iter(spec.when[1]))) in spec.when[1]


def basic_field_error(spec: FieldSpec, value: str) -> str:
    """Return an error message if a required value is missing or an integer is invalid, or otherwise ""."""
    text = value.strip()
    if not text:
        return "is required" if spec.required else ""
    if spec.kind is FieldKind.INT and not text.removeprefix("-").isdecimal():
        return "must be a whole number"
    return ""


class FieldRow(Vertical):
    """A form row with a label, an input and a hint. An error replaces the hint."""

    DEFAULT_CSS = f"""
    FieldRow {{ height: auto; }}
    FieldRow > Horizontal {{ height: auto; }}
    FieldRow #label {{ width: {LABEL_WIDTH - 2}; }}
    FieldRow LineInput {{ width: 1fr; }}
    FieldRow #note {{ width: 1fr; height: auto; min-height: 1; margin-left: {LABEL_WIDTH}; }}
    FieldRow > Horizontal > #note {{ margin-left: 2; }}
    """

    BINDINGS: ClassVar[list[BindingType]] = [*ARROWS]
    """The arrow keys are bound here too, because the scrolling container would otherwise consume them."""

    class Changed(Message):
        """Posted when the field's value changes, or when an untouched field loses focus."""

        def __init__(self, row: FieldRow) -> None:
            super().__init__()
            self.row = row

    class Entered(Message):
        """Posted when the user presses enter in a single-line field."""

        def __init__(self, row: FieldRow) -> None:
            super().__init__()
            self.row = row

    def __init__(self, spec: FieldSpec) -> None:
        super().__init__()
        self.spec = spec
        self.touched = False
        self.field: LineInput | LinesInput | Choice
        match spec.kind:
            case FieldKind.CHOICE:
                self.field = Choice(spec.choices, spec.value)
            case FieldKind.LINES:
                self.field = LinesInput(spec.value, words=spec.suggestions)
            case FieldKind.SECRET:
                self.field = LineInput(spec.value, is_secret=True)
            case FieldKind.TEXT | FieldKind.INT:
                suggester = SuggestFromList(spec.suggestions) if spec.suggestions else None
                self.field = LineInput(spec.value, placeholder=spec.placeholder, suggester=suggester)
        if isinstance(self.field, LineInput):
            # Typing replaces the value, as in a browser. Otherwise, typing 5 after 1 would give 15.
            self.field.select_on_focus = True
        if spec.width is not None:
            self.field.styles.width = spec.width
        self._label = Note(line(spec.label + (" *" if spec.required else "")), id="label")
        self._note = LinesPanel(wrap=True, id="note")

    def compose(self) -> ComposeResult:
        parts = (self._label, Note(line(TextRun("> ", Tone.KEY))), self.field)
        if self.spec.width is None:
            yield Horizontal(*parts)
            yield self._note
        else:
            yield Horizontal(*parts, self._note)

    def on_mount(self) -> None:
        self.show_error("")

    @property
    def value(self) -> str:
        return self.field.text if isinstance(self.field, LinesInput) else self.field.value

    def show_error(self, message: str) -> None:
        """Show an error below the field, or the field's normal hint if `message` is empty."""
        if message:
            self._note.show((line(TextRun(f"! {message}", Tone.BAD)),))
        elif self.spec.lists_choices:
            runs = (
                TextRun(choice, Tone.KEY if choice == self.value else Tone.MUTED)
                for choice in self.spec.choices
            )
            self._note.show((tuple(part for run in runs for part in (TextRun(", ", Tone.MUTED), run))[1:],))
        else:
            is_default = bool(self.spec.origin) and self.value == self.spec.value
            note = self.spec.origin if is_default else self.spec.hint
            self._note.show((line(TextRun(note, Tone.MUTED)),))

    def on_descendant_blur(self, event: events.DescendantBlur) -> None:
        """Mark the field as touched when it loses focus, so that its errors are shown."""
        if not self.touched:
            self.touched = True
            self.post_message(self.Changed(self))

    @on(LineInput.Changed)
    @on(LinesInput.Changed)
    @on(Choice.Changed)
    def _handle_input_changed(self, event: Message) -> None:
        """Mark the field as touched and post `Changed`."""
        event.stop()
        self.touched = True
        self.post_message(self.Changed(self))

    @on(LineInput.Submitted)
    @on(Choice.Submitted)
    def _handle_input_submitted(self, event: Message) -> None:
        """Post `Entered` when the user presses enter."""
        event.stop()
        self.post_message(self.Entered(self))
