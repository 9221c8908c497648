"""Converts partitions from wire format to column tables, many at a time where they have the same length."""

import struct
import sys
from array import array
from collections.abc import Iterable, Sequence
from functools import lru_cache
from operator import itemgetter
from typing import Final

from ktui.adapters.client.protocol.primitive_types import uvarint
from ktui.adapters.client.requests.metadata.layout import MetadataLayout, PartitionsShape
from ktui.adapters.cluster.events import HealthHint
from ktui.adapters.cluster.partitions import NOT_LOADED, Column, pack_table
from ktui.adapters.cluster.replica_sets import (
    EMPTY_REPLICA_SET,
    NO_PREFERRED_LEADER,
    intern_replica_column,
    intern_replicas,
    lookup_replicas,
    preferred_leader_column,
    preferred_leader_id,
)

WIDTH: Final = 4
MAX_INDEX: Final = 1_000_000
"""The highest plausible partition index. A higher one means that the response is corrupt."""

_MAX_CACHED_REGIONS: Final = 100_000
_MAX_CACHED_PARTITIONS: Final = 256
"""The largest partition count whose sort order is cached."""
_MINUS_ONE: Final = array("i", [-1]).tobytes()
_UNDER_REPLICATED: Final = -4
"""The marker that replaces the expected leader if the ISR is smaller than the replica set."""
_UNDER_REPLICATED_BYTES: Final = array("i", [_UNDER_REPLICATED]).tobytes()
_NOBODY_BYTES: Final = array("i", [NO_PREFERRED_LEADER]).tobytes()
_SETS: Final = 3
"""The number of replica sets per partition: replicas, ISR and offline replicas."""
_NUMBERS: Final = struct.Struct("=iiii")
"""The three replica set numbers, followed by the expected leader of a healthy partition."""
_INT32: Final = struct.Struct(">i")
_UNKNOWN: Final = {Column.LEADER: NOT_LOADED, Column.LEADER_EPOCH: NOT_LOADED, Column.VERSION: -1}


class ReplicaArrayCache(dict[bytes, bytes]):
    """A cache from a partition's raw replica arrays to its replica set numbers and expected leader, as native int32.

    The expected leader is the first replica. It is `_UNDER_REPLICATED` if the ISR is short, and NOBODY if the
    leader alone cannot show that the partition is healthy.
    """

    def __init__(self, layout: MetadataLayout) -> None:
        super().__init__()
        self._layout = layout

    def __missing__(self, region: bytes) -> bytes:
        """Decode and cache a region that is not cached yet."""
        value, _ = self._decode(region)
        self._store(region, value)
        return value

    def are_valid(self, regions: Sequence[bytes]) -> bool:
        """Return whether each region holds exactly the arrays of one partition. Only such regions are cached."""
        return all(map(self.__contains__, regions)) or all(map(self._is_valid, regions))

    def _is_valid(self, region: bytes) -> bool:
        """Return whether the region holds exactly the arrays of one partition, and cache it if so."""
        if region in self:
            return True
        try:
            value, end = self._decode(region)
        except IndexError, ValueError, struct.error:
            return False
        if end == len(region):
            self._store(region, value)
        return end == len(region)

    def _store(self, region: bytes, value: bytes) -> None:
        """Cache a decoded region, clearing the cache first if it is full."""
        if len(self) >= _MAX_CACHED_REGIONS:
            self.clear()
        self[region] = value

    def _decode(self, region: bytes) -> tuple[bytes, int]:
        """Return a region's packed replica set numbers and expected leader, and the position where its arrays end."""
        position = 0
        numbers = [EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET]
        for set_index in range(self._layout.array_count):
            if self._layout.is_flexible:
                count, position = uvarint(region, position)
                count -= 1
            else:
                (count,) = _INT32.unpack_from(region, position)
                position += WIDTH
            if count:
                numbers[set_index] = intern_replicas(struct.unpack_from(f">{count}i", region, position))
                position += WIDTH * count
        replicas, isr, offline = numbers
        if len(lookup_replicas(isr)) < len(lookup_replicas(replicas)):
            expected = _UNDER_REPLICATED
        else:
            expected = (
                preferred_leader_id(replicas)
                if replicas == isr and offline == EMPTY_REPLICA_SET
                else NO_PREFERRED_LEADER
            )
        return _NUMBERS.pack(*numbers, expected), position

    def columns(self, regions: Iterable[bytes]) -> list[bytes]:
        """Return four int32 columns for these partitions: replicas, ISR, offline replicas and expected leader."""
        numbers = memoryview(b"".join(map(self.__getitem__, regions))).cast("i")
        return [numbers[column :: _SETS + 1].tobytes() for column in range(_SETS + 1)]


