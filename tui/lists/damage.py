"""The impact of replica failures by topic: partitions that are unavailable, at risk or only under-replicated."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.health import ALL_WELL, SEVERITY, PartitionClass
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Chunk, Topic, TopicMap
from ktui.frozen import frozen
from ktui.tui.lists.classes import WELL, ranks
from ktui.tui.lists.questions import HoldsBroker
from ktui.tui.lists.slices import Steps

TOPICS_AT_ONCE: Final = 50


class Loss(StrEnum):
    """The effect of missing replicas on a partition, from most to least severe."""

    OFFLINE = "offline"
    NO_WRITES = "no writes"
    WRITES_AT_RISK = "writes at risk"
    """One more failure causes writes to be rejected."""
    LAST_COPY = "last copy"
    """One more failure takes the partition offline."""
    COPY_MISSING = "copy missing"


@frozen
class DamagedTopic:
    """A topic with the number of its partitions that are at one impact level."""

    topic: Topic
    count: int
    first: int
    """The index of the first affected partition."""


@dataclass(frozen=True, eq=False)
class Damage:
    """The affected topics for each impact level, sorted by descending partition count."""

    of: Mapping[Loss, Sequence[DamagedTopic]] = field(default_factory=dict)

    def count(self, loss: Loss) -> int:
        """Return the total number of partitions at an impact level."""
        return sum(lost.count for lost in self.of.get(loss, ()))


NO_DAMAGE: Final = Damage()
_LOSSES: Final = {
    PartitionClass.OFFLINE: Loss.OFFLINE,
    PartitionClass.UNDER_MIN_ISR: Loss.NO_WRITES,
    PartitionClass.AT_MIN_ISR: Loss.WRITES_AT_RISK,
    PartitionClass.UNDER_REPLICATED: Loss.COPY_MISSING,
}


class DamageSearch:
    """A scanner that groups unhealthy partitions by impact level, and caches the results for unchanged topics."""

    def __init__(self, broker: int | None = None) -> None:
        """Set up the scanner. If `broker` is given, count only the partitions with a replica on that broker."""
        self._known: dict[Topic, Mapping[Loss, DamagedTopic]] = {}
        self._concerns = None if broker is None else HoldsBroker(broker)

    def find(self, topics: TopicMap) -> Steps[Damage]:
        """Scan the topics incrementally and return the affected topics for each impact level."""
        known, self._known = self._known, {}
        found: dict[Loss, list[DamagedTopic]] = {}
        for chunk in topics.chunks:
            troubled = [topic for topic in chunk.topics if _is_troubled(topic)] if _is_troubled(chunk) else []
            for number, topic in enumerate(troubled, 1):
                losses = known.get(topic)
                self._known[topic] = losses = self._losses(topic) if losses is None else losses
                for loss, lost in losses.items():
                    found.setdefault(loss, []).append(lost)
                if number % TOPICS_AT_ONCE == 0:
                    yield
            yield
        for several in found.values():
            several.sort(key=lambda lost: (-lost.count, lost.topic.name))
        return Damage(found) if found else NO_DAMAGE

    def _losses(self, topic: Topic) -> Mapping[Loss, DamagedTopic]:
        """Count one topic's unhealthy partitions by impact level."""
        found = ranks(topic)
        if self._concerns is not None:
            holds, sets = self._concerns.holds, column(topic.table, Column.REPLICAS)
            found = [rank if holds(number) else WELL for rank, number in zip(found, sets, strict=True)]
        losses = {}
        for rank, count in Counter(rank for rank in found if rank < WELL).items():
            loss = _LOSSES[SEVERITY[rank]]
            if loss is Loss.WRITES_AT_RISK and topic.settings.min_isr == 1:
                loss = Loss.LAST_COPY
            losses[loss] = DamagedTopic(topic, count, found.index(rank))
        return losses


def _is_troubled(thing: Topic | Chunk) -> bool:
    """Return whether a topic or chunk has a partition that is not OK."""
    health = thing.health
    return health is not ALL_WELL and health.worst is not PartitionClass.OK
