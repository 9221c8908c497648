"""Fills new brokers with their share of every topic.

Taking the largest replicas first would copy the same bytes, but leave a new broker with a few busy topics, and
with too few partitions to lead its share.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Mapping, Sequence
from random import Random
from typing import Final

from ktui.adapters.partitions.greedy import Tick
from ktui.adapters.partitions.placement import Placement, Step
from ktui.adapters.partitions.search import AIM

_UNDERFILLED: Final = 0.8
"""The fraction of its reachable level under which a broker is filled like a new one."""
_MIN_REPLICAS_PER_BROKER: Final = 8
"""With fewer, there are no shares to speak of, and the search finds a closer fit."""
_MAX_ADVANCE: Final = 0.25
"""The part of the bytes meant for smaller topics that may be spent on rounding up the share of a larger one."""
_SMALL: Final = 0.25
"""The part of a source's remaining tolerance that one replica may use up."""


def fill_new_brokers(start: Placement, levels: Mapping[int, int], tick: Tick) -> Placement | None:
    """Fill the brokers that are far below their reachable levels. Returns None if nothing moves."""
    deficits = {
        broker: levels[broker] - start.load[broker]
        for broker in start.rooms
        if start.load[broker] < _UNDERFILLED * levels[broker]
    }
    if not deficits or sum(map(len, start.movable.values())) < _MIN_REPLICAS_PER_BROKER * len(start.load):
        return None
    placement = start.copy()
    offers: dict[str, list[tuple[int, int]]] = defaultdict(list)
    weights: dict[str, int] = defaultdict(int)
    for source, held in start.movable.items():
        for size, partition in () if source in deficits else held:
            topic = start.spread.topics[partition]
            offers[topic].append((source, partition))
            weights[topic] += size
    remaining = total = sum(weights.values())
    random = Random(0)  # The same layout must give the same plan.
    # What the large replicas cannot fill is made up by the smaller ones that follow.
    for topic in sorted(offers, key=lambda topic: -weights[topic] / len(offers[topic])):
        remaining -= weights[topic]
        reserved = {broker: deficit * remaining / total for broker, deficit in deficits.items()}
        random.shuffle(offers[topic])
        _TopicFill(placement, levels, topic, offers[topic]).run(reserved, tick)
    if placement.load == start.load:
        return None
    placement.baseline = list(placement.replicas)  # The search must not take these moves back to save bytes.
    return placement


class _TopicFill:
    """The moves of one topic to the new brokers."""

    def __init__(
        self, placement: Placement, levels: Mapping[int, int], topic: str, offers: Sequence[tuple[int, int]]
    ) -> None:
        self._placement = placement
        self._levels = levels
        self._topic = topic
        self._held: dict[int, list[int]] = defaultdict(list)
        for source, partition in offers:
            self._held[source].append(partition)
        self._smallest = min(placement.sizes[partition] for _, partition in offers)
        self._untried: dict[Hashable, dict[int, list[int]]] = {}

    def run(self, reserved: Mapping[int, float], tick: Tick) -> None:
        """Give the targets replicas in turn, until each lacks only the bytes that are reserved for later topics."""
        placement = self._placement
        turns = deque(reserved)
        while turns:
            target = turns.popleft()
            due = self._levels[target] - reserved[target] - placement.load[target]
            at_most = due + min(due, _MAX_ADVANCE * reserved[target])
            if at_most >= self._smallest and placement.spread.accepts(self._topic, target):
                tick()
                if step := self._next_step(target, at_most):
                    placement.move(step)
                    turns.append(target)

    def _next_step(self, target: int, at_most: float) -> Step | None:
        """Choose a replica from the broker that has the most of the topic, preferring those with bytes to spare."""
        placement = self._placement
        levels = self._levels
        load = self._placement.load
        rack = placement.racks.of(target)
        surplus = placement.spread.surplus
        if rack not in self._untried:
            self._untried[rack] = {source: list(held) for source, held in self._held.items()}
        untried = self._untried[rack]

        def rank(source: int) -> tuple[bool, int, int]:
            lack = levels[source] - load[source]
            return lack >= 0, -round(surplus(self._topic, source)), lack

        for source in sorted(untried, key=rank):
            held = untried[source]
            excess = load[source] - levels[source]
            # A broker that large topics have brought to its level still gives its part of the small ones.
            spare = max(excess + min(excess, AIM * levels[source]), (excess + AIM * levels[source]) * _SMALL)
            while held and not (
                placement.sizes[held[-1]] <= spare
                and source in placement.replicas[held[-1]]
                and placement.can_move(held[-1], source, target)
            ):
                held.pop()
            if not held:
                del untried[source]
            elif placement.sizes[held[-1]] <= at_most:
                return Step(held.pop(), source, target)
        return None
