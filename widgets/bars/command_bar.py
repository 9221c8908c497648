"""The command line, with completion and history."""

from collections.abc import Callable, Iterable
from typing import ClassVar

from textual import on
from textual.binding import Binding, BindingType
from textual.message import Message

from ktui.widgets.bars.prompt_bar import PromptBar
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import cell_width, text_width

MAX_HISTORY_LENGTH = 100
MAX_LISTED_COMPLETIONS = 8

type Suggest = Callable[[str], list[str]]


class _Completions(Note):
    """A right-aligned note of a fixed width, so that typing needs no new layout."""

    DEFAULT_CSS = "_Completions { width: 50%; }"

    def show(self, content: Line) -> None:
        self._content = content
        self.repaint_changed()

    def build_line(self, width: int) -> Line:
        return (TextRun(" " * (width - cell_width(self._content))), *self._content)


class CommandBar(PromptBar):
    """A prompt for entering commands, with tab completion and history.

    `suggest` returns the full command lines that complete the typed text. It is also called for empty text.
    """

    PROMPT: ClassVar[str] = ":"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("tab", "complete(1)", "Complete", show=False, priority=True, id="command.complete"),
        Binding(
            "shift+tab",
            "complete(-1)",
            "Previous completion",
            show=False,
            priority=True,
            id="command.complete_back",
        ),
        Binding("up", "recall(-1)", "Previous command", show=False, id="command.earlier"),
        Binding("down", "recall(1)", "Next command", show=False, id="command.later"),
    ]

    class BarMessage(Message):
        """The base class of messages posted by a `CommandBar`."""

        def __init__(self, bar: CommandBar) -> None:
            super().__init__()
            self.bar = bar

        @property
        def control(self) -> CommandBar:
            return self.bar

    class CommandEntered(BarMessage):
        """Posted when the user submits a non-empty command."""

        def __init__(self, bar: CommandBar, text: str) -> None:
            super().__init__(bar)
            self.text = text

    class CommandEdited(BarMessage):
        """Posted when the user changes the text."""

    class CommandClosed(BarMessage):
        """Posted when the bar closes, whether or not a command was entered."""

    def __init__(self, suggest: Suggest, *, id: str | None = None, classes: str | None = None) -> None:
        self._suggest = suggest
        super().__init__(id=id, classes=classes)
        self._history: list[str] = []
        self._history_index = 0
        self._draft = ""
        self._completions: list[str] = []
        self._completion_index = -1

    def _make_note(self) -> Note:
        return _Completions(id="note")

    def open(self, text: str = "") -> None:
        """Show the bar with `text` filled in, and list its completions."""
        super().open(text)
        self._history_index = len(self._history)
        self._draft = text
        self._update_completions(text)

    def close(self) -> None:
        """Hide the bar and post `CommandClosed`, unless the bar is already closed."""
        if self.is_open:
            self.hide()
            self.post_message(self.CommandClosed(self))

    def leave(self) -> None:
        """Close the bar without running a command when it loses focus."""
        self.close()

    def action_cancel(self) -> None:
        self.close()

    def action_complete(self, step: int) -> None:
        """Fill in the next completion, or the previous one if `step` is negative."""
        if not self._completions:
            return
        start = -1 if step > 0 else 0
        index = start if self._completion_index < 0 else self._completion_index
        self._completion_index = (index + step) % len(self._completions)
        self._input.put(self._completions[self._completion_index])
        self._make_room_for_text()

    def action_recall(self, step: int) -> None:
        """Move `step` entries through the command history, preserving the unsubmitted text."""
        index = self._history_index + step
        if not 0 <= index <= len(self._history):
            return
        if self._history_index == len(self._history):
            self._draft = self.text
        self._history_index = index
        self._input.put(self._history[index] if index < len(self._history) else self._draft)
        self._update_completions(self.text)

    def _update_completions(self, text: str) -> None:
        """Compute the completions of `text` and list the first few beside the input."""
        self._completions = self._suggest(text)
        self._completion_index = -1
        # A suggester would compute the completions again, in a worker, and cost a second frame.
        self._input._suggestion = next(  # noqa: SLF001
            (each for each in self._completions if text and each.startswith(text)), ""
        )
        shown = self._completions[:MAX_LISTED_COMPLETIONS]
        more = " …" if len(self._completions) > len(shown) else ""
        self.set_note(line(TextRun("  ".join(shown) + more, Tone.MUTED)) if shown else ())
        self._make_room_for_text()

    def _make_room_for_text(self) -> None:
        """Hide the list of completions once the text and its cursor need more than their half of the bar."""
        self._note.display = text_width(self.PROMPT + self.text) + 2 <= self.screen.size.width // 2

    def prepend_history(self, commands: Iterable[str]) -> None:
        """Insert commands, oldest first, before those that were entered here."""
        earlier = [command for command in commands if command not in self._history]
        self._history[:0] = earlier
        self._history_index += len(earlier)

    def _add_to_history(self, command: str) -> None:
        """Append a command to the history, dropping any duplicate and the oldest entries."""
        if command in self._history:
            self._history.remove(command)
        self._history.append(command)
        del self._history[:-MAX_HISTORY_LENGTH]

    @on(LineInput.Changed)
    def _handle_input_changed(self, event: LineInput.Changed) -> None:
        """Update the completions as the user types."""
        event.stop()
        if self.is_open:
            self._update_completions(event.value)
            self.post_message(self.CommandEdited(self))

    @on(LineInput.Submitted)
    def _handle_input_submitted(self, event: LineInput.Submitted) -> None:
        """Close the bar and post `CommandEntered` unless the command is empty."""
        event.stop()
        command = event.value.strip()
        self.close()
        if command:
            self._add_to_history(command)
            self.post_message(self.CommandEntered(self, command))
