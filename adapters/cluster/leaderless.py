"""Finds the replicas that could still lead an offline partition."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.partitions import NO_LEADER, Column, joined_columns
from ktui.adapters.cluster.replica_sets import UNREPORTED_REPLICA_SET, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap


class LeaderlessReplicas(NamedTuple):
    """The replicas of a partition without a leader. Many partitions share the same value."""

    assigned: frozenset[int]
    offline: frozenset[int]
    """The replicas that Metadata lists as offline, as in a failed log directory. Other sources list none."""


_by_chunk: Final[WeakKeyDictionary[TopicChunk, frozenset[LeaderlessReplicas]]] = WeakKeyDictionary()


def leaderless_replicas(scope: TopicMap | Topic) -> frozenset[LeaderlessReplicas]:
    """Return the distinct replicas of the offline partitions of a cluster or a topic."""
    if isinstance(scope, Topic):
        return _scan([scope])
    found: set[LeaderlessReplicas] = set()
    for chunk in scope.chunks:
        if chunk.health.offline:
            if chunk not in _by_chunk:
                _by_chunk[chunk] = _scan(chunk.topics)
            found |= _by_chunk[chunk]
    return frozenset(found)


def _scan(topics: Iterable[Topic]) -> frozenset[LeaderlessReplicas]:
    tables = [topic.table for topic in topics if topic.health.offline]
    columns = (joined_columns(tables, which) for which in (Column.LEADER, Column.REPLICAS, Column.OFFLINE))
    return frozenset(
        LeaderlessReplicas(
            frozenset(lookup_replicas(replicas)),
            frozenset(() if offline == UNREPORTED_REPLICA_SET else lookup_replicas(offline)),
        )
        for leader, replicas, offline in set(zip(*columns, strict=True))
        if leader == NO_LEADER
    )
