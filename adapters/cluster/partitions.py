"""Stores a topic's partitions as a table in one immutable `bytes` object.

The table consists of consecutive columns of native int32 values. Row i describes partition i.
"""

import struct
from array import array
from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from functools import lru_cache
from itertools import chain, compress
from operator import lt
from typing import Final, NamedTuple, get_args

from ktui.adapters.cluster.replica_sets import (
    EMPTY_REPLICA_SET,
    UNREPORTED_REPLICA_SET,
    intern_replicas,
    lookup_replicas,
)
from ktui.frozen import frozen

NO_LEADER: Final = -1
NOT_LOADED: Final = -2
"""The leader and epoch of a partition whose state has not been read, as when its znode does not exist yet."""


class Column(IntEnum):
    """The columns of a partition table, in order. REPLICAS, ISR and OFFLINE hold interned numbers from
    `replica_sets`.
    """

    LEADER = 0
    LEADER_EPOCH = 1
    REPLICAS = 2
    ISR = 3
    OFFLINE = 4
    VERSION = 5
    """The partition epoch or the version of the state znode, or -1 if the source does not report it."""


_WIDTH: Final = len(Column)
_INT_BYTES: Final = array("i").itemsize
_INT_BITS: Final = 8 * _INT_BYTES
_BLOCK_BYTES: Final = 64 * _INT_BYTES
"""The number of column bytes compared at once as a single integer, in which value i starts at bit 32 * i."""
_SMALL_COLUMN_BYTES: Final = 32 * _INT_BYTES
"""The maximum column size of a topic that counts as small."""
_FROM_BYTES: Final = int.from_bytes
_DIFFED_COLUMNS: Final = (Column.LEADER, Column.LEADER_EPOCH, Column.REPLICAS, Column.ISR)
_REPLICAS: Final = int(Column.REPLICAS)
_ISR: Final = int(Column.ISR)


@frozen
class Partition:
    """The state of one partition, unpacked from a table on demand for display, JSON output and tests."""

    index: int
    leader: int
    """The leader's broker ID, NO_LEADER or NOT_LOADED."""
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    offline: tuple[int, ...] | None
    """The offline replicas, or None if the source does not report them.

    With the metadata log, they are the replicas on brokers that are not up.
    """
    version: int

    @property
    def is_loaded(self) -> bool:
        return self.leader != NOT_LOADED


def can_elect_preferred(leader: int, replicas: Sequence[int], isr: Sequence[int]) -> bool:
    """Return whether a partition's preferred replica is in sync, but is not its leader."""
    return bool(replicas) and leader != replicas[0] and replicas[0] in isr


def pack_table(columns: Sequence[array[int]]) -> bytes:
    """Join six columns into a partition table. They must be equally long `array('i')` objects, in `Column` order."""
    return b"".join(column.tobytes() for column in columns)


def _row_values(partition: Partition | None) -> tuple[int, ...]:
    """Return the column values for a partition, or those of a not loaded partition for None."""
    if partition is None:
        return (NOT_LOADED, NOT_LOADED, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, -1)
    return (
        partition.leader,
        partition.leader_epoch,
        intern_replicas(partition.replicas),
        intern_replicas(partition.isr),
        UNREPORTED_REPLICA_SET if partition.offline is None else intern_replicas(partition.offline),
        partition.version,
    )


def count_partitions(table: bytes) -> int:
    """Return the number of partitions in a table."""
    return len(table) // (_WIDTH * _INT_BYTES)


def column(table: bytes, which: Column) -> memoryview[int]:
    """Return one column of a partition table as a zero-copy view of int32 values."""
    size = len(table) // _WIDTH
    return memoryview(table)[which * size : (which + 1) * size].cast("i")


def raw_column(table: bytes, which: Column) -> bytes:
    """Return one column of a partition table as bytes, which is faster to compare and join for small tables."""
    size = len(table) // _WIDTH
    return table[which * size : (which + 1) * size]


def with_leaders_and_isr(table: bytes, leaders: bytes, isr: bytes) -> bytes:
    """Return a copy of the table with its leader and ISR columns replaced by the given raw columns."""
    size = len(table) // _WIDTH
    return b"".join((leaders, table[size : _ISR * size], isr, table[(_ISR + 1) * size :]))


