"""Passes new replicas on from brokers that got too many of a topic.

Replicas are placed one at a time, so the last ones may find that every broker below its cap has their partition.
"""

from collections import defaultdict
from collections.abc import Mapping

from ktui.adapters.partitions.placement import Placement, Step


def respread(placement: Placement) -> None:
    """Bring brokers back within their caps where another choice of destinations allows it. This adds no move."""
    spread = placement.spread

    def is_over(topic: str, broker: int) -> bool:
        return spread.counts(topic)[broker] > spread.caps(topic)[broker]

    crowded = [key for key, received in spread.received.items() if received and is_over(*key)]
    if not crowded:
        return
    placement.baseline = list(placement.replicas)
    new: dict[str, dict[int, list[int]]] = {topic: defaultdict(list) for topic, _ in crowded}
    for partition, broker in placement.arrivals:
        if spread.topics[partition] in new:
            new[spread.topics[partition]][broker].append(partition)
    dead_ends: dict[str, set[int]] = defaultdict(set)
    for topic, broker in crowded:
        while is_over(topic, broker) and (
            steps := _find_chain(placement, new[topic], broker, dead_ends[topic])
        ):
            for partition, source, target, _ in steps:
                placement.replace(partition, source, target)
                new[topic][source].remove(partition)
                new[topic][target].append(partition)


def _find_chain(
    placement: Placement, new: Mapping[int, list[int]], start: int, dead_ends: set[int]
) -> list[Step]:
    """Return the shortest chain of moves to a broker below its cap, or add the brokers tried to `dead_ends`."""
    spread = placement.spread
    unseen = [b for b in placement.rooms if b != start and b not in dead_ends]
    unseen = [b for b in unseen if b in placement.load or start not in placement.load]
    queue: list[tuple[int, list[Step]]] = [] if start in dead_ends else [(start, [])]
    for source, steps in queue:
        for partition in new[source]:
            if any(step.partition == partition for step in steps):
                continue
            for target in [b for b in unseen if placement.is_safe_move(partition, source, b)]:
                if target in placement.origin[partition]:
                    continue
                chain = [*steps, Step(partition, source, target)]
                if spread.accepts(spread.topics[partition], target):
                    return chain
                unseen.remove(target)
                queue.append((target, chain))
    dead_ends.update(broker for broker, _ in queue)
    return []
