"""Sample rates for the gallery's sparklines and chart."""

from __future__ import annotations

from datetime import UTC
from math import sin
from typing import Final

from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.chart_data import ChartData, ChartSeries
from ktui.widgets.charts.sparklines import Aggregation, Glyphs, SparkShape, Values, rate_cell, rate_column
from ktui.widgets.tables.rows import Row, RowModel, TupleModel
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone

SAMPLES: Final = 300
FIRST_AT: Final = 1_766_498_400.0
RATE_COLUMNS: Final = (
    ColumnSpec("name", "NAME", 16, grow=True),
    rate_column("own", "OWN"),
    rate_column("common", "COMMON"),
    rate_column("settled", "5 S", rank=1),
    rate_column("peaks", "PEAKS", rank=2),
    rate_column("ascii", "ASCII", rank=3),
)
PEAKS: Final = SparkShape(fold=Aggregation.MAX)
ASCII: Final = SparkShape(Glyphs.ASCII)


def sample_rates(kind: int, turn: int) -> Values:
    """Return the latest sample rates for a traffic pattern, given as an index into `KINDS`."""
    return tuple(_sample_rate(kind, number) for number in range(turn, turn + (4 if kind == 5 else SAMPLES)))


def _sample_rate(kind: int, number: int) -> float | None:
    """Return sample `number` of the traffic pattern `kind`, or None for a gap."""
    wave = 5000 + 3000 * sin(number / 19) + 300 * sin(number * 1.7)
    in_last_half = number % SAMPLES > SAMPLES // 2
    levels = (
        wave,
        None if number % SAMPLES in range(120, 180) else wave / 4,
        9000.0 if number % 60 == 7 else 20.0,
        0.0 if in_last_half else wave,
        0.0,
        wave / 100,
    )
    return levels[kind]


KINDS: Final = ("busy", "broker was down", "bursts", "stopped", "silent", "new")


def rate_rows(turn: int) -> RowModel:
    """Return a table of sample sparklines with one row per traffic pattern, `turn` seconds in."""
    return TupleModel([_rate_row(kind, turn) for kind in range(len(KINDS))])


def _rate_row(kind: int, turn: int) -> Row:
    """Return a row that shows one sample traffic pattern in every sparkline style."""
    values = sample_rates(kind, turn)
    newest = values[-1]
    number = "?" if newest is None else short_number(newest)
    tone = Tone.MUTED if newest == 0 else Tone.NORMAL
    settled = SparkShape(per_cell=5, newest=turn + len(values) - 1)
    cells = (
        TextRun(KINDS[kind]),
        rate_cell(number, values, tone=tone),
        rate_cell(number, values, top=9000.0, tone=tone),
        rate_cell(number, values, tone=tone, shape=settled),
        rate_cell(number, values, tone=tone, shape=PEAKS),
        rate_cell(number, values, tone=tone, shape=ASCII),
    )
    return Row(kind, cells)


def rates_chart(turn: int) -> ChartData:
    """Return chart data for three sample traffic patterns over five minutes."""
    times = tuple(FIRST_AT + number for number in range(turn, turn + SAMPLES))
    series = [ChartSeries(KINDS[kind], times, sample_rates(kind, turn)) for kind in range(3)]
    return ChartData("Sample topics", tuple(series), unit="msg/s", zone=UTC, note="5 minutes at 1 s")
