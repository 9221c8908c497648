"""Finds the topics that stop accepting `acks=all` writes when one broker stops."""

from typing import Final
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.replica_sets import smallest_set_size
from ktui.adapters.cluster.topics import TopicChunk, has_no_spare_replica

_by_chunk: Final[WeakKeyDictionary[TopicChunk, tuple[str, ...]]] = WeakKeyDictionary()


def topics_without_spare_replica(chunk: TopicChunk) -> tuple[str, ...]:
    """Return the names of such topics in a chunk. The result is cached."""
    if chunk not in _by_chunk:
        fewest = smallest_set_size(joined_columns([topic.table for topic in chunk.topics], Column.REPLICAS))
        candidates = (topic for topic in chunk.topics if fewest <= (topic.settings.min_isr or 1))
        _by_chunk[chunk] = tuple(topic.name for topic in candidates if has_no_spare_replica(topic))
    return _by_chunk[chunk]
