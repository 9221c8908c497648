"""Stores topics in immutable chunks, sorted by name.

A change replaces only one chunk, and rows are located by running totals, so no list of rows is needed.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from heapq import merge
from itertools import accumulate, chain, compress
from operator import attrgetter, is_not
from typing import Final, NamedTuple

from ktui.adapters.cluster.broker_shares import Shares, count_broker_shares
from ktui.adapters.cluster.health import (
    ALL_HEALTHY,
    PartitionClass,
    PartitionHealth,
    adjust_health,
    classify_partition,
    compute_health,
    compute_health_batch,
    sum_health,
    unhealthy_partitions,
)
from ktui.adapters.cluster.partitions import Column, Partition, column, count_partitions, partition_at
from ktui.adapters.cluster.reassigning import AddingReplicas, is_copying, with_full_isr
from ktui.adapters.cluster.replica_sets import largest_set_size, lookup_replicas, smallest_set_size
from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.frozen import frozen

CHUNK_SIZE: Final = 256
"""The number of topics in a new chunk. A chunk is split when it exceeds twice this size."""
SORT_BATCH_SIZE: Final = 10_000


@frozen
class TopicSettings:
    """The typed view of a topic's effective configs, which alone interprets them. A value is None if it is unknown."""

    min_isr: int | None = None
    retention_ms: int | None = None
    retention_bytes: int | None = None
    cleanup_policy: str | None = None
    is_min_isr_strict: bool = False
    """Whether brokers reject writes if there are fewer replicas than `min_isr`, as before Kafka 3.7 (see
    `min_isr.py`).
    """
    allows_unclean_election: bool = False
    """Whether unclean.leader.election.enable is known to be true."""
    is_tiered: bool = False
    """Whether Kafka's or a vendor's tiered storage is known to be on. Brokers then report only the local size."""

    @property
    def is_only_compacted(self) -> bool:
        """Return whether the topic is only compacted, so that the latest record of each key is kept regardless
        of age.
        """
        return bool(self.is_compacted) and not self.has_retention

    @property
    def policies(self) -> frozenset[str]:
        """Return the known items of `cleanup.policy`. From Kafka 4.2, an empty policy keeps all records."""
        return _parse_policies(self.cleanup_policy or "")

    @property
    def is_compacted(self) -> bool | None:
        return None if self.cleanup_policy is None else "compact" in self.policies

    @property
    def has_retention(self) -> bool | None:
        """Return whether the cleanup policy lets `retention_ms` and `retention_bytes` delete records."""
        return None if self.cleanup_policy is None else "delete" in self.policies


@lru_cache(maxsize=64)  # Sorting by retention needs the result for every topic.
def _parse_policies(text: str) -> frozenset[str]:
    return frozenset(filter(None, map(str.strip, text.lower().split(","))))


UNKNOWN_SETTINGS: Final = TopicSettings()


class ReplicaCounts(NamedTuple):
    """The replica counts of a topic's smallest and largest partitions. Its text is `3`, or a range such as `1-3`."""

    fewest: int
    most: int

    @property
    def is_mixed(self) -> bool:
        return self.fewest != self.most

    def __str__(self) -> str:
        return f"{self.fewest}-{self.most}" if self.is_mixed else str(self.fewest)


