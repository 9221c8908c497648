"""Ranks topics by message rate, so that they keep their place while a leader does not respond."""

from __future__ import annotations

from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.cells.rates import rate_sort_key


class RateRanks:
    """The sort keys that active topics had when their rates were last fully measured."""

    def __init__(self) -> None:
        self._measured: dict[str, int] = {}

    def rank(self, rates: RatesSnapshot, topic: str) -> int:
        """Return a topic's busiest-first sort key. An unknown or partial rate never moves an active topic down."""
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
