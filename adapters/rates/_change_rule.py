"""The one rule that decides whether a topic's traffic has changed, and when."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, groupby
from math import sqrt
from typing import Final, Literal, NamedTuple

_CELLS_S: Final = (10, 60)
"""Short cells show a change soon. Long ones show it in slow or batched traffic."""
_MIN_EARLIER_CELLS: Final = 5
_FACTOR: Final = 2.0
_DEVIATIONS: Final = 4.0
_LASTING_FACTOR: Final = 1.25
"""A change is over once the rate is back within this factor of the earlier one."""


class Period(NamedTuple):
    """A fully measured mean rate between two times, in seconds since the epoch."""

    start: float
    end: float
    rate: float


class TrafficChange(NamedTuple):
    kind: Literal["surge", "drop", "stop", "new"]
    at: float
    before: float
    after: float

    @property
    def size(self) -> float:
        return abs(self.after - self.before)

    def holds_at(self, rate: float) -> bool:
        low, high = (self.before, rate) if self.after > self.before else (rate, self.before)
        return high > _LASTING_FACTOR * low


def find_change(periods: Sequence[Period], current: float) -> TrafficChange | None:
    """Return the latest change in a history, if the `current` rate agrees with it."""
    for cell_s in _CELLS_S:
        if (change := _latest_change(_cells(periods, cell_s), cell_s)) and change.holds_at(current):
            is_silent = not any(each.rate for each in periods if each.start > change.at + cell_s)
            return change._replace(kind="stop") if is_silent and change.kind == "drop" else change
    return None


def _cells(periods: Sequence[Period], cell_s: float) -> list[Period]:
    # A longer period hides the pauses that shorter ones show, so the two cannot be compared.
    usable = (each for each in periods if each.end - each.start <= 1.5 * cell_s)
    merged = (
        _merge([*own]) for _, own in groupby(usable, lambda each: (each.start + each.end) / 2 // cell_s)
    )
    cells = [cell for cell in merged if cell.end - cell.start > 0.4 * cell_s]
    # Part of a cell misjudges batches. Only the newest is worth that, because it shows a change sooner.
    return [cell for cell in cells if cell.end - cell.start > 0.75 * cell_s or cell is cells[-1]]


def _merge(periods: Sequence[Period]) -> Period:
    if len(periods) == 1:
        return periods[0]
    records = sum((end - start) * rate for start, end, rate in periods)
    return Period(periods[0].start, periods[-1].end, records / sum(end - start for start, end, _ in periods))


def _latest_change(cells: Sequence[Period], cell_s: float) -> TrafficChange | None:
    """Find three cells in a row that are a factor of two, and four deviations, from those since the last change."""
    rates = [cell.rate for cell in cells]
    sums, roots = [0.0, *accumulate(rates)], [0.0, *accumulate(map(sqrt, rates))]
    change, first, first_before = None, 0, 0
    for at in range(len(cells) - 3):  # This cell may hold the transition, so it counts for neither side.
        if (count := at - first) >= _MIN_EARLIER_CELLS:
            was, root = (sums[at] - sums[first]) / count, (roots[at] - roots[first]) / count
            # The root of a random count has a variance of 0.25 at any rate. Few cells understate a larger one.
            margin = _DEVIATIONS * sqrt(max(0.25 / cell_s, (was - root * root) * (1 + 10 / count)))
            low, level, high = sorted(rates[at + 1 : at + 4])
            is_up = low > _FACTOR * was and sqrt(low) > root + margin
            if is_up or (high < was / _FACTOR and sqrt(high) < root - margin):
                began = _transition(cells[first : at + 2], was, level)
                change = TrafficChange(("surge" if was else "new") if is_up else "drop", began, was, level)
                first_before, first = first, at + 2
        if change and not any(map(change.holds_at, rates[at : at + 4])):
            change, first = None, first_before  # It was a burst or a pause, and now counts as usual.
    return change


def _transition(cells: Sequence[Period], before: float, after: float) -> float:
    """Return when the rate changed, going back from the last cell by each cell's share of the new level."""
    at = cells[-1].end
    for start, end, rate in reversed(cells):
        at -= (share := min(1.0, max(0.0, (rate - before) / (after - before)))) * (end - start)
        if share < 0.5:
            break
    return at
