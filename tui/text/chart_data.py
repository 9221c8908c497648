"""Builds the data for throughput charts of topics, partitions, brokers or the whole cluster."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, tzinfo
from enum import StrEnum
from math import inf
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.events.event_group import EMPTY_TIMELINE, TimelineSnapshot
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past.model import PastTraffic, TrafficStep
from ktui.adapters.rates.snapshot import RatePoint, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.text.chart_marks import timeline_markers
from ktui.tui.text.formats import rate
from ktui.tui.text.moving_average import AVERAGE_WINDOW_S, moving_average
from ktui.tui.text.past_traffic import backfilled_series, split_at_live
from ktui.tui.text.rates_help import history_limit_warning
from ktui.tui.text.sanitise import safe
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.chart_data import ChartData, ChartSeries

type ChartSubject = str | int | None
"""The subject of a chart: space-separated topics (`orders`) and partitions (`orders:3`), a broker ID, or None
for the cluster.
"""


class ThroughputMeasure(StrEnum):
    """The quantity that a throughput chart plots: messages or bytes."""

    MESSAGES = "messages"
    BYTES = "bytes"


@frozen
class ChartSpan:
    """The time range of a chart, with its label. A line is broken where samples are more than `joined_s` apart."""

    seconds: int
    words: str
    joined_s: float
    step_s: int = 5
    """The resolution of the past and of the cursor."""


SPANS: Final = (
    ChartSpan(300, "5 min", 5.0),
    ChartSpan(3_600, "1 h", 30.0, 30),
    ChartSpan(86_400, "1 day", 900.0, 900),
)
TOPIC_SPANS: Final = (*SPANS, ChartSpan(604_800, "1 week", 3_600.0, 3_600))
"""The ranges of a topic's chart, whose past can reach further back than the live samples."""
_EDGE_S: Final = 0.001
MAX_BREAKDOWN_SERIES: Final = 5
"""The maximum number of partitions or brokers drawn next to their total."""
MAX_NAMED_SERIES: Final = 8
"""The maximum number of explicitly named topics and partitions that are drawn."""
MAX_TITLE_NAMES: Final = 3
UNIT: Final = {ThroughputMeasure.MESSAGES: "msg/s", ThroughputMeasure.BYTES: "bytes/s"}


@frozen
class ChartQuery:
    """The parameters of a throughput chart: subject, measure, time span and time zone."""

    subject: ChartSubject
    measure: ThroughputMeasure = ThroughputMeasure.MESSAGES
    span: ChartSpan = SPANS[0]
    zone: tzinfo | None = None
    past: PastTraffic | None = None
    """The traffic to draw before the live samples."""
    breakdown: tuple[RateKey, ...] | None = None
    """The partitions or brokers to draw beside their total, or None for those that are the busiest now."""


def make_chart_subject(topics: Iterable[str], partitions: Mapping[str, Iterable[int]]) -> ChartSubject:
    """Build a chart subject from the given partitions or, if there are none, from the topics."""
    names = [f"{name}:{index}" for name, indexes in partitions.items() for index in indexes]
    return " ".join(names or topics) or None


def parse_chart_subject(subject: ChartSubject) -> tuple[str | tuple[str, int], ...]:
    """Return the distinct topic names and `(topic, partition)` pairs in a chart subject."""
    return tuple(map(_parse_series_key, dict.fromkeys(subject.split()))) if isinstance(subject, str) else ()


def _parse_series_key(word: str) -> str | tuple[str, int]:
    """Parse `orders:3` into a `(topic, partition)` pair, and return a plain topic name unchanged."""
    name, _, index = word.rpartition(":")
    return (name, int(index)) if name and index.isascii() and index.isdigit() else word


def subject_topics(subject: ChartSubject) -> tuple[str, ...]:
    """Return the distinct topics in a chart subject, including the topics of its partitions."""
    return tuple(
        dict.fromkeys(key if isinstance(key, str) else key[0] for key in parse_chart_subject(subject))
    )


def subject_title(subject: ChartSubject) -> str:
    """Return a short title for a chart subject, such as `broker 2` or `5 partitions of orders`."""
    if subject is None:
        return "cluster"
    if isinstance(subject, int):
        return f"broker {subject}"
    keys = parse_chart_subject(subject)
    names = subject_topics(subject)
    if len(keys) <= MAX_TITLE_NAMES:
        return " ".join(map(_full_series_name, keys))
    if len(names) == 1:
        return f"{len(keys)} partitions of {safe(names[0])}"
    return f"{len(keys)} {'topics' if len(names) == len(keys) else 'partitions'}"


