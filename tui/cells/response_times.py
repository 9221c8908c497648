"""The table column with a broker's response time and its sparkline."""

from typing import Final

from ktui.adapters.brokers.latency.model import SLOW_MS, BrokerLatency
from ktui.tui.text.latency import milliseconds
from ktui.widgets.charts.sparklines import render_sparkline
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

RESPONSE_HELP: Final = "median time of a small request; no disk or replication"
_NUMBER_WIDTH: Final = 5
_MIN_TOP_MS: Final = 3 * SLOW_MS
"""The smallest scale, which keeps a healthy broker's jitter flat."""


def response_column(spark_width: int) -> ColumnSpec:
    """Return the column for `response_cell`."""
    return ColumnSpec(
        "response", "RESPONSE", _NUMBER_WIDTH + 1 + spark_width, unit="ms", spark_width=spark_width
    )


def response_cell(latency: BrokerLatency | None, spark_width: int) -> Line:
    """Return the median response time, followed by a sparkline of the latest responses."""
    ms = latency.response.median_ms if latency and latency.response else None
    history = latency.history_ms[-spark_width:] if latency else ()
    sparkline = render_sparkline(history, spark_width, top=max([_MIN_TOP_MS, *filter(None, history)]))
    is_slow = latency is not None and latency.is_slow
    return (
        TextRun(f"{milliseconds(ms):>{_NUMBER_WIDTH}} ", Tone.WARN if is_slow else Tone.NORMAL, value=ms),
        TextRun(sparkline, Tone.WARN if is_slow else Tone.STEADY),
    )
