"""Chooses the preferred leaders of the partitions that a plan moves. Reordering replicas copies nothing."""

from collections import Counter
from collections.abc import Iterator, Mapping
from math import ceil, floor
from typing import Final

from ktui.adapters.partitions.model import Replicas
from ktui.adapters.partitions.notes import name_some
from ktui.adapters.partitions.placement import Placement
from ktui.adapters.partitions.spread import MAX_SHARE

_TOLERANCE: Final = 0.03
"""The distance from the mean within which a broker's number of leaders is left alone."""
_PASSES: Final = 4


class _Tally:
    """The preferred leaders per broker, of one topic or of all."""

    def __init__(self, leaders: list[int], brokers: int) -> None:
        self.counts = Counter(leaders)
        self._most_before = max(self.counts.values(), default=0)
        self._mean = len(leaders) / brokers
        slack = floor(_TOLERANCE * self._mean)
        self._low = floor(self._mean) - slack
        self._high = ceil(self._mean) + slack

    def transfer(self, source: int, target: int) -> None:
        self.counts[source] -= 1
        self.counts[target] = self.counts.get(target, 0) + 1

    def price(self, count: int) -> int:
        """Return the cost of one more leader on a broker that has `count`. It is negative if that is too few."""
        if count >= self._high:
            return count - self._high + 1
        return count - self._low if count < self._low else 0

    @property
    def is_worse(self) -> bool:
        """Return whether the busiest broker leads more than any did before, and clearly more than its share."""
        return max(self.counts.values(), default=0) > max(self._most_before, ceil(MAX_SHARE * self._mean))


class Leaders:
    """The preferred leaders after a plan, evened out first within each topic and then over all topics."""

    def __init__(self, placement: Placement, changed: Mapping[int, Replicas]) -> None:
        """Choose the leaders. `changed` has the new replicas, each in the position of the one that it replaces."""
        spread = placement.spread
        first = [replicas[0] for replicas in placement.origin]
        brokers = len(spread.weights) or 1
        self._all = _Tally(first, brokers)
        self.before = self._all.counts.copy()
        self.after = self._all.counts
        self._topics = {
            topic: _Tally([first[index] for index in spread.partitions[topic]], brokers)
            for topic in {spread.topics[index] for index in changed}
        }
        self._chosen = first
        choices = []
        for index, after in changed.items():
            tally = self._topics[spread.topics[index]]
            self._assign(index, tally, after[0])
            if len(candidates := _candidates(placement, index, after)) > 1:
                choices.append((index, tally, candidates, len(after) > len(placement.origin[index])))
        for _ in range(_PASSES):
            if not sum(self._improve(*choice) for choice in choices):
                break

    def ordered(self, partition: int, replicas: Replicas) -> Replicas:
        """Return the replicas with the chosen leader first."""
        leader = self._chosen[partition]
        return replicas if leader == replicas[0] else (leader, *(b for b in replicas if b != leader))

    def notes(self) -> Iterator[str]:
        """Yield a note for each way in which the leaders get less even."""
        if self._all.is_worse:
            ((broker, count),) = self.after.most_common(1)
            yield f"Preferred leaders get less even: broker {broker} goes from {self.before[broker]:,} to {count:,}."
        elif topics := sorted(topic for topic, tally in self._topics.items() if tally.is_worse):
            yield f"The preferred leaders of {name_some(topics)} get less even."

    def _assign(self, partition: int, topic: _Tally, leader: int) -> bool:
        current = self._chosen[partition]
        self._chosen[partition] = leader
        if leader != current:
            topic.transfer(current, leader)
            self._all.transfer(current, leader)
        return leader != current

    def _improve(self, partition: int, topic: _Tally, candidates: list[int], is_growing: bool) -> bool:
        """Give the partition to the candidate that needs it most, and return whether its leader changed.

        A partition that only gains replicas keeps its leader, unless a change evens out its own topic.
        """
        current = self._chosen[partition]
        overall = self._all
        best = current
        lowest = (topic.price(topic.counts[current] - 1), overall.price(overall.counts[current] - 1))
        for broker in candidates:
            if broker != current:
                price = topic.price(topic.counts.get(broker, 0)), overall.price(overall.counts[broker])
                if price[0] < lowest[0] or (price < lowest and not is_growing):
                    best = broker
                    lowest = price
        return best != current and self._assign(partition, topic, best)


def _candidates(placement: Placement, partition: int, after: Replicas) -> list[int]:
    """Return the brokers that may lead. A leader that keeps its replica gives way only to a new replica."""
    entry = placement.layout.partitions[partition]
    usable = placement.spread.weights
    heirs = () if after[0] == entry.replicas[0] else entry.isr
    return [b for b in after if b == after[0] or b not in entry.replicas or (b in heirs and b in usable)]
