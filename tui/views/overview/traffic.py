"""The throughput panels of the overview: the cluster's message rate and the busiest or largest topics."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.common.formats import and_more, format_throughput
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.changes import SHOWN_S, STOP_SHOWN_S
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.byte_rates import format_byte_rate
from ktui.tui.cells.rates import SparkWidths, sparkline_samples
from ktui.tui.text.application_rate import application_byte_rate, application_history, split_produce_rate
from ktui.tui.text.chart_marks import timeline_markers
from ktui.tui.text.formats import rate, size_with_unit, spaced_rate
from ktui.tui.text.moving_average import moving_average
from ktui.tui.text.names import short_name
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.sanitise import safe
from ktui.tui.text.traffic_changes import (
    leading_changes,
)
from ktui.tui.views.overview.broker_rates import cluster_sparkline
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.topic_panels import spark_width
from ktui.tui.views.small_charts import chart_gap_s, chart_span_s
from ktui.widgets.charts.area_chart import AreaData, Points, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, text_width

CLUSTER_SPARK_WIDTHS: Final = SparkWidths(15, 30, 60)
_VISIBLE_SHARE: Final = 0.1
"""A topic's change is marked on the cluster's chart only if it reaches this share of the chart's mean rate."""
SPANS_S: Final = (60.0, 120.0, 300.0)
"""The time spans available to the chart.

The shortest span that covers all the data is used, so that a short history also fills the panel.
"""
MAX_EVENT_MARKS: Final = 3
LARGEST: Final = "largest"
_MIN_CHART_ROWS: Final = 2
_SIZE_WIDTH: Final = 11
"""The width of the size column, which fits `1,005 bytes`."""
_TITLE_PADDING: Final = 6
CHART: Final = Location(ScreenName.CHART)
TOPICS: Final = Location(ScreenName.TOPICS, aspect="busiest")


def message_rate_history(rates: RatesSnapshot, before: Points) -> Points:
    """Return the message rate of applications over the last few minutes.

    While both they and the previous points (`before`) are all zero, return those, so that nothing is redrawn.
    """
    span = chart_span_s(rates)
    points = backfilled_history(rates, APPLICATIONS, moving_average(application_history(rates, span)), span)
    return before if before and all(value == 0.0 for _, value in (*before, *points)) else points


def chart_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the panel with the cluster's messages per second. Without rows, its title line has a sparkline."""
    rates = facts.rates
    name = TextRun("Messages per second", Tone.TITLE)
    if rates is EMPTY_RATES or facts.snapshot.sees_no_topic:
        no_data = (TextRun("no data yet", Tone.MUTED),)
        return Panel((name,), () if rows else no_data, (PanelRow(no_data),)[:rows], RowLink(CHART))
    title = name, TextRun(f"  {spaced_rate(split_produce_rate(rates).by_applications)}", Tone.KEY)
    room = width - cell_width(title) - _TITLE_PADDING
    has_traffic = any(value for _, value in facts.curve)
    if rows < _MIN_CHART_ROWS and has_traffic:
        cells = spark_width(width)
        note = _rate_note(rates, "", room - cells)
        drawn = cluster_sparkline(rates, cells)
        return Panel(title, (TextRun(note and f"{note}  ", Tone.MUTED), drawn), key=RowLink(CHART))
    note = _rate_note(rates, _past_legend(facts.curve), room)
    lines: Sequence[Line] = ((TextRun(_no_traffic_message(rates), Tone.MUTED),),)
    if has_traffic:
        lines = area_chart(_chart_data(facts), width, rows, facts.glyphs)
    elif not rows:
        note = _no_traffic_message(rates)
        lines = ()
    shown = tuple(PanelRow(line) for line in lines)
    return Panel(title, (TextRun(note, Tone.MUTED),) if note else (), shown, RowLink(CHART))


def _rate_note(rates: RatesSnapshot, legend: str, width: int) -> str:
    """Return what the rate lacks, or else as much as fits of a legend, the byte rates and the internal rate."""
    by_applications, internal = split_produce_rate(rates)
    if isinstance(by_applications, LowerBound):
        return _unmeasured_note(rates, width)
    notes = [format_byte_rate(application_byte_rate(rates))]
    bytes_out = rates.bytes_out_per_s(CLUSTER)
    notes += [f"out {format_throughput(bytes_out)}"] if bytes_out is not None else []
    notes += [f"+{rate(internal)} internal"] if internal else []
    forms = (
        "   ".join(filter(None, parts)) for parts in ((legend, *notes), (legend, notes[0]), notes, notes[:1])
    )
    return next((form for form in forms if text_width(form) <= width), "")


