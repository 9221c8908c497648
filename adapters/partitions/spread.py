"""Counts each topic's replicas per broker, and decides how many of them a broker may hold."""

import copy
from collections import Counter, defaultdict
from collections.abc import Hashable, Mapping
from itertools import chain
from math import ceil
from typing import Final

from ktui.adapters.partitions.brokers import Racks, assumed_capacities, is_closed
from ktui.adapters.partitions.model import ClusterLayout

MAX_SHARE: Final = 1.25
"""The multiple of its fair share of a topic, rounded up, beyond which a broker receives no more of that topic."""


def round_up(value: float) -> int:
    """Round up, without gaining one from floating-point error."""
    return ceil(value - 1e-9)


def broker_weights(layout: ClusterLayout, drained: int | None = None) -> dict[int, float]:
    """Return the fair share of each broker that accepts replicas, which is its share of their disks."""
    capacities = assumed_capacities(
        broker for broker in layout.brokers if broker.is_up and not is_closed(broker) and broker.id != drained
    )
    total = sum(capacities.values())
    return {broker: capacity / total for broker, capacity in capacities.items()}


class TopicSpread:
    """The replicas of each topic on each broker. A topic is counted only once the planner considers it."""

    def __init__(
        self, layout: ClusterLayout, drained: int | None = None, factors: Mapping[int, int] | None = None
    ) -> None:
        """Start from the layout. `factors` has the new replication factor of each partition that gets one."""
        self.weights = broker_weights(layout, drained)
        self.topics = [entry.partition[0] for entry in layout.partitions]
        self.partitions: dict[str, list[int]] = defaultdict(list)
        for index, topic in enumerate(self.topics):
            self.partitions[topic].append(index)
        self.cap_factor = 1.0
        """The factor by which all caps are raised, to relieve a full disk."""
        self.received: dict[tuple[str, int], int] = {}
        """The number of new replicas, by topic and broker."""
        self._origin = [entry.replicas for entry in layout.partitions]
        self._factors = [*map(len, self._origin)]
        for index, factor in (factors or {}).items():
            self._factors[index] = factor
        self._racks = Racks(layout.brokers)
        self._rack_weights: dict[Hashable, float] = defaultdict(float)
        for broker, weight in self.weights.items():
            self._rack_weights[self._racks.of(broker)] += weight
        self.counts_by_topic: dict[str, dict[int, int]] = {}
        self._totals: dict[str, int] = {}
        self._caps: dict[str, dict[int, int]] = {}
        self._caps_by_shape: dict[tuple[int, ...], dict[int, int]] = {}

    def copy(self) -> TopicSpread:
        """Return a copy that counts independently."""
        other = copy.copy(self)
        other.received = dict(self.received)
        other.counts_by_topic = {topic: dict(counts) for topic, counts in self.counts_by_topic.items()}
        return other

    def counts(self, topic: str) -> dict[int, int]:
        """Return the topic's replicas by broker. A broker that has none may be absent."""
        found = self.counts_by_topic.get(topic)
        if found is None:
            replicas = map(self._origin.__getitem__, self.partitions[topic])
            found = self.counts_by_topic[topic] = Counter(chain.from_iterable(replicas))
        return found

    def fair_share(self, topic: str, broker: int) -> float:
        """Return the number of the topic's replicas that the broker would hold in a perfect spread."""
        if topic not in self._totals:
            self._totals[topic] = sum(map(self._factors.__getitem__, self.partitions[topic]))
        return self._totals[topic] * self.weights.get(broker, 0)

    def surplus(self, topic: str, broker: int) -> float:
        """Return the number of replicas by which a broker exceeds its fair share of a topic."""
        return self.counts(topic).get(broker, 0) - self.fair_share(topic, broker)

    def caps(self, topic: str) -> Mapping[int, int]:
        """Return the most replicas of the topic that a move may leave on each broker."""
        found = self._caps.get(topic)
        if found is None:
            shape = tuple(map(self._factors.__getitem__, self.partitions[topic]))
            if shape not in self._caps_by_shape:
                self._caps_by_shape[shape] = self._caps_for(shape)
            found = self._caps[topic] = self._caps_by_shape[shape]
        return found

    def accepts(self, topic: str, broker: int, *, is_return: bool = False) -> bool:
        """Return whether a broker may hold one more replica. It may always just keep those that it had."""
        if self.counts(topic).get(broker, 0) < self.cap_factor * self.caps(topic).get(broker, 0):
            return True
        return is_return and not self.received.get((topic, broker))

    def count(self, partition: int, broker: int, change: int) -> None:
        """Record that a broker gains (1) or loses (-1) a replica."""
        topic = self.topics[partition]
        counts = self.counts(topic)
        counts[broker] = counts.get(broker, 0) + change
        if broker not in self._origin[partition]:
            self.received[topic, broker] = self.received.get((topic, broker), 0) + change

    def _caps_for(self, factors: tuple[int, ...]) -> dict[int, int]:
        """Compute the caps. The brokers of a small rack get higher ones if every rack must hold a replica."""
        total = sum(factors)
        racks = len(self._rack_weights) or 1
        per_rack = sum(factor // racks for factor in factors)
        return {
            broker: round_up(
                weight * max(MAX_SHARE * total, per_rack / self._rack_weights[self._racks.of(broker)])
            )
            for broker, weight in self.weights.items()
        }
