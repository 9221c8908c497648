"""Draws a group's lag over time. The Groups screen uses this without the code that reads a group's history."""

from collections.abc import Sequence
from typing import NamedTuple

from ktui.adapters.groups.model import PAST_STEP_S, LagTimeline
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.area_chart import AreaData, Points, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Line, TextRun, Tone


class LagChartSize(NamedTuple):
    """The size of a lag chart in cells, and the glyph set used to draw it."""

    width: int
    height: int
    glyphs: Glyphs = Glyphs.BLOCKS


def observed_lag_chart(past: LagTimeline, times: TimeFormatter, size: LagChartSize) -> tuple[Line, ...]:
    """Draw a group's lag over time from the samples that the console has collected itself."""
    return draw_lag_chart([(float(step * PAST_STEP_S), lag) for step, lag in past], (), times, size)


def draw_lag_chart(
    points: Points, marks: Sequence[ChartEvent], times: TimeFormatter, size: LagChartSize
) -> tuple[Line, ...]:
    """Draw lag samples as a titled area chart, or return no lines if no sample shows any lag."""
    if not any(lag for _, lag in points):
        return ()
    start = points[0][0]
    end = points[-1][0]
    data = AreaData(points, end, max(1.0, end - start), short_number, times.shown_zone, tuple(marks))
    chart = area_chart(data, size.width, size.height, size.glyphs)
    return ((TextRun("Total lag", Tone.TITLE),), *chart)
