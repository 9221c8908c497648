"""Store many topic and partition changes in columns. An entry is created only when its row is requested."""

from array import array
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from ktui.adapters.cluster.events import Stamp
from ktui.adapters.cluster.partitions import NOT_LOADED
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.common.formats import counted
from ktui.adapters.events.entries import EntryCause, EntryValue, TimelineEntry, event_time
from ktui.adapters.events.kinds import (
    ISR_KINDS,
    KIND_NUMBERS,
    KINDS,
    LEADER_KINDS,
    REASSIGNMENT_KINDS,
    EventKind,
)

ABSENT: Final = -1
"""The column value for a missing broker ID, count or epoch."""
_ROW_BYTES: Final = 1 + 5 * 4
_NAME_BYTES: Final = 8
_BLOCK_BYTES: Final = 900


@dataclass(frozen=True, eq=False)
class ChangeBlock:
    """An immutable, columnar block of topic and partition changes that were seen together and share a cause."""

    stamp: Stamp
    topics: tuple[str, ...]
    """The topic names that the `topic` column indexes."""
    kind: bytes
    topic: array[int]
    partition: array[int]
    before: array[int]
    after: array[int]
    """Broker IDs, replica set numbers or partition counts, depending on the row's kind."""
    extra: array[int]
    """The leader epoch, or the replication factor of a topic."""
    seq: int | None = None
    """The sequence number of the first row. The other rows are numbered consecutively."""
    cause: EntryCause | None = None

    @property
    def at(self) -> float:
        """Return when the changes happened, or when they were seen if that is unknown."""
        return event_time(self.stamp)

    @property
    def size(self) -> int:
        """Return the number of rows."""
        return len(self.kind)

    @cached_property
    def counts(self) -> Mapping[EventKind, int]:
        """Return the number of rows of each event kind."""
        return {KINDS[number]: count for number, count in Counter(self.kind).items()}

    @property
    def byte_count(self) -> int:
        """Return the approximate memory use, in bytes."""
        return _BLOCK_BYTES + _ROW_BYTES * len(self.kind) + _NAME_BYTES * len(self.topics)

    def entry(self, index: int) -> TimelineEntry:
        """Build the timeline entry for one row."""
        kind = KINDS[self.kind[index]]
        before = self.before[index]
        after = self.after[index]
        extra = self.extra[index]
        partition = self.partition[index]
        return TimelineEntry(
            kind,
            self.stamp,
            topic=self.topics[self.topic[index]],
            partition=partition if partition >= 0 else None,
            before=_decode_value(kind, before),
            after=_decode_value(kind, after),
            detail=_format_detail(kind, before, after, extra),
            seq=None if self.seq is None else self.seq + index,
            cause=self.cause,
            lacks_before=before == NOT_LOADED,
        )

    def partition_key(self, index: int) -> tuple[str, int]:
        """Return the topic and partition of one row."""
        return self.topics[self.topic[index]], self.partition[index]

    def select(self, rows: Iterable[int]) -> ChangeBlock:
        """Return a block with only these rows."""
        builder = ChangeBlockBuilder([])
        for row in rows:
            topic, partition = self.partition_key(row)
            builder.add(
                KINDS[self.kind[row]], topic, partition, self.before[row], self.after[row], self.extra[row]
            )
        return builder.build(self.stamp)

    def has_topic(self, name: str) -> bool:
        """Return whether any row concerns this topic."""
        return name in self._topic_set

    def rows_for_topic(self, name: str) -> list[int]:
        """Return the indexes of the rows that concern a topic."""
        if not self.has_topic(name):
            return []
        wanted = {number for number, known in enumerate(self.topics) if known == name}
        return [row for row, number in enumerate(self.topic) if number in wanted]

    @cached_property
    def leaderless(self) -> frozenset[str]:
        """Return the topics in which a partition lost its leader."""
        if EventKind.LEADER_LOST not in self.counts:
            return frozenset()
        lost = KIND_NUMBERS[EventKind.LEADER_LOST]
        rows = zip(self.kind, self.topic, strict=True)
        return frozenset(self.topics[topic] for kind, topic in rows if kind == lost)

    @cached_property
    def _topic_set(self) -> frozenset[str]:
        """Return the topic names as a set, for fast lookups."""
        return frozenset(self.topics)


type ChangeRow = tuple[int, int, int, int, int, int]
"""The kind number, topic name index, partition, and the before, after and extra values."""


class ChangeBlockBuilder:
    """A builder that collects change rows and packs them into columns.

    Several builders may share and append to one list of topic names.
    """

    def __init__(self, names: list[str]) -> None:
        self.values: list[int] = []
        """The rows, flattened to avoid one object per row."""
        self._names = names

    def add(self, kind: EventKind, topic: str, partition: int, before: int, after: int, extra: int) -> None:
        """Append a row for one change."""
        names = self._names
        if not names or names[-1] is not topic:
            names.append(topic)
        self.values += (KIND_NUMBERS[kind], len(names) - 1, partition, before, after, extra)

    def build(self, stamp: Stamp) -> ChangeBlock:
        """Pack the collected rows into a columnar block."""
        values = array("i", self.values)
        kind, topic, partition, before, after, extra = (values[index::6] for index in range(6))
        numbers = {number: index for index, number in enumerate(dict.fromkeys(topic))}
        names = tuple(map(self._names.__getitem__, numbers))
        topic = array("i", map(numbers.__getitem__, topic))
        return ChangeBlock(
            stamp=stamp,
            topics=names,
            kind=bytes(kind.tolist()),
            topic=topic,
            partition=partition,
            before=before,
            after=after,
            extra=extra,
        )


def _decode_value(kind: EventKind, number: int) -> EntryValue:
    """Convert a before or after column value to replica IDs, a broker ID or a partition count, by event kind."""
    if kind in ISR_KINDS or kind in REASSIGNMENT_KINDS:
        return None if number < 0 else lookup_replicas(number)
    if kind in LEADER_KINDS:
        return number if number >= 0 else None
    return number if number >= 0 and kind is EventKind.PARTITIONS_ADDED else None


def _format_detail(kind: EventKind, before: int, after: int, extra: int) -> str | None:
    """Return a row's detail text: the leader epoch, or a topic's partition count and replication factor."""
    if kind in LEADER_KINDS:
        return f"epoch {extra}" if extra >= 0 else None
    if kind in (EventKind.TOPIC_CREATED, EventKind.TOPIC_DELETED):
        count = after if kind is EventKind.TOPIC_CREATED else before
        replication = f", RF {extra}" if extra > 0 else ""
        return f"{counted(count, 'partition')}{replication}"
    return None
