"""A time-series chart widget with rate-limited redraws and export to text and SVG."""

import re
import time
from collections.abc import Callable, Iterator
from html import escape
from itertools import accumulate, zip_longest
from math import inf
from typing import ClassVar, Final

from rich.color import Color
from rich.style import Style
from rich.terminal_theme import SVG_EXPORT_THEME
from textual.geometry import Size
from textual.strip import Strip
from textual.timer import Timer
from textual.widget import Widget

from ktui.widgets.charts.chart_data import ChartData
from ktui.widgets.charts.chart_rendering import ChartLine, RenderedChart, render_chart
from ktui.widgets.charts.plotting import Ink
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.tables.regions import line_regions
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import text_width
from ktui.widgets.text.painting import build_strip
from ktui.widgets.text.tones import DEFAULT_EXPORT_COLOURS, SERIES_COLOURS, ToneStyles, tone_css

SERIES_CLASS: Final = "chart--series-{}"
SERIES_COUNT: Final = len(SERIES_COLOURS[""])
DEFAULT_SIZE: Final = Size(80, 24)
"""The size used to export a chart that is not on screen."""
CELL_WIDTH: Final = 8.4
LINE_HEIGHT: Final = 18
FONT_SIZE: Final = 14
BASELINE: Final = 14
MARGIN: Final = 12
_WORDS: Final = re.compile(r"[^ ]+(?: [^ ]+)*")
FONTS: Final = "'DejaVu Sans Mono', 'Fira Code', Menlo, Consolas, monospace"


def _series_css() -> str:
    """Return the CSS rules that colour each series in each kind of theme."""
    return "\n".join(
        f"Chart{theme} > .{SERIES_CLASS.format(number)} {{ color: {colour}; }}"
        for theme, colours in SERIES_COLOURS.items()
        for number, colour in enumerate(colours)
    )


class Chart(Widget):
    """A widget that plots `ChartData` as a line chart.

    New data is drawn no sooner than `pace_s` after the previous draw, and only changed lines are repainted.
    """

    ALLOW_SELECT = False
    COMPONENT_CLASSES: ClassVar[set[str]] = {SERIES_CLASS.format(number) for number in range(SERIES_COUNT)}
    DEFAULT_CSS = "\n".join(
        (
            "Chart { height: 1fr; background: $background; color: $foreground; }",
            tone_css("Chart"),
            _series_css(),
        )
    )

    def __init__(
        self,
        data: ChartData | None = None,
        *,
        glyphs: Glyphs = Glyphs.BLOCKS,
        pace_s: float = 1.0,
        id: str | None = None,
        classes: str | None = None,
    ) -> None:
        super().__init__(id=id, classes=classes)
        self._tones = ToneStyles(self)
        self._series_styles: dict[int, Style] = {}
        self._data = data
        self._glyphs = glyphs
        self._pace_s = pace_s
        self._rendered = RenderedChart(0, 0, ())
        self._strips: tuple[Strip, ...] = ()
        self._drawn_at = -inf
        self._redraw_timer: Timer | None = None

    @property
    def data(self) -> ChartData | None:
        return self._data

    def show(self, data: ChartData, *, at_once: bool = False) -> None:
        """Replace the data and schedule a redraw, unless the data is unchanged.

        `at_once` skips the rate limit, for changes that the user requested with a key.
        """
        if data == self._data:
            return
        self._data = data
        if not self.size:
            # The widget is hidden. Discard the cached chart, which would be stale at the same size.
            self._rendered = RenderedChart(0, 0, ())
            return
        if self._redraw_timer is not None and not at_once:
            return
        wait_s = self._drawn_at + self._pace_s - time.monotonic()
        if at_once or wait_s <= 0:
            self._redraw_changed()
        else:
            self._redraw_timer = self.set_timer(wait_s, self._redraw_changed)

    def export_text(self) -> str:
        """Return the displayed chart as plain text."""
        return self._plot_at_size(self.size or DEFAULT_SIZE).text()

    def export_svg(self) -> str:
        """Return the displayed chart as an SVG document in the theme's colours."""
        foreground, background = DEFAULT_EXPORT_COLOURS[self.app.current_theme.dark]
        rendered = self._plot_at_size(self.size or DEFAULT_SIZE)
        return svg_text(
            rendered,
            lambda piece_ink: _css_colour(self._ink_style(piece_ink).color, foreground),
            background=_css_colour(self.rich_style.bgcolor, background),
        )

    # Drawing

    def render_line(self, y: int) -> Strip:
        if (self._rendered.width, self._rendered.height) != self.size:
            self._draw()
        if not self._strips:
            self._strips = self._build_strips()
        return self._strips[y] if y < len(self._strips) else Strip.blank(self.size.width, self.rich_style)

    def notify_style_update(self) -> None:
        """Discard the cached styles and strips after a style change."""
        super().notify_style_update()
        self._tones.invalidate()
        self._series_styles.clear()
        self._strips = ()

    def _redraw_changed(self) -> None:
        """Redraw the chart and refresh only the lines that changed."""
        before = self._strips
        self._draw()
        pairs = zip_longest(before, self._strips)
        changed = [y for y, (old, new) in enumerate(pairs) if old is None or new is None or old != new]
        if changed:
            self.refresh(*line_regions(changed, self.size.width))

    def _draw(self) -> None:
        """Render the current data into the cached strips, cancelling any scheduled redraw."""
        if self._redraw_timer is not None:
            self._redraw_timer.stop()
            self._redraw_timer = None
        self._rendered = self._plot_at_size(self.size)
        self._strips = self._build_strips()
        if self._data is not None:
            self._drawn_at = time.monotonic()

    def _plot_at_size(self, size: Size) -> RenderedChart:
        """Render the current data at the given size, or return an empty chart if there is no data."""
        if self._data is None:
            return RenderedChart(size.width, size.height, ())
        return render_chart(self._data, size.width, size.height, glyphs=self._glyphs)

    def _build_strips(self) -> tuple[Strip, ...]:
        """Convert each line of the rendered chart to a strip."""
        return tuple(self._build_strip(line) for line in self._rendered.lines)

    def _build_strip(self, line: ChartLine) -> Strip:
        """Convert a chart line to a styled strip, padded to the chart's width."""
        missing = self._rendered.width - sum(text_width(text) for text, _ in line)
        pieces = [(text, self._ink_style(ink)) for text, ink in line]
        return build_strip([*pieces, (" " * missing, self._ink_style(Tone.MUTED))], self._rendered.width)

    def _ink_style(self, ink: Ink) -> Style:
        """Return the style of a tone or a series number."""
        if isinstance(ink, Tone):
            return self._tones[ink]
        number = ink % SERIES_COUNT
        style = self._series_styles.get(number)
        if style is None:
            style = self.get_component_rich_style(SERIES_CLASS.format(number))
            self._series_styles[number] = style
        return style