class PartitionColumns:
    """Native int32 columns that accumulate the partitions of consecutive topics."""

    __slots__ = ("_columns", "_layout", "_regions")

    def __init__(self, layout: MetadataLayout, regions: ReplicaArrayCache) -> None:
        self._layout: Final = layout
        self._regions: Final = regions
        self._columns: list[bytes] = []
        """The expected leaders, the partition indexes, and then the columns of a table."""

    def add(self, block: bytes, shape: PartitionsShape) -> None:
        """Append partitions of one shape. Pass at most a few tens of thousands, because this holds the GIL."""
        stride = shape.stride
        partitions = len(block) // stride
        unknown = _MINUS_ONE * partitions
        *sets, expected = _replica_set_columns(block, shape) or self._regions.columns(
            shape.regions(block, partitions)
        )
        added = [
            expected,
            big_endian_column(block, 2, stride),
            big_endian_column(block, 6, stride),
            big_endian_column(block, 10, stride) if self._layout.has_epoch else unknown,
            *sets,
            unknown,
        ]
        self._columns = [*map(bytes.__add__, self._columns, added, strict=False)] if self._columns else added

    def table(self, first: int, partitions: int) -> tuple[bytes, HealthHint | None]:
        """Return the table of the topic whose partitions start at row `first`, and its health if that is obvious.

        Raises ValueError for invalid partition indexes.
        """
        start = WIDTH * first
        end = WIDTH * (first + partitions)
        expected, indexes, *parts = [column[start:end] for column in self._columns]
        current_table = None
        if expected == parts[0]:
            current_table = HealthHint.HEALTHY
        elif _UNDER_REPLICATED_BYTES in expected or _MINUS_ONE in parts[0]:
            current_table = HealthHint.SHORT
        if indexes == ascending(partitions):
            return b"".join(parts), current_table
        return sorted_table(indexes, [int32_array(part) for part in parts]), current_table


def _replica_set_columns(block: bytes, shape: PartitionsShape) -> list[bytes] | None:
    """Compute the result of `ReplicaArrayCache.columns` from whole columns, or return None if each row needs a
    lookup.
    """
    if shape.is_loose:
        return None
    columns = [intern_replica_column(block, offset, shape.stride, size) for offset, size in shape.arrays]
    sets = [column for column in columns if column is not None]
    if len(sets) < len(columns):
        return None
    (_, replicas), (_, in_sync), *offline = shape.arrays
    rows = len(block) // shape.stride
    if in_sync < replicas:
        expected = _UNDER_REPLICATED_BYTES * rows
    elif offline and offline[0][1]:
        expected = _NOBODY_BYTES * rows
    else:
        expected = preferred_leader_column(memoryview(sets[0]).cast("i"))
    return [*sets, *[bytes(WIDTH * rows)] * (_SETS - len(sets)), expected]


def big_endian_column(block: bytes, offset: int, stride: int) -> bytes:
    """Extract the big-endian int32 at this offset of each row, and return them as native int32."""
    native = bytearray(WIDTH * (len(block) // stride))
    for source in range(WIDTH):
        target = WIDTH - 1 - source if sys.byteorder == "little" else source
        native[target::WIDTH] = block[offset + source :: stride]
    return bytes(native)


def sorted_table(indexes: bytes, columns: Sequence[array[int]]) -> bytes:
    """Pack columns into a table ordered by partition index. Raises ValueError for a duplicate or invalid index."""
    if indexes == ascending(len(indexes) // WIDTH):
        return pack_table(columns)
    is_small = len(indexes) <= WIDTH * _MAX_CACHED_PARTITIONS
    permutation = _cached_permutation(indexes) if is_small else _permutation(indexes)
    if permutation is not None:
        return pack_table([array("i", permutation(column)) for column in columns])
    return _table_with_gaps(int32_array(indexes).tolist(), columns)


@lru_cache(maxsize=1024)
def _cached_permutation(indexes: bytes) -> itemgetter[tuple[int, ...]] | None:
    """Return the cached `_permutation` for these indexes.

    Brokers that send partitions unsorted use the same order for all topics of the same size.
    """
    return _permutation(indexes)


def _permutation(indexes: bytes) -> itemgetter[tuple[int, ...]] | None:
    """Return a getter that sorts a column by partition index, or None if an index is missing or duplicated."""
    order = int32_array(indexes).tolist()
    positions = {index: position for position, index in enumerate(order)}
    if len(order) < 2 or len(positions) != len(order) or min(positions) or max(positions) != len(order) - 1:
        return None
    return itemgetter(*(positions[index] for index in range(len(order))))


def _table_with_gaps(order: Sequence[int], columns: Sequence[array[int]]) -> bytes:
    """Build a table in which missing partition indexes are unknown rows. Raises ValueError for invalid indexes."""
    if len(set(order)) != len(order) or min(order) < 0 or max(order) > MAX_INDEX:
        raise ValueError("invalid partition indexes")
    size = max(order) + 1
    filled = []
    for kind, column in zip(Column, columns, strict=True):
        values = array("i", [_UNKNOWN.get(kind, EMPTY_REPLICA_SET)]) * size
        for index, value in zip(order, column, strict=True):
            values[index] = value
        filled.append(values)
    return pack_table(filled)


def int32_array(data: bytes) -> array[int]:
    """Return the bytes as an array of native int32."""
    values = array("i")
    values.frombytes(data)
    return values


@lru_cache(maxsize=512)
def ascending(count: int, first: int = 0) -> bytes:
    """Return `count` consecutive integers starting at `first`, as native int32 bytes."""
    return array("i", range(first, first + count)).tobytes()
