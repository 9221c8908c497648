"""Render a line chart as coloured text: title, legend, event markers, curves and axes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.frozen import frozen
from ktui.widgets.charts.chart_axes import time_range_labels
from ktui.widgets.charts.chart_canvas import render_plot_area, series_letter
from ktui.widgets.charts.chart_data import ChartData
from ktui.widgets.charts.plotting import InkPiece, PlottingUnavailableError
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Align, Tone
from ktui.widgets.text.fitting import cut, fit, text_width

MIN_WIDTH: Final = 32
MIN_HEIGHT: Final = 8
ROWS_PER_LEGEND_LINE: Final = 8
SENTENCE_LINES: Final = 2
ITEM_SPACING: Final = 2
EARLIER_COLUMNS: Final = 3
LEGEND_SYMBOLS: Final = {Glyphs.BLOCKS: "━", Glyphs.ASCII: "*"}
NO_SAMPLE_TEXT: Final = "no sample"
_TO_ASCII: Final = str.maketrans("┤│┼└┬┴┘┐┌├─…━┊→", "||++++++++-~*:>")

ChartLine = tuple[InkPiece, ...]


@frozen
class RenderedChart:
    """A chart rendered as at most `height` lines of coloured text, none wider than `width`."""

    width: int
    height: int
    lines: tuple[ChartLine, ...]

    def text(self) -> str:
        """Return the chart as plain text without trailing spaces."""
        return "".join("".join(text for text, _ in line).rstrip() + "\n" for line in self.lines)


def render_chart(
    data: ChartData, width: int, height: int, *, glyphs: Glyphs = Glyphs.BLOCKS
) -> RenderedChart:
    """Render a chart at the given size, or a message that explains why it cannot be drawn."""
    lines = _chart_lines(data, width, height, glyphs)[: max(0, height)]
    if glyphs is Glyphs.ASCII:
        lines = tuple(tuple((text.translate(_TO_ASCII), ink) for text, ink in line) for line in lines)
    return RenderedChart(width, height, lines)


def _chart_lines(data: ChartData, width: int, height: int, glyphs: Glyphs) -> tuple[ChartLine, ...]:
    """Return the title, legend and plot lines, or a message if the chart cannot be drawn."""
    if width < MIN_WIDTH or height < MIN_HEIGHT:
        return _message_lines(
            data, f"The chart needs at least {MIN_WIDTH}x{MIN_HEIGHT} cells.", width, height
        )
    span = data.span()
    if span is None:
        return _message_lines(data, data.empty_text, width, height)
    start, end = span
    # The axis starts up to one column before the span, and the curve enters from earlier still.
    earlier = start - (end - start) * EARLIER_COLUMNS / width
    shown = [list(series.stretches(earlier, end)) for series in data.series]
    if not any(shown):
        return _message_lines(data, data.empty_text, width, height)
    head = [
        _title_line(data, span, width),
        *_legend_lines(data, width, max(1, height // ROWS_PER_LEGEND_LINE), glyphs),
    ]
    try:
        plot_lines = render_plot_area(data, shown, span, (width, height - len(head)), glyphs)
    except PlottingUnavailableError as error:
        return _message_lines(data, f"Cannot load the chart library: {error}", width, height)
    return (*head, *map(tuple, plot_lines))


def _message_lines(data: ChartData, message: str, width: int, height: int) -> tuple[ChartLine, ...]:
    """Return the lines that show a message instead of the chart, under the title if there is space."""
    title: ChartLine = ((cut(data.title, width), Tone.TITLE),)
    message_line: ChartLine = ((cut(message, width), Tone.MUTED),)
    return (title, (), message_line) if height > SENTENCE_LINES else (message_line,)


def _title_line(data: ChartData, span: tuple[float, float], width: int) -> ChartLine:
    """Return the title line, with the longest time range label that fits on the right."""
    title = f"{data.title}  {data.note}" if data.note else data.title
    labels = time_range_labels(*span, data.zone)
    times = next(
        (label for label in labels if text_width(title) + ITEM_SPACING + text_width(label) <= width),
        labels[-1],
    )
    title = cut(title, width - text_width(times) - ITEM_SPACING)
    return (title, Tone.TITLE), (fit(times, width - text_width(title), Align.RIGHT), Tone.MUTED)


def _legend_lines(data: ChartData, width: int, max_lines: int, glyphs: Glyphs) -> list[ChartLine]:
    """Return the legend: the unit, then each series with its latest value.

    Series that do not fit in `max_lines` are summarised as "+N more".
    """
    count = len(data.series)
    unit: list[InkPiece] = [(data.unit, Tone.MUTED)] if data.unit else []
    entries = [_legend_entry(data, number, glyphs) for number in range(count)]
    for listed in range(count, 0, -1):
        more: list[InkPiece] = [(f"+{count - listed} more", Tone.MUTED)] if listed < count else []
        lines = _wrap_pieces([*unit, *entries[:listed], *more], width)
        if len(lines) <= max_lines:
            return lines
    return _wrap_pieces([*unit, *entries[:1]], width)[:max_lines]


def _legend_entry(data: ChartData, number: int, glyphs: Glyphs) -> InkPiece:
    """Return the legend text (symbol, name and latest value) and the ink of series `number`."""
    series = data.series[number]
    newest = NO_SAMPLE_TEXT if series.newest is None else data.number(series.newest)
    symbol = series_letter(number, len(data.series)) or LEGEND_SYMBOLS[glyphs]
    return f"{symbol} {series.name} {newest}", number


def _wrap_pieces(pieces: Sequence[InkPiece], width: int) -> list[ChartLine]:
    """Arrange pieces of text side by side, starting a new line when `width` is full."""
    lines: list[ChartLine] = []
    remaining = 0
    for text, ink in pieces:
        shown = cut(text, width)
        size = text_width(shown)
        if lines and size + ITEM_SPACING <= remaining:
            lines[-1] = (*lines[-1], (" " * ITEM_SPACING, Tone.MUTED), (shown, ink))
            remaining -= size + ITEM_SPACING
        else:
            lines.append(((shown, ink),))
            remaining = width - size
    return lines
