"""The input of a line chart: time series with a title, unit and events."""

from collections.abc import Callable, Iterator
from dataclasses import KW_ONLY
from datetime import tzinfo
from math import inf, isfinite
from typing import Final

from ktui.frozen import frozen
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.charts.sparklines import Values

type Polyline = list[tuple[float, float]]
"""A sequence of (time, value) samples without gaps."""

SHORTEST_SPAN_S: Final = 60.0
"""The length of the time axis when there is only one sample."""


@frozen
class ChartSeries:
    """A named series of samples at ascending Unix timestamps.

    A None value, or an interval longer than `joined_s`, is a gap. No line is drawn across a gap.
    """

    name: str
    times: tuple[float, ...]
    values: Values
    _: KW_ONLY
    joined_s: float = inf

    def segments(self, start: float, end: float) -> Iterator[Polyline]:
        """Yield the samples from `start` to `end`, split at gaps."""
        segment: Polyline = []
        for time, value in zip(self.times, self.values, strict=False):
            is_gap = value is None or not isfinite(value)
            if segment and (is_gap or time - segment[-1][0] > self.joined_s):
                yield segment
                segment = []
            if value is not None and not is_gap and start <= time <= end:
                segment.append((time, value))
        if segment:
            yield segment

    @property
    def newest(self) -> float | None:
        """Return the last sample's value, or None if it is a gap or the series is empty."""
        return self.values[-1] if self.values else None


@frozen
class ChartData:
    """The series, title and display options of a line chart.

    Without `start` and `end`, the time axis runs from the first sample to the last.
    """

    title: str
    series: tuple[ChartSeries, ...] = ()
    _: KW_ONLY
    unit: str = ""
    start: float | None = None
    end: float | None = None
    zone: tzinfo | None = None
    """The time zone of the axis labels, or None for local time."""
    number: Callable[[float], str] = short_number
    """The formatter for numbers on the axis and in the legend."""
    note: str = ""
    empty_text: str = "No samples yet."
    happened: tuple[ChartEvent, ...] = ()
    """Events that may explain the curves, oldest first."""
    cursor: float | None = None
    """The time at which to draw a vertical line."""

    def span(self) -> tuple[float, float] | None:
        """Return the start and end of the time axis, or None if neither samples nor explicit bounds define them."""
        times = [time for series in self.series for time in (*series.times[:1], *series.times[-1:])]
        end = self.end if self.end is not None else max(times, default=None)
        start = self.start if self.start is not None else min(times, default=None)
        if start is None or end is None:
            return None
        return (start, end) if end > start else (end - SHORTEST_SPAN_S, end)