def joined_columns(tables: Iterable[bytes], which: Column) -> memoryview[int]:
    """Return one column of several partition tables, concatenated."""
    start = int(which)
    end = int(which) + 1
    parts = [table[start * (size := len(table) // _WIDTH) : end * size] for table in tables]
    return memoryview(b"".join(parts)).cast("i")


def difference_mask(rows: int, *pairs: tuple[memoryview[int], memoryview[int] | bytes]) -> bytes:
    """Return one byte per row, which is 0 if the two columns of every pair are equal in that row."""
    bits = 0
    marks = 0
    for left, right in pairs:
        bits |= _FROM_BYTES(left, "little") ^ _FROM_BYTES(right, "little")
    raw = bits.to_bytes(rows * _INT_BYTES, "little")
    for byte in range(_INT_BYTES):
        marks |= _FROM_BYTES(raw[byte::_INT_BYTES], "little")
    return marks.to_bytes(rows, "little")


def partitions_by_leader(table: bytes) -> tuple[tuple[int, tuple[int, ...]], ...]:
    """Return each leader with the indexes of the partitions it leads. Partitions without a leader are omitted."""
    leaders = raw_column(table, Column.LEADER)
    return (
        _group_by_leader_cached(leaders) if len(leaders) <= _SMALL_COLUMN_BYTES else _group_by_leader(leaders)
    )


def _group_by_leader(leaders: bytes) -> tuple[tuple[int, tuple[int, ...]], ...]:
    """Group partition indexes by leader, given a raw leader column."""
    indexes: dict[int, list[int]] = {}
    for index, leader in enumerate(memoryview(leaders).cast("i")):
        if leader >= 0:
            indexes.setdefault(leader, []).append(index)
    return tuple((leader, tuple(led)) for leader, led in indexes.items())


_group_by_leader_cached = lru_cache(maxsize=1024)(_group_by_leader)
"""A cached variant for small topics, which often have identical leader columns."""


type ChangedRow = tuple[int, int, int, int, int, int, int, int]
"""A changed partition: its index, old leader, epoch and ISR number, new leader, epoch and ISR number, and
replicas number.

The replicas are unchanged.
"""
_ROW_WIDTH: Final = len(get_args(ChangedRow.__value__))
_ROW: Final = struct.Struct(f"={_ROW_WIDTH}i")
ROW_BYTES: Final = _ROW.size


def unpack_changed_rows(rows: bytes) -> Iterator[ChangedRow]:
    """Unpack changed partition rows one at a time.

    A burst of changes can have a hundred thousand rows, so they are stored packed.
    """
    return _ROW.iter_unpack(rows)


def changed_row_columns(rows: Iterable[bytes]) -> list[array[int]]:
    """Unpack several runs of changed partition rows into one array for each `ChangedRow` field."""
    values = array("i", b"".join(rows))
    return [values[position::_ROW_WIDTH] for position in range(_ROW_WIDTH)]


class TableDelta(NamedTuple):
    """The difference between a partition table and its predecessor, when only leaders and ISRs have changed."""

    before: bytes
    """The previous table, which is matched by identity."""
    rows: bytes


def changed_rows(one: bytes, other: bytes) -> bytes | None:
    """Return the packed rows that differ between two tables, or None if their partitions or replicas differ."""
    size = len(one) // _WIDTH
    start = _REPLICAS * size
    end = _ISR * size
    if len(one) != len(other) or one[start:end] != other[start:end]:
        return None
    return differing_rows(one, other)


def changed_rows_batch(pairs: Sequence[tuple[bytes, bytes]]) -> list[bytes | None]:
    """Return the packed rows that differ in each pair of equally long tables.

    All results are None if any replicas changed or any leader epoch decreased. The caller must then compare
    each pair separately.
    """
    before, now = zip(*pairs, strict=True)
    leader, epoch, replicas, isr = (joined_columns(before, column_id) for column_id in _DIFFED_COLUMNS)
    leader_now, epoch_now, replicas_now, isr_now = (
        joined_columns(now, column_id) for column_id in _DIFFED_COLUMNS
    )
    if replicas.obj != replicas_now.obj or any(map(lt, epoch_now, epoch, strict=False)):
        return [None] * len(pairs)
    marks = difference_mask(len(leader), (leader, leader_now), (isr, isr_now))
    positions = list(compress(range(len(marks)), marks))
    indexes = list(chain.from_iterable(range(count_partitions(table)) for table in before))
    values = array("i", bytes(ROW_BYTES * len(positions)))
    columns = (indexes, leader, epoch, isr, leader_now, epoch_now, isr_now, replicas)
    for slot, values_now in enumerate(columns):
        values[slot::_ROW_WIDTH] = array("i", map(values_now.__getitem__, positions))
    raw = values.tobytes()
    results = list[bytes | None]()
    start = 0
    row = 0
    for size in map(count_partitions, before):
        end = start + ROW_BYTES * (size - marks.count(0, row, row + size))
        results.append(raw[start:end])
        start = end
        row = row + size
    return results


def differing_rows(one: bytes, other: bytes) -> bytes:
    """Return the packed rows whose leader or ISR differs, among the partitions that both tables contain.

    A change of only the epoch or version does not count.
    """
    size = len(one) // _WIDTH
    size_now = len(other) // _WIDTH
    isr = _ISR * size
    isr_now = _ISR * size_now
    shared = size if size <= size_now else size_now
    indexes: list[int] = []
    for start in range(0, shared, _BLOCK_BYTES):
        end = min(start + _BLOCK_BYTES, shared)
        bits = _FROM_BYTES(one[start:end], "little") ^ _FROM_BYTES(other[start:end], "little")
        bits |= _FROM_BYTES(one[isr + start : isr + end], "little") ^ _FROM_BYTES(
            other[isr_now + start : isr_now + end], "little"
        )
        index = start // _INT_BYTES
        while bits:
            skipped = ((bits & -bits).bit_length() - 1) // _INT_BITS
            index += skipped
            indexes.append(index)
            index += 1
            bits >>= _INT_BITS * (skipped + 1)
    if not indexes:
        return b""
    old_values = memoryview(one).cast("i")
    new_values = memoryview(other).cast("i")
    rows = size // _INT_BYTES
    rows_now = size_now // _INT_BYTES
    replicas = _REPLICAS * size // _INT_BYTES
    isr = isr // _INT_BYTES
    isr_now = isr_now // _INT_BYTES
    packed = [
        _ROW.pack(
            i,
            old_values[i],
            old_values[rows + i],
            old_values[isr + i],
            new_values[i],
            new_values[rows_now + i],
            new_values[isr_now + i],
            old_values[replicas + i],
        )
        for i in indexes
    ]
    return b"".join(packed)


def partition_at(table: bytes, index: int) -> Partition:
    """Return the partition with this index. Raises IndexError if the index is out of range."""
    rows = count_partitions(table)
    if not 0 <= index < rows:
        raise IndexError(index)
    values = memoryview(table).cast("i")[index::rows].tolist()
    leader, epoch, replicas, isr, offline, version = values
    return Partition(
        index,
        leader,
        epoch,
        lookup_replicas(replicas),
        lookup_replicas(isr),
        _replicas_or_none(offline),
        version,
    )


def _replicas_or_none(number: int) -> tuple[int, ...] | None:
    """Return the broker IDs of an interned replica set, or None if the source did not report the set."""
    return None if number == UNREPORTED_REPLICA_SET else lookup_replicas(number)


def partitions(table: bytes) -> Iterator[Partition]:
    """Yield all partitions of a table in index order."""
    for index in range(count_partitions(table)):
        yield partition_at(table, index)


def with_partitions(table: bytes, changed: Iterable[Partition]) -> bytes:
    """Return a copy of the table with these partitions replaced by index, extending it if necessary."""
    rows = {partition.index: partition for partition in changed}
    size = max(count_partitions(table), max(rows, default=-1) + 1)
    columns = [array("i", column(table, column_id)) for column_id in Column]
    missing = _row_values(None)
    for column_id, values in enumerate(columns):
        values.extend([missing[column_id]] * (size - len(values)))
    for index, partition in rows.items():
        for values, value in zip(columns, _row_values(partition), strict=True):
            values[index] = value
    return pack_table(columns)
