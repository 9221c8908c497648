"""Moves replicas from the fullest brokers to the emptiest, largest first. This does the bulk of every balance."""

from bisect import bisect_right
from collections.abc import Callable, Hashable
from math import inf

from ktui.adapters.partitions.placement import Placement, Step

type Allowance = Callable[[int, int], float]
"""A function that returns the size of the largest replica that a source may give to a target now."""
Tick = Callable[[], None]
"""A function that is called for each unit of work. It may raise to cancel planning."""


def pour(placement: Placement, allowance: Allowance, tick: Tick) -> int:
    """Move replicas until the allowance permits no more, and return the number of moves."""
    candidates = _Candidates(placement)
    by_share = placement.share.__getitem__
    sources = list(placement.load)
    targets = dict.fromkeys(sources, tuple(broker for broker in sources if broker in placement.rooms))
    count = 0
    while sources:
        tick()
        source = max(sources, key=by_share)
        ordered = sorted(targets[source], key=by_share)
        for position, target in enumerate(ordered):
            partition = candidates.largest(source, target, allowance(source, target))
            if partition is not None:
                placement.move(Step(partition, source, target))
                targets[source] = tuple(ordered[position:])
                count += 1
                break
        else:
            sources.remove(source)
    return count


def levelling(placement: Placement, source: int, target: int) -> float:
    """Return the bytes that leave two brokers with equal shares. The result is negative if the target is fuller."""
    gap = placement.share[source] - placement.share[target]
    size = gap / (1 / placement.capacity[source] + 1 / placement.capacity[target])
    return size + 0.01  # Rounding must not exclude a replica that levels them exactly.


class _Candidates:
    """The replicas that each source can give to each target.

    Each pair of brokers walks down the source's replicas only once, which keeps a pour linear.
    """

    def __init__(self, placement: Placement) -> None:
        self._placement = placement
        self._by_rack: dict[tuple[int, Hashable], list[tuple[int, int]]] = {}
        self._positions: dict[tuple[int, int], int] = {}
        self._full_topics: dict[int, set[str]] = {broker: set() for broker in placement.load}

    def largest(self, source: int, target: int, at_most: float) -> int | None:
        """Return the partition of the largest replica that can move and has at most this size, if there is one."""
        placement = self._placement
        at_most = min(at_most, placement.largest[target])
        if at_most < 1 or source == target:
            return None
        held = self._open_to_rack(source, placement.racks.of(target))
        position = bisect_right(held, (at_most, inf), hi=self._positions.get((source, target), len(held)))
        spread = placement.spread
        full = self._full_topics[target]
        while position:
            position -= 1
            partition = held[position][1]
            if (topic := spread.topics[partition]) in full or source not in placement.replicas[partition]:
                continue
            if placement.can_move(partition, source, target):
                self._positions[source, target] = position
                return partition
            if not spread.accepts(topic, target):
                full.add(topic)
        self._positions[source, target] = 0
        return None

    def _open_to_rack(self, source: int, rack: Hashable) -> list[tuple[int, int]]:
        """Return the source's replicas whose partition has fewer replicas in the rack, or all for its own rack."""
        found = self._by_rack.get((source, rack))
        if found is None:
            racks = self._placement.racks
            replicas = self._placement.replicas
            own = racks.of(source)
            held = self._placement.movable[source]
            found = self._by_rack[source, rack] = (
                list(held)
                if rack == own
                else [
                    entry
                    for entry in held
                    if (used := racks[replicas[entry[1]]]).count(rack) < used.count(own)
                ]
            )
        return found
