"""Render a line chart as coloured text: title, legend, event markers, curves and axes."""

from collections.abc import Iterator, Mapping, Sequence
from math import ceil, floor
from operator import itemgetter
from string import ascii_lowercase
from typing import Final

from ktui.frozen import frozen
from ktui.lower_bound import LowerBound
from ktui.widgets.charts.chart_axes import (
    AxisTick,
    time_range_labels,
    time_ticks,
    value_axis_labels,
    value_axis_ticks,
)
from ktui.widgets.charts.chart_data import ChartData, Polyline
from ktui.widgets.charts.marks import (
    MARK,
    EventLabels,
    EventMarker,
    markers_between,
    overlay_markers,
    place_labels,
)
from ktui.widgets.charts.plotting import AxesFrame, Curve, InkPiece, PlottingUnavailableError, plot
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Align, Tone
from ktui.widgets.text.distinct_names import cut_distinct
from ktui.widgets.text.fitting import cut, fit, text_width
from ktui.widgets.text.names_in_text import fit_text

AXIS_LINES: Final = 2
CELLS_PER_LETTER: Final = 18
"""The interval at which a curve repeats its letter, so that a letter is always nearby."""
ROWS_PER_MARK: Final = 4
CELLS_PER_TIME: Final = 12
MAX_EVENT_LABEL_ROWS: Final = 2
"""The maximum number of rows for event labels above the curves."""
MIN_WIDTH: Final = 32
MIN_HEIGHT: Final = 8
ROWS_PER_LEGEND_LINE: Final = 8
SENTENCE_LINES: Final = 2
_MIN_LEGEND_NAME_WIDTH = 24
_LEGEND_FACTS_WIDTH = 12
"""The cells of a legend entry's symbol, value and spacing."""
ITEM_SPACING: Final = 2
EARLIER_COLUMNS: Final = 3
LEGEND_SYMBOLS: Final = {Glyphs.BLOCKS: "━", Glyphs.ASCII: "*"}
NO_SAMPLE_TEXT: Final = "no sample"
_TO_ASCII: Final = str.maketrans("┤│┼└┬┴┘┐┌├─…━┊→≥", "||++++++++-~*:>>")

type ChartLine = tuple[InkPiece, ...]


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
    shown = [list(series.segments(earlier, end)) for series in data.series]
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
    title: ChartLine = ((fit_text(data.title, width), Tone.TITLE),)
    message_line: ChartLine = ((fit_text(message, width), Tone.MUTED),)
    return (title, (), message_line) if height > SENTENCE_LINES else (message_line,)


def _title_line(data: ChartData, span: tuple[float, float], width: int) -> ChartLine:
    """Return the title line, with the longest time range label that fits on the right."""
    title = f"{data.title}  {data.note}" if data.note else data.title
    labels = time_range_labels(*span, data.zone)
    times = next(
        (label for label in labels if text_width(title) + ITEM_SPACING + text_width(label) <= width),
        labels[-1],
    )
    title = fit_text(title, width - text_width(times) - ITEM_SPACING)
    return (title, Tone.TITLE), (fit(times, width - text_width(title), Align.RIGHT), Tone.MUTED)


