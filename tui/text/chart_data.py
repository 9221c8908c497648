"""What a chart of throughput shows: one thing, or several, over a span of time."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, tzinfo
from enum import StrEnum
from math import inf
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.rates.keys import CLUSTER, Key
from ktui.adapters.rates.view import Point, RatesView
from ktui.adapters.timeline.story import EMPTY_TIMELINE, TimelineView
from ktui.frozen import frozen
from ktui.tui.text.chart_marks import happenings
from ktui.tui.text.formats import rate
from ktui.tui.text.rates_help import left_out_words
from ktui.tui.text.sanitise import safe
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.chart_data import ChartData, ChartSeries

ChartSubject = str | int | None
"""Topics (`orders`) and partitions (`orders:3`) by blank, a broker, or the cluster."""


class Measure(StrEnum):
    MESSAGES = "messages"
    BYTES = "bytes"


@frozen
class ChartSpan:
    """The time on the axis; a line is broken where samples are further apart than `joined_s`."""

    seconds: int
    words: str
    joined_s: float


SPANS: Final = (
    ChartSpan(300, "5 min", 5.0),
    ChartSpan(3_600, "1 h", 30.0),
    ChartSpan(86_400, "1 day", 900.0),
)
MEAN_S: Final = 10.0
PARTS: Final = 5
"""How many partitions or brokers are drawn beside their sum, at most."""
NAMED: Final = 8
"""How many named things are drawn, at most."""
TITLE_NAMES: Final = 3
UNIT: Final = {Measure.MESSAGES: "msg/s", Measure.BYTES: "bytes/s est."}
ESTIMATE: Final = "estimated from the current average record size"


@frozen
class ChartQuestion:
    subject: ChartSubject
    measure: Measure = Measure.MESSAGES
    span: ChartSpan = SPANS[0]
    zone: tzinfo | None = None


def subject_of(topics: Iterable[str], partitions: Mapping[str, Iterable[int]]) -> ChartSubject:
    """The partitions, or the topics where there are none."""
    words = [f"{name}:{index}" for name, indexes in partitions.items() for index in indexes]
    return " ".join(words or topics) or None


def named(subject: ChartSubject) -> tuple[str | tuple[str, int], ...]:
    """Topics and partitions, each once."""
    return tuple(map(_read, dict.fromkeys(subject.split()))) if isinstance(subject, str) else ()


def _read(word: str) -> str | tuple[str, int]:
    name, _, index = word.rpartition(":")
    return (name, int(index)) if name and index.isascii() and index.isdigit() else word


def names_of(subject: ChartSubject) -> tuple[str, ...]:
    """The topics that are named, those of partitions too."""
    return tuple(dict.fromkeys(key if isinstance(key, str) else key[0] for key in named(subject)))


def title_of(subject: ChartSubject) -> str:
    if subject is None:
        return "cluster"
    if isinstance(subject, int):
        return f"broker {subject}"
    keys, names = named(subject), names_of(subject)
    if len(keys) <= TITLE_NAMES:
        return " ".join(map(_full_name, keys))
    if len(names) == 1:
        return f"{len(keys)} partitions of {safe(names[0])}"
    return f"{len(keys)} {'topics' if len(names) == len(keys) else 'partitions'}"


def chart_data(
    question: ChartQuestion,
    rates: RatesView,
    snapshot: ClusterSnapshot,
    now: float,
    timeline: TimelineView = EMPTY_TIMELINE,
) -> ChartData:
    """From `span` ago until now. One topic together with its partitions, the cluster with its brokers."""
    wholes = _wholes(question.subject)
    shown = wholes if len(wholes) <= NAMED else _busiest(wholes, rates, question.span, NAMED)
    keys = [*shown, *_parts(question, rates, snapshot)]
    name_of = _name if len(names_of(question.subject)) == 1 else _full_name
    is_bytes = question.measure is Measure.BYTES
    series = tuple(
        _series(
            name_of(key), key, question.span, rates, factor=_record_bytes(rates, key) if is_bytes else 1.0
        )
        for key in keys
    )
    end = float(int(now))
    notes = [f"{MEAN_S:.0f}s average"] if question.span is SPANS[0] else []
    notes += [ESTIMATE] if is_bytes else []
    notes += [f"the {len(shown)} busiest"] if 0 < len(shown) < len(wholes) else []
    notes += [rates.shortened] if rates.shortened else []
    notes += [words] if (words := left_out_words(rates)) else []
    notes += [] if isinstance(question.subject, str) else ["includes internal topics"]
    return ChartData(
        f"{'Bytes' if is_bytes else 'Messages'} per second: {title_of(question.subject)}",
        series,
        unit=UNIT[question.measure],
        start=end - question.span.seconds,
        end=end,
        zone=question.zone,
        number=short_number if is_bytes else rate,
        note="; ".join(notes),
        empty_text=_empty_text(question, rates, snapshot),
        happened=happenings(timeline, since=end - question.span.seconds),
    )


def _wholes(subject: ChartSubject) -> tuple[Key, ...]:
    if subject is None:
        return (CLUSTER,)
    return (subject,) if isinstance(subject, int) else named(subject)


def _parts(question: ChartQuestion, rates: RatesView, snapshot: ClusterSnapshot) -> Sequence[Key]:
    """The busiest parts; partitions have no history beyond five minutes."""
    subject, span = question.subject, question.span
    if subject is None:
        return _busiest((broker.id for broker in snapshot.brokers), rates, span)
    keys = named(subject)
    topic = snapshot.topics.get(keys[0]) if len(keys) == 1 and isinstance(keys[0], str) else None
    if topic is None or topic.partition_count < 2 or span is not SPANS[0]:
        return ()
    return _busiest(((topic.name, index) for index in range(topic.partition_count)), rates, span)


def _busiest(keys: Iterable[Key], rates: RatesView, span: ChartSpan, most: int = PARTS) -> list[Key]:
    """By what they did in the whole span, so that lines do not come and go; in their own order."""
    known: list[tuple[float, int, Key]] = []
    for place, key in enumerate(keys):
        values = [point.value for point in rates.history(key, span.seconds) if point.value is not None]
        if values:
            known.append((-sum(values) / len(values), place, key))
    chosen = sorted(sorted(known, key=lambda each: each[:2])[:most], key=lambda each: each[1])
    return [key for _, _, key in chosen]


def _name(key: Key) -> str:
    if isinstance(key, tuple):
        return f"p{key[1]}"
    if isinstance(key, int):
        return f"broker {key}"
    return safe(key) if isinstance(key, str) else "cluster"


def _full_name(key: Key) -> str:
    return f"{safe(key[0])}-{key[1]}" if isinstance(key, tuple) else _name(key)


def _record_bytes(rates: RatesView, key: Key) -> float | None:
    """Mean bytes of a record, as far as they are known; a partition's are its topic's."""
    if isinstance(key, tuple):
        return rates.record_bytes(key[0])
    return rates.record_bytes(key) if isinstance(key, str) else rates.total_record_sizes.get(key)


def _series(name: str, key: Key, span: ChartSpan, rates: RatesView, *, factor: float | None) -> ChartSeries:
    points = rates.history(key, span.seconds)
    values = tuple(None if mean is None or factor is None else mean * factor for mean in _means(points))
    joined_s = max(span.joined_s, 3 * rates.active_period_s) if span.seconds else inf
    return ChartSeries(name, tuple(point.at for point in points), values, joined_s=joined_s)


def _means(points: Iterable[Point]) -> Iterator[float | None]:
    """Of the last seconds: single ones go up and down so much that no line is seen. A gap stays one."""
    window: deque[tuple[float, float]] = deque()
    for point in points:
        if point.value is None:
            window.clear()
            yield None
            continue
        window.append((point.at, point.value))
        while window[0][0] <= point.at - MEAN_S:
            window.popleft()
        yield sum(value for _, value in window) / len(window)


def _empty_text(question: ChartQuestion, rates: RatesView, snapshot: ClusterSnapshot) -> str:
    for name in names_of(question.subject):
        if snapshot.is_loaded and snapshot.topics.get(name) is None:
            return f"Topic {safe(name)} does not exist in this cluster."
    if isinstance(question.subject, int) and snapshot.broker(question.subject) is None:
        return f"Broker {question.subject} was not found in this cluster."
    if question.measure is Measure.BYTES and rates.at:
        return "The average record size is unknown until the logs have grown for a while."
    return "No samples yet."


def file_stem(subject: ChartSubject, now: float) -> str:
    """A file name without its ending: only letters that every file system takes."""
    what = "cluster" if subject is None else f"broker-{subject}" if isinstance(subject, int) else subject
    plain = "".join(
        letter if (letter.isascii() and letter.isalnum()) or letter in "._-" else "_" for letter in what
    )
    return f"ktui-{plain[:80]}-{datetime.fromtimestamp(now, UTC):%Y%m%dT%H%M%SZ}"
