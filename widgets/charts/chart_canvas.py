"""From samples to curves between axes of round numbers and times."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import ceil, floor
from operator import itemgetter
from string import ascii_lowercase
from typing import Final

from ktui.widgets.charts.chart_axes import AxisTick, time_ticks, value_marks
from ktui.widgets.charts.chart_data import ChartData, Stretch
from ktui.widgets.charts.marks import MARK, Mark, Words, marked, marks_between, placed_words
from ktui.widgets.charts.plotting import AxesFrame, Curve, InkPiece, plot
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import text_width

AXIS_LINES: Final = 2
CELLS_PER_LETTER: Final = 18
"""A line repeats its letter at this distance, so that one is always near."""
ROWS_PER_MARK: Final = 4
CELLS_PER_TIME: Final = 12
MOST_ROWS_OF_WORDS: Final = 2
"""Above the curves, for what the marks say."""


def letter_of(number: int, count: int) -> str:
    """What tells a series from the others where there are no colours; nothing for one alone."""
    return ascii_lowercase[number % len(ascii_lowercase)] if count > 1 else ""


def canvas(
    data: ChartData,
    shown: Sequence[Sequence[Stretch]],
    span: tuple[float, float],
    size: tuple[int, int],
    glyphs: Glyphs,
) -> list[list[InkPiece]]:
    """Lines of pieces; `shown` has the stretches of every series in the span and at least one sample."""
    width, height = size
    rows = min(sum(span[0] <= each.at for each in data.happened), MOST_ROWS_OF_WORDS)
    y_ticks = _value_ticks(data, shown, height - rows)
    left = max(text_width(tick.label) for tick in y_ticks) + 1
    columns = width - left
    start, end = _still_span(*span, columns)
    half = (end - start) / (columns - 1) / 2
    marks = marks_between(data.happened, start - half, end + half, columns)
    words = [_words_line(each, marks, left, columns) for each in placed_words(marks, columns, rows) if each]
    x_ticks = time_ticks(start, end, max(1, columns // CELLS_PER_TIME), zone=data.zone)
    frame = AxesFrame(
        (0.0, end - start),
        (y_ticks[0].at, y_ticks[-1].at),
        [AxisTick(tick.at - start, tick.label) for tick in x_ticks],
        y_ticks,
    )
    curves = _curves(shown, start, (end - start) / columns)
    drawn = plot(curves, frame, width, height - len(words), glyphs=glyphs)
    curves_drawn = [list(_behind_curves(line, marks, left)) for line in drawn[:-AXIS_LINES]]
    return [*words, *curves_drawn, *drawn[-AXIS_LINES:]]


def _words_line(words: Words, marks: Sequence[Mark], left: int, columns: int) -> list[InkPiece]:
    runs = marked(" " * columns, [Tone.MUTED] * columns, marks, words)
    return [(" " * left, Tone.MUTED), *((run.text, run.tone) for run in runs)]


def _behind_curves(line: Sequence[InkPiece], marks: Sequence[Mark], left: int) -> Iterator[InkPiece]:
    """The line of each mark where no curve is."""
    tones = {left + mark.column: mark.of.tone for mark in marks}
    begin = 0
    for text, ink in line:
        done = 0
        for at in sorted(tones):
            if done <= at - begin < len(text) and text[at - begin] == " ":
                yield text[done : at - begin], ink
                yield MARK, tones[at]
                done = at - begin + 1
        yield text[done:], ink
        begin += len(text)


def _value_ticks(data: ChartData, shown: Sequence[Sequence[Stretch]], height: int) -> list[AxisTick]:
    values = [value for stretches in shown for stretch in stretches for _, value in stretch]
    most = max(2, (height - AXIS_LINES) // ROWS_PER_MARK + 1)
    return [AxisTick(mark, data.number(mark)) for mark in value_marks(min(values), max(values), most)]


def _still_span(start: float, end: float, columns: int) -> tuple[float, float]:
    """A little more than the span, so that a chart that follows the time moves by whole columns only."""
    column = (end - start) / max(1, columns - 2)
    last = ceil(end / column) * column
    return last - column * (columns - 1), last


def _thinned(stretch: Stretch, column_s: float) -> Stretch:
    """Of points too many to be told apart the lowest and the highest of each column."""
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


def _curves(shown: Sequence[Sequence[Stretch]], start: float, column_s: float) -> list[Curve]:
    """Times are counted from the start of the axis: none is too large to be told from its neighbours."""
    curves, count = [], len(shown)
    for number, stretches in enumerate(shown):
        thinned = [_thinned(stretch, column_s) for stretch in stretches]
        points = [point for stretch in thinned for point in stretch]
        letters = _spread(points, CELLS_PER_LETTER * column_s, number / count) if count > 1 else []
        curves.append(
            Curve([_moved(each, start) for each in thinned], letter_of(number, count), _moved(letters, start))
        )
    return curves


def _spread(points: Stretch, step_s: float, part: float) -> Stretch:
    """One point for each step of the time, those of other series between them; they stay on the curve as it moves."""
    by_step = {floor(time / step_s - part): (time, value) for time, value in reversed(points)}
    # The oldest begins where all lines begin.
    return list(by_step.values())[:-1] or points[int(part * len(points)) :][:1]


def _moved(stretch: Stretch, start: float) -> Stretch:
    return [(time - start, value) for time, value in stretch]
