"""Records to write, and where they landed."""

from __future__ import annotations

from ktui import old_names_of
from ktui.frozen import frozen

Header = tuple[str, bytes | None]


@frozen
class NewRecord:
    """One record to write. None as key or value is not the same as empty: a null value is a tombstone."""

    value: bytes | None
    key: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int | None = None
    """None: by the key, as Java's producer chooses; without a key any that has a leader."""
    timestamp_ms: int | None = None
    """None: now."""
    number: int = 1
    """Its line of the input, from 1; 0: it is not a line."""


def at_line(number: int) -> str:
    """What a complaint of a record begins with."""
    return f"line {number}: " if number else ""


@frozen
class ProduceResult:
    """What was acknowledged by one partition; offsets are None where the broker knows only that it has them."""

    records: int
    first: int | None
    last: int | None

    def plus(self, first: int | None, records: int) -> ProduceResult:
        """With one more batch, which the partition took after all before it."""
        last = None if first is None else first + records - 1
        return ProduceResult(self.records + records, first if self.first is None else self.first, last)


NOTHING_LANDED = ProduceResult(0, None, None)


__getattr__ = old_names_of(__name__)
