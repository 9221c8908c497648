"""The base class for single-line prompts that appear only while the user is typing."""

from typing import ClassVar

from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal
from textual.widget import Widget

from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.text.cells import Line, TextRun, Tone, line


class PromptBar(Horizontal):
    """A single-line prompt and input that is hidden until opened.

    The bar takes focus when it opens and restores the previous focus when it closes. Focusing another widget
    closes it.
    """

    PROMPT: ClassVar[str] = ""
    DEFAULT_CSS = """
    PromptBar { display: none; height: 1; background: $surface; }
    PromptBar.-open { display: block; }
    PromptBar > LineInput { width: 1fr; }
    PromptBar > #note { max-width: 50%; margin-left: 1; }
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape", "cancel", "Cancel", show=False, id="prompt.cancel"),
    ]

    def __init__(self, *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self._input = self.make_input()
        self._note = self._make_note()
        self._focused_before: Widget | None = None

    def make_input(self) -> LineInput:
        """Create the input widget. Subclasses override this to customise it."""
        return LineInput()

    def _make_note(self) -> Note:
        return Note(id="note")

    def compose(self) -> ComposeResult:
        yield Note(line(TextRun(self.PROMPT, Tone.KEY)), id="prompt")
        yield self._input
        yield self._note

    @property
    def is_open(self) -> bool:
        return self.has_class("-open")

    @property
    def text(self) -> str:
        return self._input.value

    def set_note(self, note: Line) -> None:
        """Show a short note on the right, such as a match count or a syntax error."""
        self._note.show(note)

    def open(self, text: str = "") -> None:
        """Show the bar with `text` filled in, and focus its input."""
        if not self.is_open:
            self._focused_before = self.screen.focused
            self.add_class("-open")
        self._input.put(text)
        self._input.focus()

    def leave(self) -> None:
        """Close the bar because the user moved the focus elsewhere, for example by clicking."""
        self.hide()

    def on_descendant_blur(self) -> None:
        """Close the bar if the focus has moved to another widget."""
        # The input also loses focus, temporarily, while the terminal is in the background.
        if self.is_open and self.app.app_focus and self.screen.focused is not self._input:
            self.leave()

    def hide(self) -> None:
        """Hide the bar and restore the previous focus."""
        previous = self._focused_before
        self._focused_before = None
        self.remove_class("-open")
        if self._input.has_focus:
            self.screen.set_focus(previous if previous and previous.is_attached else None)
