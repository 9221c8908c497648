"""Stores records by column, so that a batch is processed in a few passes, and the garbage collector has little to scan.

A parsed record is two tracked objects. If a busy tail retained them, collections would cost more than parsing, and
would stop the UI thread too.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from operator import itemgetter
from typing import Any, NamedTuple, overload

from ktui.adapters.records.record import HEADER_OVERHEAD, OVERHEAD, Headers
lazy from ktui.adapters.client.batches.compiled_reader import RawRecord


class RecordsSize(NamedTuple):
    """The memory footprint of a sequence of records."""

    kept: int
    """The approximate memory use in bytes, calculated as in `Record.kept_bytes`."""
    longest: int
    """The length of the longest value, in bytes."""


class _Row(NamedTuple):
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: Headers


class RecordColumns(Sequence["RawRecord"]):
    """A sequence of raw records with one list per field. Slices are copies, and a missing timestamp is -1."""

    __slots__ = ("_columns",)

    def __init__(self, columns: Iterable[list[Any]] = ()) -> None:
        self._columns = tuple(columns) or tuple([] for _ in _Row._fields)

    @classmethod
    def of(cls, raws: Sequence[RawRecord]) -> RecordColumns:
        """Return the records as columns, converting them if necessary."""
        if isinstance(raws, RecordColumns):
            return raws
        times = [raw.timestamp for raw in raws]
        return cls(
            (
                [raw.offset for raw in raws],
                times if all(times) else [-1 if at is None else at for at in times],
                [raw.key for raw in raws],
                [raw.value for raw in raws],
                _header_column(raws),
            )
        )

    @classmethod
    def of_values(cls, raws: Sequence[Any]) -> RecordColumns:
        """Return only what decoding the values takes: the values and the headers."""
        unknown = [-1] * len(raws)
        return cls((unknown, unknown, [None] * len(raws), [raw.value for raw in raws], _header_column(raws)))

    def picked(self, indexes: Sequence[int]) -> RecordColumns:
        """Return the records at these indexes."""
        if len(indexes) < 2:
            return RecordColumns([column[index] for index in indexes] for column in self._columns)
        return RecordColumns(map(list, map(itemgetter(*indexes), self._columns)))

    def copy_from(self, other: RecordColumns, part: slice = slice(None)) -> None:
        """Append a slice of other records."""
        for column, source in zip(self._columns, other._columns, strict=True):
            column.extend(source[part])

    @property
    def offsets(self) -> list[int]:
        return self._columns[0]

    @property
    def timestamps(self) -> list[int]:
        return self._columns[1]

    @property
    def keys(self) -> list[bytes | None]:
        return self._columns[2]

    @property
    def values(self) -> list[bytes | None]:
        return self._columns[3]

    @property
    def headers(self) -> list[Headers]:
        return self._columns[4]

    def size(self) -> RecordsSize:
        """Estimate the memory used by these records, and return it with the length of their longest value."""
        lengths = lengths_of(self.values)
        memory = OVERHEAD * len(self) + sum(lengths) + total_length(self.keys)
        if any(self.headers):
            headers = list(chain.from_iterable(self.headers))
            memory += HEADER_OVERHEAD * len(headers) + sum(map(len, map(itemgetter(0), headers)))
            memory += total_length(map(itemgetter(1), headers))
        return RecordsSize(memory, max(lengths, default=0))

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

    def __iter__(self) -> Iterator[RawRecord]:
        return map(_Row._make, self.rows())


def _header_column(raws: Sequence[RawRecord]) -> list[Headers]:
    headers = [raw.headers for raw in raws]
    return list(map(tuple, headers)) if any(headers) else [()] * len(raws)


def total_length(column: Iterable[bytes | None]) -> int:
    """Return the number of bytes in a column."""
    return sum(map(len, filter(None, column)))


def lengths_of(column: Sequence[Any]) -> list[int]:
    """Return the length of each key or value, which is 0 for null."""
    try:
        return list(map(len, column))
    except TypeError:
        return [len(data or b"") for data in column]
