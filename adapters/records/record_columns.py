"""Stores records by column, so that the garbage collector has nothing to scan for each record.

A parsed record is two tracked objects. If a busy tail retained them, collections would cost more than parsing, and
would stop the UI thread too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple, overload

from ktui.adapters.client.batches.compiled_reader import RawRecord


class _Row(NamedTuple):
    offset: int
    timestamp: int | None
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]


class RecordColumns(Sequence[RawRecord]):
    """A sequence of raw records with one list per field. Slices are copies."""

    __slots__ = ("_columns",)

    def __init__(self, columns: Iterable[list[Any]] = ()) -> None:
        self._columns = tuple(columns) or tuple([] for _ in _Row._fields)

    @classmethod
    def of(cls, raws: Sequence[RawRecord]) -> RecordColumns:
        """Return the records as columns, converting them if necessary."""
        if isinstance(raws, RecordColumns):
            return raws
        columns = cls()
        columns.extend(raws)
        return columns

    def reordered(self, order: Sequence[int]) -> RecordColumns:
        """Return the records at these indexes."""
        return RecordColumns([column[index] for index in order] for column in self._columns)

    def copy_from(self, other: RecordColumns, part: slice) -> None:
        """Append a slice of other records."""
        for column, source in zip(self._columns, other._columns, strict=True):
            column.extend(source[part])

    def extend(self, raws: Iterable[RawRecord]) -> None:
        """Append the fields of these records, without retaining the records themselves."""
        offsets, timestamps, keys, values, headers = self._columns
        for raw in raws:
            offsets.append(raw.offset)
            timestamps.append(raw.timestamp)
            keys.append(raw.key)
            values.append(raw.value)
            headers.append(tuple(raw.headers) if raw.headers else ())

    @property
    def timestamps(self) -> Sequence[int | None]:
        return self._columns[1]

    def rows(self) -> Iterator[tuple[Any, ...]]:
        """Yield the offset, timestamp, key, value and headers of each record. This is faster than iterating."""
        return zip(*self._columns, strict=True)

    def __len__(self) -> int:
        return len(self._columns[0])

    @overload
    def __getitem__(self, index: int) -> RawRecord: ...

    @overload
    def __getitem__(self, index: slice) -> RecordColumns: ...

    def __getitem__(self, index: int | slice) -> RawRecord | RecordColumns:
        fields: list[Any] = [column[index] for column in self._columns]
        return RecordColumns(fields) if isinstance(index, slice) else _Row._make(fields)

    def __delitem__(self, index: slice) -> None:
        for column in self._columns:
            del column[index]

    def __iter__(self) -> Iterator[RawRecord]:
        return map(_Row._make, self.rows())
