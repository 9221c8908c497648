"""An exhaustive search for the best placement of a small layout. It shares no code with the planner."""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from math import comb, inf, prod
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

    A branch is only cut once it is no better than a complete placement. The disk limit is ignored, which can only
    favor this search.
    """
    disks = {broker.id: broker.directories[0].total_bytes or 1 for broker in layout.brokers}
    choices = [
        [
            (entry.size or 0, after, len(set(after) - set(entry.replicas)))
            for after in combinations(disks, len(entry.replicas))
            if keeps_rack_spread(layout, entry.replicas, after)
        ]
        for entry in sorted(layout.partitions, key=lambda entry: -(entry.size or 0))
    ]

    def search(depth: int, loads: dict[int, int], moved: int, best: tuple[float, int]) -> tuple[float, int]:
        so_far = max(loads[broker] / total for broker, total in disks.items()), moved
        if so_far >= best or depth == len(choices):
            return min(so_far, best)
        for size, after, copies in choices[depth]:
            added = {broker: loads[broker] + size for broker in after}
            best = search(depth + 1, loads | added, moved + size * copies, best)
        return best

    return search(0, dict.fromkeys(disks, 0), 0, (inf, 0))