@frozen(eq=False)
class Topic:
    """An immutable topic with its partitions and settings. Snapshots share the same object until the topic changes."""

    name: str
    id: bytes | None
    """The 16-byte topic ID, or None if the cluster has no topic IDs."""
    is_internal: bool
    table: bytes
    """The packed partition table, as defined in `ktui.adapters.cluster.partitions`."""
    settings: TopicSettings = UNKNOWN_SETTINGS
    moving: tuple[int, ...] = ()
    """The indexes of the partitions that are being reassigned."""
    is_deleting: bool = False
    """Whether the topic is marked for deletion but still exists (ZooKeeper mode)."""
    adding: AddingReplicas = ()
    """The replicas that the `moving` partitions are adding. Older recordings lack them."""
    cached_health: PartitionHealth | None = field(init=False, default=None)

    @property
    def health(self) -> PartitionHealth:
        """Return the partition health counts, computing them on first use. `precompute_health` is faster for many
        topics.
        """
        health = self.cached_health
        if health is None:
            # A topic being deleted loses its leaders on purpose. Kafka's own metrics exclude it too.
            health = ALL_HEALTHY
            settings = self.settings
            if not self.is_deleting:
                table = table_to_classify(self)
                health = compute_health(
                    table, settings.min_isr, len(self.moving), is_min_isr_strict=settings.is_min_isr_strict
                )
            object.__setattr__(self, "cached_health", health)
        return health

    @property
    def belongs_to_kafka(self) -> bool:
        """Return whether the topic is internal, or is the index of tiered storage, which brokers do not flag."""
        return self.is_internal or self.name in KAFKA_TOPICS

    def class_of(self, partition: Partition) -> PartitionClass:
        """Return the health class of one of this topic's partitions."""
        if self.is_deleting or (self.moving and partition.index in _copying_partitions(self)):
            return PartitionClass.OK
        return classify_partition(partition, self.settings.min_isr, self.settings.is_min_isr_strict)

    def unhealthy_partitions(self) -> Iterator[tuple[int, PartitionClass]]:
        """Yield the index and class of each loaded partition that is not OK."""
        table = b"" if self.is_deleting else table_to_classify(self)
        return unhealthy_partitions(table, self.settings.min_isr, self.settings.is_min_isr_strict)

    def mark_healthy(self) -> Topic:
        """Record that every partition is fully in sync and has its preferred leader, and return this topic."""
        if not (self.moving or self.settings.is_min_isr_strict):
            object.__setattr__(self, "cached_health", ALL_HEALTHY)
        return self

    def with_table(self, table: bytes, health: PartitionHealth | None) -> Topic:
        """Return a copy with another partition table. If `health` is None, it is computed on first use."""
        return self._copy_with(table, self.settings, health)

    def with_settings(self, settings: TopicSettings) -> Topic:
        """Return a copy with other settings, or this topic if they are unchanged.

        The cached health is kept where possible: unless it is strict, min.insync.replicas only affects
        incomplete ISRs.
        """
        previous = self.settings
        if settings == previous:
            return self
        health = self.cached_health
        has_min_isr_changed = (settings.min_isr, settings.is_min_isr_strict) != (
            previous.min_isr,
            previous.is_min_isr_strict,
        )
        may_matter = (
            settings.is_min_isr_strict
            or previous.is_min_isr_strict
            or (health is not None and health.under_replicated)
        )
        if has_min_isr_changed and (may_matter or self.moving):
            health = None
        return self._copy_with(self.table, settings, health)

    def _copy_with(self, table: bytes, settings: TopicSettings, health: PartitionHealth | None) -> Topic:
        """Return a copy with the given table, settings and cached health, without running `__init__`."""
        topic = object.__new__(Topic)
        set_field = object.__setattr__
        set_field(topic, "name", self.name)
        set_field(topic, "id", self.id)
        set_field(topic, "is_internal", self.is_internal)
        set_field(topic, "table", table)
        set_field(topic, "settings", settings)
        set_field(topic, "moving", self.moving)
        set_field(topic, "is_deleting", self.is_deleting)
        set_field(topic, "adding", self.adding)
        set_field(topic, "cached_health", health)
        return topic

    @property
    def partition_count(self) -> int:
        return count_partitions(self.table)

    @property
    def replication_factor(self) -> int | None:
        """Return the lowest of the `replica_counts`, or None if it is unknown. It says nothing about the others."""
        counts = self.replica_counts
        return None if counts is None else counts.fewest

    @property
    def replica_counts(self) -> ReplicaCounts | None:
        """Return the range of the partitions that are not being reassigned, or None if it is unknown.

        A moving partition lists its old and new replicas together. If all are moving, the original counts apply.
        """
        if not self.table:
            return None
        if self.moving:
            counts = list(self.settled_replica_counts().values()) or self._original_replica_counts()
            return ReplicaCounts(min(counts), max(counts)) if counts else None
        replicas = column(self.table, Column.REPLICAS)
        most = largest_set_size(replicas)
        return ReplicaCounts(int(smallest_set_size(replicas)), most) if most else None

    def settled_replica_counts(self) -> dict[int, int]:
        """Return the replica count by index, for each partition whose replicas are known and not being reassigned."""
        moving = frozenset(self.moving)
        counts = enumerate(map(len, map(lookup_replicas, column(self.table, Column.REPLICAS))))
        return {index: count for index, count in counts if count and index not in moving}

    def _original_replica_counts(self) -> list[int]:
        """Return the counts before the reassignments. Without `adding`, the ISR shows one if a single replica lags."""
        replicas = column(self.table, Column.REPLICAS)
        if adding := [(index, added) for index, added in self.adding if index < len(replicas)]:
            before = (set(lookup_replicas(replicas[index])).difference(added) for index, added in adding)
            return [len(brokers) for brokers in before if brokers]
        counts = (
            (len(lookup_replicas(listed)), len(lookup_replicas(isr)))
            for listed, isr in zip(replicas, column(self.table, Column.ISR), strict=True)
        )
        fewest = min((in_sync for listed, in_sync in counts if listed - in_sync <= 1), default=0)
        return [fewest] if fewest else []


