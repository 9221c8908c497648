"""Sorting of topics by a key other than the name, limited to the first 10,000."""

from collections.abc import Callable, Iterator
from typing import Final

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.tui.lists.ordering import LIMIT, KeyOrder, smallest_entries

type SortKey = Callable[[Topic], int | None]
"""A function that returns a topic's rank, or None if its value is unknown."""
_UNKNOWN_RANK: Final = 1 << 128


class OrderedTopics:
    """A fixed order of topic names, resolved against the current topic data."""

    def __init__(self, order: KeyOrder[str], topics: TopicMap, known: tuple[int, int] = (0, 0)) -> None:
        self.known = known
        """The number of topics whose sort value was known, and the number of topics that were sorted."""
        self._order = order
        self.topics = topics

    @property
    def count(self) -> int:
        """Return the number of rows."""
        return len(self._order.keys)

    def at(self, row: int) -> Topic | None:
        """Return the topic at a row, or None if it has been deleted since the sort."""
        return self.topics.get(self._order.keys[row])

    def name_at(self, row: int) -> str:
        """Return the topic name at a row."""
        return self._order.keys[row]

    def row_of(self, name: str) -> int | None:
        """Return the row of a topic, or None if it is not in the order."""
        return self._order.row_of(name)

    def over(self, topics: TopicMap) -> OrderedTopics:
        """Return the same order applied to newer topic data."""
        return OrderedTopics(self._order, topics, self.known)


def health_sort_key(topic: Topic) -> int:
    """Return a sort key that puts the worst health class first, then the topics with the most partitions in
    that class.
    """
    worst = topic.health.worst
    return CLASSES_WORST_FIRST.index(worst) * 1_000_000 - min(999_999, topic.health.of_class(worst))


def sort_topics(
    topics: TopicMap, key: SortKey, *, is_reversed: bool, limit: int | None = LIMIT
) -> Steps[OrderedTopics]:
    """Incrementally sort the topics by a key, keeping only the first `limit`. Unknown values always come last."""
    sign = -1 if is_reversed else 1
    known = 0

    def batches() -> Iterator[list[tuple[int, str]]]:
        """Yield one batch of (rank, topic name) entries per chunk, and count the known ranks."""
        nonlocal known
        for chunk in topics.chunks:
            ranks = [*map(key, chunk.topics)]
            known += len(ranks) - ranks.count(None)
            yield [
                (_UNKNOWN_RANK if rank is None else sign * rank, name)
                for rank, name in zip(ranks, chunk.names, strict=True)
            ]

    found: list[tuple[int, str]] = yield from smallest_entries(batches(), limit)
    return OrderedTopics(KeyOrder([name for _, name in found]), topics, (known, len(topics)))
