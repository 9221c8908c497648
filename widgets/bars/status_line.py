"""The status line widget."""

from collections.abc import Sequence

from ktui.widgets.lines.line_widget import LineWidget
from ktui.widgets.lines.segments import StatusSegment, arrange
from ktui.widgets.text.cells import Line
from ktui.widgets.text.tones import badge_css


class StatusLine(LineWidget):
    """A single-line widget that shows status segments, dropping the least important when space is short."""

    DEFAULT_CSS = badge_css("StatusLine")

    def __init__(
        self,
        segments: Sequence[StatusSegment] = (),
        *,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self._segments = tuple(segments)

    def show(self, segments: Sequence[StatusSegment]) -> None:
        """Replace the segments, repainting only if they changed."""
        if (new_segments := tuple(segments)) != self._segments:
            self._segments = new_segments
            self.repaint_changed()

    def build_line(self, width: int) -> Line:
        """Return the segments laid out in `width` cells."""
        return arrange(self._segments, width)
