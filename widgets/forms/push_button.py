"""A single-line button."""

from typing import ClassVar

from rich.style import Style
from textual.binding import Binding, BindingType
from textual.geometry import Size
from textual.message import Message
from textual.strip import Strip

from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import cell_width


class PushButton(LineWidget, can_focus=True):
    """A single-line button that is reversed when focused and shows a reason when disabled."""

    DEFAULT_CSS = "PushButton { width: auto; background: transparent; margin-right: 2; }"
    BINDINGS: ClassVar[list[BindingType]] = [Binding("enter,space", "press", "Press", show=False)]

    class Pressed(Message):
        """Posted when the button is pressed."""

        def __init__(self, button: PushButton) -> None:
            super().__init__()
            self.button = button

        @property
        def control(self) -> PushButton:
            return self.button

    def __init__(self, label: str, *, tone: Tone = Tone.NORMAL, id: str | None = None) -> None:
        super().__init__(id=id)
        self._label = label
        self._tone = tone
        self._blocked_reason = ""

    @property
    def label(self) -> str:
        return self._label

    def set_label(self, label: str) -> None:
        if label != self._label:
            self._label = label
            self.refresh(layout=True)

    def block(self, because: str) -> None:
        """Disable the button and show `because` as the reason."""
        if because != self._blocked_reason:
            self._blocked_reason = because
            self.disabled = True
            self.refresh(layout=True)

    def unblock(self) -> None:
        """Enable the button again after `block`."""
        if self._blocked_reason:
            self._blocked_reason = ""
            self.disabled = False
            self.refresh(layout=True)

    def build_line(self, width: int) -> Line:
        """Return the label in brackets, or muted with the reason if the button is blocked."""
        if self._blocked_reason:
            return line(TextRun(f"  {self._label} ({self._blocked_reason})  ", Tone.MUTED))
        return line(TextRun(f"[ {self._label} ]", self._tone))

    def render_line(self, y: int) -> Strip:
        strip = super().render_line(y)
        return strip.apply_style(Style(reverse=True)) if self.has_focus else strip

    def get_content_width(self, container: Size, viewport: Size) -> int:
        return cell_width(self.build_line(0))

    def on_click(self) -> None:
        self.action_press()

    def action_press(self) -> None:
        """Post `Pressed` unless the button is disabled."""
        if not self._blocked_reason and not self.disabled:
            self.post_message(self.Pressed(self))
