"""The throughput panels of the overview: the cluster's message rate and the busiest or largest topics."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.cluster._stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.common.formats import and_more, format_throughput
from ktui.adapters.rates._changes import SHOWN_S, STOP_SHOWN_S
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells._rate_sparklines import span_label, sparkline
from ktui.tui.cells.byte_rates import format_byte_rate
from ktui.tui.cells.rates import SparkWidths, shared_scale_max, sparkline_samples
from ktui.tui.lists.offline_traffic import find_interrupted_topics
from ktui.tui.text._traffic_changes import (
    MARK_WIDTH,
    SHORT_MARK_WIDTH,
    change_mark,
    leading_changes,
    marked_changes,
)
from ktui.tui.text.application_rate import application_history, split_produce_rate
from ktui.tui.text.chart_marks import timeline_markers
from ktui.tui.text.formats import rate, size_with_unit, spaced_rate
from ktui.tui.text.names import short_name
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.sanitise import safe
from ktui.tui.views._small_charts import chart_gap_s, chart_span_s
from ktui.tui.views.overview._changed_topics import changed_topics
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.charts.area_chart import AreaData, Points, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

CLUSTER_SPARK_WIDTHS: Final = SparkWidths(15, 30, 60)
_VISIBLE_SHARE: Final = 0.1
"""A topic's change is marked on the cluster's chart only if it reaches this share of the chart's mean rate."""
SPANS_S: Final = (60.0, 120.0, 300.0)
"""The time spans available to the chart.

The shortest span that covers all the data is used, so that a short history also fills the panel.
"""
MAX_EVENT_MARKS: Final = 3
LARGEST: Final = "largest"
_NUMBER_WIDTH: Final = 8
_SIZE_WIDTH: Final = 11
"""The width of the size column, which fits `1,005 bytes`."""
_TITLE_PADDING: Final = 6
_MIN_NAME_WIDTH: Final = 24
CHART: Final = Location(ScreenName.CHART)
TOPICS: Final = Location(ScreenName.TOPICS, aspect="busiest")


def message_rate_history(rates: RatesSnapshot, before: Points) -> Points:
    """Return the message rate of applications over the last few minutes.

    While both they and the previous points (`before`) are all zero, return those, so that nothing is redrawn.
    """
    span = chart_span_s(rates)
    points = backfilled_history(rates, APPLICATIONS, application_history(rates, span), span)
    return before if before and all(value == 0.0 for _, value in (*before, *points)) else points


def chart_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the panel with the chart of the cluster's messages per second."""
    rates = facts.rates
    name = TextRun("Messages per second", Tone.TITLE)
    if rates is EMPTY_RATES or facts.snapshot.sees_no_topic:
        return Panel((name,), rows=(PanelRow((TextRun("no data yet", Tone.MUTED),)),), key=RowLink(CHART))
    notes = [format_byte_rate(rates.with_lower_bounds.bytes_per_s(CLUSTER))]
    bytes_out = rates.bytes_out_per_s(CLUSTER)
    notes += [f"out {format_throughput(bytes_out)}"] if bytes_out is not None else []
    by_applications, internal = split_produce_rate(rates)
    notes += [f"+{rate(internal)} internal"] if internal else []
    current_rate = TextRun(f"  {spaced_rate(by_applications)}", Tone.KEY)
    note_text = "   ".join(filter(None, notes))
    room = width - text_width(name.text + current_rate.text) - _TITLE_PADDING
    if isinstance(by_applications, LowerBound):
        note_text = _unmeasured_note(rates, room)
    elif legend := _past_legend(facts.curve):
        forms = ("   ".join(filter(None, (legend, *kept))) for kept in (notes, notes[:1]))
        note_text = next((form for form in forms if text_width(form) <= room), note_text)
    lines: Sequence[Line] = ((TextRun(_no_traffic_message(rates), Tone.MUTED),),)
    if any(value for _, value in facts.curve):
        lines = area_chart(_chart_data(facts), width, rows, facts.glyphs)
    shown = tuple(PanelRow(line) for line in lines)
    return Panel(
        (name, current_rate), (TextRun(note_text, Tone.MUTED),) if note_text else (), shown, RowLink(CHART)
    )


