"""Sorting of topics by a key other than the name, limited to the first 10,000."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.lists.ordering import KeyOrder, smallest_entries
from ktui.tui.lists.slices import Steps

SortKey = Callable[[Topic], int]


class OrderedTopics:
    """A fixed order of topic names, resolved against the current topic data."""

    def __init__(self, order: KeyOrder[str], topics: TopicMap) -> None:
        self._order = order
        self._topics = topics

    @property
    def count(self) -> int:
        """Return the number of rows."""
        return len(self._order.keys)

    def at(self, row: int) -> Topic | None:
        """Return the topic at a row, or None if it has been deleted since the sort."""
        return self._topics.get(self._order.keys[row])

    def name_at(self, row: int) -> str:
        """Return the topic name at a row."""
        return self._order.keys[row]

    def row_of(self, name: str) -> int | None:
        """Return the row of a topic, or None if it is not in the order."""
        return self._order.row_of(name)

    def over(self, topics: TopicMap) -> OrderedTopics:
        """Return the same order applied to newer topic data."""
        return OrderedTopics(self._order, topics)


def health_sort_key(topic: Topic) -> int:
    """Return a sort key that puts the worst health class first, then the topics with the most partitions in
    that class.
    """
    worst = topic.health.worst
    return CLASSES_WORST_FIRST.index(worst) * 1_000_000 - min(999_999, topic.health.of_class(worst))


def sort_topics(topics: TopicMap, key: SortKey, *, is_reversed: bool) -> Steps[OrderedTopics]:
    """Incrementally sort the topics by a key, keeping only the first 10,000."""
    found: list[tuple[int, str]] = yield from smallest_entries(_sort_entry_batches(topics, key, is_reversed))
    return OrderedTopics(KeyOrder([name for _, name in found]), topics)


def _sort_entry_batches(topics: TopicMap, key: SortKey, is_reversed: bool) -> Iterator[list[tuple[int, str]]]:
    """Yield one batch of (sort key, topic name) entries per chunk, negating the keys for a reversed order."""
    sign = -1 if is_reversed else 1
    for chunk in topics.chunks:
        yield [(sign * key(topic), topic.name) for topic in chunk.topics]
