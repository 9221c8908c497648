"""Finds partitions that have a leader and enough replicas, but whose ISR contains a silent or dead broker.

An `acks=all` write waits for the whole ISR, and only a controller can shrink it. Without one, these partitions
commit nothing until the broker or the controller is back.
"""

from __future__ import annotations

from functools import lru_cache, partial
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.health import PartitionClass, classify_by_numbers
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.node_states import NodeCondition, brokers_in
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.frozen import frozen

_COLUMNS: Final = (Column.LEADER, Column.REPLICAS, Column.ISR)


class _Blockers(NamedTuple):
    """The brokers that writes may be waiting for."""

    silent: frozenset[int]
    dead: frozenset[int]


_by_chunk: Final[WeakKeyDictionary[TopicChunk, tuple[_Blockers, int]]] = WeakKeyDictionary()


@frozen
class Stalls:
    """The stalled partitions of a snapshot. Those that are offline or under min ISR do not count."""

    blockers: _Blockers
    reported: TopicMap
    is_lasting: bool
    """Whether no controller can end the stalls. Otherwise they last seconds, or only ktui is cut off."""

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot) -> Stalls | None:
        """Return the stalls, or None if no broker can cause any."""
        is_lasting = snapshot.is_metadata_frozen
        dead = brokers_in(snapshot, NodeCondition.MISSING) if is_lasting else frozenset()
        blockers = _Blockers(brokers_in(snapshot, NodeCondition.NOT_RESPONDING), dead)
        return (
            Stalls(blockers, snapshot.reported_topics or snapshot.topics, is_lasting)
            if any(blockers)
            else None
        )

    def includes(self, name: str, index: int) -> bool:
        """Return whether a partition is stalled."""
        topic = self.reported.get(name)
        if topic is None or index >= topic.partition_count:
            return False
        return self._predicate(topic)(*(column(topic.table, which)[index] for which in _COLUMNS))

    def count_in(self, name: str) -> int:
        """Return the number of stalled partitions of a topic."""
        topic = self.reported.get(name)
        return 0 if topic is None else self._count(topic)

    def total(self) -> int:
        """Return the number of stalled partitions. Only chunks that have changed are scanned."""
        total = 0
        for chunk in self.reported.chunks:
            cached = _by_chunk.get(chunk)
            if cached is None or cached[0] != self.blockers:
                cached = _by_chunk[chunk] = self.blockers, sum(map(self._count, chunk.topics))
            total += cached[1]
        return total

    def _count(self, topic: Topic) -> int:
        return sum(map(self._predicate(topic), *(column(topic.table, which) for which in _COLUMNS)))

    def _predicate(self, topic: Topic) -> partial[bool]:
        return partial(_is_stalled, (self.blockers, topic.settings.min_isr, topic.settings.is_strict))


def count_stalled(snapshot: ClusterSnapshot) -> int:
    """Return the number of stalled partitions in the cluster."""
    stalls = Stalls.from_snapshot(snapshot)
    return 0 if stalls is None else stalls.total()


@lru_cache(maxsize=65_536)
def _is_stalled(context: tuple[_Blockers, int | None, bool], leader: int, replicas: int, isr: int) -> bool:
    (silent, dead), min_isr, is_strict = context
    members = lookup_replicas(isr)
    if leader < 0 or leader in dead or (silent.isdisjoint(members) and dead.isdisjoint(members)):
        return False
    remaining = intern_replicas([broker for broker in members if broker not in dead])
    return (
        classify_by_numbers(leader, replicas, remaining, min_isr, is_strict)
        is not PartitionClass.UNDER_MIN_ISR
    )
