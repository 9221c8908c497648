"""Finds the replicas that could still lead an offline partition."""

from collections.abc import Collection, Iterable, Iterator, Set
from itertools import starmap
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partitions import NO_LEADER, Column, joined_columns
from ktui.adapters.cluster.problems.replica_deficits import count_deficits
from ktui.adapters.cluster.replica_sets import UNREPORTED_REPLICA_SET, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap


class _Replicas(NamedTuple):
    """The replicas of a partition without a leader. Many partitions share the same value."""

    assigned: tuple[int, ...]
    offline: tuple[int, ...]
    """The replicas that Metadata lists as offline, as in a failed log directory. Other sources list none."""


_by_chunk: Final[WeakKeyDictionary[TopicChunk, Collection[_Replicas]]] = WeakKeyDictionary()


def has_electable_replica(scope: TopicMap | Topic, up: Set[int], broker: int | None = None) -> bool:
    """Return whether an offline partition has a replica on a broker that is `up`, outside a failed log directory.

    With `broker`, only the partitions that are assigned to that broker count.
    """

    def is_candidate(assigned: tuple[int, ...], offline: tuple[int, ...] = ()) -> bool:
        if up.isdisjoint(assigned) or (broker is not None and broker not in assigned):
            return False
        return any(replica in up and replica not in offline for replica in assigned)

    if isinstance(scope, Topic):
        return any(starmap(is_candidate, _scan([scope])))
    # The deficits are already counted. In a large outage, they rule out an election without a scan.
    return any(
        deficit.which is PartitionClass.OFFLINE and is_candidate(deficit.out)
        for deficit in count_deficits(scope)
    ) and any(starmap(is_candidate, _scan_chunks(scope)))


def _scan_chunks(topics: TopicMap) -> Iterator[_Replicas]:
    """Yield the replicas of the offline partitions. A chunk is scanned when it is first needed."""
    for chunk in topics.chunks:
        if chunk.health.offline:
            if chunk not in _by_chunk:
                _by_chunk[chunk] = _scan(chunk.topics)
            yield from _by_chunk[chunk]


def _scan(topics: Iterable[Topic]) -> Collection[_Replicas]:
    """Return the distinct replicas of the offline partitions of these topics."""
    tables = [topic.table for topic in topics if topic.health.offline]
    columns = (joined_columns(tables, which) for which in (Column.LEADER, Column.REPLICAS, Column.OFFLINE))
    return [
        _Replicas(
            lookup_replicas(replicas), () if offline == UNREPORTED_REPLICA_SET else lookup_replicas(offline)
        )
        for leader, replicas, offline in set(zip(*columns, strict=True))
        if leader == NO_LEADER
    ]
