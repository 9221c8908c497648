"""Detects stalled reassignments by checking whether their new replicas grow on disk."""

from collections.abc import Iterator, Mapping
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.frozen import mutable

STALLED_AFTER_S: Final = 600.0
MAX_REPORT_AGE_S: Final = 300.0
"""The age after which a broker's reported sizes count as unknown."""

type ReplicaBytes = Mapping[int, Mapping[str, Mapping[int, int]]]
"""The replica sizes in bytes, by broker, topic and partition."""


@mutable
class ReassignmentProgressTracker:
    """A tracker of when the new replicas of each reassigning topic last changed in size."""

    _seen: dict[str, tuple[tuple[int, ...], float]] = field(default_factory=dict)
    """The last observed replica sizes of each topic, and the time when they were first seen."""
    _reported_at: float = 0.0

    def stuck(
        self, topics: TopicMap, sizes: ReplicaBytes, reported_at: Mapping[int, float]
    ) -> dict[str, float]:
        """Record the replica sizes, and return the topics whose reassignment has stalled, with the time of
        their last progress.
        """
        now = max(reported_at.values(), default=0.0)
        if now - self._reported_at > STALLED_AFTER_S:
            self._seen = {}  # No broker has reported, so the whole cluster may have been down.
        self._reported_at = now
        recent = (broker for broker, timestamp in reported_at.items() if now - timestamp <= MAX_REPORT_AGE_S)
        # Brokers that are only queried for their volumes report no replicas.
        reported = {broker: sizes[broker] for broker in recent if sizes[broker]}
        seen: dict[str, tuple[tuple[int, ...], float]] = {}
        for topic in reassigning_topics(topics):
            progress = _catching_up_sizes(topic, reported)
            before = self._seen.get(topic.name)
            if progress:
                seen[topic.name] = before if before is not None and before[0] == progress else (progress, now)
        self._seen = seen
        return {name: since for name, (_, since) in seen.items() if now - since >= STALLED_AFTER_S}


def reassigning_topics(topics: TopicMap) -> Iterator[Topic]:
    """Yield the topics that have a reassignment in progress."""
    for chunk in topics.chunks:
        if chunk.health.moving:
            yield from (topic for topic in chunk.topics if topic.moving)


def _catching_up_sizes(topic: Topic, sizes: ReplicaBytes) -> tuple[int, ...]:
    """Return the partition, broker and size of each reassigning replica outside the ISR, as one flat tuple.

    The tuple is empty if none of their brokers has reported sizes.
    """
    replicas = column(topic.table, Column.REPLICAS)
    isr = column(topic.table, Column.ISR)
    return tuple(
        number
        for index in topic.moving
        if index < len(replicas)
        for broker in lookup_replicas(replicas[index])
        if broker in sizes and broker not in lookup_replicas(isr[index])
        for number in (index, broker, sizes[broker].get(topic.name, {}).get(index, 0))
    )
