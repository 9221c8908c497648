"""An exhaustive search for the best placement of a small layout. It shares no code with the planner."""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from math import comb, prod
from random import Random

from ktui.adapters.placement.model import ClusterLayout, Replicas
from tests.adapters.placement.layouts import random_layout

MAX_PLACEMENTS = 100_000


def small_case(seed: int, number: int) -> ClusterLayout:
    """Return a layout of 3 to 5 brokers and 4 to 10 partitions that has at most `MAX_PLACEMENTS` placements."""
    random = Random(f"{seed}-{number}")
    while True:
        layout = random_layout(random, random.randint(3, 5), random.randint(4, 10))
        placements = prod(comb(len(layout.brokers), len(entry.replicas)) for entry in layout.partitions)
        if 1 < placements <= MAX_PLACEMENTS:
            return layout


def keeps_rack_spread(layout: ClusterLayout, before: Replicas, after: Replicas) -> bool:
    old, new = (Counter(b.rack for b in layout.brokers if b.id in replicas) for replicas in (before, after))
    return len(new) >= len(old) and max(new.values()) <= max(old.values())


def best_plan(layout: ClusterLayout) -> tuple[float, int]:
    """Return the lowest share of the fullest broker among all placements, and the fewest bytes that reach it.

    The disk limit is ignored, which can only favor this search.
    """
    ids = [broker.id for broker in layout.brokers]
    cheapest = {(0,) * len(ids): 0}
    for entry in layout.partitions:
        size = entry.size or 0
        options = [
            ([size * (broker in after) for broker in ids], size * len(set(after) - set(entry.replicas)))
            for after in combinations(ids, len(entry.replicas))
            if keeps_rack_spread(layout, entry.replicas, after)
        ]
        extended: dict[tuple[int, ...], int] = {}
        for loads, moved in cheapest.items():
            for added, cost in options:
                key = tuple(map(int.__add__, loads, added))
                extended[key] = min(moved + cost, extended.get(key, moved + cost))
        cheapest = extended
    disks = [broker.directories[0].total_bytes or 1 for broker in layout.brokers]
    return min((max(map(int.__truediv__, loads, disks)), moved) for loads, moved in cheapest.items())
