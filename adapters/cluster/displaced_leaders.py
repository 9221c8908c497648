"""Finds the non-preferred leaders, and counts the partitions that an election would move to each broker."""

from collections import Counter
from collections.abc import Mapping
from typing import Final
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.health import select_partitions_to_classify
from ktui.adapters.cluster.partitions import NO_LEADER, Partition, can_elect_preferred
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import TopicChunk, TopicMap

_by_chunk: Final[WeakKeyDictionary[TopicChunk, Mapping[int, int]]] = WeakKeyDictionary()


def has_displaced_leader(partition: Partition) -> bool:
    """Return whether a partition has a leader other than its preferred replica."""
    is_known = partition.is_loaded and bool(partition.replicas)
    return is_known and partition.leader not in (NO_LEADER, partition.replicas[0])


def count_displaced_leaders(topics: TopicMap) -> Mapping[int, int]:
    """Count, by broker, the partitions for which it is the in-sync preferred replica but not the leader."""
    counts: Counter[int] = Counter()
    for chunk in topics.chunks:
        if chunk.health.not_preferred_leader:
            counts.update(_count_in_chunk(chunk))
    return counts


def _count_in_chunk(chunk: TopicChunk) -> Mapping[int, int]:
    """Count the displaced leaders of one chunk. The result is cached, because screens need it for every redraw."""
    if chunk not in _by_chunk:
        counts: Counter[int] = Counter()
        tables = [topic.table for topic in chunk.topics if topic.health.not_preferred_leader]
        _, kinds = select_partitions_to_classify(tables, is_min_isr_strict=False)
        for (leader, replicas, isr), count in Counter(kinds).items():
            assigned = lookup_replicas(replicas)
            if can_elect_preferred(leader, assigned, lookup_replicas(isr)):
                counts[assigned[0]] += count
        _by_chunk[chunk] = counts
    return _by_chunk[chunk]
