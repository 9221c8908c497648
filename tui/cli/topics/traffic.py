"""The implementation of `ktui topic traffic`."""

import shutil
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC
from typing import Any, Final

import click

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms, iso_utc
from ktui.adapters.live.broker_lookup import create_broker_lookup
from ktui.adapters.rates.past.history import TrafficHistory, TrafficQuery
from ktui.adapters.rates.past.model import Doubt, PastTraffic, TrafficSeries, TrafficStep, step_boundaries
from ktui.past_rate import PastEstimate
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report, csv_only
from ktui.tui.cli.selection import expand_patterns, report_unmatched, unmatched_errors
from ktui.tui.cli.since import parse_since
from ktui.tui.text.formats import rate
from ktui.tui.text.past_traffic import traffic_notes
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.charset import Charset, detect_charset
from ktui.widgets.charts.area_chart import AreaData, area_chart
from ktui.widgets.charts.chart_axes import TIME_STEPS_S, short_number
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import plain

type Json = dict[str, Any]
MAX_STEPS: Final = 20_000
_DEFAULT_STEPS: Final = 100
_MIN_PEAK_MS: Final = 10_000
_CHART_ROWS: Final = 10
_MAX_WIDTH: Final = 120
_COLUMNS: Final = csv_only("topic", "start_ms", "messages", "complete", "start")
_LEGENDS: Final = {Glyphs.BLOCKS: "░ estimate   · unknown", Glyphs.ASCII: "/ estimate   ? unknown"}


def parse_period(since: str, step_s: float | None, now_ms: int) -> tuple[int, int]:
    """Return the start of the period and the length of a step, in ms. Raises UsageError."""
    since_ms = parse_since(since, now_ms)
    length_s = (now_ms - since_ms) / 1000
    if step_s is None:
        step_s = next(step for step in TIME_STEPS_S if length_s <= _DEFAULT_STEPS * step)
    if length_s > MAX_STEPS * step_s:
        raise click.UsageError(
            f"This period has {length_s / step_s:,.0f} steps, but the limit is {MAX_STEPS:,}. "
            "Use a longer --step or a later --since."
        )
    return since_ms, round(1000 * step_s)


async def show_traffic(
    target: ConnectionConfig,
    names: Sequence[str],
    since_ms: int,
    step_ms: int,
    *,
    as_json: bool,
    as_csv: bool,
) -> int:
    """Read and print the past traffic of topics, and return the exit code. Raises AdapterError."""
    past, unmatched = await _read(target, names, since_ms, step_ms)
    if past is None:
        return report_unmatched(unmatched_errors("Topic", unmatched))
    topics = {str(name): series for name, series in past.series.items()}
    notes = [f"note: {name}: {note}" for name, series in topics.items() for note in traffic_notes(series)]
    report = Report(
        rows=[_topic_document(name, series, step_ms) for name, series in topics.items()],
        gaps=[
            f"The counts of {name} may be low, because some of its partitions could not be read."
            for name, series in topics.items()
            if series.doubts & Doubt.UNREAD
        ],
        document=dict,
        envelope=lambda: {"step_ms": step_ms, "topics": ROWS},
        columns=_COLUMNS,
        csv_rows=_csv_rows,
        text=lambda: map(fit_text, _all_lines(topics, step_ms)),
        notes=notes if as_csv else (),  # The text has them below each chart.
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def _read(
    target: ConnectionConfig, names: Sequence[str], since_ms: int, step_ms: int
) -> tuple[PastTraffic | None, list[str]]:
    """Connect and run the query, showing its progress on a terminal, or return the patterns that match nothing."""
    brokers = create_broker_lookup(target)
    line = ProgressLine()

    def show_progress(past: PastTraffic) -> None:
        line.show(f"Looking up offsets: {past.progress:.0%}. Press Ctrl+C to cancel.")

    try:
        await brokers.find_once()
        client = KafkaClient(brokers.pool, timeout_s=target.timeout_s)
        selected, unmatched = await expand_patterns(names, client.topic_names)
        if unmatched:
            return None, unmatched
        topics = await client.describe_with_leaders(selected)
        boundaries = step_boundaries(since_ms, round(time.time() * 1000), step_ms)
        query = TrafficQuery(topics, {topic.name: topic.topic_partitions for topic in topics}, boundaries)
        history = TrafficHistory(brokers.pool, target.timeout_s)
        return await history.read(query, show_progress if sys.stderr.isatty() else None), []
    finally:
        line.show("")
        await brokers.close()


def _topic_document(name: str, series: TrafficSeries, step_ms: int) -> Json:
    """Return a topic's traffic as JSON. Scripts rely on its fields. The step that is still running is not complete."""
    points = [
        {
            "start_ms": step.start_ms,
            "messages": None if step.messages is None else round(step.messages),
            "complete": not step.doubts and step.end_ms - step.start_ms == step_ms,
        }
        for step in series.steps
    ]
    return {"topic": name, "points": points, "notes": traffic_notes(series)}


def _csv_rows(document: Json) -> Iterator[Json]:
    for point in document["points"]:
        yield {"topic": document["topic"], "start": iso_utc(point["start_ms"]), **point}


def _all_lines(topics: Mapping[str, TrafficSeries], step_ms: int) -> Iterator[str]:
    for name, series in topics.items():
        yield from _text_lines(name, series, step_ms)
    yield "Counts are offsets by record timestamp, and include transaction markers."


def _text_lines(name: str, series: TrafficSeries, step_ms: int) -> Iterator[str]:
    """Yield a topic's total, peak, chart and notes."""
    total = round(sum(step.messages or 0 for step in series.steps))
    amount = counted(total, "message")
    if series.doubts:
        amount = f"{amount} found" if total else "unknown traffic"
    yield f"{safe(name)}: {amount} since {format_timestamp_ms(series.steps[0].start_ms, UTC)}"
    if total:
        peak = _peak_step(series, step_ms)
        yield (
            f"Messages per second in steps of {format_exact_duration(step_ms)}. "
            f"Peak: {rate(peak.rate)} at {format_timestamp_ms(peak.start_ms, UTC)}"
        )
        yield from _chart_lines(series)
    yield from map(safe, traffic_notes(series))
    yield ""


def _peak_step(series: TrafficSeries, step_ms: int) -> TrafficStep:
    """Return the step with the highest rate. One batch in a step that has only just begun is not a peak."""
    shortest_ms = min(step_ms, _MIN_PEAK_MS)
    return max(
        series.steps, key=lambda step: (step.messages or 0) / max(step.end_ms - step.start_ms, shortest_ms)
    )


def _chart_lines(series: TrafficSeries) -> Iterator[str]:
    glyphs = Glyphs.BLOCKS if detect_charset() is Charset.UNICODE else Glyphs.ASCII
    start = series.steps[0].start_ms / 1000
    end = series.steps[-1].end_ms / 1000
    # There are no live samples to set the past apart from, so it is drawn solid.
    points: list[tuple[float, float | None]] = [(start, None)]
    for step in series.steps:
        value = step.rate
        is_exact = value is not None and not isinstance(value, PastEstimate)
        points.append((step.end_ms / 1000, float(value or 0) if is_exact else value))
    data = AreaData(points, end, end - start, short_number, UTC, is_fixed=True)
    width = min(_MAX_WIDTH, shutil.get_terminal_size().columns)
    yield from (plain(line).rstrip() for line in area_chart(data, width, _CHART_ROWS, glyphs))
    if series.doubts:
        yield _LEGENDS[glyphs]
