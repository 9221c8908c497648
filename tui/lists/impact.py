"""The impact of replica failures by topic: partitions that are unavailable, at risk or only under-replicated."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.health import ALL_HEALTHY, CLASSES_WORST_FIRST, PartitionClass
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.frozen import frozen
from ktui.tui.lists.partition_filters import ReplicaSetMatcher
from ktui.tui.lists.partition_health import HEALTHY_RANK, severity_ranks
from ktui.tui.lists.slices import Steps

TOPICS_AT_ONCE: Final = 50


class ImpactLevel(StrEnum):
    """The effect of missing replicas on a partition, from most to least severe."""

    OFFLINE = "offline"
    NO_WRITES = "no writes"
    WRITES_AT_RISK = "writes at risk"
    """One more failure causes writes to be rejected."""
    LAST_COPY = "last copy"
    """One more failure takes the partition offline."""
    COPY_MISSING = "copy missing"


@frozen
class AffectedTopic:
    """A topic with the number of its partitions that are at one impact level."""

    topic: Topic
    count: int
    first: int
    """The index of the first affected partition."""


@dataclass(frozen=True, eq=False)
class PartitionImpact:
    """The affected topics for each impact level, sorted by descending partition count."""

    of: Mapping[ImpactLevel, Sequence[AffectedTopic]] = field(default_factory=dict)

    def count(self, loss: ImpactLevel) -> int:
        """Return the total number of partitions at an impact level."""
        return sum(lost.count for lost in self.of.get(loss, ()))


NO_IMPACT: Final = PartitionImpact()
_LOSSES: Final = {
    PartitionClass.OFFLINE: ImpactLevel.OFFLINE,
    PartitionClass.UNDER_MIN_ISR: ImpactLevel.NO_WRITES,
    PartitionClass.AT_MIN_ISR: ImpactLevel.WRITES_AT_RISK,
    PartitionClass.UNDER_REPLICATED: ImpactLevel.COPY_MISSING,
}


class ImpactScanner:
    """A scanner that groups unhealthy partitions by impact level, and caches the results for unchanged topics."""

    def __init__(self, broker: int | None = None) -> None:
        """Set up the scanner. If `broker` is given, count only the partitions with a replica on that broker."""
        self._cache: dict[Topic, Mapping[ImpactLevel, AffectedTopic]] = {}
        self._broker_matcher = None if broker is None else ReplicaSetMatcher(broker)

    def find(self, topics: TopicMap) -> Steps[PartitionImpact]:
        """Scan the topics incrementally and return the affected topics for each impact level."""
        cached, self._cache = self._cache, {}
        found: dict[ImpactLevel, list[AffectedTopic]] = {}
        for chunk in topics.chunks:
            unhealthy = (
                [topic for topic in chunk.topics if _is_unhealthy(topic)] if _is_unhealthy(chunk) else []
            )
            for number, topic in enumerate(unhealthy, 1):
                losses = cached.get(topic)
                self._cache[topic] = losses = self._classify_topic(topic) if losses is None else losses
                for loss, affected in losses.items():
                    found.setdefault(loss, []).append(affected)
                if number % TOPICS_AT_ONCE == 0:
                    yield
            yield
        for affected_topics in found.values():
            affected_topics.sort(key=lambda affected: (-affected.count, affected.topic.name))
        return PartitionImpact(found) if found else NO_IMPACT

    def _classify_topic(self, topic: Topic) -> Mapping[ImpactLevel, AffectedTopic]:
        """Count one topic's unhealthy partitions by impact level."""
        partition_ranks = severity_ranks(topic)
        if self._broker_matcher is not None:
            holds, sets = self._broker_matcher.holds, column(topic.table, Column.REPLICAS)
            partition_ranks = [
                rank if holds(number) else HEALTHY_RANK
                for rank, number in zip(partition_ranks, sets, strict=True)
            ]
        losses = {}
        for rank, count in Counter(rank for rank in partition_ranks if rank < HEALTHY_RANK).items():
            loss = _LOSSES[CLASSES_WORST_FIRST[rank]]
            if loss is ImpactLevel.WRITES_AT_RISK and topic.settings.min_isr == 1:
                loss = ImpactLevel.LAST_COPY
            losses[loss] = AffectedTopic(topic, count, partition_ranks.index(rank))
        return losses


def _is_unhealthy(topic_or_chunk: Topic | TopicChunk) -> bool:
    """Return whether a topic or chunk has a partition that is not OK."""
    health = topic_or_chunk.health
    return health is not ALL_HEALTHY and health.worst is not PartitionClass.OK
