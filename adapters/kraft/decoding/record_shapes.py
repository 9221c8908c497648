"""Describe the byte layout of Partition and Topic records, and pad Partition records into fixed-width rows."""

import struct
from collections.abc import Sequence
from functools import lru_cache
from io import BytesIO
from itertools import pairwise
from operator import itemgetter
from typing import Final, NamedTuple

from ktui.adapters.client.requests.metadata.tables import big_endian_column
from ktui.adapters.cluster.replica_sets import UNREPORTED_REPLICA_SET, intern_replica_column
from ktui.adapters.kraft.decoding.partition_records import replica_set_number
from ktui.adapters.kraft.decoding.records import RecordType, TopicCreated

_INT: Final = 4
_UUID: Final = 16
_LEADER_FIELDS_BYTES: Final = 12
"""The size of the leader, leader epoch and partition epoch fields."""
_MAX_ARRAY_LENGTH: Final = 0x7E
"""The longest array whose count fits in one byte."""
_VARINT_WIDTH: Final = 2
"""The width of a length in a row, and the minimum width of the offset delta. Shorter varints are padded."""
_FRAME: Final = 3
"""The size of the frame version, type and version."""
_HIGH_BIT: Final = bytes(byte & 0x80 for byte in range(256))
_MAX_CACHE_ENTRIES: Final = 65_536
_ROWS_PER_CALL: Final = 64
"""The number of rows unpacked by one struct call."""
_WITH_DIRECTORIES: Final = 1
_NUMBER: Final = struct.Struct("=i")
_UNREPORTED: Final = struct.pack("=i", UNREPORTED_REPLICA_SET)


class RecordParts(NamedTuple):
    """The byte positions of the parts of one record."""

    start: int
    length: int
    """The size of the length varint that starts the record."""
    delta: int
    """The position of the offset delta varint."""
    after_delta: int
    body: int
    """The position after the frame version, type and version, which take one byte each."""
    end: int


class RowLayout:
    """The fixed-width row layout of Partition records with given replica and directory counts and no tagged fields."""

    def __init__(
        self, attributes: bytes, delta_width: int, frame: bytes, replicas: int, directories: int
    ) -> None:
        delta = _VARINT_WIDTH + len(attributes)
        middle = delta + delta_width
        self._index: Final = middle + 1 + _VARINT_WIDTH + _FRAME
        self._topic: Final = self._index + _INT
        region = self._topic + _UUID
        isr = region + 1 + _INT * replicas
        self._numbers: Final = isr + 1 + _INT * replicas + 2
        tail = self._numbers + _LEADER_FIELDS_BYTES
        fixed = [
            *enumerate(attributes, _VARINT_WIDTH),
            (middle, 1),
            *enumerate(frame, middle + 1 + _VARINT_WIDTH),
        ]
        fixed += [(region, replicas + 1), (self._numbers - 2, 1), (self._numbers - 1, 1)]
        if directories >= 0:
            fixed.append((tail, directories + 1))
            tail += 1 + _UUID * directories
        fixed += [(tail, 0), (tail + 1, 0)]
        self.stride: Final = tail + 2
        self._fixed: Final = [(offset, bytes((byte,))) for offset, byte in fixed]
        self._lengths: Final = 0, 1, middle + 1, middle + 2, isr
        self._deltas: Final = range(delta, middle)
        self._arrays: Final = region, isr
        self._replicas: Final = replicas

    def columns(self, block: bytes, runs: Sequence[ShapedRows], topics: bytes) -> tuple[bytes, ...] | None:
        """Extract the partition indexes and table columns from a block of rows, or return None if any byte is
        unexpected.

        `topics` holds the expected topic ID of each row.
        """
        stride = self.stride
        rows = len(block) // self.stride
        if not (
            all(block[offset::stride] == byte * rows for offset, byte in self._fixed)
            and all(block[self._topic + byte :: stride] == topics[byte::_UUID] for byte in range(_UUID))
            and self._has_expected_lengths(block, runs, rows)
        ):
            return None
        index, leader, epoch, version = (
            big_endian_column(block, offset, stride)
            for offset in (self._index, *range(self._numbers, self._numbers + _LEADER_FIELDS_BYTES, _INT))
        )
        replicas = self._replica_set_column(block, self._arrays[0], self._replicas)
        isr = self._isr_column(block, runs)
        return index, leader, epoch, replicas, isr, _UNREPORTED * rows, version

    def _has_expected_lengths(self, block: bytes, runs: Sequence[ShapedRows], rows: int) -> bool:
        """Return whether the length fields of every row match the row's record shape."""
        shapes = {shape for shape, _ in runs}
        columns = [block[offset :: self.stride] for offset in self._lengths]
        columns += [block[offset :: self.stride].translate(_HIGH_BIT) for offset in self._deltas]
        for number, column in enumerate(columns):
            if len({shape.lengths[number] for shape in shapes}) == 1:
                expected = runs[0][0].lengths[number] * rows
            else:
                expected = b"".join([shape.lengths[number] * count for shape, count in runs])
            if column != expected:
                return False
        return True

    def _isr_column(self, block: bytes, runs: Sequence[ShapedRows]) -> bytes:
        """Return the column of ISR set numbers, converting the rows with the same ISR size together."""
        sizes = {shape.in_sync for shape, _ in runs}
        if len(sizes) == 1:
            return self._replica_set_column(block, self._arrays[1], *sizes)
        by_size: dict[int, list[bytes]] = {size: [] for size in sizes}
        first = 0
        for shape, rows in runs:
            after = first + rows * self.stride
            by_size[shape.in_sync].append(block[first:after])
            first = after
        numbers = {
            size: BytesIO(self._replica_set_column(b"".join(blocks), self._arrays[1], size))
            for size, blocks in by_size.items()
        }
        return b"".join([numbers[shape.in_sync].read(_INT * rows) for shape, rows in runs])

    def _replica_set_column(self, block: bytes, offset: int, size: int) -> bytes:
        """Return the replica set number of each row's array of `size` broker IDs at `offset`."""
        numbers = intern_replica_column(block, offset + 1, self.stride, size)
        if numbers is None:
            arrays = struct.Struct(f"{_INT * size}s{self.stride - _INT * size}x").iter_unpack(
                block[offset + 1 :] + bytes(offset + 1)
            )
            numbers = b"".join([_sets[array] for (array,) in arrays])
        return numbers


