"""Ranks topics by message rate, so that they keep their place among equals and while a leader does not respond."""

from typing import Final

from ktui.adapters.rates.changes import Changes
from ktui.adapters.rates.snapshot import CACHED_BUSIEST, RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.cells.rates import rate_sort_key
from ktui.tui.lists.steady_order import SteadyOrder

_MAX_FIRST: Final = 8
"""The number of changed topics that go to the top, which leaves room for the busiest ones. Stops always do."""
_FIRST: Final = 1 << 50


class RateRanks:
    """The sort keys that active topics had when their rates were last fully measured."""

    def __init__(self) -> None:
        self._measured: dict[str, int] = {}
        self._changed: dict[str, int] = {}
        self._order = SteadyOrder()
        self._steady: dict[str, int] = {}

    def put_first(self, changes: Changes) -> None:
        """Rank stops first, then the leading changes, and the other changed topics by the higher of their two rates."""
        self._changed = {
            name: -round(1_000 * max(change.before, change.after))
            - _FIRST * (2 if change.kind == "stop" else place < _MAX_FIRST)
            for place, (name, change) in enumerate(changes.items())
        }

    def keep_places(self, rates: RatesSnapshot | None) -> None:
        """Keep the busiest topics in their last order where their rates are nearly equal. None ranks them exactly."""
        self._steady = {}
        if rates is not None:
            busiest = rates.busiest(CACHED_BUSIEST)
            ranks = {name: self.rank(rates, name) for name in busiest if name not in self._changed}
            names = self._order.arrange({name: max(0, -rank) / 1_000 for name, rank in ranks.items()})
            # The topics exchange their ranks, which are made distinct so that names do not break ties.
            for place, (name, rank) in enumerate(zip(names, sorted(ranks.values()), strict=True)):
                self._steady[name] = rank + place - len(names)

    def rank(self, rates: RatesSnapshot, topic: str) -> int:
        """Return a topic's busiest-first sort key. An unknown or partial rate never moves an active topic down."""
        if topic in self._changed:
            return self._changed[topic]
        if topic not in rates.topics.slots:  # Most topics have never had traffic.
            return 0 if topic in rates.quiet else 1
        if topic in self._steady:
            return self._steady[topic]
        rate = rates.with_lower_bounds.per_s(topic)
        rank = rate_sort_key(rates, topic)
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
