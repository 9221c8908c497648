"""Records to produce, and the offsets at which they were stored."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from operator import itemgetter
from typing import Any, NamedTuple

from ktui.adapters.client.batches.builder import encode_headers
from ktui.frozen import frozen

Header = tuple[str, bytes | None]


class NewRecord(NamedTuple):
    """A record to produce. A None key or value differs from an empty one: a null value is a tombstone."""

    value: bytes | None
    key: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int | None = None
    """The target partition. If None, it is chosen by key as in Java's producer, or is any partition with a
    leader if there is no key.
    """
    timestamp_ms: int | None = None
    """The record's timestamp, or None for the current time."""
    number: int = 1
    """The input line number, starting at 1, or 0 if the record did not come from a line."""
    source_partition: int | None = None
    """The partition in which a copied record had this key, if known."""


@dataclass(frozen=True)
class NewRecords:
    """Records to produce, as one column for each field of `NewRecord`, so that a step can take a whole column."""

    values: Sequence[bytes | None]
    keys: Sequence[bytes | None]
    headers: Sequence[tuple[Header, ...]]
    partitions: Sequence[int | None]
    timestamps_ms: Sequence[int | None]
    numbers: Sequence[int]
    source_partitions: Sequence[int | None]

    @classmethod
    def of(cls, records: Iterable[NewRecord]) -> NewRecords:
        return cls(*list(zip(*records, strict=True)) or [()] * len(NewRecord._fields))

    @classmethod
    def joined(cls, parts: Sequence[NewRecords]) -> NewRecords:
        """Return the records of all parts, in order."""
        if len(parts) == 1:
            return parts[0]
        columns: list[list[Any]] = [[] for _ in NewRecord._fields]
        for part in parts:
            for column, cells in zip(columns, part.columns, strict=True):
                column.extend(cells)
        return cls(*columns)

    def __len__(self) -> int:
        return len(self.values)

    def __iter__(self) -> Iterator[NewRecord]:
        return map(NewRecord._make, zip(*self.columns, strict=True))

    def __getitem__(self, part: slice) -> NewRecords:
        return NewRecords(*[column[part] for column in self.columns])

    def at(self, index: int) -> NewRecord:
        return NewRecord._make(column[index] for column in self.columns)

    def select(self, indexes: Sequence[int]) -> NewRecords:
        """Return the records at these indexes, of which there must be at least one."""
        if len(indexes) == 1:
            return self[indexes[0] : indexes[0] + 1]
        return NewRecords(*map(itemgetter(*indexes), self.columns))

    @cached_property
    def payload_bytes(self) -> int:
        """Return the total size of the keys, values and headers."""
        parts = (self.keys, self.values, map(encode_headers, filter(None, self.headers)))
        return sum(sum(map(len, filter(None, part))) for part in parts)

    @property
    def columns(self) -> tuple[Sequence[Any], ...]:
        return (
            self.values,
            self.keys,
            self.headers,
            self.partitions,
            self.timestamps_ms,
            self.numbers,
            self.source_partitions,
        )


def has_any(column: Sequence[object]) -> bool:
    """Return whether a column has a value other than None."""
    return any(column) or column.count(None) < len(column)


def line_prefix(number: int) -> str:
    """Return the `line N: ` prefix for an error message, or "" if the number is 0."""
    return f"line {number}: " if number else ""


@frozen
class ProduceResult:
    """The count and offset range of the records that one partition acknowledged.

    Offsets are None if the broker confirmed the records without reporting where they are.
    """

    records: int
    first: int | None
    last: int | None

    def plus(self, first: int | None, records: int) -> ProduceResult:
        """Return this result extended by a later batch of `records` records that starts at offset `first`."""
        last = None if first is None else first + records - 1
        return ProduceResult(self.records + records, first if self.first is None else self.first, last)


EMPTY_PRODUCE_RESULT = ProduceResult(0, None, None)
