"""The sparklines of topics, partitions and brokers: their span, their cells and their drawing."""

from bisect import bisect_left
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import dropwhile, pairwise
from math import ceil, inf
from statistics import median
from typing import Final, NamedTuple

from ktui.adapters.rates.changes import SHOWN_S
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.partition_history import MAX_FRAMES
from ktui.adapters.rates.past.model import APPLICATIONS, PastTraffic
from ktui.adapters.rates.periods import FRAME_S, Period, in_frames
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.cells.sparkline_heights import TOP, batch_records, dips, heights
from ktui.tui.text.formats import age
from ktui.widgets.charts.sparklines import Values, render_sparkline, sparkline_tone
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone

_SPANS_S: Final = (30, 60, 120, 300, 600, SHOWN_S)
_NO_PAST: Final = "no past"
_MIN_GAP_S: Final = 7.5
_MAX_BATCHED_SHARE: Final = 0.25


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
    """Return the columns, with the span above the sparklines of the message or byte rate."""
    title = span_label(rates, width, of_partitions=of_partitions).upper().rjust(width).rstrip()
    return tuple(
        replace(spec, spark_title=title) if spec.key in {"rate", "bytes"} and spec.spark_width else spec
        for spec in columns
    )


def draw(
    rates: RatesSnapshot, key: RateKey, width: int, top: float | None = None, past_key: RateKey | None = None
) -> TextRun:
    """Draw the `rate_cells` of a key on their own scale, or up to a shared `top`. Only a change is bright."""
    cells, cell_s, batch = _all_cells(rates, key, width, past_key)
    if not any(cells):  # A flat line at zero adds nothing to the number, and would redraw an idle screen.
        return TextRun(" " * width, Tone.STEADY)
    own = _draw_heights(heights(cells, cell_s, batch), width)
    return TextRun(own if top is None else render_sparkline(cells, width, top=top), sparkline_tone(own))


def sparkline(rates: RatesSnapshot, key: RateKey, width: int, top: float | None = None) -> Line:
    """Return a coloured sparkline. If other topics show a past that this one lacks, its empty part says so."""
    drawn = draw(rates, key, width, top)
    past = rates.past
    if (
        past
        and key in past.missing
        and drawn.text[: len(_NO_PAST)].isspace()
        and width >= len(_NO_PAST)
        and _draws_past(rates)
    ):
        return TextRun(_NO_PAST, Tone.MUTED), TextRun(drawn.text[len(_NO_PAST) :], drawn.tone)
    return (drawn,)


def _draws_past(rates: RatesSnapshot) -> bool:
    return rates.shows_past and past_start(rates.past) < inf


@lru_cache(maxsize=1_024)
def _draw_heights(bars: Values, width: int) -> str:
    return render_sparkline(bars, width, top=TOP)


def rate_cells(rates: RatesSnapshot, key: RateKey, width: int, past_key: RateKey | None = None) -> Values:
    """Return the mean rate in each cell, from the first known one. A cell that was not fully measured is None.

    Cells are fixed in time, so that they do not flicker. The newest is still filling, and shows the current rate.
    A short outage replaces the mean of its cell, because the catch-up would hide it or even turn it into a rise.
    """
    return _all_cells(rates, key, width, past_key).rates


class _Cells(NamedTuple):
    rates: Values = ()
    cell_s: float = 1.0
    batch: float = 0.0
    """The records by which two cells can differ although the rate is the same."""