@lru_cache(maxsize=256)  # Each of a topic's rows needs the result.
def _copying_partitions(topic: Topic) -> frozenset[int]:
    """Return the topic's partitions that lack only the replicas that a reassignment is adding."""
    adding = dict(topic.adding)
    settings = topic.settings
    factor = topic.replication_factor
    rows = (partition_at(topic.table, index) for index in topic.moving if index < topic.partition_count)
    return frozenset(
        row.index
        for row in rows
        if is_copying(
            row,
            classify_partition(row, settings.min_isr, settings.is_min_isr_strict),
            adding.get(row.index),
            factor,
        )
    )


def table_to_classify(topic: Topic) -> bytes:
    """Return the topic's partition table, in which a healthy reassignment counts as fully in sync."""
    return with_full_isr(topic.table, _copying_partitions(topic)) if topic.moving else topic.table


def table_to_count(topic: Topic) -> bytes:
    """Return the table for the per-broker counts. Replicas that stopped for a deletion are not out of sync."""
    return with_full_isr(topic.table, range(topic.partition_count)) if topic.is_deleting else topic.table


def precompute_health(topics: Iterable[Topic]) -> None:
    """Compute and cache the health counts of many topics in bulk, skipping those that already have them."""
    pending: dict[tuple[int | None, bool], list[Topic]] = {}
    for topic in topics:
        if topic.cached_health is None and not (topic.moving or topic.is_deleting):
            settings = topic.settings
            pending.setdefault((settings.min_isr, settings.is_min_isr_strict), []).append(topic)
    for (min_isr, is_min_isr_strict), group in pending.items():
        counts = compute_health_batch([topic.table for topic in group], min_isr, is_min_isr_strict)
        for topic, health in zip(group, counts, strict=True):
            object.__setattr__(topic, "cached_health", health)


_GET_HEALTH: Final = attrgetter("health")
_GET_TABLE: Final = attrgetter("table")


def _table_sizes(topics: Iterable[Topic]) -> list[int]:
    return list(map(len, map(_GET_TABLE, topics)))


@dataclass(frozen=True, eq=False)
class TopicChunk:
    """An immutable run of a few hundred topics that are adjacent by name, with cached totals."""

    topics: tuple[Topic, ...]

    @cached_property
    def names(self) -> tuple[str, ...]:
        return tuple(topic.name for topic in self.topics)

    @cached_property
    def longest_name(self) -> int:
        """Return the width of the longest topic name in cells, assuming that non-ASCII characters are escaped."""
        return max(len(topic.name.encode("ascii", "backslashreplace")) for topic in self.topics)

    @cached_property
    def partition_ends(self) -> tuple[int, ...]:
        """Return the running total of partitions, up to and including each topic."""
        return tuple(accumulate(topic.partition_count for topic in self.topics))

    @cached_property
    def health(self) -> PartitionHealth:
        """Return the total partition health counts of these topics."""
        precompute_health(self.topics)
        return sum_health(topic.health for topic in self.topics)

    @cached_property
    def deleting(self) -> tuple[Topic, ...]:
        """Return the topics that are marked for deletion."""
        return tuple(topic for topic in self.topics if topic.is_deleting)

    @cached_property
    def shares(self) -> Shares:
        """Return the number of leaders, replicas and in-sync replicas of these topics on each broker."""
        return count_broker_shares([self.tables])

    @property
    def tables(self) -> tuple[Sequence[bytes], bool]:
        """Return all partition tables, and whether every partition is fully in sync and has its preferred leader."""
        if self.deleting:
            return list(map(table_to_count, self.topics)), False
        return list(map(_GET_TABLE, self.topics)), self.health is ALL_HEALTHY

    def with_topics(self, places: Iterable[tuple[int, Topic]]) -> TopicChunk:
        """Return a copy in which the topics at the given indexes are replaced by topics with the same names.

        Cached totals are updated incrementally.
        """
        topics = list(self.topics)
        old_topics = []
        new_topics = []
        for index, topic in places:
            old_topics.append(topics[index])
            new_topics.append(topic)
            topics[index] = topic
        chunk = TopicChunk(tuple(topics))
        new_cache = chunk.__dict__
        old_cache = self.__dict__
        new_cache["names"] = self.names
        if "partition_ends" in old_cache and _table_sizes(old_topics) == _table_sizes(new_topics):
            new_cache["partition_ends"] = self.partition_ends
        if "health" in old_cache:
            precompute_health(new_topics)
            new_cache["health"] = adjust_health(
                self.health, map(_GET_HEALTH, old_topics), map(_GET_HEALTH, new_topics)
            )
        return chunk


