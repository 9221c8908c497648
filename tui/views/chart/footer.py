"""The lines below a chart: the values at the cursor, and the state of its past."""

from bisect import bisect_left
from collections.abc import Iterator

from ktui.adapters.rates.past.model import PastTraffic
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate, with_origin_of
from ktui.tui.text.formats import age
from ktui.tui.text.past_traffic import traffic_notes
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.chart_data import ChartData, ChartSeries
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Line, TextRun, Tone


def step_mean(series: ChartSeries, start: float, step_s: float) -> float | None:
    """Return a series' mean in one step, or None if it is unknown."""
    values = [
        value
        for at, value in zip(series.times, series.values, strict=True)
        if start < at <= start + step_s and value is not None
    ]
    if not values:  # Byte rates have fewer points than steps, and each is the mean of the time before it.
        place = bisect_left(series.times, start + step_s)
        if 0 < place < len(series.times) and series.times[place] - series.times[place - 1] <= series.joined_s:
            return series.values[place]
    # Where the live samples begin, they cover only a part of the step.
    values = [value for value in values if isinstance(value, PastRate)] or values
    return with_origin_of(values, sum(values) / len(values)) if values else None


def cursor_line(data: ChartData, start: int, step_s: int, times: TimeFormatter) -> Line:
    """Format the step at the cursor, as in `2026-11-23 13:45:00 UTC +15m  orders 8.1k msg/s`."""
    runs = [TextRun(times.full(start), Tone.KEY), TextRun(f" +{age(step_s)}", Tone.MUTED)]
    for number, series in enumerate(data.series):
        value = step_mean(series, start, step_s)
        if value is not None and (value or not isinstance(value, LowerBound)):
            sign = "~" if isinstance(value, PastEstimate) else "≥" if isinstance(value, LowerBound) else ""
            unit = "" if number else f" {data.unit}"
            runs += [
                TextRun(f"  {series.name} "),
                TextRun(f"{sign}{data.number(float(value))}{unit}", Tone.TITLE),
            ]
        elif not number:
            runs.append(TextRun(f"  {series.name} unknown"))
    return tuple(runs)


def legend_line(data: ChartData, glyphs: Glyphs) -> Line:
    """Name the cursor's keys and, if the chart shows the past, the kinds of lines."""
    kinds = {type(value) for series in data.series for value in series.values}
    past, live, shaded = ("⠤⠤", "▄▄", "░░") if glyphs is Glyphs.BLOCKS else ("::", "**", "//")
    parts = [f"{past} past, by record timestamp", f"{live} live"] if PastRate in kinds else []
    parts += [f"{shaded} estimate"] if PastEstimate in kinds else []
    return (
        TextRun("← →", Tone.KEY),
        TextRun(" cursor  ", Tone.MUTED),
        TextRun("↑", Tone.KEY),
        TextRun("   ".join([" peak", *parts]), Tone.MUTED),
    )


def past_lines(past: PastTraffic, back_key: str) -> Iterator[Line]:
    """Yield the progress of a query, or else the reasons to doubt its result."""
    if past.progress < 1:
        yield (TextRun(f"Reading the past: {past.progress:.0%}. Press {back_key} to cancel.", Tone.ACCENT),)
        return
    topics: dict[str, dict[str, None]] = {}
    for key, series in past.series.items():
        for note in traffic_notes(series):
            topics.setdefault(note, {})[str(key[0] if isinstance(key, tuple) else key)] = None
    for note, names in topics.items():
        yield (TextRun(safe(f"{', '.join(names)}: {note}" if len(past.series) > 1 else note), Tone.WARN),)
