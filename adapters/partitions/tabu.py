"""Refines a placement with a bounded tabu search, which finds the swaps and chains that greedy moves miss.

Each step moves one replica off a broker that is above its cap, even if that puts the target above its own. The
replica may not return for a few steps, so the target has to give up another one. A step looks at a fixed number
of replicas and targets, however large the cluster is.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping
from itertools import islice
from math import inf
from random import Random
from typing import Final

from ktui.adapters.partitions.greedy import Tick
from ktui.adapters.partitions.placement import Placement, Step

type Caps = Mapping[int, float]
"""The most bytes that each broker should hold."""

PATIENCE: Final = 120
"""The number of steps without an improvement after which a search ends."""
MAX_STEPS: Final = 1_500
_REPLICAS_PER_STEP: Final = 12
_TARGETS_PER_REPLICA: Final = 4
_TABU_STEPS: Final = (2, 7)
_NOISE: Final = 0.5
"""The share of a replica's size by which its score varies at random, so that the search does not cycle."""


class TabuSearch:
    """A walk through placements that can return to the best one that it was told to keep."""

    def __init__(
        self, placement: Placement, tick: Tick, *, cost_weight: float, max_cost: float = inf
    ) -> None:
        """Start a walk. `cost_weight` is the price of a copied byte, relative to a byte above a cap."""
        self._placement = placement
        self._tick = tick
        self._cost_weight = cost_weight
        self._max_cost = max_cost
        self._random = Random(0)  # The same layout must give the same plan.
        self._tabu_until: dict[tuple[int, int], int] = {}
        self._undo: list[Step] = []
        self._steps = self._kept_at = 0

    def __iter__(self) -> Iterator[None]:
        """Yield once per step until the search runs out, and then return to the placement that was last kept."""
        while self._steps < min(MAX_STEPS, self._kept_at + PATIENCE):
            self._tick()
            self._steps += 1
            yield
        while self._undo:
            self._placement.move(self._undo.pop())

    def keep(self) -> None:
        """Mark the current placement as the best so far."""
        self._undo.clear()
        self._kept_at = self._steps

    def relieve(self, source: int, caps: Caps) -> None:
        """Make the move off a broker that leaves the fewest bytes above the caps, if any move is allowed."""
        placement = self._placement
        spread = self._placement.spread
        sample = self._sample(source, placement.load[source] - caps[source])
        step = self._best_step(source, sample, caps, may_trade=True)
        if step is None:
            return
        is_trade = not placement.can_move(step.partition, source, step.target)
        self._take(step)
        if is_trade:
            topic = spread.topics[step.partition]
            held = placement.movable[step.target]
            others = [
                entry for entry in held if spread.topics[entry[1]] == topic and entry[1] != step.partition
            ]
            if (second := self._best_step(step.target, others, caps, may_trade=False)) is None:
                placement.move(self._undo.pop())
            else:
                self._take(second)

    def _best_step(
        self, source: int, replicas: list[tuple[int, int]], caps: Caps, *, may_trade: bool
    ) -> Step | None:
        placement = self._placement
        load = self._placement.load
        excess = load[source] - caps[source]
        targets = sorted(load, key=lambda broker: load[broker] - caps[broker])
        best = None
        best_score = inf
        for size, partition in replicas:
            allowed = (target for target in targets if self._is_allowed(partition, source, target, may_trade))
            for target in islice(allowed, _TARGETS_PER_REPLICA):
                origin = placement.origin[partition]
                cost = size * ((target not in origin) - (source not in origin))
                overflow = min(size, max(0, load[target] + size - caps[target]))
                score = overflow - min(size, excess) + self._cost_weight * cost
                score += _NOISE * size * self._random.random()
                if score < best_score and placement.cost + cost <= self._max_cost:
                    best = Step(partition, source, target)
                    best_score = score
        return best

    def relieve_random_broker(self, caps: Caps) -> bool:
        """Relieve one of the brokers that are above their caps. Returns False if there is none."""
        over = [broker for broker, load in self._placement.load.items() if load > caps[broker]]
        if over:
            self.relieve(self._random.choice(over), caps)
        return bool(over)

    def revert_random_move(self) -> None:
        """Return a new replica to a broker that had it at the start, so that a cheaper move can take its place."""
        placement = self._placement
        recent = list(islice(reversed(placement.arrivals), _REPLICAS_PER_STEP))
        steps = [step for arrival in recent for step in ways_back(placement, *arrival)]
        if steps:
            self._take(self._random.choice(steps))

    def _take(self, step: Step) -> None:
        self._undo.append(self._placement.move(step))
        self._tabu_until[step.partition, step.source] = self._steps + self._random.randint(*_TABU_STEPS)

    def _is_allowed(self, partition: int, source: int, target: int, may_trade: bool) -> bool:
        """Return whether a move is allowed. In a trade, a target at its share of the topic gives up another replica.

        Only brokers with few replicas need trades, since the others can take a different topic.
        """
        placement = self._placement
        spread = self._placement.spread
        if self._tabu_until.get((partition, target), 0) > self._steps:
            return False
        if may_trade and len(placement.movable[target]) <= _REPLICAS_PER_STEP:
            topic = spread.topics[partition]
            if spread.counts(topic).get(target, 0) == spread.caps(topic).get(target):
                return placement.is_safe_move(partition, source, target)
        return placement.can_move(partition, source, target)

    def _sample(self, source: int, excess: float) -> list[tuple[int, int]]:
        """Return the replicas to consider: half of them closest in size to the excess, and half at random."""
        held = self._placement.movable[source]
        if len(held) <= _REPLICAS_PER_STEP:
            return held
        half = _REPLICAS_PER_STEP // 2
        start = max(0, min(bisect_left(held, (excess, 0)) - half // 2, len(held) - half))
        return [*held[start : start + half], *self._random.sample(held, half)]


def ways_back(placement: Placement, partition: int, broker: int) -> Iterator[Step]:
    """Yield the steps that return a new replica to a broker that had the partition at the start."""
    for home in placement.origin[partition]:
        if (
            home in placement.baseline[partition]
            and home in placement.load
            and placement.can_move(partition, broker, home)
        ):
            yield Step(partition, broker, home)
