"""Sorts partitions by a column other than the topic name, keeping the first 10,000."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import ITEMS_PER_STEP, Steps
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.lists.ordering import LIMIT, KeyOrder, smallest_entries
from ktui.tui.lists.selection import AllPartitions, PartitionIndex, SelectedPartitions
from ktui.widgets.tables.names import NameParts

type PartitionSortKey = Callable[[Topic], Sequence[int]]
"""A function that ranks all partitions of a topic at once. The smallest rank comes first."""
type OrderEntry = tuple[int, str, int]
"""A sort value, a topic name and a partition index."""

_RANKED_REPLICAS: Final = 5
_BATCH_SIZE: Final = 500


@lru_cache(maxsize=65_536)
def _replicas_rank(replica_set: int) -> int:
    """Return a number that orders interned replica sets by their first few broker IDs."""
    brokers = (*lookup_replicas(replica_set), *(-1,) * _RANKED_REPLICAS)[:_RANKED_REPLICAS]
    return sum((broker + 1) << 32 * shift for shift, broker in enumerate(reversed(brokers)))


class PartitionSortFacts(NamedTuple):
    """The data needed to sort partitions, besides their topics."""

    sizes: DiskSizes = DiskSizes()
    rates: RatesSnapshot = EMPTY_RATES
    broker: int | None = None
    """The broker whose replica sizes count, or None for the size on each leader."""


class OrderedPartitions:
    """A fixed ordering of partitions whose data is looked up in the current topics.

    A partition that no longer exists falls back to its topic at the time of sorting.
    """

    def __init__(
        self, order: KeyOrder[TopicPartition], then: TopicMap, now: TopicMap, names: NameParts = ()
    ) -> None:
        self.names = names
        """The topics of all the partitions that were sorted, even of those beyond the limit."""
        self._order = order
        self._sorted_topics = then
        self._current_topics = now

    @property
    def count(self) -> int:
        return len(self._order.keys)

    def at(self, row: int) -> tuple[Topic, int]:
        """Return the topic and the partition index at a row."""
        name, index = self._order.keys[row]
        topic = self._current_topics.get(name)
        if topic is None or index >= topic.partition_count:
            topic = self._sorted_topics.get(name)
        assert topic is not None
        return topic, index

    def row_of(self, key: TopicPartition) -> int | None:
        """Return the row of a partition, or None if it is not listed."""
        return self._order.row_of(key)

    def over(self, topics: TopicMap) -> OrderedPartitions:
        """Return the same ordering backed by newer topics."""
        return OrderedPartitions(self._order, self._sorted_topics, topics, self.names)


def leader_ranks(topic: Topic, _: PartitionSortFacts) -> Sequence[int]:
    return column(topic.table, Column.LEADER)


def replica_ranks(topic: Topic, _: PartitionSortFacts) -> Sequence[int]:
    return [*map(_replicas_rank, column(topic.table, Column.REPLICAS))]


def epoch_ranks(topic: Topic, _: PartitionSortFacts) -> Sequence[int]:
    return [-epoch for epoch in column(topic.table, Column.LEADER_EPOCH)]


def size_ranks(topic: Topic, facts: PartitionSortFacts) -> Sequence[int]:
    """Rank the largest partitions first, and unknown sizes after empty partitions."""
    sizes = facts.sizes
    broker = facts.broker
    broker_ids = column(topic.table, Column.LEADER) if broker is None else [broker] * topic.partition_count
    replica_sizes = (
        sizes.of_replica(broker_id, topic.name, index) for index, broker_id in enumerate(broker_ids)
    )
    return [1 if size is None else -size for size in replica_sizes]


def rate_ranks(topic: Topic, facts: PartitionSortFacts) -> Sequence[int]:
    """Rank the busiest partitions first, and unknown rates after idle partitions.

    A partition's own rate is kept only while its topic is visible. The others rank by their topic's average,
    which brings the busy ones into view.
    """
    rates = facts.rates
    total = rates.with_lower_bounds.per_s(topic.name)
    average = 1 if total is None else -round(1_000 * total / max(1, topic.partition_count))
    if topic.name not in rates.partitions:
        return [average] * topic.partition_count
    own = (rates.per_s((topic.name, index)) for index in range(topic.partition_count))
    return [average if per_s is None else -round(1_000 * per_s) for per_s in own]


def sort_partitions(
    index: PartitionIndex,
    topics: TopicMap,
    key: PartitionSortKey,
    *,
    is_reversed: bool,
    limit: int | None = LIMIT,
) -> Steps[OrderedPartitions]:
    """Incrementally sort the partitions of an index by a key.

    Only the first `limit` partitions are kept, unless it is None.
    """
    batches = _sort_entry_batches(index, key, -1 if is_reversed else 1)
    found: list[OrderEntry] = yield from smallest_entries(batches, limit)
    keys: list[TopicPartition] = []
    while found:  # Entries are released in steps too, because there may be hundreds of thousands.
        keys += [(name, number) for _, name, number in found[:ITEMS_PER_STEP]]
        del found[:ITEMS_PER_STEP]
        yield
    return OrderedPartitions(KeyOrder(keys), topics, topics, index.names)


def _sort_entry_batches(
    index: PartitionIndex, key: PartitionSortKey, sign: int
) -> Iterator[list[OrderEntry]]:
    """Yield batches of sort entries for the partitions of an index. A `sign` of -1 reverses the order."""
    batch: list[OrderEntry] = []
    for topic, indexes in _partitions_by_topic(index):
        values = key(topic)
        batch.extend((sign * values[number], topic.name, number) for number in indexes)
        if len(batch) >= _BATCH_SIZE:
            yield batch
            batch = []
    yield batch


def _partitions_by_topic(index: PartitionIndex) -> Iterator[tuple[Topic, Iterable[int]]]:
    """Yield each topic of the index with the numbers of its included partitions."""
    if isinstance(index, AllPartitions):
        for topic in index.topics:
            yield topic, range(topic.partition_count)
    elif isinstance(index, SelectedPartitions):
        for part in index.parts:
            yield from zip(part.topics, part.indexes, strict=True)
