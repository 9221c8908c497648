"""Single-line widgets that repaint only when their appearance changes."""

from textual.geometry import Region, Size
from textual.strip import Strip
from textual.widget import Widget

from ktui.widgets.text.cells import Line
from ktui.widgets.text.fitting import cell_width
from ktui.widgets.text.painting import line_strip
from ktui.widgets.text.tones import ToneStyles, tone_css


class LineWidget(Widget):
    """The base class for widgets that lay out their content on one line."""

    ALLOW_SELECT = False
    DEFAULT_CSS = "LineWidget { height: 1; background: $background; color: $foreground; }\n" + tone_css(
        "LineWidget"
    )

    def __init__(self, *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self._tones = ToneStyles(self)
        self._last_strip: Strip | None = None

    def build_line(self, width: int) -> Line:
        """Return the widget's content laid out for `width` cells. Subclasses must implement this."""
        raise NotImplementedError

    def repaint_changed(self) -> None:
        """Refresh the widget if it would look different from when it was last drawn."""
        if self._last_strip is None or self._build_strip() != self._last_strip:
            self.refresh(Region(0, 0, self.size.width, 1))

    def render_line(self, y: int) -> Strip:
        if y:
            return Strip.blank(self.size.width, self.rich_style)
        self._last_strip = self._build_strip()
        return self._last_strip

    def notify_style_update(self) -> None:
        """Discard the cached tone styles after a style change."""
        super().notify_style_update()
        self._tones.invalidate()

    def _build_strip(self) -> Strip:
        """Return the widget's line as a strip of its current width."""
        width = self.size.width
        return line_strip(self.build_line(width), width, self._tones)


class Note(LineWidget):
    """A single-line label that is as wide as its content."""

    DEFAULT_CSS = "Note { width: auto; background: transparent; }"

    def __init__(self, content: Line = (), *, id: str | None = None, classes: str | None = None) -> None:
        super().__init__(id=id, classes=classes)
        self._content = content

    def show(self, content: Line) -> None:
        """Replace the content, updating the layout if its width changed."""
        if content != self._content:
            width_changed = cell_width(content) != cell_width(self._content)
            self._content = content
            self.refresh(layout=width_changed)

    def build_line(self, width: int) -> Line:
        """Return the content unchanged, whatever the width."""
        return self._content

    def get_content_width(self, container: Size, viewport: Size) -> int:
        return cell_width(self._content)
