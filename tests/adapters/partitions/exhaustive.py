"""An exhaustive search for the best placement of a small layout. It shares no code with the planner."""

from collections import Counter
from itertools import combinations
from math import ceil, comb, inf, prod
from random import Random

from ktui.adapters.partitions.model import ClusterLayout, PartitionLayout, Replicas
from tests.adapters.partitions.layouts import random_layout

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


def keeps_topic_spread(layout: ClusterLayout, placement: tuple[Replicas, ...]) -> bool:
    """Return whether no broker that receives a replica ends above 1.25 times its share of the layout's one topic."""
    disks = {broker.id: broker.directories[0].total_bytes or 1 for broker in layout.brokers}
    per_byte = sum(len(entry.replicas) for entry in layout.partitions) / sum(disks.values())
    counts = Counter(broker for replicas in placement for broker in replicas)
    pairs = zip(_largest_first(layout), placement, strict=True)
    receivers = {broker for entry, after in pairs for broker in after if broker not in entry.replicas}
    return all(counts[broker] <= ceil(round(1.25 * per_byte * disks[broker], 9)) for broker in receivers)


def _largest_first(layout: ClusterLayout) -> list[PartitionLayout]:
    return sorted(layout.partitions, key=lambda entry: -(entry.size or 0))


def best_plan(layout: ClusterLayout, *, spreads: bool = False) -> tuple[float, int]:
    """Return the lowest share of the fullest broker among all placements, and the fewest bytes that reach it.

    A branch is only cut once it is no better than a complete placement. The disk limit is ignored, which can only
    favor this search. With `spreads`, only placements that keep the topic spread count.
    """
    disks = {broker.id: broker.directories[0].total_bytes or 1 for broker in layout.brokers}
    choices = [
        [
            (entry.size or 0, after, len(set(after) - set(entry.replicas)))
            for after in combinations(disks, len(entry.replicas))
            if keeps_rack_spread(layout, entry.replicas, after)
        ]
        for entry in _largest_first(layout)
    ]

    def search(
        chosen: tuple[Replicas, ...], loads: dict[int, int], moved: int, best: tuple[float, int]
    ) -> tuple[float, int]:
        so_far = max(loads[broker] / total for broker, total in disks.items()), moved
        if so_far >= best:
            return best
        if len(chosen) == len(choices):
            return so_far if not spreads or keeps_topic_spread(layout, chosen) else best
        for size, after, copies in choices[len(chosen)]:
            added = {broker: loads[broker] + size for broker in after}
            best = search((*chosen, after), loads | added, moved + size * copies, best)
        return best

    return search((), dict.fromkeys(disks, 0), 0, (inf, 0))
