"""The one rule that decides whether a topic's traffic has changed, and when."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, groupby, pairwise
from math import sqrt
from statistics import median
from typing import Final, Literal, NamedTuple

from ktui.adapters.rates._periods import Period

_CELLS_S: Final = (10, 60)
"""Short cells show a change soon. Long ones show it in slow or batched traffic."""
_MIN_EARLIER_CELLS: Final = 5
_UNBROKEN_CELLS: Final = 18
_MIN_UNBROKEN_S: Final = 120
_MAX_GAP_S: Final = 30
_STRAY_RECORDS: Final = 2
_MAX_STALL_S: Final = 90
_LONG_SILENCE_S: Final = 120
BEYOND_CHANCE_RECORDS: Final = 20
_FACTOR: Final = 2.0
_DEVIATIONS: Final = 4.0
_LASTING_FACTOR: Final = 1.25
"""A change is over once the rate is back within this factor of the earlier one."""


class TrafficChange(NamedTuple):
    kind: Literal["surge", "drop", "stop", "new"]
    at: float
    before: float
    after: float
    may_be_earlier: bool = False

    def holds_at(self, rate: float) -> bool:
        low, high = (self.before, rate) if self.after > self.before else (rate, self.before)
        return high > _LASTING_FACTOR * low


def find_change(periods: Sequence[Period], current: float) -> TrafficChange | None:
    """Return the latest change in a history, if the `current` rate agrees with it."""
    undated: TrafficChange | None = None
    for cell_s in _CELLS_S:
        change = _latest_change(cells := _cells(periods, cell_s), cell_s)
        if (change := _stop(periods, cells, cell_s, change) or change) and change.holds_at(current):
            gaps = ((a.end, b.start) for a, b in pairwise(cells) if b.start - a.end > _MAX_GAP_S)
            if not (ends := [end for start, end in gaps if start - cell_s < change.at < end + cell_s]):
                return undated if undated and undated.kind != change.kind else change
            undated = undated or change._replace(at=max(change.at, *ends), may_be_earlier=True)
    return undated


def _stop(
    periods: Sequence[Period], cells: Sequence[Period], cell_s: float, change: TrafficChange | None
) -> TrafficChange | None:
    """Find a drop to nothing, or a final silence after traffic that never paused, however much it varied."""
    last = next((each.end for each in reversed(periods) if each.rate), 0.0)
    drop = change if change and change.kind == "drop" else None
    if drop and sum((b - a) * rate for a, b, rate in periods if a > drop.at + cell_s) <= _STRAY_RECORDS:
        return drop._replace(kind="stop")
    run = [cell.rate for cell in cells if (drop.at if drop else 0) <= cell.start < last][-_UNBROKEN_CELLS:]
    silent = sum(cell.start >= last for cell in cells)
    is_unbroken = all(run) and len(run) >= (1 if drop else max(_MIN_EARLIER_CELLS, _MIN_UNBROKEN_S / cell_s))
    if is_unbroken and silent >= 3 and median(run[-5:]) * silent * cell_s > BEYOND_CHANCE_RECORDS:
        return TrafficChange("stop", last, drop.before if drop else median(run), 0.0)
    silent_s = silent * cell_s
    if silent_s >= _LONG_SILENCE_S and (stall := drop or _final_stall(cells[:-silent], cell_s)):
        # A failover holds the last records back. A far longer silence tells them from slow or batched traffic.
        is_final = silent_s >= 3 * (last - stall.at) and silent > 2 * _longest_pause(cells)
        if is_final and stall.before * silent_s > BEYOND_CHANCE_RECORDS:
            return TrafficChange("stop", last, stall.before, 0.0)
    return None


def _longest_pause(cells: Sequence[Period]) -> int:
    """Return the largest number of silent cells between two with records."""
    busy = [at for at, cell in enumerate(cells) if cell.rate]
    return max([b - a - 1 for a, b in pairwise(busy)], default=0)


def _final_stall(cells: Sequence[Period], cell_s: float) -> TrafficChange | None:
    """Find a pause shortly before the end of traffic that had not paused until then."""
    for at in range(max(int(_MIN_UNBROKEN_S / cell_s), len(cells) - int(_MAX_STALL_S / cell_s)), len(cells)):
        if not cells[at].rate:
            run = [cell.rate for cell in cells[:at][-_UNBROKEN_CELLS:]]
            return TrafficChange("drop", cells[at].start, median(run), 0.0) if all(run) else None
    return None


def _cells(periods: Sequence[Period], cell_s: float) -> list[Period]:
    # A longer period hides the pauses that shorter ones show, so the two cannot be compared.
    usable = (each for each in periods if each.end - each.start <= 1.5 * cell_s)
    merged = (_merge([*own]) for _, own in groupby(usable, lambda one: (one.start + one.end) / 2 // cell_s))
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
    left: list[float] = []  # Returning to a level that the traffic has left is a recovery.
    for at in range(len(cells) - 3):  # This cell may hold the transition, so it counts for neither side.
        # A short history needs more later cells instead. Two busy cells, or just one silent, may be batching.
        end = at + 4 + 2 * max(0, _MIN_EARLIER_CELLS - (count := at - first))
        needed = _MIN_EARLIER_CELLS if first else 3 if sums[at] else 1 if rates[1] < 0.7 * rates[2] else 2
        if count >= needed and end <= len(cells):
            was, root = (sums[at] - sums[first]) / count, (roots[at] - roots[first]) / count
            # The root of a random count has a variance of 0.25 at any rate. Few cells understate a larger one.
            margin = _DEVIATIONS * sqrt(max(0.25 / cell_s, (was - root * root) * (1 + 10 / count)))
            low, level, high = sorted(rates[at + 1 : end])[:: (end - at - 1) // 2]
            is_up = low > _FACTOR * was and sqrt(low) > root + margin
            if is_up or (high < was / _FACTOR and sqrt(high) < root - margin):
                began = _transition(cells[first : at + 2], was, level)
                change = TrafficChange(("surge" if was else "new") if is_up else "drop", began, was, level)
                is_back = any(each / _FACTOR < level < each * _FACTOR for each in left)
                change, left = (None, []) if is_back else (change, [*left, was])
                first_before, first = first, at + 2
        if change and not any(map(change.holds_at, rates[at : at + 4])):
            change, first, left = None, first_before, []  # A burst or a pause, which now counts as usual.
    return change


def _transition(cells: Sequence[Period], before: float, after: float) -> float:
    """Return when the rate changed, going back from the last cell by each cell's share of the new level."""
    at = cells[-1].end
    for start, end, rate in reversed(cells):
        at -= (share := min(1.0, max(0.0, (rate - before) / (after - before)))) * (end - start)
        if share < 0.5:
            break
    return at
