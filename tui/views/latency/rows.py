"""Builds the columns, rows and details of the latency screen."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.latency.model import SLOW_MS, Activity, BrokerLatency
from ktui.adapters.rates.request_counters import Phase
from ktui.tui.cells.response_times import response_cell, response_column
from ktui.tui.text import latency as text
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone

_BAR_WIDTH: Final = 24
_NOTABLE_WAIT_S: Final = 10.0
_RANKS: Final = {Phase.RESPONSE_QUEUE: 1, Phase.RESPONSE_SEND: 2}
_PHASE_LABELS: Final = {
    Phase.REQUEST_QUEUE: "waiting for a handler",
    Phase.LOCAL: "appending to the log",
    Phase.REMOTE: "waiting for followers",
    Phase.RESPONSE_QUEUE: "waiting for a network thread",
    Phase.RESPONSE_SEND: "sending the response",
}


def columns(spark_width: int, *, has_metrics: bool) -> tuple[ColumnSpec, ...]:
    """Return the table's columns. The phases and the idle ratio need the brokers' metrics."""
    phases = (
        ColumnSpec(
            phase.value, title, 11 if phase is Phase.TOTAL else max(len(title), 6), Align.RIGHT,
            rank=_RANKS.get(phase, 0), unit="ms",
        )
        for phase, title in text.PHASE_TITLES.items()
    )  # fmt: skip
    return (
        ColumnSpec("id", "ID", 5, Align.RIGHT),
        ColumnSpec("status", "STATUS", 10, holds_status=True),
        response_column(spark_width),
        *((*phases, ColumnSpec("idle", "IDLE", 5, Align.RIGHT, unit="ratio")) if has_metrics else ()),
    )


def row(latency: BrokerLatency, spark_width: int, *, has_metrics: bool) -> Row:
    """Return a broker's row."""
    cells: list[Cell] = [
        TextRun(str(latency.broker)),
        TextRun(text.status_text(latency), _tone(latency)),
        response_cell(latency, spark_width),
    ]
    if has_metrics:
        activity = latency.activity or Activity()
        for phase in text.PHASE_TITLES:
            ms = activity.produce_ms.get(phase)
            tone = Tone.MUTED if ms is None else Tone.WARN if ms >= SLOW_MS else Tone.NORMAL
            cells.append(TextRun(text.phase_text(activity, phase), tone, value=ms))
        idle = activity.handler_idle
        cells.append(TextRun("?" if idle is None else f"{idle:.0%}", value=idle))
    return Row(latency.broker, tuple(cells))


def detail_lines(latency: BrokerLatency) -> Iterator[Line]:
    """Yield the verdict on a broker with its causes, the evidence and the gaps. The lines are not wrapped."""
    yield (TextRun(text.verdict_text(latency), _tone(latency)),)
    causes = [text.explain_cause(cause, latency) for cause in latency.causes]
    yield from ((TextRun(cause),) for cause in causes)
    notes = [f"Not checked: {gap}." for gap in text.not_checked([latency])]
    if activity := latency.activity:
        if (load := text.describe_load(activity)) not in "".join(causes):
            yield (TextRun(load),)
        yield from _phase_lines(activity)
        if activity.uses_medians and activity.produce_ms:
            notes.append(text.MEDIANS_NOTE)
        if (wait_s := latency.metrics_wait_s or 0) >= _NOTABLE_WAIT_S:
            notes.append(f"{text.describe_wait(wait_s)}.")
    yield ()
    yield from ((TextRun(note, Tone.MUTED),) for note in notes)


def _phase_lines(activity: Activity) -> Iterator[Line]:
    if not activity.produce_ms:
        return
    yield ()
    scale_ms = max(activity.produce_ms.get(phase, 0.0) for phase in text.PHASE_TITLES) or 1.0
    for phase, label in _PHASE_LABELS.items():
        yield (
            TextRun(f"{text.PHASE_TITLES[phase]:<10} {text.phase_text(activity, phase):>7} "),
            *share_bar(activity.produce_ms.get(phase, 0.0) / scale_ms, _BAR_WIDTH),
            TextRun(f" {label}", Tone.MUTED),
        )


def _tone(latency: BrokerLatency) -> Tone:
    if latency.is_slow is None:
        return Tone.MUTED
    return Tone.WARN if latency.is_slow else Tone.NORMAL if latency.causes else Tone.GOOD
