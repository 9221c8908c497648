"""Counts unhealthy partitions by replica deficit: how many replicas are left, and which brokers are out of sync.

A cluster has few distinct deficits, so two hundred thousand partitions reduce to a few dozen counts.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import islice
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.health import (
    PartitionClass,
    PartitionHealthKey,
    classify_by_numbers,
    select_partitions_to_classify,
)
from ktui.adapters.cluster.partitions import NO_LEADER, Column, joined_columns, partition_at
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap, table_to_classify


class ReplicaDeficit(NamedTuple):
    """The way in which a partition is unhealthy: its class, ISR size and out-of-sync brokers.

    Many partitions share the same deficit.
    """

    which: PartitionClass
    in_sync: int
    """The number of in-sync replicas, or 0 if there is no leader."""
    out: tuple[int, ...]
    """The brokers whose replica is out of sync. For a partition without a leader, these are all its replicas."""
    last_in_sync: tuple[int, ...] = ()
    """The ISR of a partition without a leader. It can be empty where eligible leader replicas are enabled."""


type DeficitCounts = Mapping[ReplicaDeficit, int]

UNWRITABLE_CLASSES: Final = frozenset({PartitionClass.OFFLINE, PartitionClass.UNDER_MIN_ISR})
"""The classes in which some producers cannot write."""

_MAX_CACHE_ENTRIES: Final = 65_536
_MAX_ELR_LOOKUPS: Final = 2_000
"""The number of partitions whose eligible leader replicas are looked up. The lookups are not cached."""

_by_chunk: Final[WeakKeyDictionary[TopicChunk, DeficitCounts]] = WeakKeyDictionary()
_by_topic_map: Final[WeakKeyDictionary[TopicMap, Counter[ReplicaDeficit]]] = WeakKeyDictionary()


def count_deficits(topics: TopicMap) -> DeficitCounts:
    """Return the number of partitions with each replica deficit, across all topics. Unchanged chunks are not
    recounted.
    """
    counts = _by_topic_map.get(topics)
    if counts is None:
        counts = Counter[ReplicaDeficit]()
        for chunk in topics.chunks:
            if chunk.health.unhealthy:
                counts.update(count_chunk_deficits(chunk))
        _by_topic_map[topics] = counts  # cached last, so that no other thread sees a partial count
    return counts


def count_offline(topics: TopicMap, candidates: CandidatesByTopic) -> DeficitCounts:
    """Count the offline partitions by deficit. Known eligible leader replicas take the place of an empty ISR."""
    deficits = count_deficits(topics).items()
    counts = Counter(
        {deficit: count for deficit, count in deficits if deficit.which is PartitionClass.OFFLINE}
    )
    entries = (
        (topic, index, known)
        for name, by_index in candidates.items()
        if (topic := topics.get(name)) is not None
        for index, known in by_index.items()
    )
    for topic, index, known in islice(entries, _MAX_ELR_LOOKUPS):
        if index >= topic.partition_count:
            continue
        row = partition_at(topic.table, index)
        if row.leader == NO_LEADER and not row.isr and row.leader_epoch == known.leader_epoch:
            deficit = ReplicaDeficit(PartitionClass.OFFLINE, 0, tuple(sorted(row.replicas)))
            counts[deficit] -= 1
            counts[deficit._replace(last_in_sync=tuple(sorted(known.eligible or known.last_known)))] += 1
    return +counts


def count_chunk_deficits(chunk: TopicChunk) -> DeficitCounts:
    """Return the number of partitions with each replica deficit in one chunk. The result is cached."""
    counts = _by_chunk.get(chunk)
    if counts is None:
        counts = _by_chunk[chunk] = _count_topic_deficits(
            topic for topic in chunk.topics if topic.health.unhealthy
        )
    return counts


def partition_deficits(topic: Topic) -> Iterator[tuple[int, ReplicaDeficit]]:
    """Yield the index and replica deficit of each unhealthy partition of a topic.

    A replica that a reassignment is adding is not out of sync, unless writes are rejected without it.
    """
    if topic.is_deleting:
        return
    cache = _deficit_cache(topic.settings.min_isr, topic.settings.is_min_isr_strict)
    adding = dict(topic.adding)
    for index, deficit in enumerate(map(cache.__getitem__, _health_keys([table_to_classify(topic)]))):
        if deficit is None:
            continue
        if index in adding and deficit.which not in UNWRITABLE_CLASSES:
            yield index, deficit._replace(out=tuple(out for out in deficit.out if out not in adding[index]))
        else:
            yield index, deficit


def only_topic_with(topics: TopicMap, wanted: Collection[ReplicaDeficit]) -> str | None:
    """Return the name of the only topic with one of these deficits, or None if there is no such topic or more
    than one.
    """
    found: str | None = None
    for chunk in topics.chunks:
        if chunk.health.unhealthy and not count_chunk_deficits(chunk).keys().isdisjoint(wanted):
            for topic in chunk.topics:
                if topic.health.unhealthy and any(
                    deficit in wanted for _, deficit in partition_deficits(topic)
                ):
                    if found is not None:
                        return None
                    found = topic.name
    return found


def _count_topic_deficits(topics: Iterable[Topic]) -> DeficitCounts:
    """Count the partitions of these topics by replica deficit."""
    counts: Counter[ReplicaDeficit] = Counter()
    by_min_isr: dict[tuple[int | None, bool], list[bytes]] = {}
    for topic in topics:
        if topic.moving:
            counts.update(deficit for _, deficit in partition_deficits(topic))
        else:
            by_min_isr.setdefault((topic.settings.min_isr, topic.settings.is_min_isr_strict), []).append(
                topic.table
            )
    for min_isr_settings, tables in by_min_isr.items():
        _, keys = select_partitions_to_classify(tables, is_min_isr_strict=min_isr_settings[1])
        counts.update(filter(None, map(_deficit_cache(*min_isr_settings).__getitem__, keys)))
    return counts


def _health_keys(tables: Sequence[bytes]) -> Iterator[tuple[int, int, int]]:
    """Return the leader, replica set number and ISR number of each partition in the tables."""
    columns = (
        joined_columns(tables, column_id) for column_id in (Column.LEADER, Column.REPLICAS, Column.ISR)
    )
    return zip(*columns, strict=True)


class _DeficitCache(dict[PartitionHealthKey, ReplicaDeficit | None]):
    """A cache of the replica deficit for each combination of leader, replicas and ISR.

    An outage affects every partition, so this is a dict that `map` can read without running Python code.
    """

    def __init__(self, min_isr: int | None, is_min_isr_strict: bool) -> None:
        super().__init__()
        self._min_isr_settings = min_isr, is_min_isr_strict

    def __missing__(self, key: PartitionHealthKey) -> ReplicaDeficit | None:
        if len(self) >= _MAX_CACHE_ENTRIES:
            self.clear()
        deficit = self[key] = _compute_deficit(*key, *self._min_isr_settings)
        return deficit


_deficit_cache: Callable[[int | None, bool], _DeficitCache] = lru_cache(maxsize=16)(_DeficitCache)


def _compute_deficit(
    leader: int, replica_set_id: int, isr_set_id: int, min_isr: int | None, is_min_isr_strict: bool
) -> ReplicaDeficit | None:
    """Return a partition's replica deficit from its raw column values, or None if it is healthy."""
    partition_class = classify_by_numbers(leader, replica_set_id, isr_set_id, min_isr, is_min_isr_strict)
    if partition_class is PartitionClass.OK:
        return None
    replicas = lookup_replicas(replica_set_id)
    in_sync = lookup_replicas(isr_set_id)
    if partition_class is PartitionClass.OFFLINE:
        return ReplicaDeficit(partition_class, 0, tuple(sorted(replicas)), tuple(sorted(in_sync)))
    return ReplicaDeficit(partition_class, len(in_sync), tuple(sorted(set(replicas) - set(in_sync))))