class _ReplicaSetCache(dict[bytes, bytes]):
    """A bounded cache from an int32 array in wire format to its replica set number, packed as a native int32."""

    def __missing__(self, array: bytes) -> bytes:
        """Compute and cache an array's set number, first clearing the cache if it is full."""
        if len(self) >= _MAX_CACHE_ENTRIES:
            self.clear()
        number = self[array] = _NUMBER.pack(replica_set_number(array))
        return number


_sets: Final = _ReplicaSetCache()


class RecordShape:
    """The layout of Partition records of one length, and the padding that turns them into fixed-width rows."""

    def __init__(
        self, head: bytes, length_width: int, delta_width: int, middle: bytes, counts: _Counts
    ) -> None:
        replicas, self.in_sync, directories = counts
        value_length = middle[1:-_FRAME]
        delta_more = max(0, _VARINT_WIDTH - delta_width)
        attributes = head[length_width:]
        self.form: Final = _form(
            attributes, delta_width + delta_more, middle[-_FRAME:], replicas, directories
        )
        lengths = head[:length_width].ljust(_VARINT_WIDTH, b"\0") + value_length.ljust(_VARINT_WIDTH, b"\0")
        bits = b"\x80" * (delta_width - 1) + bytes(1 + delta_more)
        self.lengths: Final = [bytes((byte,)) for byte in (*lengths, self.in_sync + 1, *bits)]
        """The expected bytes at the length positions that `RowLayout` checks."""
        body = len(head) + delta_width + len(middle)
        self.topic: Final = body + _INT
        region = self.topic + _UUID
        isr = region + 1 + _INT * replicas
        self.marks: Final = (
            (body - 2, int(RecordType.PARTITION)),
            (region, replicas + 1),
            (isr, self.in_sync + 1),
        )
        """The (offset, byte) pairs that distinguish this shape from other records of the same length."""
        filled = (
            (length_width, _VARINT_WIDTH - length_width),
            (len(head) + delta_width, delta_more),
            (body - _FRAME, _VARINT_WIDTH - len(value_length)),
            (isr + 1 + _INT * self.in_sync, _INT * (replicas - self.in_sync)),
        )
        self.stride: Final = self.form.stride - sum(zeros for _, zeros in filled)
        self.is_row: Final = self.stride == self.form.stride
        ends = [*filter(itemgetter(1), filled), (self.stride, 0)]
        parts = [(end - start, zeros) for (start, _), (end, zeros) in pairwise([(0, 0), *ends])]
        self._narrow: Final = "".join(f"{size}s" for size, _ in parts)
        self._wide: Final = "".join(f"{size}s{zeros}x" for size, zeros in parts)

    def pad_rows(self, data: memoryview, start: int, rows: int) -> bytes:
        """Return `rows` records from position `start`, padded with zeros into fixed-width rows."""
        if rows > _ROWS_PER_CALL:
            after = start + _ROWS_PER_CALL * self.stride
            return self.pad_rows(data, start, _ROWS_PER_CALL) + self.pad_rows(
                data, after, rows - _ROWS_PER_CALL
            )
        narrow, wide = _padding_structs(self._narrow, self._wide, rows)
        return wide.pack(*narrow.unpack_from(data, start))


