"""A filled time-series chart with a value scale, a time axis and event markers."""

from collections.abc import Callable, Sequence
from datetime import tzinfo
from functools import lru_cache
from math import ceil, inf
from typing import Final

from ktui.frozen import frozen
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate, with_origin_of
from ktui.widgets.charts.chart_axes import time_ticks, to_datetime, value_axis_labels, value_axis_ticks
from ktui.widgets.charts.marks import ChartEvent, EventLabels, markers_between, overlay_markers, place_labels
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

type Points = Sequence[tuple[float, float | None]]
"""Pairs of a Unix timestamp and the value in the second that ends then, oldest first."""
ROWS_PER_SCALE_MARK: Final = 4
CELLS_PER_TIME: Final = 14
HIGHLIGHTED_FRACTION: Final = 0.1
"""The fraction of the curve, at its newest end, that is drawn brightly."""
DOTS_PER_CELL: Final = 4
"""The number of dot rows in a Braille cell. Each cell has two dot columns."""
_LEFT: Final = (0x00, 0x40, 0x44, 0x46, 0x47)
_RIGHT: Final = (0x00, 0x80, 0xA0, 0xB0, 0xB8)
BRAILLE: Final = 0x2800
_ZERO: Final = "_"
_UNKNOWN: Final = {Glyphs.BLOCKS: "·", Glyphs.ASCII: "?"}
_LOWER_BOUND: Final = {Glyphs.BLOCKS: "░", Glyphs.ASCII: "/"}
_ESTIMATE: Final = {Glyphs.BLOCKS: " ⢀⢄⢔░", Glyphs.ASCII: " ,;//"}
"""A shaded cell by its height in dots, so that an estimate is as high as an exact value beside it."""
_SPIKE_SAMPLES: Final = 3
"""The number of samples that may always be clipped. More may be, within both of the following limits."""
_MAX_SPIKE_S: Final = 20.0
"""The total duration of the highest samples that may be clipped, so that sustained traffic sets the scale."""
_MAX_SPIKE_SHARE: Final = 0.2
_OUTLIER_FACTOR: Final = 3.0
_HEADROOM: Final = 1.5
"""The factor by which a value may exceed the ordinary ones and still fit the scale beside a clipped spike."""
_MIN_ORDINARY_SAMPLES: Final = 10


@frozen
class AreaData:
    """The data of an area chart that covers `end - span_s` to `end`.

    `number` formats the labels of the value scale.
    """

    points: Points
    end: float
    span_s: float
    number: Callable[[float], str]
    zone: tzinfo | None = None
    happened: tuple[ChartEvent, ...] = ()
    """The events to mark, oldest first."""
    joined_s: float = inf
    """The longest time that one point can cover. A longer gap between points is drawn as unknown."""
    is_fixed: bool = False
    """Whether the chart shows exactly its span, at full scale, because it does not scroll."""


