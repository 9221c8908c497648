"""Since when the copies of topics that are being moved have not grown, by what brokers tell of their disks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.cluster.topics import Topic, TopicMap

STUCK_S: Final = 600.0
SILENT_S: Final = 300.0
"""The disks of a broker that has been silent for this long count as unknown."""

ReplicaBytes: TypeAlias = Mapping[int, Mapping[str, Mapping[int, int]]]
"""By broker, topic and partition."""


@dataclass(slots=True)
class MoveProgress:
    _seen: dict[str, tuple[tuple[int, ...], float]] = field(default_factory=dict)
    """By topic: what was there, and since when."""

    def stuck(self, topics: TopicMap, sizes: ReplicaBytes, told_at: Mapping[int, float]) -> dict[str, float]:
        """Topics that are being moved and do not get on, with when they last did."""
        now = max(told_at.values(), default=0.0)
        recent = (broker for broker, at in told_at.items() if now - at <= SILENT_S)
        # Where brokers are asked for their disks only, they tell of no copy.
        heard = {broker: sizes[broker] for broker in recent if sizes[broker]}
        seen: dict[str, tuple[tuple[int, ...], float]] = {}
        for topic in moving_topics(topics):
            copied = _copied(topic, heard)
            before = self._seen.get(topic.name)
            if copied:
                seen[topic.name] = before if before is not None and before[0] == copied else (copied, now)
        self._seen = seen
        return {name: since for name, (_, since) in seen.items() if now - since >= STUCK_S}


def moving_topics(topics: TopicMap) -> Iterator[Topic]:
    for chunk in topics.chunks:
        if chunk.health.moving:
            yield from (topic for topic in chunk.topics if topic.moving)


def _copied(topic: Topic, sizes: ReplicaBytes) -> tuple[int, ...]:
    """Partition, broker and bytes of each copy that is not in sync yet; empty: nobody tells of any."""
    replicas, isr = column(topic.table, Column.REPLICAS), column(topic.table, Column.ISR)
    return tuple(
        number
        for index in topic.moving
        if index < len(replicas)
        for broker in replicas_of(replicas[index])
        if broker in sizes and broker not in replicas_of(isr[index])
        for number in (index, broker, sizes[broker].get(topic.name, {}).get(index, 0))
    )
