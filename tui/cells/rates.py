"""Throughput as cells: the number with its sparkline."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import dropwhile
from typing import Final

from ktui import old_names_of
from ktui.adapters.rates.keys import Key, Whole
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.frozen import frozen
from ktui.tui.text.formats import rate
from ktui.widgets.charts.sparklines import Values, peak, rate_cell, rate_column
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Run, Tone

NUMBER_WIDTH: Final = 6
RATE: Final = "rate"
"""The key of the column."""
BUSIEST_LOOKED_AT: Final = 10
"""How many of the busiest topics decide the common scale."""


@frozen
class SparkWidths:
    """Cells of a sparkline by the width of the screen."""

    narrow: int
    usual: int
    wide: int

    def at(self, width: int) -> int:
        if width < 100:
            return self.narrow
        return self.usual if width < 140 else self.wide


IN_TABLES: Final = SparkWidths(8, 12, 24)
OF_PARTITIONS: Final = SparkWidths(0, 8, 12)


@frozen
class RateLook:
    """The rates of now, and how they are drawn."""

    rates: RatesView = EMPTY_VIEW
    spark_width: int = 0
    """0: no sparkline, only the number."""
    top: float | None = None
    """The value of a full cell; None: the highest of each row."""
    ordered_by: RatesView | None = None
    """The rates that the rows are in the order of, whose numbers are shown; None: those of now."""

    def cell(self, key: Key) -> Cell:
        """As wide as the column of the same sparkline."""
        value = (self.ordered_by or self.rates).per_s(key)
        tone = Tone.NORMAL if value else Tone.MUTED
        if not self.spark_width:
            return Run(rate(value), tone)
        values = samples(self.rates, key, self.spark_width)
        if not any(values):
            values = ()  # A line at the bottom says no more than the number does.
        return rate_cell(
            rate(value), values, self.spark_width, top=self.top, number_width=NUMBER_WIDTH, tone=tone
        )

    def blank(self) -> Run:
        """For a row of something that is gone."""
        return Run("", Tone.MUTED)


def samples(rates: RatesView, key: Key, count: int) -> Values:
    """The newest; what was before the first known one is left out."""
    return tuple(dropwhile(lambda value: value is None, rates.spark(key, count)))


def common_top(rates: RatesView, keys: Iterable[Key], spark_width: int) -> float | None:
    """The scale that all of them share; None when none of them moves."""
    if not spark_width:
        return None
    return max((peak(samples(rates, key, spark_width), spark_width) for key in keys), default=0.0) or None


def column(spark_width: int, rank: int = 0) -> ColumnSpec:
    """Messages a second."""
    if not spark_width:
        return ColumnSpec(RATE, "MSG/S", NUMBER_WIDTH, Align.RIGHT, rank=rank)
    return rate_column(RATE, "MSG/S", number_width=NUMBER_WIDTH, spark_width=spark_width, rank=rank)


def bytes_column(rank: int) -> ColumnSpec:
    return ColumnSpec("bytes", "BYTES/S", 11, Align.RIGHT, rank=rank)


def rates_order(rates: RatesView, key: str | int | Whole) -> int:
    """What an order by rate goes by, the busiest first: nothing after the idle ones."""
    value = rates.per_s(key)
    return 1 if value is None else -round(1_000 * value)


__getattr__ = old_names_of(__name__)
