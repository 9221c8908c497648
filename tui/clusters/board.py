"""The widget that displays the cluster list."""

from collections.abc import Sequence

from textual import events
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from ktui.tui.clusters.page import PageLine
from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import SELECTED_MARK, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit_line
from ktui.widgets.text.painting import build_strip
from ktui.widgets.text.tones import ToneStyles, tone_css


class ClusterBoard(Widget):
    """A widget that displays the lines of the cluster list, and repaints only those that change."""

    ALLOW_SELECT = False
    DEFAULT_CSS = "ClusterBoard { height: 1fr; background: $background; color: $foreground; }\n" + tone_css(
        "ClusterBoard"
    )

    class Resized(Message):
        """A message that the page must be rebuilt for a new size."""

    class Clicked(Message):
        """A message that a cluster's row was clicked or double-clicked."""

        def __init__(self, cluster: str, *, is_double: bool) -> None:
            super().__init__()
            self.cluster = cluster
            self.is_double = is_double

    def __init__(self) -> None:
        super().__init__()
        self._tones = ToneStyles(self)
        self._page: Sequence[PageLine] = ()
        self._lines: list[tuple[Line, bool]] = []
        """The displayed lines, each with whether it is selected."""

    def show(self, page: Sequence[PageLine], selected: str | None) -> None:
        """Display a page with the `selected` cluster highlighted, and repaint the changed lines."""
        before = self._lines
        self._page = page
        self._lines = [(line, cluster is not None and cluster == selected) for line, cluster in page]
        rows = range(max(len(before), len(page)))
        if changed := [y for y in rows if before[y : y + 1] != self._lines[y : y + 1]]:
            self.refresh(*line_regions(changed, self.size.width))

    def render_line(self, y: int) -> Strip:
        line, is_selected = self._lines[y] if y < len(self._lines) else ((), False)
        style = self._tones.selected if is_selected else self._tones.__getitem__
        if is_selected:
            line = (TextRun(SELECTED_MARK, Tone.MARK), *line[1:])
        return build_strip(
            ((run.text, style(run.tone)) for run in fit_line(line, self.size.width)), self.size.width
        )

    def notify_style_update(self) -> None:
        """Drop the cached tone styles when the theme changes."""
        super().notify_style_update()
        self._tones.invalidate()

    def on_resize(self) -> None:
        self.post_message(self.Resized())

    def on_click(self, event: events.Click) -> None:
        if event.y < len(self._page) and (cluster := self._page[event.y].cluster) is not None:
            self.post_message(self.Clicked(cluster, is_double=event.chain == 2))