@dataclass(frozen=True, eq=False)
class TopicMap:
    """An immutable collection of all topics in a cluster, sorted by name."""

    chunks: tuple[TopicChunk, ...] = ()

    @staticmethod
    def of(topics: Iterable[Topic]) -> TopicMap:
        """Build a map from topics in any order. If two topics have the same name, the later one wins."""
        by_name = {topic.name: topic for topic in topics}
        return TopicMap(
            tuple(_split_into_chunks([by_name[name] for name in _sort_in_batches(list(by_name))]))
        )

    @cached_property
    def _first_names(self) -> tuple[str, ...]:
        return tuple(chunk.topics[0].name for chunk in self.chunks)

    @cached_property
    def _topic_ends(self) -> tuple[int, ...]:
        """Return the running total of topics, up to and including each chunk."""
        return tuple(accumulate(len(chunk.topics) for chunk in self.chunks))

    @cached_property
    def _partition_ends(self) -> tuple[int, ...]:
        """Return the running total of partitions, up to and including each chunk."""
        return tuple(accumulate(chunk.partition_ends[-1] for chunk in self.chunks))

    def __len__(self) -> int:
        return self._topic_ends[-1] if self.chunks else 0

    def __iter__(self) -> Iterator[Topic]:
        return chain.from_iterable(chunk.topics for chunk in self.chunks)

    @property
    def partition_count(self) -> int:
        return self._partition_ends[-1] if self.chunks else 0

    @cached_property
    def health(self) -> PartitionHealth:
        """Return the total partition health counts of all topics."""
        return sum_health(chunk.health for chunk in self.chunks)

    @cached_property
    def deleting(self) -> tuple[Topic, ...]:
        """Return the topics that are marked for deletion but still exist."""
        return tuple(chain.from_iterable(chunk.deleting for chunk in self.chunks))

    @cached_property
    def shares(self) -> Shares:
        """Return the number of leaders, replicas and in-sync replicas on each broker, across all topics."""
        return count_broker_shares(chunk.tables for chunk in self.chunks)

    @property
    def has_shares(self) -> bool:
        """Return whether `shares` has already been computed."""
        return "shares" in self.__dict__

    def get(self, name: str) -> Topic | None:
        position, index_in_chunk = self.locate(name)
        return self.chunks[position].topics[index_in_chunk] if index_in_chunk >= 0 else None

    def locate(self, name: str) -> tuple[int, int]:
        """Return the index of a topic's chunk and the topic's index within it.

        If the topic does not exist, the second index is -1 and the chunk is the one that it would belong to.
        """
        position = bisect_right(self._first_names, name) - 1
        if position < 0:
            return 0, -1
        names = self.chunks[position].names
        index_in_chunk = bisect_right(names, name) - 1
        return position, index_in_chunk if names[index_in_chunk] == name else -1

    def topic_at(self, row: int) -> Topic:
        """Return the topic at this position in name order."""
        position = bisect_right(self._topic_ends, row)
        before = self._topic_ends[position - 1] if position else 0
        return self.chunks[position].topics[row - before]

    def partition_row(self, row: int) -> tuple[Topic, int]:
        """Return the topic and partition index at this row, with all partitions ordered by topic name and index."""
        position = bisect_right(self._partition_ends, row)
        rest = row - (self._partition_ends[position - 1] if position else 0)
        chunk = self.chunks[position]
        index_in_chunk = bisect_right(chunk.partition_ends, rest)
        return chunk.topics[index_in_chunk], rest - (
            chunk.partition_ends[index_in_chunk - 1] if index_in_chunk else 0
        )

    def row_of(self, name: str, index: int = 0) -> int | None:
        """Return a partition's row, with all partitions ordered by topic name and index, or None if it does not
        exist.
        """
        position = bisect_right(self._first_names, name) - 1
        if position < 0:
            return None
        chunk = self.chunks[position]
        index_in_chunk = bisect_right(chunk.names, name) - 1
        if index_in_chunk < 0 or chunk.names[index_in_chunk] != name:
            return None
        if not 0 <= index < chunk.topics[index_in_chunk].partition_count:
            return None
        before = self._partition_ends[position - 1] if position else 0
        return before + (chunk.partition_ends[index_in_chunk - 1] if index_in_chunk else 0) + index

    def updated(
        self, replaced: Iterable[Topic] = (), removed: Iterable[str] = (), *, shares: Shares | None = None
    ) -> TopicMap:
        """Return a new map with topics added, replaced and removed. Unaffected chunks are shared.

        Pass the new map's `shares` if they are already known.
        """
        replacements = {topic.name: topic for topic in replaced}
        if not self.chunks:
            return TopicMap.of(replacements.values())
        touched: dict[int, set[str]] = {}
        for name in replacements.keys() | set(removed):
            touched.setdefault(self.locate(name)[0], set()).add(name)
        chunks: list[TopicChunk] = []
        for position, chunk in enumerate(self.chunks):
            names = touched.get(position)
            chunks.extend((chunk,) if names is None else _rebuild_chunk(chunk, names, replacements))
        return TopicMap(tuple(chunks)).with_shares(shares)

    def swapped(
        self, places: Iterable[tuple[tuple[int, int], Topic]], *, shares: Shares | None = None
    ) -> TopicMap:
        """Return a new map in which existing topics are replaced, at the locations that `locate` returned.

        Pass the new map's `shares` if they are already known.
        """
        by_chunk: dict[int, list[tuple[int, Topic]]] = {}
        for (position, index_in_chunk), topic in places:
            replacements = by_chunk.get(position)
            if replacements is None:
                replacements = by_chunk[position] = []
            replacements.append((index_in_chunk, topic))
        chunks = list(self.chunks)
        for position, topics in by_chunk.items():
            chunks[position] = chunks[position].with_topics(topics)
        return TopicMap(tuple(chunks)).with_shares(shares)

    @staticmethod
    def of_chunks(chunks: Iterable[TopicChunk], shares: Shares | None) -> TopicMap:
        """Build a map from sorted chunks, with their per-broker counts if those are already known."""
        return TopicMap(tuple(chunks)).with_shares(shares)

    def with_shares(self, shares: Shares | None) -> TopicMap:
        """Prefill the cached `shares` if they are given, and return this map."""
        if shares is not None:
            self.__dict__["shares"] = shares
        return self