def _past_legend(curve: Points) -> str:
    """Explain the shaded past of the chart, if it has one."""
    return (
        "░ past, est. by record time"
        if any(isinstance(value, PastEstimate) for _, value in curve if value)
        else ""
    )


def _unmeasured_note(rates: RatesSnapshot, width: int) -> str:
    """Say what is missing from the cluster's rate, naming a partition if there is room."""
    if rates.unmeasured is None:
        return "partly measured"
    example, total = rates.unmeasured
    others = and_more(total - 1)
    named = f"{safe(example)}{others} not measured"
    return named if text_width(named) <= width else f"{total:,} not measured"


def _no_traffic_message(rates: RatesSnapshot) -> str:
    """Return the text to show when there is no traffic to display.

    An unknown rate is not reported as zero, because unresponsive leaders may still be receiving records.
    """
    if rates.per_s(CLUSTER) is not None:
        return "No records are being produced."
    if rates.with_lower_bounds.per_s(CLUSTER) is not None:
        return "No traffic on the measured partitions."
    return "The rate is unknown." if sparkline_samples(rates, CLUSTER, int(SPANS_S[-1])) else "no data yet"


def _chart_data(facts: OverviewFacts) -> AreaData:
    """Return the points, time span and event marks for the message rate chart."""
    known = [at for at, value in facts.curve if value is not None]
    length = facts.curve[-1][0] - known[0] if known else 0.0
    span = next((span for span in SPANS_S if span >= length), chart_span_s(facts.rates))
    changes = leading_changes(facts.rates, facts.snapshot.topics).values()
    ticks: list[ChartEvent] = []
    total = sum([value for _, value in facts.curve if value]) if changes else 0.0
    least = _VISIBLE_SHARE * total / len(known) if total else 0.0
    for change in changes:
        if change.may_be_earlier or -least < change.after - change.before < least:
            continue
        if all(abs(change.at - tick.at) > span / 20 for tick in ticks):  # Close labels would pile up.
            ticks.append(ChartEvent(change.at, change.kind, Tone.ACCENT))
    marks = [*ticks[:MAX_EVENT_MARKS], *timeline_markers(facts.timeline)[-MAX_EVENT_MARKS:]]
    return AreaData(
        facts.curve,
        facts.curve[-1][0],
        span,
        short_number,
        facts.times.shown_zone,
        tuple(sorted(marks, key=lambda mark: mark.at)),
        chart_gap_s(facts.rates),
    )


def largest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the panel that lists the topics that use the most disk space."""
    listed = tuple(name for name, _ in facts.largest[:rows])
    stale = brokers_with_stale_sizes(facts.snapshot)
    marks = {name: "~" if has_stale_size(facts.snapshot.topics.get(name), stale) else "" for name in listed}
    shown = tuple(
        PanelRow(
            (
                TextRun(fit(short_name(name, listed, width - _SIZE_WIDTH), width - _SIZE_WIDTH)),
                TextRun(fit(marks[name] + size_with_unit(size_bytes), _SIZE_WIDTH, Align.RIGHT)),
            ),
            RowLink(Location(ScreenName.TOPIC, name), LARGEST),
        )
        for name, size_bytes in facts.largest[:rows]
    )
    if not shown:
        message = TextRun(_no_traffic_message(facts.rates), Tone.MUTED)
        return Panel((TextRun("Busiest topics", Tone.TITLE),), rows=(PanelRow((message,), RowLink(TOPICS)),))
    return Panel((TextRun("Largest topics", Tone.TITLE),), (TextRun("size on leaders", Tone.MUTED),), shown)


def recent_activity_changes(rates: RatesSnapshot, which: str | None, now: float) -> list[ActivityChange]:
    """Return the topics that went idle in the last day, or became active in the last 15 minutes, newest first.

    `which` is `stopped` or `started`. Any other value gives an empty list.
    """
    changes = {"stopped": rates.stopped, "started": rates.began}.get(which or "", ())
    shown_s = STOP_SHOWN_S if which == "stopped" else SHOWN_S
    return [change for change in changes if abs(now - change.at) < shown_s]
