"""Partitions in orders other than by topic: the first 10,000 of them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Sizes
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.lists.classes import lacking, ranks
from ktui.tui.lists.ordering import KeyOrder, first_in_order
from ktui.tui.lists.selection import AllPartitions, PartitionIndex, SomePartitions
from ktui.tui.lists.slices import Steps
from ktui.tui.views.partitions.rows import SIZE

PartitionSortKey = Callable[[Topic], Sequence[int]]
OrderEntry = tuple[int, str, int]
"""Sort value, topic name, partition index."""

SORTS: Final[dict[str, PartitionSortKey]] = {
    "health": ranks,
    "leader": lambda topic: column(topic.table, Column.LEADER),
    "isr": lambda topic: [-missing for missing in lacking(topic)],
    "epoch": lambda topic: [-epoch for epoch in column(topic.table, Column.LEADER_EPOCH)],
}
"""By column: a value for each partition of a topic, the least first. The order by topic is the index's own."""

GREATEST_FIRST: Final = frozenset({"health", "epoch", SIZE})
_BATCH: Final = 500


class OrderedPartitions:
    """Partitions in an order of their own over the topics of now; keys that are gone keep their last topic."""

    def __init__(self, order: KeyOrder[TopicPartition], then: TopicMap, now: TopicMap) -> None:
        self._order = order
        self._then = then
        self._now = now

    @property
    def count(self) -> int:
        return len(self._order.keys)

    def at(self, row: int) -> tuple[Topic, int]:
        name, index = self._order.keys[row]
        topic = self._now.get(name)
        if topic is None or index >= topic.partition_count:
            topic = self._then.get(name)
        assert topic is not None
        return topic, index

    def row_of(self, key: TopicPartition) -> int | None:
        return self._order.row_of(key)

    def over(self, topics: TopicMap) -> OrderedPartitions:
        """The same order over newer topics."""
        return OrderedPartitions(self._order, self._then, topics)


def largest_first(sizes: Sizes, broker: int | None) -> PartitionSortKey:
    """By the replicas of one broker, or else of the leaders; what is not known comes after what is empty."""

    def key(topic: Topic) -> Sequence[int]:
        holders = column(topic.table, Column.LEADER) if broker is None else [broker] * topic.partition_count
        found = (sizes.of_replica(holder, topic.name, index) for index, holder in enumerate(holders))
        return [1 if held is None else -held for held in found]

    return key


def ordered(
    index: PartitionIndex, topics: TopicMap, order: str | PartitionSortKey, *, is_reversed: bool
) -> Steps[OrderedPartitions]:
    """The partitions of an index in one of the orders of `SORTS`, or by a key."""
    batches = _batches(index, SORTS[order] if isinstance(order, str) else order, -1 if is_reversed else 1)
    found: list[OrderEntry] = yield from first_in_order(batches)
    return OrderedPartitions(KeyOrder([(name, number) for _, name, number in found]), topics, topics)


def _batches(index: PartitionIndex, key: PartitionSortKey, sign: int) -> Iterator[list[OrderEntry]]:
    batch: list[OrderEntry] = []
    for topic, indexes in _by_topic(index):
        values = key(topic)
        batch.extend((sign * values[number], topic.name, number) for number in indexes)
        if len(batch) >= _BATCH:
            yield batch
            batch = []
    yield batch


def _by_topic(index: PartitionIndex) -> Iterator[tuple[Topic, Iterable[int]]]:
    if isinstance(index, AllPartitions):
        for topic in index.topics:
            yield topic, range(topic.partition_count)
    elif isinstance(index, SomePartitions):
        for part in index.parts:
            yield from zip(part.topics, part.indexes, strict=True)