def area_chart(data: AreaData, width: int, height: int, glyphs: Glyphs = Glyphs.BLOCKS) -> tuple[Line, ...]:
    """Render an area chart as `height` lines of `width` cells, with the time axis last.

    The chart scrolls by whole cells, and only once a cell is full. The result is empty if there is too little
    space. Zero is a line, an unknown value is dotted, and a lower bound or estimate is shaded.
    """
    rows = height - 1
    highest, outliers = _clip_outliers(data)
    scale = value_axis_ticks(0.0, highest, max(2, rows // ROWS_PER_SCALE_MARK + 1))
    scale_labels = dict(zip(scale, value_axis_labels(scale, data.number), strict=True))
    label_width = max(map(text_width, scale_labels.values())) + 1
    cells = width - label_width
    if rows < 1 or cells < CELLS_PER_TIME:
        return ()
    cell_s = data.span_s / cells
    end = data.end if data.is_fixed else ceil(data.end / cell_s) * cell_s
    start = end - cells * cell_s
    columns = _column_means(data, start, cell_s / 2, 2 * cells)
    newest = round(cells * HIGHLIGHTED_FRACTION)
    labels = {round((1 - mark / scale[-1]) * (rows - 1)): label for mark, label in scale_labels.items()}
    tones = [
        Tone.PAST if cell < cells - newest or isinstance(value, PastRate) else Tone.ACCENT
        for cell, value in enumerate(columns[::2])
    ]
    first_at = start if data.is_fixed else next((at for at, value in data.points if value is not None), end)
    stacks = [
        " " * rows
        if (left, right) == (None, None) and not first_at < start + (cell + 1) * cell_s <= data.end
        else _stack(left, right, scale[-1], rows, glyphs)
        for cell, (left, right) in enumerate(zip(columns[::2], columns[1::2], strict=True))
    ]
    drawn = list(map("".join, zip(*stacks, strict=True)))
    marks, peaks = (markers_between(events, start, end, cells) for events in (data.happened, outliers))
    # A label that would cover the curve goes on the time axis.
    *event_labels, axis_labels = place_labels([*marks, *peaks], cells, height, [*drawn, ""])
    lines = []
    for row, row_text in enumerate(drawn):
        label = TextRun(fit(labels.get(row, ""), label_width - 1, Align.RIGHT) + " ", Tone.MUTED)
        lines.append((label, *overlay_markers(row_text, tones, marks, event_labels[row])))
    ticks = _time_axis(start, end, cells, data.zone, axis_labels)
    axis = overlay_markers(ticks, [Tone.MUTED] * cells, (), axis_labels)
    return (*lines, (TextRun(" " * label_width, Tone.MUTED), *axis))


def _clip_outliers(data: AreaData) -> tuple[float, tuple[ChartEvent, ...]]:
    """Return the highest value that the scale must cover, and a label for the peak if that lies far above it.

    Otherwise one burst, such as a producer catching up, would flatten the chart for minutes.
    """
    ranked = sorted(((float(value), at) for at, value in data.points if value), reverse=True)
    peak, peak_at = ranked[0] if ranked else (0.0, 0.0)
    if not data.is_fixed and len(ranked) >= _SPIKE_SAMPLES + _MIN_ORDINARY_SAMPLES:
        step_s = max(1.0, (data.points[-1][0] - data.points[0][0]) / len(data.points))
        clipped = max(_SPIKE_SAMPLES, int(min(_MAX_SPIKE_S / step_s, _MAX_SPIKE_SHARE * len(ranked))))
        # A rise that still lasts may be the new level.
        current = min(value or 0.0 for _, value in data.points[-_SPIKE_SAMPLES - 1 :])
        ordinary = max(ranked[clipped][0], current)
        if peak > _OUTLIER_FACTOR * ordinary:
            highest = next(value for value, _ in ranked if value <= _HEADROOM * ordinary)
            return highest, (ChartEvent(peak_at - 0.5, f"peak {data.number(peak)}", Tone.KEY),)
    return peak, ()


def _stack(left: float | None, right: float | None, top: float, rows: int, glyphs: Glyphs) -> str:
    """Return the characters, top to bottom, of the cell column that holds two values."""
    if left is None and right is None:
        return _UNKNOWN[glyphs].rjust(rows)
    heights = _height_in_dots(left, top, rows), _height_in_dots(right, top, rows)
    if any(heights) and PastEstimate in (type(left), type(right)):
        dots = (_dots_in_cell(max(heights), row * DOTS_PER_CELL) for row in reversed(range(rows)))
        return "".join(_ESTIMATE[glyphs][count] for count in dots)
    if isinstance(left, LowerBound | PastEstimate) or isinstance(right, LowerBound | PastEstimate):
        # "At least zero" says no more about the total than "unknown".
        filled = min(rows, max(1, round(max(heights) / DOTS_PER_CELL)))
        return (_LOWER_BOUND[glyphs] * filled if any(heights) else _UNKNOWN[glyphs]).rjust(rows)
    return _cell_column(*heights, rows, glyphs) if any(heights) else _ZERO.rjust(rows)


def _column_means(data: AreaData, start: float, column_s: float, count: int) -> list[float | None]:
    """Return the mean value of each of `count` columns, or None for a column without samples.

    If there are more columns than seconds, several columns show the same sample.
    """
    columns: list[list[float]] = [[] for _ in range(count)]
    previous_time = data.points[0][0] - 1.0 if data.points else 0.0
    for timestamp, value in data.points:
        if timestamp - previous_time > data.joined_s:
            previous_time = timestamp - 1.0
        first, last = (round((edge - start) / column_s) for edge in (previous_time, timestamp))
        previous_time = timestamp
        if value is None:
            continue
        for column in range(
            max(0, min(first, count - 1) if data.is_fixed else first), min(count, max(last, first + 1))
        ):
            columns[column].append(value)
    return [with_origin_of(values, sum(values) / len(values)) if values else None for values in columns]


def _height_in_dots(value: float | None, top: float, rows: int) -> int:
    """Return the height of a column in Braille dots. Any non-zero value gets at least one dot."""
    return max(1, round(value / top * rows * DOTS_PER_CELL)) if value else 0


@lru_cache(maxsize=4_096)
def _cell_column(left: int, right: int, rows: int, glyphs: Glyphs) -> str:
    """Return the characters, top to bottom, that draw two adjacent dot columns of the given heights.

    The result is cached because most columns are alike and stay on screen for minutes.
    """
    floors = range((rows - 1) * DOTS_PER_CELL, -1, -DOTS_PER_CELL)
    return "".join(
        _cell_character(_dots_in_cell(left, floor), _dots_in_cell(right, floor), glyphs) for floor in floors
    )


def _dots_in_cell(height: int, floor: int) -> int:
    """Return how many dots of a column fall in the cell that starts `floor` dots up."""
    return min(DOTS_PER_CELL, max(0, height - floor))


def _cell_character(left: int, right: int, glyphs: Glyphs) -> str:
    """Return the Braille or ASCII character whose two dot columns are filled to the given heights."""
    if glyphs is Glyphs.ASCII:
        return " .:##"[max(left, right)]
    return chr(BRAILLE + _LEFT[left] + _RIGHT[right]) if left or right else " "


def _time_axis(start: float, end: float, cells: int, zone: tzinfo | None, events: EventLabels) -> str:
    """Return the time axis: labels under their ticks and the exact end time on the right, with room for `events`."""

    def is_free(column: int, text: str) -> bool:
        return all(column + len(text) < at or at + len(event.words) < column for at, event in events)

    last = f"{to_datetime(end, zone):%H:%M:%S}"
    line = ""
    last_column = cells - len(last)
    for tick in time_ticks(start, end, cells // CELLS_PER_TIME, zone=zone):
        column = int((tick.at - start) / (end - start) * cells)
        if len(line) <= column <= last_column - len(tick.label) - 2 and is_free(column, tick.label):
            line = line.ljust(column) + tick.label
    return line.ljust(last_column) + last if is_free(last_column, last) else line.ljust(cells)
