"""Keeps the traffic changes of all topics up to date, without applying the rule to each topic every time."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from heapq import nlargest
from math import sqrt
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates._change_rule import TrafficChange, find_change
from ktui.adapters.rates.activity import MAX_CHANGES
from ktui.adapters.rates.snapshot import RatesSnapshot

SHOWN_S: Final = 900
CHECK_INTERVAL_S: Final = 4.5
Changes = Mapping[str, TrafficChange]


def find_changes(rates: RatesSnapshot, known: Changes, suspects: Iterable[str] = ()) -> Steps[Changes]:
    """Return the changes of the last 15 minutes. Older ones must be `known` or among `suspects`."""
    frames = [(frame.values, len(frame.values)) for frame in rates.topics.tiers[1][-42:]]
    sizes = {name: abs(change.after - change.before) for name, change in known.items()}
    for name, slot in rates.topics.slots.items():
        counts = [10 * rate for values, slots in frames if slot < slots and (rate := values[slot]) >= 0]
        if not slot % 100:
            yield
        if not counts or ((lowest := min(counts)) and not _are_apart(6 * lowest, 6 * max(counts))):
            continue  # Not even whole minutes at the two extremes would differ.
        minutes = [sum(counts[at : at + 6]) for at in range(len(counts) % 6, len(counts), 6)]
        switched_early = len(counts) < 16 and bool(counts[0]) != bool(counts[-1])
        if switched_early or _may_have_changed(counts) or _may_have_changed(minutes):
            sizes[name] = (max(counts) - min(counts)) / 10
    found = {}
    for name in {*nlargest(MAX_CHANGES, sizes, key=sizes.__getitem__), *suspects}:
        now = rates.per_s(name)
        change = known.get(name) if now is None else find_change(rates._periods(name, 2 * SHOWN_S), now)
        if change and 0 <= rates.at - change.at < SHOWN_S:
            found[name] = change
        yield
    return dict(sorted(found.items()))


def _may_have_changed(counts: Sequence[float]) -> bool:
    """Return whether the last two cells are clearly apart from those shortly before, which any change implies."""
    earlier, latest = counts[-7:-4], counts[-2:]
    pairs = [(max(earlier), min(latest)), (max(latest), min(earlier))] if earlier else []
    return any(_are_apart(low, high) for low, high in pairs)


def _are_apart(low: float, high: float) -> bool:
    return sqrt(high) > 1.1 * sqrt(low) + 0.5
