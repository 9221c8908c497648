"""A scrollable panel of preformatted lines."""

from collections.abc import Sequence
from typing import ClassVar

from textual.binding import Binding, BindingType
from textual.geometry import Size
from textual.scroll_view import ScrollView
from textual.strip import Strip

from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import Line, TextRun
from ktui.widgets.text.fitting import cell_width, wrap_line
from ktui.widgets.text.names_in_text import shorten_names
from ktui.widgets.text.painting import line_strip
from ktui.widgets.text.tones import ToneStyles, tone_css


def _trim_rule(line: Line, width: int) -> Line:
    """Shorten a heading's closing rule to `width`, so that it does not end in an ellipsis beside a scrollbar."""
    if not line or line[-1].text.strip("─") or (excess := cell_width(line) - width) <= 0:
        return line
    return (*line[:-1], TextRun(line[-1].text[:-excess], line[-1].tone))


class LinesPanel(ScrollView, can_focus=False, inherit_bindings=False):
    """A scrollable panel of styled lines that repaints only the lines that changed.

    With `wrap`, long lines are wrapped instead of truncated.
    """

    ALLOW_SELECT = False
    DEFAULT_CSS = (
        "LinesPanel { height: 1fr; background: $background; color: $foreground; overflow: hidden auto;"
        " scrollbar-size-vertical: 1; }\n" + tone_css("LinesPanel")
    )
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up,k", "scroll_by(-1)", "Up", show=False, id="lines.up"),
        Binding("down,j", "scroll_by(1)", "Down", show=False, id="lines.down"),
        Binding("pageup", "scroll_page(-1)", "Page up", show=False, id="lines.page_up"),
        Binding("pagedown", "scroll_page(1)", "Page down", show=False, id="lines.page_down"),
        Binding("home,g", "scroll_start", "Start", show=False, id="lines.first"),
        Binding("end,G", "scroll_finish", "End", show=False, id="lines.last"),
    ]

    def __init__(
        self,
        lines: Sequence[Line] = (),
        *,
        focusable: bool = False,
        wrap: bool = False,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self.can_focus = focusable
        self._tones = ToneStyles(self)
        self._lines = tuple(lines)
        self._wrap = wrap
        self._shown: tuple[Line, ...] = self._lines
        self._shown_width = -1
        self._painted: dict[int, tuple[Line, Strip]] = {}

    @property
    def lines(self) -> tuple[Line, ...]:
        return self._lines

    def show(self, lines: Sequence[Line]) -> None:
        """Replace the lines. A panel whose height is `auto` resizes to fit them."""
        self._lines = tuple(lines)
        count = len(self._shown)
        self._reflow(self._content_size.width)
        may_rewrap = self._wrap and bool(self._lines) and not self._content_size.width
        if (len(self._shown) != count or may_rewrap) and self.styles.is_auto_height:
            # Textual would reuse a height that it measured while an earlier layout was still pending.
            self._box_model_cache.clear()
            self.refresh(layout=True)
        self._repaint_changed()

    def on_mount(self) -> None:
        self._reflow(self._content_size.width)

    def on_resize(self) -> None:
        """Rewrap and repaint the lines.

        This also runs when a hidden panel reappears, and draws the lines that were set while it had no size.
        """
        self._reflow(self._content_size.width)
        self._repaint_changed()

    @property
    def _content_size(self) -> Size:
        """Return the size of the visible content area, excluding scrollbars."""
        return self.scrollable_content_region.size

    def _reflow(self, width: int) -> None:
        """Wrap the lines to `width` if wrapping is enabled, and update the scrollable height."""
        if width != self._shown_width:
            self._shown_width = width
            self._painted.clear()
        if self._wrap:
            self._shown = tuple(piece for content in self._lines for piece in wrap_line(content, width))
        else:
            self._shown = self._lines
        if self.virtual_size.height != len(self._shown):
            self.virtual_size = Size(0, len(self._shown))

    def get_content_height(self, container: Size, viewport: Size, width: int) -> int:
        """Return the number of screen lines that the content needs at `width`."""
        if self._wrap:
            return sum(len(wrap_line(content, width)) for content in self._lines)
        return len(self._lines)

    def watch_scroll_y(self, old_value: float, new_value: float) -> None:
        """Move the scrollbar and repaint only the lines that scrolling changed."""
        if self.show_vertical_scrollbar:
            self.vertical_scrollbar.position = new_value
        if round(old_value) != round(new_value):
            self._repaint_changed()

    def notify_style_update(self) -> None:
        """Discard the cached styles and strips after a style change."""
        super().notify_style_update()
        self._tones.invalidate()
        self._painted.clear()

    def render_line(self, y: int) -> Strip:
        width = self._content_size.width
        if width != self._shown_width and self._wrap:
            return line_strip(self._line_at(y), width, self._tones)
        if width != self._shown_width:
            self._reflow(width)
        return self._paint(y, width)

    def _repaint_changed(self) -> None:
        """Refresh the visible lines that differ from their cached strips."""
        width, height = self._content_size
        changed: list[int] = []
        for y in range(height):
            old = self._painted.get(y)
            strip = self._paint(y, width)
            if old is None or old[1] != strip:
                changed.append(y)
        if changed:
            self.refresh(*line_regions(changed, width))

    def _paint(self, y: int, width: int) -> Strip:
        """Return the strip for screen line `y`, reusing the cached strip if its text is unchanged."""
        content = self._line_at(y)
        old = self._painted.get(y)
        if old and old[0] == content:
            return old[1]
        is_sentence = any(" " in run.text for run in content)
        line = _trim_rule(content, width)
        strip = line_strip(shorten_names(line, width) if is_sentence else line, width, self._tones)
        self._painted[y] = (content, strip)
        return strip

    def _line_at(self, y: int) -> Line:
        """Return the content at screen line `y`, or an empty line past the end."""
        index = self.scroll_offset.y + y
        return self._shown[index] if index < len(self._shown) else ()

    def action_scroll_by(self, lines: int) -> None:
        self.scroll_to(y=self.scroll_offset.y + lines, animate=False)

    def action_scroll_page(self, pages: int) -> None:
        self.action_scroll_by(pages * max(1, self._content_size.height - 1))

    def action_scroll_start(self) -> None:
        """Scroll to the first line."""
        self.scroll_to(y=0, animate=False)

    def action_scroll_finish(self) -> None:
        """Scroll to the last line."""
        self.scroll_to(y=self.max_scroll_y, animate=False)