def chart_data(
    query: ChartQuery,
    rates: RatesSnapshot,
    snapshot: ClusterSnapshot,
    now: float,
    timeline: TimelineSnapshot = EMPTY_TIMELINE,
) -> ChartData:
    """Build the throughput chart for a query, over the span that ends at `now`.

    A single topic is drawn with its busiest partitions, and the cluster with its busiest brokers.
    """
    main_keys = _main_series_keys(query.subject)
    shown = named_series_keys(query, rates)
    keys = [*shown, *breakdown_keys(query, rates, snapshot)]
    format_name = _short_series_name if len(subject_topics(query.subject)) == 1 else _full_series_name
    is_bytes = query.measure is ThroughputMeasure.BYTES
    build = _byte_series if is_bytes else _message_series
    series = tuple(build(format_name(key), key, query, rates) for key in keys)
    end = float(int(now))
    notes = [f"{AVERAGE_WINDOW_S:.0f}s average"] if query.span is SPANS[0] and not is_bytes else []
    notes += [f"the {len(shown)} busiest"] if 0 < len(shown) < len(main_keys) else []
    notes += [rates.history_note] if rates.history_note else []
    notes += [warning] if (warning := history_limit_warning(rates)) else []
    notes += [] if isinstance(query.subject, str) else ["includes internal topics"]
    return ChartData(
        f"{'Bytes' if is_bytes else 'Messages'} per second: {subject_title(query.subject)}",
        series,
        unit=UNIT[query.measure],
        start=end - query.span.seconds,
        end=end,
        zone=query.zone,
        number=short_number if is_bytes else rate,
        note="; ".join(notes),
        empty_text=_empty_chart_message(query, rates, snapshot),
        happened=timeline_markers(timeline, since=end - query.span.seconds),
    )


def named_series_keys(query: ChartQuery, rates: RatesSnapshot) -> Sequence[RateKey]:
    """Return the keys of the subject's own series, or the busiest of them if there are too many to draw."""
    keys = _main_series_keys(query.subject)
    return keys if len(keys) <= MAX_NAMED_SERIES else _busiest_keys(keys, rates, query, MAX_NAMED_SERIES)


def _main_series_keys(subject: ChartSubject) -> tuple[RateKey, ...]:
    """Return the rate keys for the subject itself, without a breakdown by partition or broker."""
    if subject is None:
        return (CLUSTER,)
    return (subject,) if isinstance(subject, int) else parse_chart_subject(subject)


def breakdown_keys(query: ChartQuery, rates: RatesSnapshot, snapshot: ClusterSnapshot) -> Sequence[RateKey]:
    """Return the keys of the busiest brokers of the cluster, or the busiest partitions of a single topic.

    Partitions have only five minutes of history, and only in messages.
    """
    subject = query.subject
    has_partitions = query.span is SPANS[0] and query.measure is ThroughputMeasure.MESSAGES
    if query.breakdown is not None:
        return query.breakdown if subject is None or has_partitions else ()
    if subject is None:
        return _busiest_keys((broker.id for broker in snapshot.brokers), rates, query)
    keys = parse_chart_subject(subject)
    topic = snapshot.topics.get(keys[0]) if len(keys) == 1 and isinstance(keys[0], str) else None
    if topic is None or topic.partition_count < 2 or not has_partitions:
        return ()
    return _busiest_keys(((topic.name, index) for index in range(topic.partition_count)), rates, query)


def _busiest_keys(
    keys: Iterable[RateKey], rates: RatesSnapshot, query: ChartQuery, limit: int = MAX_BREAKDOWN_SERIES
) -> list[RateKey]:
    """Return the keys with the highest average rate in the chart's measure, in their original order.

    The average covers the whole span, so that lines do not keep appearing and disappearing.
    """
    drawn = rates.in_bytes if query.measure is ThroughputMeasure.BYTES else rates
    ranked: list[tuple[float, int, RateKey]] = []
    for index, key in enumerate(keys):
        values = [
            point.value
            for point in drawn.with_lower_bounds.history(key, query.span.seconds)
            if point.value is not None
        ]
        if values:
            ranked.append((-sum(values) / len(values), index, key))
    chosen = sorted(sorted(ranked, key=lambda entry: entry[:2])[:limit], key=lambda entry: entry[1])
    return [key for _, _, key in chosen]