def _all_cells(rates: RatesSnapshot, key: RateKey, width: int, past_key: RateKey | None) -> _Cells:
    topic = key[0] if isinstance(key, tuple) else key
    if width <= 0 or (topic in rates.quiet and not (rates.past and key in rates.past.series)):
        return _NO_CELLS
    span = span_s(rates, width, of_partitions=isinstance(key, tuple))
    if span == width:
        cells = rates.spark(key, width)
        batch = 0.0
    else:
        full, _, batch = _FULL_CELLS.get(rates, key, past_key, width, span)
        newest = rates.per_s(key)
        if newest and not any(full[-1:]) and not any(rates.spark(key, ceil(span / width))):
            newest = 0.0  # The current rate is a mean that still includes earlier traffic.
        cells = (*full, newest)
    if LowerBound in map(type, cells):
        cells = tuple(None if isinstance(rate, LowerBound) else rate for rate in cells)
    return _Cells(tuple(dropwhile(lambda rate: rate is None, cells)), span / width, batch)


class _FullCells:
    """A cache of the cells before the newest. It lasts until the next ten-second frame, which brings late samples."""

    def __init__(self) -> None:
        self._source: object = None
        self._cells: dict[Hashable, _Cells] = {}

    def get(
        self, rates: RatesSnapshot, key: RateKey, past_key: RateKey | None, width: int, span: int
    ) -> _Cells:
        source = rates.topics.tiers[1][-1] if rates.topics.tiers[1] else rates
        if source is not self._source:
            self._source = source
            self._cells = {}
        cell_s = span / width
        first = rates.at // cell_s - width + 1
        if (entry := (key, past_key, width, span, first, rates.past)) not in self._cells:
            periods = rates.periods(key, span, past_key)
            self._cells[entry] = _full_cells(rates, key, periods, first * cell_s, cell_s, width - 1)
        return self._cells[entry]


_NO_CELLS: Final = _Cells()
_FULL_CELLS: Final = _FullCells()


def _full_cells(
    rates: RatesSnapshot, key: RateKey, periods: Sequence[Period], since: float, cell_s: float, count: int
) -> _Cells:
    """Return the means of the cells, with a notch for each short outage."""
    means = list(_means(periods, since, cell_s, count))
    busy = [rate for rate in means if rate]
    if cell_s < FRAME_S or not busy:  # Short cells show outages and batches by themselves.
        return _Cells(tuple(means), cell_s)
    frames = in_frames(periods)
    batch = batch_records(frames)
    notches: list[tuple[float, float, float | None]] = [*dips(frames, median(busy), batch)]
    if notches and _is_batched(rates, key):  # A batch that is a little late is no outage.
        notches = []
    # Topics that are sampled in turn leave short gaps all the time.
    min_gap_s = max(_MIN_GAP_S, 2 * rates.active_period_s)
    notches += [
        (one.end, other.start, None) for one, other in pairwise(periods) if other.start - one.end >= min_gap_s
    ]
    for start, end, rate in notches:
        # The newest cell shows the current rate, so its notch appears where that cell will be once it is full.
        place = min(count - 1, int(((start + end) / 2 - since) // cell_s))
        if place >= 0 and end - start < 2 * cell_s and means[place] is not None:
            means[place] = rate
    return _Cells(tuple(means), cell_s, batch)


def _is_batched(rates: RatesSnapshot, key: RateKey) -> bool:
    """Return whether records arrive in so few of the samples that a frame can fall between two batches."""
    samples = [rate for rate in rates.spark(key, MAX_FRAMES) if rate is not None]
    return sum(map(bool, samples)) <= _MAX_BATCHED_SHARE * len(samples)


def _means(periods: Sequence[Period], since: float, cell_s: float, count: int) -> Values:
    """Return the mean rate in each cell, or None if less than half of it was measured."""
    records = [0.0] * count
    known = [0.0] * count
    for start, end, rate in periods:
        left = (start - since) / cell_s
        right = (end - since) / cell_s
        cell = int(left) if left > 0 else 0
        while cell < right and cell < count:  # `min` and `max` would take most of this loop's time.
            share = (right if right < cell + 1 else cell + 1) - (left if left > cell else cell)
            records[cell] += share * rate
            known[cell] += share
            cell += 1
    return tuple(total / share if share >= 0.5 else None for total, share in zip(records, known, strict=True))
