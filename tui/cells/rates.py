"""Table cells and columns that show throughput as a number with a sparkline."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import dropwhile
from typing import Final

from ktui.adapters.rates.keys import BytesRate, ClusterKey, RateKey
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells.byte_rates import bytes_cell, is_estimated
from ktui.tui.cells.rate_sparklines import rate_cells, sparkline
from ktui.tui.text.formats import rate
from ktui.tui.text.past_traffic import backfilled_samples
from ktui.tui.text.traffic_changes import change_mark
from ktui.widgets.charts.sparklines import Values, peak, rate_column
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone

NUMBER_WIDTH: Final = 6
RATE: Final = "rate"
"""The key of the message rate column."""
BYTES: Final = "bytes"
"""The key of the byte rate column. It has the sparklines while a table is sorted by it."""
MESSAGES_HELP: Final = "messages per second; = toggles a shared sparkline scale"
BYTES_HELP: Final = "log growth; sort by it for sparklines; ~ est. is estimated"
_BYTES_WIDTH: Final = len("BYTES/S")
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
    byte_history: RatesSnapshot | None = None
    """The rates in bytes, if the sparklines and marks show those instead of messages."""

    @property
    def drawn(self) -> RatesSnapshot:
        """Return the rates that the sparklines and marks show."""
        return self.byte_history or self.rates

    def drawing_bytes(self, history: RatesSnapshot, keys: Iterable[RateKey]) -> RateRenderer:
        """Return a renderer whose sparklines show `history`. `keys` are the rows that share a scale, if any do."""
        top = self.top and shared_scale_max(history, keys, self.spark_width)
        return replace(self, byte_history=history, top=top)

    def cell(self, key: RateKey) -> Cell:
        """Render the rate and sparkline for a key as a cell that matches the width of the rate column."""
        value = (self.ordered_by or self.rates).with_lower_bounds.per_s(key)
        tone = Tone.NORMAL if value else Tone.MUTED
        if not self.spark_width or self.byte_history:
            return TextRun(rate(value), tone, value=value)
        return TextRun(f"{rate(value):>{NUMBER_WIDTH}} ", tone, value=value), *self._sparkline(key)

    def byte_cell(self, key: str | int) -> Cell:
        """Render the byte rate of a topic or broker."""
        return self.byte_cell_of(key, (self.ordered_by or self.rates).with_lower_bounds.bytes_per_s(key))

    def byte_cell_of(self, key: RateKey, current: BytesRate | None) -> Cell:
        """Render a byte rate. Beside a sparkline, `~` marks an estimate."""
        if not (self.spark_width and self.byte_history):
            return bytes_cell(current)
        value = current.per_s if current else None
        text = ("~" if is_estimated(current) else "") + rate(value)
        tone = Tone.NORMAL if value else Tone.MUTED
        return TextRun(f"{text:>{_BYTES_WIDTH}} ", tone, value=value), *self._sparkline(key)

    def _sparkline(self, key: RateKey) -> Line:
        drawn = sparkline(self.drawn, key, self.spark_width, self.top)
        if self.mark_width and isinstance(key, str) and (change := (self.drawn.changes or {}).get(key)):
            return *drawn, change_mark(change, self.rates.at, self.mark_width)
        return drawn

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


def draws_bytes(sorted_by: str, rates: RatesSnapshot) -> bool:
    """Return whether a table's sparklines show bytes. They keep showing messages while no bytes are measured."""
    return sorted_by == BYTES and bool(rates.in_bytes.topics.slots)


def messages_column(spark_width: int, rank: int, *, shows_bytes: bool) -> ColumnSpec:
    """Return the message rate column beside a `bytes_column`. The one without the sparklines has this `rank`."""
    return message_rate_column(0, rank) if shows_bytes and spark_width else message_rate_column(spark_width)


def bytes_column(spark_width: int, rank: int, *, shows_bytes: bool) -> ColumnSpec:
    """Return the byte rate column beside a `messages_column`. The one without the sparklines has this `rank`."""
    if shows_bytes and spark_width:
        drawn = rate_column(BYTES, "BYTES/S", number_width=_BYTES_WIDTH, spark_width=spark_width)
        return replace(drawn, label="bytes/s")
    return ColumnSpec(BYTES, "BYTES/S", 12, Align.RIGHT, rank=rank, label="bytes/s")


def rate_sort_key(rates: RatesSnapshot, key: str | int | ClusterKey) -> int:
    """Return a sort key that puts the busiest first and unknown rates after idle ones."""
    value = rates.with_lower_bounds.per_s(key)
    return 1 if value is None else -round(1_000 * value)