def _css_colour(colour: Color | None, fallback: str) -> str:
    """Return a colour as a CSS hex string, or `fallback` if it is unset or the terminal's default."""
    return fallback if colour is None or colour.is_default else colour.get_truecolor(SVG_EXPORT_THEME).hex


# SVG export
def svg_text(rendered: RenderedChart, colour: Callable[[Ink], str], *, background: str) -> str:
    """Return a rendered chart as a self-contained SVG document.

    `colour` maps each ink to a CSS colour.
    """
    width = rendered.width * CELL_WIDTH + 2 * MARGIN
    height = len(rendered.lines) * LINE_HEIGHT + 2 * MARGIN
    texts = "\n".join(_svg_text_elements(rendered, colour))
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:g} {height:g}"'
        f' width="{width:g}" height="{height:g}">\n'
        f'<rect width="100%" height="100%" fill="{background}"/>\n'
        f'<g font-family="{FONTS}" font-size="{FONT_SIZE}">\n{texts}\n</g>\n</svg>\n'
    )


def _svg_text_elements(chart: RenderedChart, colour: Callable[[Ink], str]) -> Iterator[str]:
    """Yield an SVG `<text>` element for each group of adjacent words in the chart.

    Every character is positioned explicitly, so columns line up in any font.
    """
    for row, line in enumerate(chart.lines):
        column = 0
        for text, ink in line:
            for phrase in _WORDS.finditer(text):
                positions = _x_positions(phrase[0], column + text_width(text[: phrase.start()]))
                y = MARGIN + row * LINE_HEIGHT + BASELINE
                weight = ' font-weight="bold"' if ink is Tone.TITLE else ""
                yield f'<text x="{positions}" y="{y:g}" fill="{colour(ink)}"{weight}>{escape(phrase[0])}</text>'
            column += text_width(text)


def _x_positions(text: str, column: int) -> str:
    """Return the SVG x coordinates of the characters of a text that starts at `column`."""
    columns = accumulate((text_width(character) for character in text[:-1]), initial=column)
    return " ".join(f"{MARGIN + cell * CELL_WIDTH:g}" for cell in columns)
