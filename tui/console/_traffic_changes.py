"""Finds the traffic changes that the live samples alone do not show: those in the backfill or in a recording."""

from __future__ import annotations

from dataclasses import replace
from math import inf, isclose

from ktui.adapters.rates._changes import CHECK_INTERVAL_S, SHOWN_S, Changes, find_changes
from ktui.adapters.rates.activity import MAX_CHANGES, ActivityChange
from ktui.adapters.rates.past.model import PastTraffic
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.lists.slices import run_steps_sync


class DisplayedChanges:
    def __init__(self) -> None:
        self._changes: Changes = {}
        self._live: Changes = {}
        self._past: PastTraffic | None = None
        self._checked_at = -inf

    def add_to(self, rates: RatesSnapshot) -> RatesSnapshot:
        past = (
            rates.past
            if rates.past and rates.past.series and rates.at < rates.past.end_ms / 1000 + 2 * SHOWN_S
            else None
        )
        if past is None and (rates.changes is not None or not rates.topics.tiers[1]):
            return rates
        live, elapsed_s = rates.changes or {}, rates.at - self._checked_at
        has_jumped = past is not self._past or not 0 <= elapsed_s < 4 * CHECK_INTERVAL_S
        if has_jumped or elapsed_s >= CHECK_INTERVAL_S or live.keys() != self._live.keys():
            suspects = _unlike_their_past(rates, past) if past else []
            if has_jumped and past is None:
                suspects = [*rates.busiest(MAX_CHANGES), *(change.topic for change in rates.stopped)]
            self._changes = run_steps_sync(find_changes(rates, {**live, **self._changes}, suspects))
            self._checked_at, self._past, self._live = rates.at, past, live
        shown = rates._with_changes(self._changes)
        if rates.changes is not None:
            return shown
        # A recorded stop or start may be a brief pause or a single record, so it is listed but not marked.
        began, stopped = _per_topic(*rates.began, *shown.began), _per_topic(*rates.stopped, *shown.stopped)
        return replace(shown, began=began, stopped=stopped)


def _per_topic(*changes: ActivityChange) -> tuple[ActivityChange, ...]:
    """Return the last given change of each topic, newest first."""
    return tuple(sorted({each.topic: each for each in changes}.values(), key=lambda each: -each.at))


def _unlike_their_past(rates: RatesSnapshot, past: PastTraffic) -> list[str]:
    """Return the topics whose rate is furthest from that of some quarter of their past."""
    distances: dict[str, float] = {}
    for name, periods in past.periods.items():
        if isinstance(name, str) and (now := rates.per_s(name)) is not None:
            size = len(periods) // 4 + 1
            for part in (periods[at : at + size] for at in range(0, len(periods), size)):
                mean = sum(period.rate for period in part) / len(part)
                if not isclose(mean, now, rel_tol=0.3, abs_tol=0.1):
                    distances[name] = abs(mean - now)
    return sorted(distances, key=distances.__getitem__)[-MAX_CHANGES:]