def _legend_lines(data: ChartData, width: int, max_lines: int, glyphs: Glyphs) -> list[ChartLine]:
    """Return the legend: the unit, then each series with its latest value.

    Series that do not fit in `max_lines` are summarised as "+N more".
    """
    count = len(data.series)
    unit: list[InkPiece] = [(data.unit, Tone.MUTED)] if data.unit else []
    per_line = max(1, -(-count // max(1, max_lines)))
    room = (width - text_width(data.unit)) // per_line - _LEGEND_FACTS_WIDTH
    labels = cut_distinct((series.name for series in data.series), max(_MIN_LEGEND_NAME_WIDTH, room))
    entries = [
        _legend_entry(data, number, labels[data.series[number].name], glyphs) for number in range(count)
    ]
    for listed in range(count, 0, -1):
        more: list[InkPiece] = [(f"+{count - listed} more", Tone.MUTED)] if listed < count else []
        lines = _wrap_pieces([*unit, *entries[:listed], *more], width)
        if len(lines) <= max_lines:
            return lines
    return _wrap_pieces([*unit, *entries[:1]], width)[:max_lines]


def _legend_entry(data: ChartData, number: int, name: str, glyphs: Glyphs) -> InkPiece:
    """Return the legend text (symbol, name and latest value) and the ink of series `number`."""
    series = data.series[number]
    newest = NO_SAMPLE_TEXT if series.newest is None else data.number(float(series.newest))
    if isinstance(series.newest, LowerBound):
        newest = f"≥{newest}" if series.newest else NO_SAMPLE_TEXT
    symbol = series_letter(number, len(data.series)) or LEGEND_SYMBOLS[glyphs]
    return f"{symbol} {name} {newest}", number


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


def series_letter(number: int, count: int) -> str:
    """Return the letter that identifies a series without colour, or "" if it is the only series."""
    return ascii_lowercase[number % len(ascii_lowercase)] if count > 1 else ""


def render_plot_area(
    data: ChartData,
    shown: Sequence[Sequence[Polyline]],
    span: tuple[float, float],
    size: tuple[int, int],
    glyphs: Glyphs,
) -> list[list[InkPiece]]:
    """Render the event labels, curves and axes of a chart as lines of coloured text.

    `shown` holds each series' gap-free stretches within `span`, and must contain at least one sample.
    """
    width, height = size
    rows = min(sum(span[0] <= event.at for event in data.happened), MAX_EVENT_LABEL_ROWS)
    y_ticks = _value_ticks(data, shown, height - rows)
    left = max(text_width(tick.label) for tick in y_ticks) + 1
    columns = width - left
    start, end = _column_aligned_span(*span, columns)
    half = (end - start) / (columns - 1) / 2
    marks = markers_between(data.happened, start - half, end + half, columns)
    label_lines = [
        _event_label_line(labels, marks, left, columns)
        for labels in place_labels(marks, columns, rows)
        if labels
    ]
    x_ticks = time_ticks(start, end, max(1, columns // CELLS_PER_TIME), zone=data.zone)
    frame = AxesFrame(
        (0.0, end - start),
        (y_ticks[0].at, y_ticks[-1].at),
        [AxisTick(tick.at - start, tick.label) for tick in x_ticks],
        y_ticks,
    )
    curves = _build_curves(shown, start, (end - start) / columns)
    plotted = plot(curves, frame, width, height - len(label_lines), glyphs=glyphs)
    verticals = {left + mark.column: (MARK, mark.of.tone) for mark in marks}
    if data.cursor is not None:
        column = left + min(columns - 1, max(0, round((data.cursor - start) / (2 * half))))
        verticals[column] = "│", Tone.KEY
        # The curve may fill the cursor's whole column, so the axis shows it too.
        plotted[-AXIS_LINES] = list(_with_verticals(plotted[-AXIS_LINES], {column: ("^", Tone.KEY)}, "─┬"))
    curve_lines = [list(_with_verticals(line, verticals)) for line in plotted[:-AXIS_LINES]]
    return [*label_lines, *curve_lines, *plotted[-AXIS_LINES:]]


def _event_label_line(
    labels: EventLabels, marks: Sequence[EventMarker], left: int, columns: int
) -> list[InkPiece]:
    """Return a line of event labels and markers, indented by `left` cells to clear the y axis."""
    runs = overlay_markers(" " * columns, [Tone.MUTED] * columns, marks, labels)
    return [(" " * left, Tone.MUTED), *((run.text, run.tone) for run in runs)]


def _with_verticals(
    line: Sequence[InkPiece], verticals: Mapping[int, InkPiece], free: str = " "
) -> Iterator[InkPiece]:
    """Yield a plotted line with event markers and the cursor drawn over the `free` characters in their columns."""
    begin = 0
    for text, ink in line:
        done = 0
        for column in sorted(verticals):
            if done <= column - begin < len(text) and text[column - begin] in free:
                yield text[done : column - begin], ink
                yield verticals[column]
                done = column - begin + 1
        yield text[done:], ink
        begin += len(text)


def _value_ticks(data: ChartData, shown: Sequence[Sequence[Polyline]], height: int) -> list[AxisTick]:
    """Return labelled y-axis ticks that span all the visible samples."""
    values = [float(value) for segments in shown for segment in segments for _, value in segment]
    max_ticks = max(2, (height - AXIS_LINES) // ROWS_PER_MARK + 1)
    marks = value_axis_ticks(min(values), max(values), max_ticks)
    return list(map(AxisTick, marks, value_axis_labels(marks, data.number), strict=False))


def _column_aligned_span(start: float, end: float, columns: int) -> tuple[float, float]:
    """Widen a time range to column boundaries, so that a live chart scrolls only by whole columns."""
    column = (end - start) / max(1, columns - 2)
    last = ceil(end / column) * column
    return last - column * (columns - 1), last


def _downsample(span: Polyline, column_s: float) -> Polyline:
    """Reduce a dense stretch of samples to the lowest and highest point in each column."""
    columns: dict[int, Polyline] = {}
    for point in span:
        columns.setdefault(int(point[0] / column_s), []).append(point)
    if len(span) <= 2 * len(columns):
        return span
    by_value = itemgetter(1)
    return [
        point
        for points in columns.values()
        for point in sorted({min(points, key=by_value), max(points, key=by_value)})
    ]


def _build_curves(shown: Sequence[Sequence[Polyline]], start: float, column_s: float) -> list[Curve]:
    """Build a downsampled, lettered curve for each series.

    Times are relative to the start of the axis, so that neighbouring points do not lose precision.
    """
    curves = []
    count = len(shown)
    for number, segments in enumerate(shown):
        thinned = [_downsample(segment, column_s) for segment in segments]
        points = [point for segment in thinned for point in segment]
        letters = _letter_positions(points, CELLS_PER_LETTER * column_s, number / count) if count > 1 else []
        curves.append(
            Curve(
                [_relative_to(segment, start) for segment in thinned],
                series_letter(number, count),
                _relative_to(letters, start),
            )
        )
    return curves


def _letter_positions(points: Polyline, step_s: float, phase: float) -> Polyline:
    """Pick the points of a curve that carry its letter, one every `step_s` seconds.

    `phase` staggers the letters of different series. The letters stay on the same points as the chart scrolls.
    """
    by_step = {floor(time / step_s - phase): (time, value) for time, value in reversed(points)}
    # Skip the oldest point, which is where all curves begin.
    return list(by_step.values())[:-1] or points[int(phase * len(points)) :][:1]


def _relative_to(span: Polyline, start: float) -> Polyline:
    """Return the points with `start` subtracted from their times."""
    return [(time - start, value) for time, value in span]