@lru_cache(maxsize=1024)
def _padding_structs(narrow: str, wide: str, rows: int) -> tuple[struct.Struct, struct.Struct]:
    """Return cached structs that unpack `rows` records and repack them with padding."""
    return struct.Struct(narrow * rows), struct.Struct(wide * rows)


type ShapedRows = tuple[RecordShape, int]
"""A record shape and the number of consecutive records that have it."""
type _Counts = tuple[int, int, int]
"""The numbers of replicas, in-sync replicas and directories. The last is -1 if the record version has no directories.
"""
_form: Final = lru_cache(maxsize=256)(RowLayout)
_shape: Final = lru_cache(maxsize=1024)(RecordShape)


def partition_record_shape(data: bytes, frame: RecordParts) -> RecordShape | None:
    """Return the shape of a Partition record, or None if it is unusual and must be decoded individually."""
    region = frame.body + _INT + _UUID
    try:
        replicas = data[region] - 1
        in_sync = data[region + 1 + _INT * replicas] - 1
        tail = region + 2 + _INT * (replicas + in_sync) + 2 + _LEADER_FIELDS_BYTES
        directories = data[tail] - 1 if data[frame.body - 1] >= _WITH_DIRECTORIES else -1
    except IndexError:
        return None
    head = data[frame.start : frame.delta]
    middle = data[frame.after_delta : frame.body]
    is_usual = frame.length <= _VARINT_WIDTH and len(middle) <= 1 + _VARINT_WIDTH + _FRAME and middle[0] == 1
    if not (is_usual and 0 <= in_sync <= replicas <= _MAX_ARRAY_LENGTH and directories <= _MAX_ARRAY_LENGTH):
        return None
    shape = _shape(
        head, frame.length, frame.after_delta - frame.delta, middle, (replicas, in_sync, directories)
    )
    return shape if shape.stride == frame.end - frame.start else None


class TopicRecordDecoder:
    """A fast decoder for the Topic records of a batch, which reuses field positions among records of equal length."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._layouts: dict[bytes, tuple[int, int, bytes, int]] = {}
        """By a record's first bytes: the end of the offset delta, the start of the name, the bytes between
        them, and the end.
        """

    def try_decode(self, position: int) -> tuple[TopicCreated, int] | None:
        """Return the topic at a position and the position of the next record, or None if no learned layout matches."""
        data = self._data
        layout = self._layouts.get(data[position : position + _VARINT_WIDTH])
        if layout is None:
            return None
        middle, name, between, end = layout
        after = position + end
        if data[position + middle : position + name] != between or data[after - 2 : after] != b"\0\0":
            return None
        name_end = after - 2 - _UUID
        try:
            return TopicCreated(data[position + name : name_end].decode(), data[name_end : after - 2]), after
        except UnicodeDecodeError:
            return None

    def learn(self, frame: RecordParts, topic: TopicCreated) -> None:
        """Remember the layout of a decoded Topic record, for later records of the same length."""
        start = frame.start
        name = frame.end - 2 - _UUID - len(topic.name.encode())
        between = self._data[frame.after_delta : name]
        self._layouts[self._data[start : start + _VARINT_WIDTH]] = (
            frame.after_delta - start, name - start, between, frame.end - start,
        )  # fmt: skip
