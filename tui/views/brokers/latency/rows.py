"""Builds the columns, rows and details of the latency screen."""

from collections.abc import Iterator
from typing import Final, NamedTuple, Never

from ktui.adapters.brokers.latency.model import SLOW_MS, Activity, BrokerLatency
from ktui.adapters.rates.request_counters import Phase
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.response_times import RESPONSE_HELP, response_cell, response_column
from ktui.tui.text import latency as text
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

_BAR_WIDTH: Final = 24
_NOTABLE_WAIT_S: Final = 10.0
_PHASE_LABELS: Final = {
    Phase.REQUEST_QUEUE: "waiting for a handler",
    Phase.LOCAL: "appending to the log",
    Phase.REMOTE: "waiting for followers",
    Phase.RESPONSE_QUEUE: "waiting for a network thread",
    Phase.RESPONSE_SEND: "sending the response",
}


class _Layout(NamedTuple):
    spark_width: int = 0
    has_metrics: bool = False


def _phase_column(
    phase: Phase, meaning: str = "", *, width: int = 6, rank: int = 0
) -> Column[BrokerLatency, int, _Layout, Never]:
    """Return the column of one phase of a write."""
    title = text.PHASE_TITLES[phase]

    def cell(latency: BrokerLatency, _: int) -> TextRun:
        activity = latency.activity or Activity()
        ms = activity.produce_ms.get(phase)
        tone = Tone.MUTED if ms is None else Tone.WARN if ms >= SLOW_MS else Tone.NORMAL
        return TextRun(text.phase_text(activity, phase), tone, value=ms)

    spec = ColumnSpec(phase.value, title, max(len(title), width), Align.RIGHT, rank=rank, unit="ms")
    return Column(spec, cell, help=meaning, shown_if=lambda layout: layout.has_metrics)


def _idle_cell(latency: BrokerLatency, _: int) -> TextRun:
    idle = (latency.activity or Activity()).handler_idle
    return TextRun("?" if idle is None else f"{idle:.0%}", value=idle)


TABLE: Final[Columns[BrokerLatency, int, _Layout]] = Columns(
    Column(ColumnSpec("id", "ID", 5, Align.RIGHT), lambda latency, _: TextRun(str(latency.broker))),
    Column(
        ColumnSpec("status", "STATUS", 10, holds_status=True),
        lambda latency, _: TextRun(text.status_text(latency), _tone(latency)),
    ),
    Column(lambda layout: response_column(layout.spark_width), response_cell, help=RESPONSE_HELP),
    _phase_column(Phase.TOTAL, "mean time of a write, from the broker's metrics", width=11),
    _phase_column(Phase.REQUEST_QUEUE, "time waiting for a request handler"),
    _phase_column(Phase.LOCAL, "time appending to the log"),
    _phase_column(Phase.REMOTE, "time waiting for followers"),
    _phase_column(Phase.RESPONSE_QUEUE, rank=1),
    _phase_column(Phase.RESPONSE_SEND, rank=2),
    Column(
        ColumnSpec("idle", "IDLE", 5, Align.RIGHT, unit="ratio"),
        _idle_cell,
        help="idle time of the request handlers",
        shown_if=lambda layout: layout.has_metrics,
    ),
    layout=_Layout(),
)
"""The context is the width of the sparklines."""


def columns(spark_width: int, *, has_metrics: bool) -> tuple[ColumnSpec, ...]:
    """Return the table's columns. The phases and the idle ratio need the brokers' metrics."""
    return TABLE.specs(_Layout(spark_width, has_metrics))


def row(latency: BrokerLatency, spark_width: int, *, has_metrics: bool) -> Row:
    """Return a broker's row."""
    return Row(latency.broker, TABLE.cells(latency, spark_width, _Layout(spark_width, has_metrics)))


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
