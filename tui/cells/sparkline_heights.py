"""Scales a sparkline by its own usual rate, so that a change shows and chance does not."""

from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from statistics import median
from typing import Final

from ktui.adapters.rates.chance import FACTOR, runs_of, surprise
from ktui.adapters.rates.periods import Period
from ktui.widgets.charts.sparklines import Values

TOP: Final = 7
_USUAL_HEIGHT: Final = 4
_VISIBLE: Final = 1.15
_RATIOS: Final = (1 / 3.5, 1 / FACTOR, 1 / _VISIBLE, _VISIBLE, FACTOR, 3.5)
"""The multiples of the usual rate at which a bar grows by a step. Only zero has the lowest bar."""
_MIN_RECORDS: Final = 30
"""Fewer records than this have no shape, and are drawn as ticks."""
_MIN_MISSING: Final = 5
"""Empty cells in which this many records were due are a real pause, which is never smoothed over."""
_DRAWN_SURPRISE: Final = 8.0
_DIP_SURPRISE: Final = 12.0
_MAX_DIPS: Final = 2
"""More dips than this are part of the topic's usual traffic."""


def heights(cells: Values, cell_s: float, batch: float) -> Values:
    """Return a height from 0 to `TOP` for the rate of each cell. `batch` is from `batch_records`."""
    busy = [rate for rate in cells if rate]
    if sum(busy) * cell_s < _MIN_RECORDS:
        return tuple(rate and 1 for rate in cells)
    usual = median(busy)
    low = usual / _VISIBLE
    high = usual * _VISIBLE
    if len(busy) == len(cells) and low <= min(busy) and max(busy) <= high:  # Most busy topics are steady.
        return (_USUAL_HEIGHT,) * len(cells)
    batch = min(batch, usual * cell_s)  # A larger one is from a time when the topic was far busier.
    drawn = [None if rate is None else _USUAL_HEIGHT for rate in cells]
    rates = [usual if rate is None else rate for rate in cells]
    for run in runs_of([rate > high for rate in rates]) + runs_of([rate < low for rate in rates]):
        records = cell_s * sum(rates[run.start : run.stop])
        expected = cell_s * usual * len(run)
        if surprise(records, expected) > _DRAWN_SURPRISE and abs(records - expected) > 1.5 * batch:
            for place in run:
                drawn[place] = 1 + bisect_left(_RATIOS, rates[place] / usual)
    known = [place for place, rate in enumerate(cells) if rate is not None]  # A gap does not end a pause.
    for run in runs_of([cells[place] == 0 for place in known]):
        if cell_s * usual * len(run) >= max(_MIN_MISSING, 1.5 * batch):
            for place in known[run.start : run.stop]:
                drawn[place] = 0
    return tuple(drawn)


def batch_records(frames: Sequence[Period]) -> float:
    """Return how many records often fall into one frame instead of the next, such as those of a batch."""
    steps = sorted([abs(rate - later.rate) * (end - start) for (start, end, rate), later in pairwise(frames)])
    return steps[len(steps) * 4 // 5] if steps else 0.0


def dips(frames: Sequence[Period], usual: float, batch: float) -> list[Period]:
    """Return the times when steady traffic collapsed and returned, each with its lowest rate."""
    deep = usual / FACTOR

    def is_beyond_chance(frame: Period) -> bool:
        records = frame.rate * (frame.end - frame.start)
        expected = usual * (frame.end - frame.start)
        return expected - records > 2 * batch and surprise(records, expected) > _DIP_SURPRISE

    runs = runs_of([frame.rate < deep and is_beyond_chance(frame) for frame in frames])
    ended = [frames[run.start : run.stop] for run in runs if run.start > 0 and run.stop < len(frames)]
    if len(ended) > _MAX_DIPS:
        return []
    return [Period(dip[0].start, dip[-1].end, min(frame.rate for frame in dip)) for dip in ended]