def changed_topics(before: TopicMap, after: TopicMap) -> Iterator[tuple[Topic | None, Topic | None]]:
    """Yield an (old, new) pair for each topic that was added, removed or replaced. The missing side is None."""
    old_chunks = {id(chunk): chunk for chunk in before.chunks}
    new_chunks = {id(chunk): chunk for chunk in after.chunks}
    removed = [chunk for key, chunk in old_chunks.items() if key not in new_chunks]
    added = [chunk for key, chunk in new_chunks.items() if key not in old_chunks]
    if [chunk.names for chunk in removed] == [chunk.names for chunk in added]:
        for old_chunk, new_chunk in zip(removed, added, strict=True):
            yield from compress(
                zip(old_chunk.topics, new_chunk.topics, strict=True),
                map(is_not, old_chunk.topics, new_chunk.topics, strict=False),
            )
        return
    unmatched = {topic.name: topic for chunk in removed for topic in chunk.topics}
    for topic in (topic for chunk in added for topic in chunk.topics):
        old = unmatched.pop(topic.name, None)
        if old is not topic:
            yield old, topic
    for old in unmatched.values():
        yield old, None


def _rebuild_chunk(
    chunk: TopicChunk, names: set[str], replacements: Mapping[str, Topic]
) -> Iterator[TopicChunk]:
    """Yield the chunks that result from replacing or removing the named topics, splitting a chunk that grew too
    large.
    """
    topics = {topic.name: topic for topic in chunk.topics}
    for name in names:
        topic = replacements.get(name)
        if topic is None:
            topics.pop(name, None)
        else:
            topics[name] = topic
    ordered = [topics[name] for name in sorted(topics)]
    if len(ordered) > 2 * CHUNK_SIZE:
        yield from _split_into_chunks(ordered)
    elif ordered:
        yield TopicChunk(tuple(ordered))


def _sort_in_batches(names: list[str]) -> Iterator[str]:
    """Sort names in batches and merge them, because one long sort would block every other thread."""
    return merge(*(sorted(names[i : i + SORT_BATCH_SIZE]) for i in range(0, len(names), SORT_BATCH_SIZE)))


def _split_into_chunks(ordered: list[Topic]) -> list[TopicChunk]:
    return [TopicChunk(tuple(ordered[i : i + CHUNK_SIZE])) for i in range(0, len(ordered), CHUNK_SIZE)]


def fewest_replicas(topic: Topic) -> float:
    """Return the replica count of the topic's smallest partition, or infinity if none is known."""
    return smallest_set_size(column(topic.table, Column.REPLICAS))


def has_no_spare_replica(topic: Topic) -> bool:
    return not topic.is_deleting and fewest_replicas(topic) <= (topic.settings.min_isr or 1)