def _short_series_name(key: RateKey) -> str:
    """Return the legend label for a series, with a partition abbreviated as `p3`."""
    if isinstance(key, tuple):
        return f"p{key[1]}"
    if isinstance(key, int):
        return f"broker {key}"
    return safe(key) if isinstance(key, str) else "cluster"


def _full_series_name(key: RateKey) -> str:
    """Return the legend label for a series, with a partition written as `orders-3`."""
    return f"{safe(key[0])}-{key[1]}" if isinstance(key, tuple) else _short_series_name(key)


def max_sample_gap_s(rates: RatesSnapshot, span: ChartSpan = SPANS[0]) -> float:
    """Return the longest normal time between samples. A longer gap means that ktui was not sampling."""
    return max(span.joined_s, 3 * rates.active_period_s)


def _byte_series(name: str, key: RateKey, query: ChartQuery, rates: RatesSnapshot) -> ChartSeries:
    """Build a chart series from the measured byte rates. They have no past, and are already averages."""
    history = rates.in_bytes.with_lower_bounds
    points = history.history(key, query.span.seconds)
    if points:  # A point is the mean of the frame that it ends, and the line starts where the first one does.
        points = (RatePoint(points[0].at - history.active_period_s, points[0].value), *points)
    times = tuple(at for at, _ in points)
    values = tuple(value for _, value in points)
    return ChartSeries(name, times, values, joined_s=max_sample_gap_s(history, query.span))


def _message_series(name: str, key: RateKey, query: ChartQuery, rates: RatesSnapshot) -> ChartSeries:
    """Build a chart series from a key's past and its smoothed live samples."""
    span = query.span
    live = rates.with_lower_bounds.history(key, span.seconds)
    past = query.past.series.get(key) if query.past else None
    if not isinstance(query.subject, str):
        past = backfilled_series(rates, key)
    steps, until = split_at_live(past, live)
    live = tuple(point for point in live if point.at > until)
    points = (*_staircase(steps, until), *moving_average(live))
    joined_s = max_sample_gap_s(rates, span) if span.seconds else inf
    return ChartSeries(
        name, tuple(at for at, _ in points), tuple(value for _, value in points), joined_s=joined_s
    )


def _staircase(steps: Iterable[TrafficStep], until: float) -> Iterator[RatePoint]:
    """Yield a point at both ends of each step, because its rate is an average over all of it."""
    for step in steps:
        yield RatePoint(step.start_ms / 1000 + _EDGE_S, step.rate)
        yield RatePoint(min(until, step.end_ms / 1000), step.rate)


def _empty_chart_message(query: ChartQuery, rates: RatesSnapshot, snapshot: ClusterSnapshot) -> str:
    """Return the message that explains why a chart has no data."""
    for name in subject_topics(query.subject):
        if snapshot.is_loaded and snapshot.topics.get(name) is None:
            return f"Topic {safe(name)} does not exist in this cluster."
    if isinstance(query.subject, int) and snapshot.broker(query.subject) is None:
        return f"Broker {query.subject} was not found in this cluster."
    if query.measure is ThroughputMeasure.BYTES and rates.at:
        if any(isinstance(key, tuple) for key in parse_chart_subject(query.subject)):
            return "Byte rates are kept for topics, not for single partitions."
        if rates.byte_series is None:
            return "This recording has no history of byte rates."
        return "No bytes measured yet. It takes about a minute, and needs Describe on Cluster."
    return "No samples yet."


def file_stem(subject: ChartSubject, now: float) -> str:
    """Return a portable file name, without an extension, made from a chart subject and the current time."""
    label = "cluster" if subject is None else f"broker-{subject}" if isinstance(subject, int) else subject
    plain = "".join(
        character if (character.isascii() and character.isalnum()) or character in "._-" else "_"
        for character in label
    )
    return f"ktui-{plain[:80]}-{datetime.fromtimestamp(now, UTC):%Y%m%dT%H%M%SZ}"
