"""The plot area of a line chart: curves, axes and event markers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import ceil, floor
from operator import itemgetter
from string import ascii_lowercase
from typing import Final

from ktui.widgets.charts.chart_axes import AxisTick, time_ticks, value_axis_ticks
from ktui.widgets.charts.chart_data import ChartData, Stretch
from ktui.widgets.charts.marks import (
    MARK,
    EventLabels,
    EventMarker,
    markers_between,
    overlay_markers,
    place_labels,
)
from ktui.widgets.charts.plotting import AxesFrame, Curve, InkPiece, plot
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import text_width

AXIS_LINES: Final = 2
CELLS_PER_LETTER: Final = 18
"""The interval at which a curve repeats its letter, so that a letter is always nearby."""
ROWS_PER_MARK: Final = 4
CELLS_PER_TIME: Final = 12
MAX_EVENT_LABEL_ROWS: Final = 2
"""The maximum number of rows for event labels above the curves."""


def series_letter(number: int, count: int) -> str:
    """Return the letter that identifies a series without colour, or "" if it is the only series."""
    return ascii_lowercase[number % len(ascii_lowercase)] if count > 1 else ""


def render_plot_area(
    data: ChartData,
    shown: Sequence[Sequence[Stretch]],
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
    curve_lines = [list(_with_event_markers(line, marks, left)) for line in plotted[:-AXIS_LINES]]
    return [*label_lines, *curve_lines, *plotted[-AXIS_LINES:]]


def _event_label_line(
    labels: EventLabels, marks: Sequence[EventMarker], left: int, columns: int
) -> list[InkPiece]:
    """Return a line of event labels and markers, indented by `left` cells to clear the y axis."""
    runs = overlay_markers(" " * columns, [Tone.MUTED] * columns, marks, labels)
    return [(" " * left, Tone.MUTED), *((run.text, run.tone) for run in runs)]


def _with_event_markers(
    line: Sequence[InkPiece], marks: Sequence[EventMarker], left: int
) -> Iterator[InkPiece]:
    """Yield a plotted line with event markers drawn in the cells that no curve occupies."""
    tones = {left + mark.column: mark.of.tone for mark in marks}
    begin = 0
    for text, ink in line:
        done = 0
        for column in sorted(tones):
            if done <= column - begin < len(text) and text[column - begin] == " ":
                yield text[done : column - begin], ink
                yield MARK, tones[column]
                done = column - begin + 1
        yield text[done:], ink
        begin += len(text)


def _value_ticks(data: ChartData, shown: Sequence[Sequence[Stretch]], height: int) -> list[AxisTick]:
    """Return labelled y-axis ticks that span all the visible samples."""
    values = [value for stretches in shown for stretch in stretches for _, value in stretch]
    max_ticks = max(2, (height - AXIS_LINES) // ROWS_PER_MARK + 1)
    return [
        AxisTick(mark, data.number(mark)) for mark in value_axis_ticks(min(values), max(values), max_ticks)
    ]


def _column_aligned_span(start: float, end: float, columns: int) -> tuple[float, float]:
    """Widen a time range to column boundaries, so that a live chart scrolls only by whole columns."""
    column = (end - start) / max(1, columns - 2)
    last = ceil(end / column) * column
    return last - column * (columns - 1), last


def _downsample(stretch: Stretch, column_s: float) -> Stretch:
    """Reduce a dense stretch of samples to the lowest and highest point in each column."""
    columns: dict[int, Stretch] = {}
    for point in stretch:
        columns.setdefault(int(point[0] / column_s), []).append(point)
    if len(stretch) <= 2 * len(columns):
        return stretch
    by_value = itemgetter(1)
    return [
        point
        for points in columns.values()
        for point in sorted({min(points, key=by_value), max(points, key=by_value)})
    ]


def _build_curves(shown: Sequence[Sequence[Stretch]], start: float, column_s: float) -> list[Curve]:
    """Build a downsampled, lettered curve for each series.

    Times are relative to the start of the axis, so that neighbouring points do not lose precision.
    """
    curves, count = [], len(shown)
    for number, stretches in enumerate(shown):
        thinned = [_downsample(stretch, column_s) for stretch in stretches]
        points = [point for stretch in thinned for point in stretch]
        letters = _letter_positions(points, CELLS_PER_LETTER * column_s, number / count) if count > 1 else []
        curves.append(
            Curve(
                [_relative_to(stretch, start) for stretch in thinned],
                series_letter(number, count),
                _relative_to(letters, start),
            )
        )
    return curves


def _letter_positions(points: Stretch, step_s: float, phase: float) -> Stretch:
    """Pick the points of a curve that carry its letter, one every `step_s` seconds.

    `phase` staggers the letters of different series. The letters stay on the same points as the chart scrolls.
    """
    by_step = {floor(time / step_s - phase): (time, value) for time, value in reversed(points)}
    # Skip the oldest point, which is where all curves begin.
    return list(by_step.values())[:-1] or points[int(phase * len(points)) :][:1]


def _relative_to(stretch: Stretch, start: float) -> Stretch:
    """Return the points with `start` subtracted from their times."""
    return [(time - start, value) for time, value in stretch]
