"""The throughput panels of the overview: the cluster's message rate and the busiest or largest topics."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.formats import and_more, format_throughput
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.busiest import BusyTopic
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import APPLICATIONS
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.byte_rates import format_byte_rate
from ktui.tui.cells.rates import SparkWidths, shared_scale_max, sparkline_samples
from ktui.tui.lists.offline_traffic import find_interrupted_topics
from ktui.tui.text.application_rate import application_history, split_produce_rate
from ktui.tui.text.chart_data import max_sample_gap_s
from ktui.tui.text.chart_marks import timeline_markers
from ktui.tui.text.formats import rate, size_with_unit, spaced_rate
from ktui.tui.text.names import short_name
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.sanitise import safe
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.charts.area_chart import AreaData, Points, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.sparklines import render_sparkline
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

CLUSTER_SPARK_WIDTHS: Final = SparkWidths(24, 40, 60)
SPANS_S: Final = (60.0, 120.0, 300.0)
"""The time spans available to the chart.

The shortest span that covers all the data is used, so that a short history also fills the panel.
"""
RECENT_S: Final = 300.0
"""How long a topic counts as having recently gone idle or become active."""
SURGE_FACTOR: Final = 2.0
"""The factor by which a topic's rate must grow to be highlighted."""
_MIN_SURGE_PER_S: Final = 1.0
"""The lowest rate that is highlighted. Below it, a handful of records doubles a rate."""
_TRICKLE_PER_S: Final = 2.0
_TRICKLE_RECORDS: Final = 10
_TRICKLE_WITHIN_S: Final = 30.0
MAX_EVENT_MARKS: Final = 3
LARGEST: Final = "largest"
_NUMBER_WIDTH: Final = 8
_SURGE_WIDTH: Final = 6
_SIZE_WIDTH: Final = 11
"""The width of the size column, which fits `1,005 bytes`."""
_TITLE_PADDING: Final = 6
_MIN_SPARK_WIDTH: Final = 12
_SPARK_SHARE: Final = 0.4
CHART: Final = Location(ScreenName.CHART)
TOPICS: Final = Location(ScreenName.TOPICS, aspect="busiest")


def message_rate_history(rates: RatesSnapshot, before: Points) -> Points:
    """Return the message rate of applications over the last few minutes.

    While both they and the previous points (`before`) are all zero, return those, so that nothing is redrawn.
    """
    points = backfilled_history(rates, APPLICATIONS, application_history(rates, SPANS_S[-1]), SPANS_S[-1])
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
    elif text_width(with_legend := f"{_past_legend(facts.curve)}   {note_text}".strip()) <= room:
        note_text = with_legend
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
        "░ past, estimated" if PastEstimate in kinds else "⡇ past, by timestamp" if PastRate in kinds else ""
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
    span = next((span for span in SPANS_S if span >= length), SPANS_S[-1])
    return AreaData(
        facts.curve,
        facts.curve[-1][0],
        span,
        short_number,
        facts.times.shown_zone,
        timeline_markers(facts.timeline)[-MAX_EVENT_MARKS:],
        max_sample_gap_s(facts.rates),
    )


