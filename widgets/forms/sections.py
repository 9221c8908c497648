"""The lines that structure a form: section headings, and the toggle for its advanced fields."""

from collections.abc import Sequence
from typing import ClassVar

from rich.style import Style
from textual.binding import Binding, BindingType
from textual.message import Message
from textual.strip import Strip

from ktui.widgets.forms.form_fields import ARROWS, FieldRow
from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import text_width

_OPEN = "▾"
_CLOSED = "▸"
_LABEL = "Advanced"


class SectionHeading(LineWidget):
    """A title followed by a rule, which starts a group of fields."""

    DEFAULT_CSS = "SectionHeading { margin-top: 1; }"

    def __init__(self, title: str) -> None:
        super().__init__()
        self._title = title

    def build_line(self, width: int) -> Line:
        rule = "─" * max(0, width - text_width(self._title) - 1)
        return line(TextRun(self._title, Tone.TITLE), " ", TextRun(rule, Tone.RULE))


class AdvancedToggle(LineWidget, can_focus=True):
    """A line that shows or hides a form's advanced fields. Hidden fields keep their values."""

    DEFAULT_CSS = "AdvancedToggle { margin-top: 1; }"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("enter,space", "switch", "Expand or collapse", show=False),
        *ARROWS,
    ]

    class Toggled(Message):
        """Posted when the user expands or collapses the advanced fields."""

    def __init__(self) -> None:
        super().__init__()
        self.is_expanded = False
        self._summary = ""

    def describe(self, rows: Sequence[FieldRow]) -> None:
        """Name the advanced fields next to the label, and mark those that have a value."""
        self._summary = ", ".join(
            row.spec.label.lower() + (" (set)" if row.value.strip() else "") for row in rows
        )
        self.repaint_changed()

    def build_line(self, width: int) -> Line:
        symbol, summary = (_OPEN, "") if self.is_expanded else (_CLOSED, self._summary)
        return line(
            TextRun(f"{symbol} ", Tone.KEY), TextRun(_LABEL, Tone.TITLE), TextRun(f"  {summary}", Tone.MUTED)
        )

    def render_line(self, y: int) -> Strip:
        strip = super().render_line(y)
        if not self.has_focus:
            return strip
        end = text_width(f"{_OPEN} {_LABEL}")
        return Strip.join((strip.crop(0, end).apply_style(Style(reverse=True)), strip.crop(end)))

    def on_click(self) -> None:
        self.action_switch()

    def action_switch(self) -> None:
        """Expand or collapse the advanced fields."""
        self.is_expanded = not self.is_expanded
        self.post_message(self.Toggled())