def _past_legend(curve: Points) -> str:
    """Explain the backfilled part of the chart, if it has one."""
    kinds = {type(value) for _, value in curve if value}
    return (
        "░ past, est. by record time"
        if PastEstimate in kinds
        else "⡇ past, by record time"
        if PastRate in kinds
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


def busiest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Busiest topics panel, after the topics whose traffic was cut off by an outage or has changed.

    If no topic has traffic, build the Largest topics panel instead.
    """
    rates, topics = facts.rates.with_lower_bounds, facts.snapshot.topics
    offline = {change.topic: change.before for change in find_interrupted_topics(topics, facts.rates)}
    changes, leading = marked_changes(rates, topics), leading_changes(rates, topics)
    rows_for_busiest = max(1, 2 * rows // 5)
    changed = changed_topics(facts)[: rows - rows_for_busiest]
    listed = tuple(dict.fromkeys((*offline, *changed, *(busy.name for busy in facts.busiest), *leading)))
    if not listed:
        return largest_topics_panel(facts, width, rows)
    # An outage also stops topics that are not fully offline, and those can be far larger.
    silent = [
        busy for busy in facts.busiest if not busy.per_s and (offline or isinstance(busy.per_s, LowerBound))
    ]
    lost = {busy.name: busy.before or 0.0 for busy in silent} | offline
    names = sorted(listed, key=lambda name: -lost.get(name, 0.0) if offline else 0.0)[:rows]
    free = width - _NUMBER_WIDTH - _MIN_NAME_WIDTH
    has_marks = bool(leading) or not changes.keys().isdisjoint(names)
    mark_width = (
        MARK_WIDTH if has_marks and free >= MARK_WIDTH + 15 else SHORT_MARK_WIDTH if has_marks or lost else 0
    )
    spark_width = 30 if free - mark_width >= 50 else 15 if free - mark_width >= 15 else 10
    name_width = max(0, width - _NUMBER_WIDTH - spark_width - mark_width)
    top = shared_scale_max(rates, listed, spark_width) if facts.has_common_scale else None

    def line(name: str) -> Line:
        label = fit(short_name(name, tuple(sorted(listed)), name_width), name_width)
        mark = TextRun(f" was {rate(lost[name])}" if lost.get(name) else "", Tone.MUTED)
        if name in offline:
            return TextRun(f"{label}{'0 ':>{_NUMBER_WIDTH}}{'offline':<{spark_width}}", Tone.BAD), mark
        return (
            TextRun(label),
            TextRun(f"{rate(rates.per_s(name))} ".rjust(_NUMBER_WIDTH), Tone.TITLE),
            *sparkline(rates, name, spark_width, top),
            change_mark(changes[name], rates.at, mark_width) if name in changes else mark,
        )

    shown = tuple(PanelRow(line(name), RowLink(Location(ScreenName.TOPIC, name))) for name in names)
    hidden = len(leading.keys() - names)
    more = f" +{hidden} changed" if hidden else ""
    headings = f"msg/s {span_label(rates, spark_width):<{spark_width}}{more:<{mark_width}}"
    return Panel((TextRun("Busiest topics", Tone.TITLE),), (TextRun(headings, Tone.MUTED),), shown)


def largest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the panel that lists the topics that use the most disk space."""
    listed, stale = tuple(name for name, _ in facts.largest[:rows]), brokers_with_stale_sizes(facts.snapshot)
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

    `which` is `stopped` or `began`. Any other value gives an empty list.
    """
    changes = {"stopped": rates.stopped, "began": rates.began}.get(which or "", ())
    shown_s = STOP_SHOWN_S if which == "stopped" else SHOWN_S
    return [change for change in changes if abs(now - change.at) < shown_s]
