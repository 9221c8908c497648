"""Ranks topics by message rate, so that they keep their place while a leader does not respond."""

from __future__ import annotations

from typing import Final

from ktui.adapters.rates._changes import Changes
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.cells.rates import rate_sort_key

_MAX_FIRST: Final = 8
"""The number of changed topics that go to the top, which leaves room for the busiest ones. Stops always do."""
_FIRST: Final = 1 << 50


class RateRanks:
    """The sort keys that active topics had when their rates were last fully measured."""

    def __init__(self) -> None:
        self._measured: dict[str, int] = {}
        self._changed: dict[str, int] = {}

    def put_first(self, changes: Changes) -> None:
        """Rank stops first, then the leading changes, and the other changed topics by the higher of their two rates."""
        self._changed = {
            name: -round(1_000 * max(change.before, change.after))
            - _FIRST * (2 if change.kind == "stop" else place < _MAX_FIRST)
            for place, (name, change) in enumerate(changes.items())
        }

    def rank(self, rates: RatesSnapshot, topic: str) -> int:
        """Return a topic's busiest-first sort key. An unknown or partial rate never moves an active topic down."""
        if topic in self._changed:
            return self._changed[topic]
        if topic not in rates.topics.slots:  # Most topics have never had traffic.
            return 0 if topic in rates.quiet else 1
        rate, rank = rates.with_lower_bounds.per_s(topic), rate_sort_key(rates, topic)
        if rate is None or isinstance(rate, LowerBound):
            return min(rank, self._measured.get(topic, rank))
        if rate:
            self._measured[topic] = rank
        else:
            self._measured.pop(topic, None)
        return rank

    def prune(self, rates: RatesSnapshot) -> None:
        """Forget the topics that no longer have a rate history, such as deleted ones."""
        for topic in self._measured.keys() - rates.topics.slots.keys():
            del self._measured[topic]
