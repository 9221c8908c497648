"""Finds the traffic changes that the live samples alone do not show: those in the backfill or in a recording."""

from collections.abc import Collection
from dataclasses import replace
from math import inf

from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.changes import CHECK_INTERVAL_S, SHOWN_S, ChangeFinder, Changes
from ktui.adapters.rates.past.model import PastTraffic
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.console.trusted_past import is_topic
from ktui.tui.lists.slices import run_steps_sync


class DisplayedChanges:
    """The changes that a console shows. It applies the rule itself only where it knows more than the store."""

    def __init__(self) -> None:
        self._finder = ChangeFinder()
        self._past: PastTraffic | None = None
        self._checked_at = -inf

    def add_to(self, rates: RatesSnapshot) -> RatesSnapshot:
        if rates.changes is None:
            return self._add_to_replay(rates) if rates.topics.tiers[1] else rates
        past = rates.past if rates.past and rates.at < rates.past.end_ms / 1000 + 2 * SHOWN_S else None
        # A stop that only the backfill showed outlasts it.
        own = {*self._finder.changes, *filter(is_topic, past.series if past else ())}
        if not own:
            return rates
        self._check(rates, own, is_new=past is not None and past is not self._past)
        self._past = past
        live = {name: change for name, change in rates.changes.items() if name not in own}
        return rates.with_changes({**live, **self._finder.changes})

    @property
    def changes(self) -> Changes:
        """The changes that the store does not keep."""
        return self._finder.changes

    def forget(self, names: Collection[str]) -> None:
        """Discard the changes of deleted topics."""
        self._finder.forget(names)

    def _add_to_replay(self, rates: RatesSnapshot) -> RatesSnapshot:
        has_jumped = not 0 <= rates.at - self._checked_at < 4 * CHECK_INTERVAL_S
        if has_jumped:
            self._finder = ChangeFinder()
        self._check(rates, rates.topics.slots, is_new=has_jumped)
        shown = rates.with_changes(self._finder.changes)
        # A recorded stop or start may be a brief pause or a single record, so it is listed but not marked.
        began = _per_topic(*rates.began, *shown.began)
        stopped = _per_topic(*rates.stopped, *shown.stopped)
        return replace(shown, began=began, stopped=stopped)

    def _check(self, rates: RatesSnapshot, names: Collection[str], *, is_new: bool) -> None:
        if is_new or not 0 <= rates.at - self._checked_at < CHECK_INTERVAL_S:
            self._checked_at = rates.at
            run_steps_sync(self._finder.check(rates, sorted(names), is_new=is_new))


def _per_topic(*changes: ActivityChange) -> tuple[ActivityChange, ...]:
    """Return the last given change of each topic, newest first."""
    return tuple(sorted({each.topic: each for each in changes}.values(), key=lambda each: -each.at))
