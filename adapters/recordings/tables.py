"""Conversion of partition tables to and from a form that is valid in any process.

The portable form stores replica sets by value, and joins the columns of many topics.
"""

import sys
from array import array
from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple

from ktui.adapters.cluster.partitions import Column, column, count_partitions, pack_table
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.common.errors import ProtocolError

REPLICA_SET_COLUMNS: Final = frozenset({Column.REPLICAS, Column.ISR, Column.OFFLINE})
_INT_BYTES: Final = array("i").itemsize


class PortableTables(NamedTuple):
    """A sequence of partition tables in process-independent form."""

    counts: list[int]
    """The number of partitions in each table."""
    sets: list[list[int]]
    """The distinct replica sets. The replica set columns hold indexes into this list."""
    columns: bytes
    """The columns in order, each spanning all tables, as little-endian int32 values."""


def to_portable(tables: Sequence[bytes]) -> PortableTables:
    """Convert this process's partition tables to the portable form."""
    indexes: dict[int, int] = {}
    columns: list[bytes] = []
    for column_id in Column:
        values = array("i")
        for table in tables:
            values.frombytes(column(table, column_id).cast("B"))
        if column_id in REPLICA_SET_COLUMNS:
            values = array("i", [indexes.setdefault(number, len(indexes)) for number in values])
        columns.append(little_endian(values))
    sets = [list(lookup_replicas(number)) for number in indexes]
    return PortableTables([count_partitions(table) for table in tables], sets, b"".join(columns))


def from_portable(tables: PortableTables) -> list[bytes]:
    """Convert portable tables to this process's partition tables. Raises ProtocolError if they are inconsistent."""
    total = sum(tables.counts)
    if len(tables.columns) != total * _INT_BYTES * len(Column) or min(tables.counts, default=0) < 0:
        raise ProtocolError("a table has columns of the wrong length")
    numbers = [intern_replicas(members) for members in tables.sets]
    columns: list[array[int]] = []
    for column_id in Column:
        size = total * _INT_BYTES
        values = from_little_endian("i", tables.columns[column_id * size : (column_id + 1) * size])
        if column_id in REPLICA_SET_COLUMNS:
            values = _resolve_replica_sets(values, numbers)
        columns.append(values)
    return list(_split_tables(columns, tables.counts))


def _resolve_replica_sets(indexes: array[int], numbers: Sequence[int]) -> array[int]:
    """Map replica set indexes to this process's set numbers. Raises ProtocolError if an index is out of range."""
    if indexes and not (min(indexes) >= 0 and max(indexes) < len(numbers)):
        raise ProtocolError("a table refers to a missing replica set")
    return array("i", map(numbers.__getitem__, indexes))


def _split_tables(columns: Sequence[array[int]], counts: Sequence[int]) -> Iterable[bytes]:
    """Split the joined columns into one packed table per topic."""
    start = 0
    for rows in counts:
        yield pack_table([values[start : start + rows] for values in columns])
        start += rows


def little_endian(values: array[Any]) -> bytes:
    """Return the bytes of an array in little-endian order."""
    if sys.byteorder == "big":
        values = values[:]
        values.byteswap()
    return values.tobytes()


def from_little_endian(typecode: str, data: bytes) -> array[Any]:
    """Decode an array from little-endian bytes. Raises ProtocolError if the data is truncated."""
    values: array[Any] = array(typecode)
    try:
        values.frombytes(data)
    except ValueError as error:
        raise ProtocolError(f"an array is truncated: {error}") from error
    if sys.byteorder == "big":
        values.byteswap()
    return values
