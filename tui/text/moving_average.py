"""Averages the samples of a chart, so that it shows the trend instead of the timing of polls and batches."""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter
from typing import Final

from ktui.adapters.rates.snapshot import RatePoint
from ktui.lower_bound import LowerBound, derived_from

AVERAGE_WINDOW_S: Final = 10.0
_SLACK_S: Final = 0.5
"""Ticks are not exactly a second apart, and the window must hold the same number of them each time."""


def moving_average(points: Sequence[RatePoint]) -> Sequence[RatePoint]:
    """Return the mean of the last ten seconds at each point. Gaps stay gaps, and lower bounds are averaged apart."""
    # An idle console asks every second.
    return tuple(_means(points)) if any(map(itemgetter(1), points)) else points


def _means(points: Iterable[RatePoint]) -> Iterator[RatePoint]:
    times: deque[float] = deque()
    values: deque[float] = deque()
    for at, value in points:
        if value is None or (values and isinstance(values[-1], LowerBound) != isinstance(value, LowerBound)):
            times.clear()
            values.clear()
        if value is None:
            yield RatePoint(at, None)
            continue
        times.append(at)
        values.append(value)
        while times[0] <= at - AVERAGE_WINDOW_S + _SLACK_S:
            times.popleft()
            values.popleft()
        yield RatePoint(at, derived_from([value], sum(values) / len(values)))
