"""Records to produce, and the offsets at which they were stored."""

from __future__ import annotations

from dataclasses import field

from ktui.frozen import frozen

Header = tuple[str, bytes | None]


@frozen
class NewRecord:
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
    source_partition: int | None = field(default=None, compare=False)
    """The partition in which a copied record had this key, if known."""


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