def busiest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Busiest topics panel, listing topics whose traffic was cut off by an outage first.

    If no topic has traffic, build the Largest topics panel instead.
    """
    offline = {change.topic: change for change in find_interrupted_topics(facts.snapshot.topics, facts.rates)}
    busiest = {busy.name: busy for busy in facts.busiest if busy.name not in offline}
    if not busiest and not offline:
        return largest_topics_panel(facts, width, rows)
    listed = tuple(sorted((*offline, *busiest)))
    free = width - 2 * _NUMBER_WIDTH - _SURGE_WIDTH - 1
    spark_width = min(int(width * _SPARK_SHARE), max(_MIN_SPARK_WIDTH, free - max(map(len, listed))))
    scale_max = None
    if facts.has_common_scale:
        scale_max = shared_scale_max(facts.rates, busiest, spark_width)
    name_width = max(0, free - spark_width)

    def label(name: str) -> str:
        return fit(short_name(name, listed, name_width), name_width) + " "

    def line(name: str) -> Line:
        if name in offline:
            return _offline_topic_line(offline[name], label(name), spark_width)
        return _busy_topic_line(facts, busiest[name], label(name), spark_width, scale_max)

    # An outage also stops topics that are not fully offline, and those can be far larger.
    lost = {name: change.before or 0.0 for name, change in offline.items()}
    lost |= {name: busy.before or 0.0 for name, busy in busiest.items() if offline and not busy.per_s}
    names = sorted((*offline, *busiest), key=lambda name: -lost.get(name, 0.0))[:rows]
    shown = tuple(PanelRow(line(name), RowLink(Location(ScreenName.TOPIC, name))) for name in names)
    notes = (TextRun(f"msg/s{'before':>{_NUMBER_WIDTH}}", Tone.MUTED),)
    return Panel((TextRun("Busiest topics", Tone.TITLE),), notes, shown)


def _busy_topic_line(
    facts: OverviewFacts, busy: BusyTopic, label: str, spark_width: int, scale_max: float | None
) -> Line:
    """Format a topic's name, sparkline, and current and previous message rates."""
    is_measured = facts.rates.with_lower_bounds.per_s(busy.name) is not None
    has_stopped = any(change.topic == busy.name for change in facts.rates.stopped)
    surge = surge_label(busy) if is_measured and not has_stopped else ""
    samples = sparkline_samples(facts.rates, busy.name, 2 * spark_width) or (None,) * spark_width
    sparkline = render_sparkline(samples, spark_width, top=scale_max)
    older = len(sparkline) * 3 // 4
    tones = (Tone.WARN, Tone.WARN) if surge else (Tone.PAST, Tone.ACCENT)
    return (
        TextRun(label),
        TextRun(sparkline[:older], tones[0]),
        TextRun(sparkline[older:], tones[1]),
        TextRun(fit(surge, _SURGE_WIDTH, Align.RIGHT), Tone.WARN),
        TextRun(fit(rate(busy.per_s if is_measured else None), _NUMBER_WIDTH, Align.RIGHT), Tone.TITLE),
        TextRun(
            fit("" if busy.before is None else rate(busy.before), _NUMBER_WIDTH, Align.RIGHT), Tone.MUTED
        ),
    )


def _offline_topic_line(change: ActivityChange, label: str, spark_width: int) -> Line:
    """Format a topic whose traffic stopped because it is offline, with its previous message rate."""
    return (
        TextRun(label, Tone.BAD),
        TextRun(fit("offline", spark_width + _SURGE_WIDTH), Tone.BAD),
        TextRun(fit("0", _NUMBER_WIDTH, Align.RIGHT), Tone.BAD),
        TextRun(fit(rate(change.before), _NUMBER_WIDTH, Align.RIGHT), Tone.MUTED),
    )


def surge_label(busy: BusyTopic) -> str:
    """Return a label such as `×25` if a topic's rate has at least doubled, or an empty string otherwise.

    The label is `new` if the previous rate was zero or negligible.
    """
    if busy.before is None or isinstance(busy.before, LowerBound) or busy.per_s < SURGE_FACTOR * busy.before:
        return ""
    if busy.per_s < _MIN_SURGE_PER_S:
        return ""
    factor = busy.per_s / busy.before if busy.before else 0.0
    return f"×{factor:.0f}" if 0 < factor < 1_000 else "new"


def largest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the panel that lists the topics that use the most disk space."""
    listed = tuple(name for name, _ in facts.largest[:rows])
    shown = tuple(
        PanelRow(
            (
                TextRun(fit(short_name(name, listed, width - _SIZE_WIDTH), width - _SIZE_WIDTH)),
                TextRun(fit(size_with_unit(size_bytes), _SIZE_WIDTH, Align.RIGHT)),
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
    """Return the topics that went idle or became active in the last five minutes, newest first.

    `which` is `stopped` or `began`. Any other value gives an empty list.
    """
    changes = {"stopped": rates.stopped, "began": rates.began}.get(which or "", ())
    return [change for change in changes if abs(now - change.at) < RECENT_S]


def is_trickle(rates: RatesSnapshot, start: ActivityChange) -> bool:
    """Return whether a topic became active with only a handful of records, and is still slow."""
    measured = rates.with_lower_bounds
    if (measured.per_s(start.topic) or 0.0) > _TRICKLE_PER_S:
        return False
    seconds = measured.history(start.topic, RECENT_S)
    records = sum(value or 0.0 for at, value in seconds if abs(at - start.at) <= _TRICKLE_WITHIN_S)
    return records < _TRICKLE_RECORDS
