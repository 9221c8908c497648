"""Searches for the lowest share that the fullest broker can reach, and for the cheapest way to get close to it."""

from math import inf
from typing import Final

from ktui.adapters.partitions.disk_room import bytes_at
from ktui.adapters.partitions.greedy import Tick, levelling, pour
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.tabu import Caps, TabuSearch, ways_back

TOLERANCE: Final = 0.05
"""The distance from what is reachable within which a broker is left alone."""
AIM: Final = 0.04
"""The distance at which a plan stops. It is below the tolerance, so that a few new records do not undo a balance."""
PRECISION: Final = 0.01
"""The distance within which two shares count as level."""
_LEVELLING_ROUNDS: Final = 3
_SMALLEST_GAIN: Final = 0.003
_COST_WEIGHT: Final = 0.3


def levelled(placement: Placement, tick: Tick) -> Placement:
    """Return a copy that is as even as single moves can make it, regardless of the bytes that they copy.

    The result depends only on where the replicas are now, so a second run comes to the same conclusion.
    """
    level = placement.copy()
    level.baseline = list(level.replicas)

    def allowance(source: int, target: int) -> float:
        is_level = level.share[source] <= (1 + PRECISION) * level.share[target]
        return 0 if is_level else levelling(level, source, target)

    for _ in range(_LEVELLING_ROUNDS):
        if not pour(level, allowance, tick):
            break
    return level


def fullest_share(placement: Placement) -> float:
    """Return the share of the fullest broker."""
    return max(placement.share.values())


def caps_at(placement: Placement, share: float) -> Caps:
    """Return the bytes that make up this share of each broker's disks."""
    return {broker: bytes_at(share, capacity) for broker, capacity in placement.capacity.items()}


def lower_fullest(placement: Placement, enough: float, tick: Tick, max_cost: float = inf) -> float:
    """Lower the fullest broker until its share is `enough` or no way is found, and return its share."""
    lowest = fullest_share(placement)
    if lowest <= enough:
        return lowest
    search = TabuSearch(placement, tick, cost_weight=0, max_cost=max_cost)
    for _ in search:
        caps = caps_at(placement, max(enough, lowest * (1 - _SMALLEST_GAIN)))
        if lowest > enough and not search.relieve_random_broker(caps):
            search.keep()
            lowest = fullest_share(placement)
    return lowest


def cheapest_within(start: Placement, fallback: Placement, caps: Caps, tick: Tick) -> Placement:
    """Return the placement within the caps that copies the fewest bytes. `fallback` must be within them."""
    direct = start.copy()
    least = start.cost + sum(max(0, load - caps[broker]) for broker, load in start.load.items())

    def allowance(source: int, target: int) -> float:
        return min(direct.load[source] - caps[source], caps[target] - direct.load[target])

    pour(direct, allowance, tick)
    is_within = economize(direct, caps, tick)
    if is_within and direct.cost <= (1 + PRECISION) * least:
        return direct
    fallback.baseline = start.baseline
    economize(fallback, caps, tick)
    return direct if is_within and direct.cost <= fallback.cost else fallback


def economize(placement: Placement, caps: Caps, tick: Tick) -> bool:
    """Bring all brokers within the caps with as few copied bytes as possible, and return whether that succeeded."""
    _take_back_needless(placement, caps)
    best = inf, inf
    search = TabuSearch(placement, tick, cost_weight=_COST_WEIGHT)
    for _ in search:
        excess = sum(max(0, load - caps[broker]) for broker, load in placement.load.items())
        if (excess, placement.cost) < best:
            best = excess, placement.cost
            search.keep()
        is_too_costly = not best[0] and placement.cost > best[1]
        if is_too_costly or not search.relieve_random_broker(caps):
            search.revert_random_move()
    _take_back_needless(placement, caps)
    return not best[0]


def _take_back_needless(placement: Placement, caps: Caps) -> None:
    """Undo each move whose source stays within its cap without it, largest first."""
    for partition, broker in sorted(placement.arrivals, key=lambda arrival: -placement.sizes[arrival[0]]):
        size = placement.sizes[partition]
        for step in ways_back(placement, partition, broker):
            if placement.load[step.target] + size <= caps[step.target]:
                placement.move(step)
                break
