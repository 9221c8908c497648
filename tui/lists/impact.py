"""The impact of replica failures by topic: partitions that are unavailable, at risk or only under-replicated."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.cluster.problems.impact import ImpactField, impact_field, lacks_replica, may_refuse_writes
from ktui.adapters.cluster.problems.replica_deficits import ReplicaDeficit, partition_deficits
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.frozen import frozen

TOPICS_AT_ONCE: Final = 50


class ImpactLevel(StrEnum):
    """The effect of missing replicas on a partition, from most to least severe."""

    OFFLINE = "offline"
    NO_WRITES = "no writes"
    WRITES_UNKNOWN = "writes unknown"
    """One replica is left, and min ISR is unknown."""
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
    """Each partition counts only at its worst level."""
    under_replicated: int = 0
    """The number of partitions that lack an in-sync replica, at any level."""
    total: int = 0
    """The number of partitions in the cluster."""

    def count(self, loss: ImpactLevel) -> int:
        """Return the total number of partitions at an impact level."""
        return sum(lost.count for lost in self.of.get(loss, ()))


NO_IMPACT: Final = PartitionImpact()
_LEVELS: Final[Mapping[ImpactField, ImpactLevel]] = {
    "offline": ImpactLevel.OFFLINE,
    "refuse_writes": ImpactLevel.NO_WRITES,
    "one_from_refusing": ImpactLevel.WRITES_AT_RISK,
    "one_from_offline": ImpactLevel.LAST_COPY,
    "lack_a_copy": ImpactLevel.COPY_MISSING,
}


class _TopicImpact(NamedTuple):
    """One topic's share of a `PartitionImpact`."""

    levels: Mapping[ImpactLevel, AffectedTopic]
    under_replicated: int


class ImpactScanner:
    """A scanner that finds the topics behind the counts of a problem's impact, and caches them while unchanged."""

    def __init__(self, broker: int | None = None) -> None:
        """Set up the scanner. If `broker` is given, count only the partitions that lack that broker's replica."""
        self._cache: dict[Topic, _TopicImpact] = {}
        self._broker = broker

    def find(self, topics: TopicMap) -> Steps[PartitionImpact]:
        """Scan the topics incrementally and return the affected topics for each impact level."""
        cached = self._cache
        self._cache = {}
        found: dict[ImpactLevel, list[AffectedTopic]] = {}
        under_replicated = 0
        for chunk in topics.chunks:
            unhealthy = (
                [topic for topic in chunk.topics if topic.health.unhealthy] if chunk.health.unhealthy else []
            )
            for number, topic in enumerate(unhealthy, 1):
                impact = self._cache[topic] = cached.get(topic) or self._scan_topic(topic)
                under_replicated += impact.under_replicated
                for level, affected in impact.levels.items():
                    found.setdefault(level, []).append(affected)
                if number % TOPICS_AT_ONCE == 0:
                    yield
            yield
        for affected_topics in found.values():
            affected_topics.sort(key=lambda affected: (-affected.count, affected.topic.name))
        return PartitionImpact(found, under_replicated, topics.partition_count) if found else NO_IMPACT

    def _scan_topic(self, topic: Topic) -> _TopicImpact:
        """Count one topic's unhealthy partitions by impact level."""
        by_deficit: dict[ReplicaDeficit, list[int]] = defaultdict(list)
        for index, deficit in partition_deficits(topic):
            by_deficit[deficit].append(index)
        by_level: dict[ImpactLevel, list[int]] = defaultdict(list)
        under_replicated = 0
        for deficit, indexes in by_deficit.items():
            if self._broker is None or self._broker in deficit.out:
                is_unknown = may_refuse_writes(deficit)
                by_level[ImpactLevel.WRITES_UNKNOWN if is_unknown else _LEVELS[impact_field(deficit)]] += (
                    indexes
                )
                under_replicated += len(indexes) * lacks_replica(deficit)
        levels = {level: AffectedTopic(topic, len(found), min(found)) for level, found in by_level.items()}
        return _TopicImpact(levels, under_replicated)
