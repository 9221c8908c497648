"""Selection of the topics and partitions to show. Results are cached per chunk, so only new chunks are scanned."""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate
from typing import Final, Protocol

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.tui.lists.name_order import NameOrder

SLICE: Final = 1_000
"""The number of partitions scanned between two yields."""


class PartitionIndex(Protocol):
    """An immutable list of partitions that maps rows to partitions and back."""

    @property
    def count(self) -> int:
        """Return the number of rows."""

    @property
    def names(self) -> Sequence[Sequence[str]]:
        """Return the names of the topics that have partitions in the list, in parts."""

    def at(self, row: int) -> tuple[Topic, int]:
        """Return the topic and partition index at a row."""

    def row_of(self, key: TopicPartition) -> int | None:
        """Return the row of a partition, or None if it is not in the list."""


class AllPartitions:
    """A row index over all partitions, ordered by topic name and partition index, that stores no list of rows."""

    def __init__(self, topics: TopicMap) -> None:
        self.topics = topics
        self._order = NameOrder.for_partitions(topics)

    @property
    def count(self) -> int:
        """Return the number of partitions."""
        return self.topics.partition_count

    @property
    def names(self) -> Sequence[Sequence[str]]:
        return [chunk.names for chunk in self.topics.chunks]

    def at(self, row: int) -> tuple[Topic, int]:
        """Return the topic and partition index at a row."""
        return self.topics.partition_row(self._order.place(row))

    def row_of(self, key: TopicPartition) -> int | None:
        """Return the row of a partition, or None if it does not exist."""
        offset = self.topics.row_of(*key)
        return None if offset is None else self._order.row(offset)


class TopicSelector:
    """A selector that filters topics by a predicate and caches the result per chunk."""

    def __init__(self, holds: Callable[[Topic], bool]) -> None:
        self._predicate = holds
        self._cache: dict[TopicChunk, TopicChunk | None] = {}

    def select(self, topics: TopicMap) -> Steps[TopicMap]:
        """Incrementally filter the topics, and return a new map of those that match."""
        results: dict[TopicChunk, TopicChunk | None] = {}
        for chunk in topics.chunks:
            if chunk in self._cache:
                results[chunk] = self._cache[chunk]
                continue
            results[chunk] = self._filter_chunk(chunk)
            yield
        self._cache = results
        return TopicMap(tuple(chunk for chunk in results.values() if chunk is not None))

    def _filter_chunk(self, chunk: TopicChunk) -> TopicChunk | None:
        """Return a chunk of the matching topics: the same object if all match, or None if none does."""
        found = tuple(filter(self._predicate, chunk.topics))
        if len(found) == len(chunk.topics):
            return chunk
        return TopicChunk(found) if found else None


@dataclass(frozen=True, eq=False)
class ChunkSelection:
    """The selected partitions of one chunk, as ascending partition indexes per topic."""

    topics: tuple[Topic, ...]
    indexes: tuple[array[int], ...]

    @cached_property
    def names(self) -> tuple[str, ...]:
        """Return the names of the topics that have selected partitions."""
        return tuple(topic.name for topic in self.topics)

    @cached_property
    def ends(self) -> tuple[int, ...]:
        """Return the cumulative number of selected partitions after each topic."""
        return tuple(accumulate(map(len, self.indexes)))


@dataclass(frozen=True, eq=False)
class SelectedPartitions:
    """A row index over the selected partitions, ordered by topic name and partition index."""

    parts: tuple[ChunkSelection, ...]

    @cached_property
    def _ends(self) -> tuple[int, ...]:
        """Return the cumulative number of rows after each chunk."""
        return tuple(accumulate(part.ends[-1] for part in self.parts))

    @property
    def count(self) -> int:
        """Return the number of selected partitions."""
        return self._ends[-1] if self.parts else 0

    @property
    def names(self) -> Sequence[Sequence[str]]:
        return [part.names for part in self.parts]

    def at(self, row: int) -> tuple[Topic, int]:
        """Return the topic and partition index at a row."""
        position = bisect_right(self._ends, row)
        rest = row - (self._ends[position - 1] if position else 0)
        part = self.parts[position]
        topic_position = bisect_right(part.ends, rest)
        before = part.ends[topic_position - 1] if topic_position else 0
        return part.topics[topic_position], part.indexes[topic_position][rest - before]

    def row_of(self, key: TopicPartition) -> int | None:
        """Return the row of a partition, or None if it is not selected."""
        name, index = key
        position = bisect_right(self.parts, name, key=lambda part: part.names[0]) - 1
        if position < 0:
            return None
        part = self.parts[position]
        topic_position = bisect_left(part.names, name)
        if topic_position == len(part.names) or part.names[topic_position] != name:
            return None
        offset = bisect_left(part.indexes[topic_position], index)
        if offset == len(part.indexes[topic_position]) or part.indexes[topic_position][offset] != index:
            return None
        before = self._ends[position - 1] if position else 0
        return before + (part.ends[topic_position - 1] if topic_position else 0) + offset

    def __iter__(self) -> Iterator[tuple[Topic, int]]:
        for part in self.parts:
            for topic, indexes in zip(part.topics, part.indexes, strict=True):
                for index in indexes:
                    yield topic, index


class PartitionSelector:
    """A selector that picks partitions from each topic and caches the result per chunk.

    Chunks that `may_hold` rejects are not scanned.
    """

    def __init__(
        self,
        pick: Callable[[Topic], Iterable[int]],
        may_hold: Callable[[TopicChunk], bool] = lambda chunk: True,
    ) -> None:
        self._pick = pick
        self._may_hold = may_hold
        self._cache: dict[TopicChunk, ChunkSelection | None] = {}

    def narrowed_by(self, other: Callable[[Topic], Iterable[int]]) -> PartitionSelector:
        """Return a selector for the partitions that both this one and `other` pick."""

        def pick(topic: Topic) -> Iterable[int]:
            wanted = set(other(topic))
            return filter(wanted.__contains__, self._pick(topic)) if wanted else ()

        return PartitionSelector(pick, self._may_hold)

    def select(self, topics: TopicMap, limit: int | None = None) -> Steps[SelectedPartitions]:
        """Incrementally select the matching partitions. With a `limit`, stop after the chunk that reaches it."""
        results: dict[TopicChunk, ChunkSelection | None] = {}
        found = 0
        for chunk in topics.chunks:
            if limit is not None and found >= limit:
                break
            if chunk in self._cache:
                results[chunk] = self._cache[chunk]
            elif not self._may_hold(chunk):
                results[chunk] = None
            else:
                results[chunk] = yield from self._scan_chunk(chunk)
            part = results[chunk]
            found += part.ends[-1] if part is not None else 0
        self._cache = results
        return SelectedPartitions(tuple(part for part in results.values() if part is not None))

    def _scan_chunk(self, chunk: TopicChunk) -> Steps[ChunkSelection | None]:
        """Incrementally select the matching partitions of one chunk, or return None if there are none."""
        found: list[tuple[Topic, array[int]]] = []
        scanned = 0
        for topic in chunk.topics:
            indexes = array("i", self._pick(topic))
            if indexes:
                found.append((topic, indexes))
            scanned += topic.partition_count + 10
            if scanned >= SLICE:
                scanned = 0
                yield
        yield
        return ChunkSelection(tuple(t for t, _ in found), tuple(i for _, i in found)) if found else None
