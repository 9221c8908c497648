"""Table cells and columns that show throughput as a number with a sparkline."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import dropwhile
from typing import Final

from ktui.adapters.rates.keys import ClusterKey, RateKey
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells.rate_sparklines import rate_cells, sparkline
from ktui.tui.text.formats import rate
from ktui.tui.text.past_traffic import backfilled_samples
from ktui.tui.text.traffic_changes import change_mark
from ktui.widgets.charts.sparklines import Values, peak, rate_column
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone

NUMBER_WIDTH: Final = 6
RATE: Final = "rate"
"""The key of the message rate column."""
SHARED_SCALE_TOPICS: Final = 10
"""The number of busiest topics that determine the shared sparkline scale."""


@frozen
class SparkWidths:
    """The sparkline widths for narrow, normal and wide screens."""

    narrow: int
    usual: int
    wide: int

    def at(self, width: int) -> int:
        """Return the sparkline width for a screen width."""
        if width < 100:
            return self.narrow
        return self.usual if width < 140 else self.wide


IN_TABLES: Final = SparkWidths(8, 12, 15)
OF_PARTITIONS: Final = SparkWidths(0, 8, 12)


@frozen
class RateRenderer:
    """A renderer that turns the current rates into cells with a number and a sparkline."""

    rates: RatesSnapshot = EMPTY_RATES
    spark_width: int = 0
    """The sparkline width, or 0 to show only the number."""
    top: float | None = None
    """The value of a full-height bar, or None to scale each row by itself."""
    ordered_by: RatesSnapshot | None = None
    """The rates that the rows were sorted by, which supply the displayed numbers. If None, the current rates
    are used.
    """
    mark_width: int = 0
    """The room after the sparkline for the mark of a topic whose traffic changed."""

    def cell(self, key: RateKey) -> Cell:
        """Render the rate and sparkline for a key as a cell that matches the width of the rate column."""
        value = (self.ordered_by or self.rates).with_lower_bounds.per_s(key)
        tone = Tone.NORMAL if value else Tone.MUTED
        if not self.spark_width:
            return TextRun(rate(value), tone, value=value)
        drawn = sparkline(self.rates, key, self.spark_width, self.top)
        runs = TextRun(f"{rate(value):>{NUMBER_WIDTH}} ", tone, value=value), *drawn
        if self.mark_width and isinstance(key, str) and (change := (self.rates.changes or {}).get(key)):
            return *runs, change_mark(change, self.rates.at, self.mark_width)
        return runs

    def blank(self) -> TextRun:
        """Return the empty cell for a row whose resource no longer exists."""
        return TextRun("", Tone.MUTED)


def sparkline_samples(rates: RatesSnapshot, key: RateKey, count: int) -> Values:
    """Return up to `count` of the newest rate samples, without leading unknown values."""
    samples = backfilled_samples(rates, key, rates.with_lower_bounds.spark(key, count))
    return tuple(dropwhile(lambda value: value is None, samples))


def shared_scale_max(rates: RatesSnapshot, keys: Iterable[RateKey], spark_width: int) -> float | None:
    """Return the highest sparkline value across the keys, or None if all are idle or sparklines are off."""
    if not spark_width:
        return None
    return max((peak(rate_cells(rates, key, spark_width), spark_width) for key in keys), default=0.0) or None


def message_rate_column(spark_width: int, rank: int = 0) -> ColumnSpec:
    """Return the specification of the messages-per-second column, with space for a sparkline if one is shown."""
    if not spark_width:
        return ColumnSpec(RATE, "MSG/S", NUMBER_WIDTH, Align.RIGHT, rank=rank)
    return rate_column(RATE, "MSG/S", number_width=NUMBER_WIDTH, spark_width=spark_width, rank=rank)


def bytes_column(rank: int, *, is_estimated: bool = False) -> ColumnSpec:
    """Return the specification of the bytes-per-second column."""
    title = "BYTES/S est." if is_estimated else "BYTES/S"
    return ColumnSpec("bytes", title, max(11, len(title)), Align.RIGHT, rank=rank, label="bytes/s")


def rate_sort_key(rates: RatesSnapshot, key: str | int | ClusterKey) -> int:
    """Return a sort key that puts the busiest first and unknown rates after idle ones."""
    value = rates.with_lower_bounds.per_s(key)
    return 1 if value is None else -round(1_000 * value)
