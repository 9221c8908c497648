"""The prompt for entering a filter."""

from collections.abc import Callable, Sequence
from typing import ClassVar

from textual import on
from textual.actions import SkipAction
from textual.binding import Binding, BindingType
from textual.message import Message

from ktui.widgets.bars.prompt_bar import PromptBar
from ktui.widgets.forms.line_input import LineInput


class FilterBar(PromptBar):
    """A filter prompt that reports every edit. Enter keeps the filter and escape discards it."""

    PROMPT: ClassVar[str] = "/"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up", "recall", "Edit the filter", show=False),
        Binding("tab", "complete", "Complete", show=False, priority=True),
    ]
    _opened_with = ""
    _cycled: Sequence[tuple[str, str]] = ()
    """The completions that tab cycles through. The one that it has filled in is last."""

    class BarMessage(Message):
        """The base class of messages posted by a `FilterBar`."""

        def __init__(self, bar: FilterBar) -> None:
            super().__init__()
            self.bar = bar

        @property
        def control(self) -> FilterBar:
            return self.bar

    class FilterChanged(BarMessage):
        """Posted whenever the filter text changes."""

        def __init__(self, bar: FilterBar, text: str) -> None:
            super().__init__(bar)
            self.text = text

    class FilterClosed(BarMessage):
        """Posted when the bar closes. `kept` is False if the user discarded the filter."""

        def __init__(self, bar: FilterBar, *, kept: bool) -> None:
            super().__init__(bar)
            self.kept = kept

    def __init__(
        self,
        *,
        accepts: Callable[[str], bool] | None = None,
        complete: Callable[[str], Sequence[tuple[str, str]]] | None = None,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self._accepts = accepts
        """A check of the submitted text. The bar stays open if it fails."""
        self._complete = complete
        """Returns the words that can end a text, each with the completed text."""

    def open(self, text: str = "") -> None:
        """Show the bar with the previous filter selected, so that typing replaces it."""
        super().open(text)
        self._opened_with = text
        self._cycled = ()
        self._input.select_all()

    def _action_recall(self) -> None:
        """Restore the previous filter with the cursor at its end, as a shell recalls a command."""
        if self._opened_with:
            self._input.put(self._opened_with)
            self.post_message(self.FilterChanged(self, self._opened_with))

    @property
    def completions(self) -> Sequence[tuple[str, str]]:
        """Return the completions, beginning with the one that tab fills in next."""
        if self._cycled and self._cycled[-1][1] == self.text:
            return self._cycled
        found = () if self._complete is None else self._complete(self.text)
        return [(word, text) for word, text in found if text != self.text]

    def _action_complete(self) -> None:
        if not (completions := self.completions):
            raise SkipAction
        self._cycled = (*completions[1:], completions[0])
        self._input.put(completions[0][1])
        self.post_message(self.FilterChanged(self, self.text))

    def close(self, *, kept: bool) -> None:
        """Hide the bar and post `FilterClosed`, unless the bar is already closed."""
        if self.is_open:
            self.hide()
            self.post_message(self.FilterClosed(self, kept=kept))

    def leave(self) -> None:
        """Close the bar and keep the filter when the bar loses focus."""
        self.close(kept=True)

    def action_cancel(self) -> None:
        """Close the bar and discard the filter."""
        self.close(kept=False)

    @on(LineInput.Changed)
    def _handle_input_changed(self, event: LineInput.Changed) -> None:
        """Post `FilterChanged` with the new text."""
        event.stop()
        if self.is_open:
            self.post_message(self.FilterChanged(self, event.value))

    @on(LineInput.Submitted)
    def _handle_input_submitted(self, event: LineInput.Submitted) -> None:
        """Close the bar and keep the filter, unless the filter is rejected."""
        event.stop()
        if self._accepts is None or self._accepts(self.text):
            self.close(kept=True)
