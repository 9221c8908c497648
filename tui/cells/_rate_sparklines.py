"""The sparklines of topics, partitions and brokers: their span, their cells and their drawing."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import dropwhile
from math import ceil, inf
from typing import Final

from ktui.adapters.rates._change_rule import Period
from ktui.adapters.rates._changes import SHOWN_S
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.partition_history import MAX_FRAMES
from ktui.adapters.rates.past.model import APPLICATIONS, PastTraffic
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.text.formats import age
from ktui.widgets.charts._count_heights import TOP, count_heights
from ktui.widgets.charts.sparklines import Values, render_sparkline
from ktui.widgets.text.cells import ColumnSpec

_SPANS_S: Final = (30, 60, 120, 300, 600, SHOWN_S)


def span_s(rates: RatesSnapshot, width: int, *, of_partitions: bool = False) -> int:
    """Return the shortest span that holds the whole history, starting with one second per cell."""
    first_at = min([frames[0].at for frames in rates.topics.tiers if frames], default=rates.at)
    known_s = rates.at - min(first_at, past_start(rates.past))
    span = width if known_s <= width else _SPANS_S[bisect_left(_SPANS_S, min(known_s, SHOWN_S))]
    return min(span, MAX_FRAMES) if of_partitions else span


@lru_cache(maxsize=1)
def past_start(past: PastTraffic | None) -> float:
    """Return the time of the first traffic that a topic's sparkline can show of the past, or infinity."""
    if past is None:
        return inf
    topics = (
        past.periods.get(key, ()) for key in past.series if isinstance(key, str) and key != APPLICATIONS
    )
    return min((period.start for own in topics for period in own if period.rate), default=inf)


def span_label(rates: RatesSnapshot, width: int, *, of_partitions: bool = False) -> str:
    """Return a label such as `last 15 min` that fits above a sparkline, or nothing if there was never traffic."""
    if width <= 0 or not (rates.topics.slots or rates.shows_past):
        return ""
    span = span_s(rates, width, of_partitions=of_partitions)
    text = f"{span} s" if span % 60 else f"{span // 60} min"
    return f"last {text}" if width >= len("last 15 min") else text if len(text) <= width else age(span)


def with_span(
    columns: Iterable[ColumnSpec], rates: RatesSnapshot, width: int, *, of_partitions: bool = False
) -> tuple[ColumnSpec, ...]:
    """Return the columns, with the span above the sparklines of the message rate."""
    title = span_label(rates, width, of_partitions=of_partitions).upper().rjust(width).rstrip()
    return tuple(replace(spec, spark_title=title) if spec.key == "rate" else spec for spec in columns)


def draw(rates: RatesSnapshot, key: RateKey, cells: Values, width: int, top: float | None = None) -> str:
    """Draw the `rate_cells` of a key on their own scale, or up to a shared `top`."""
    if not any(cells):  # A flat line at zero adds nothing to the number, and would redraw an idle screen.
        return " " * width
    if top is not None:
        return render_sparkline(cells, width, top=top)
    cell_s = span_s(rates, width, of_partitions=isinstance(key, tuple)) / width
    return _draw_heights(count_heights(tuple([rate and rate * cell_s for rate in cells])), width)


@lru_cache(maxsize=1_024)
def _draw_heights(heights: Values, width: int) -> str:
    return render_sparkline(heights, width, top=TOP)


def rate_cells(rates: RatesSnapshot, key: RateKey, width: int, past_key: RateKey | None = None) -> Values:
    """Return the mean rate in each cell, from the first known one. A cell that was not fully measured is None.

    Cells are fixed in time, so that they do not flicker. The newest is still filling, and shows the current rate.
    """
    topic = key[0] if isinstance(key, tuple) else key
    if width <= 0 or (topic in rates.quiet and not (rates.past and key in rates.past.series)):
        return ()
    span = span_s(rates, width, of_partitions=isinstance(key, tuple))
    if span == width:
        cells = rates.spark(key, width)
    else:
        full = _FULL_CELLS.get(rates, key, past_key, width, span)
        newest = rates.per_s(key)
        if newest and not any(full[-1:]) and not any(rates.spark(key, ceil(span / width))):
            newest = 0.0  # The current rate is a mean that still includes earlier traffic.
        cells = (*full, newest)
    if LowerBound in map(type, cells):
        cells = tuple(None if isinstance(rate, LowerBound) else rate for rate in cells)
    return tuple(dropwhile(lambda rate: rate is None, cells))


class _FullCells:
    """A cache of the cells before the newest. It lasts until the next ten-second frame, which brings late samples."""

    def __init__(self) -> None:
        self._source: object = None
        self._cells: dict[Hashable, Values] = {}

    def get(
        self, rates: RatesSnapshot, key: RateKey, past_key: RateKey | None, width: int, span: int
    ) -> Values:
        source = rates.topics.tiers[1][-1] if rates.topics.tiers[1] else rates
        if source is not self._source:
            self._source, self._cells = source, {}
        cell_s = span / width
        first = rates.at // cell_s - width + 1
        if (entry := (key, past_key, width, span, first, rates.past)) not in self._cells:
            self._cells[entry] = _means(
                rates._periods(key, span, past_key), first * cell_s, cell_s, width - 1
            )
        return self._cells[entry]


_FULL_CELLS: Final = _FullCells()


def _means(periods: Sequence[Period], since: float, cell_s: float, count: int) -> Values:
    """Return the mean rate in each cell, or None if less than half of it was measured."""
    records, known = [0.0] * count, [0.0] * count
    for start, end, rate in periods:
        left, right = (start - since) / cell_s, (end - since) / cell_s
        cell = int(left) if left > 0 else 0
        while cell < right and cell < count:  # `min` and `max` would take most of this loop's time.
            share = (right if right < cell + 1 else cell + 1) - (left if left > cell else cell)
            records[cell] += share * rate
            known[cell] += share
            cell += 1
    return tuple(total / share if share >= 0.5 else None for total, share in zip(records, known, strict=True))
