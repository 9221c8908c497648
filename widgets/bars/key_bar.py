"""A line of key hints for the current screen."""

from collections.abc import Sequence

from textual.binding import Binding
from textual.events import Click

from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, text_width

GAP = 2


def arrange(keys: Sequence[tuple[str, str]], width: int) -> Line:
    """Lay out (key, label) hints on one line, dropping the trailing hints that do not fit."""
    runs: list[TextRun] = []
    for key, label in keys:
        entry = (TextRun(key, Tone.KEY), TextRun(f" {label}", Tone.MUTED))
        longer = [*runs, *((TextRun(" " * GAP),) if runs else ()), *entry]
        if cell_width(tuple(longer)) > width:
            break
        runs = longer
    return tuple(runs)


def _textual_key_name(displayed: str) -> str:
    """Convert a displayed key such as `^d` or `esc` to Textual's name for it."""
    if len(displayed) == 1 and displayed != ",":
        return next(iter(Binding.make_bindings([Binding(displayed, "")]))).key
    return {"esc": "escape", ",": "comma"}.get(displayed, displayed.replace("^", "ctrl+"))


class KeyBar(LineWidget):
    """A single-line widget that shows clickable key hints."""

    def __init__(
        self,
        keys: Sequence[tuple[str, str]] = (),
        *,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self._keys = tuple(keys)

    def show(self, keys: Sequence[tuple[str, str]]) -> None:
        """Replace the (key, label) hints."""
        self._keys = tuple(keys)
        self.repaint_changed()

    def on_click(self, event: Click) -> None:
        """Simulate a press of the key whose hint was clicked."""
        end = 0
        for key, label in self._keys:
            start = end
            end = end + text_width(f"{key} {label}") + GAP
            if start <= event.x < end - GAP <= self.size.width:
                self.app.simulate_key(_textual_key_name(key))

    def build_line(self, width: int) -> Line:
        """Return the key hints that fit in `width` cells."""
        return arrange(self._keys, width)
