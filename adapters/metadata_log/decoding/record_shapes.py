"""Where the parts of a Partition record lie, and how records of several lengths become equal rows."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from functools import lru_cache
from io import BytesIO
from itertools import pairwise
from operator import itemgetter
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.client.requests.metadata.tables import big_endian_column
from ktui.adapters.cluster.replica_sets import NOT_TOLD, numbers_in
from ktui.adapters.metadata_log.decoding.partition_records import set_number
from ktui.adapters.metadata_log.decoding.records import RecordType, TopicCreated

_INT: Final = 4
_UUID: Final = 16
_NUMBERS: Final = 12
"""Bytes of leader, leader epoch and partition epoch."""
_MOST: Final = 0x7E
"""Entries of an array whose count takes one byte."""
_WIDE: Final = 2
"""Bytes that a row has for a length, and at least for the offset; records with shorter ones are filled up."""
_FRAME: Final = 3
"""Bytes of frame version, type and version."""
_HIGH_BIT: Final = bytes(byte & 0x80 for byte in range(256))
_REMEMBERED: Final = 65_536
_TOGETHER: Final = 64
"""Rows that are taken apart by one call."""
_WITH_DIRECTORIES: Final = 1
_NUMBER: Final = struct.Struct("=i")
_NOT_TOLD: Final = struct.pack("=i", NOT_TOLD)


class RecordParts(NamedTuple):
    """Where the parts of a record lie."""

    start: int
    length: int
    """Bytes of the varint with which it starts."""
    delta: int
    """The varint of its offset."""
    after_delta: int
    body: int
    """Behind the frame version, the type and the version, a byte each."""
    end: int


class RowForm:
    """Rows of Partition records with this many replicas and directories, and no tagged field."""

    def __init__(
        self, attributes: bytes, delta_width: int, frame: bytes, replicas: int, directories: int
    ) -> None:
        delta = _WIDE + len(attributes)
        middle = delta + delta_width
        self._index: Final = middle + 1 + _WIDE + _FRAME
        self._topic: Final = self._index + _INT
        region = self._topic + _UUID
        isr = region + 1 + _INT * replicas
        self._numbers: Final = isr + 1 + _INT * replicas + 2
        tail = self._numbers + _NUMBERS
        fixed = [*enumerate(attributes, _WIDE), (middle, 1), *enumerate(frame, middle + 1 + _WIDE)]
        fixed += [(region, replicas + 1), (self._numbers - 2, 1), (self._numbers - 1, 1)]
        if directories >= 0:
            fixed.append((tail, directories + 1))
            tail += 1 + _UUID * directories
        fixed += [(tail, 0), (tail + 1, 0)]
        self.stride: Final = tail + 2
        self._fixed: Final = [(place, bytes((byte,))) for place, byte in fixed]
        self._lengths: Final = 0, 1, middle + 1, middle + 2, isr
        self._deltas: Final = range(delta, middle)
        self._arrays: Final = region, isr
        self._replicas: Final = replicas

    def columns(self, block: bytes, runs: Sequence[ShapedRows], topics: bytes) -> tuple[bytes, ...] | None:
        """The indexes, and the columns of a table; None: a row has other bytes than it should have.

        `topics`: the ids of the topics, row by row.
        """
        stride, rows = self.stride, len(block) // self.stride
        if not (
            all(block[place::stride] == byte * rows for place, byte in self._fixed)
            and all(block[self._topic + byte :: stride] == topics[byte::_UUID] for byte in range(_UUID))
            and self._are_as_long(block, runs, rows)
        ):
            return None
        index, leader, epoch, version = (
            big_endian_column(block, place, stride)
            for place in (self._index, *range(self._numbers, self._numbers + _NUMBERS, _INT))
        )
        replicas, isr = self._sets(block, self._arrays[0], self._replicas), self._in_sync(block, runs)
        return index, leader, epoch, replicas, isr, _NOT_TOLD * rows, version

    def _are_as_long(self, block: bytes, runs: Sequence[ShapedRows], rows: int) -> bool:
        """Whether the lengths in each row are those of its shape."""
        shapes = {shape for shape, _ in runs}
        columns = [block[place :: self.stride] for place in self._lengths]
        columns += [block[place :: self.stride].translate(_HIGH_BIT) for place in self._deltas]
        for number, column in enumerate(columns):
            if len({shape.lengths[number] for shape in shapes}) == 1:
                expected = runs[0][0].lengths[number] * rows
            else:
                expected = b"".join([shape.lengths[number] * count for shape, count in runs])
            if column != expected:
                return False
        return True

    def _in_sync(self, block: bytes, runs: Sequence[ShapedRows]) -> bytes:
        """The numbers of the in-sync sets: those of one size are made together."""
        sizes = {shape.in_sync for shape, _ in runs}
        if len(sizes) == 1:
            return self._sets(block, self._arrays[1], *sizes)
        alike: dict[int, list[bytes]] = {size: [] for size in sizes}
        first = 0
        for shape, rows in runs:
            after = first + rows * self.stride
            alike[shape.in_sync].append(block[first:after])
            first = after
        numbers = {
            size: BytesIO(self._sets(b"".join(some), self._arrays[1], size)) for size, some in alike.items()
        }
        return b"".join([numbers[shape.in_sync].read(_INT * rows) for shape, rows in runs])

    def _sets(self, block: bytes, place: int, size: int) -> bytes:
        """The numbers of the sets in an array of this many brokers."""
        numbers = numbers_in(block, place + 1, self.stride, size)
        if numbers is None:
            arrays = struct.Struct(f"{_INT * size}s{self.stride - _INT * size}x").iter_unpack(
                block[place + 1 :] + bytes(place + 1)
            )
            numbers = b"".join([_sets[array] for (array,) in arrays])
        return numbers


class _Sets(dict[bytes, bytes]):
    """An array of int32 to the number of its set as native int32."""

    def __missing__(self, array: bytes) -> bytes:
        if len(self) >= _REMEMBERED:
            self.clear()
        number = self[array] = _NUMBER.pack(set_number(array))
        return number


_sets: Final = _Sets()


class RecordShape:
    """Partition records of one length, and how they become rows."""

    def __init__(
        self, head: bytes, length_width: int, delta_width: int, middle: bytes, counts: _Counts
    ) -> None:
        replicas, self.in_sync, directories = counts
        value_length, delta_more = middle[1:-_FRAME], max(0, _WIDE - delta_width)
        attributes = head[length_width:]
        self.form: Final = _form(
            attributes, delta_width + delta_more, middle[-_FRAME:], replicas, directories
        )
        lengths = head[:length_width].ljust(_WIDE, b"\0") + value_length.ljust(_WIDE, b"\0")
        bits = b"\x80" * (delta_width - 1) + bytes(1 + delta_more)
        self.lengths: Final = [bytes((byte,)) for byte in (*lengths, self.in_sync + 1, *bits)]
        """What a row has at the places that `RowForm` asks for."""
        body = len(head) + delta_width + len(middle)
        self.topic: Final = body + _INT
        region = self.topic + _UUID
        isr = region + 1 + _INT * replicas
        self.marks: Final = (
            (body - 2, int(RecordType.PARTITION)),
            (region, replicas + 1),
            (isr, self.in_sync + 1),
        )
        """Places and bytes by which a record of this shape is known among others of its length."""
        filled = (
            (length_width, _WIDE - length_width),
            (len(head) + delta_width, delta_more),
            (body - _FRAME, _WIDE - len(value_length)),
            (isr + 1 + _INT * self.in_sync, _INT * (replicas - self.in_sync)),
        )
        self.stride: Final = self.form.stride - sum(zeros for _, zeros in filled)
        self.is_row: Final = self.stride == self.form.stride
        ends = [*filter(itemgetter(1), filled), (self.stride, 0)]
        parts = [(end - start, zeros) for (start, _), (end, zeros) in pairwise([(0, 0), *ends])]
        self._narrow: Final = "".join(f"{size}s" for size, _ in parts)
        self._wide: Final = "".join(f"{size}s{zeros}x" for size, zeros in parts)

    def filled(self, data: memoryview, start: int, rows: int) -> bytes:
        """Records from a place on as rows."""
        if rows > _TOGETHER:
            after = start + _TOGETHER * self.stride
            return self.filled(data, start, _TOGETHER) + self.filled(data, after, rows - _TOGETHER)
        narrow, wide = _filling(self._narrow, self._wide, rows)
        return wide.pack(*narrow.unpack_from(data, start))


@lru_cache(maxsize=1024)
def _filling(narrow: str, wide: str, rows: int) -> tuple[struct.Struct, struct.Struct]:
    return struct.Struct(narrow * rows), struct.Struct(wide * rows)


ShapedRows: TypeAlias = tuple[RecordShape, int]
"""This many records of a shape."""
_Counts: TypeAlias = tuple[int, int, int]
"""Replicas, in-sync replicas, and directories; -1: its version has none."""
_form: Final = lru_cache(maxsize=256)(RowForm)
_shape: Final = lru_cache(maxsize=1024)(RecordShape)


def shape_of(data: bytes, frame: RecordParts) -> RecordShape | None:
    """The shape of the Partition record here; None: it has to be read by itself."""
    region = frame.body + _INT + _UUID
    try:
        replicas = data[region] - 1
        in_sync = data[region + 1 + _INT * replicas] - 1
        tail = region + 2 + _INT * (replicas + in_sync) + 2 + _NUMBERS
        directories = data[tail] - 1 if data[frame.body - 1] >= _WITH_DIRECTORIES else -1
    except IndexError:
        return None
    head, middle = data[frame.start : frame.delta], data[frame.after_delta : frame.body]
    is_usual = frame.length <= _WIDE and len(middle) <= 1 + _WIDE + _FRAME and middle[0] == 1
    if not (is_usual and 0 <= in_sync <= replicas <= _MOST and directories <= _MOST):
        return None
    shape = _shape(
        head, frame.length, frame.after_delta - frame.delta, middle, (replicas, in_sync, directories)
    )
    return shape if shape.stride == frame.end - frame.start else None


class TopicRecords:
    """Reads Topic records of a batch: in those that are equally long everything lies at the same places."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._places: dict[bytes, tuple[int, int, bytes, int]] = {}
        """By the bytes with which they begin: where the offset ends, the name begins, what is between, the end."""

    def known(self, position: int) -> tuple[TopicCreated, int] | None:
        """The topic, and where the next record starts; None: there was none like the one here."""
        data = self._data
        places = self._places.get(data[position : position + _WIDE])
        if places is None:
            return None
        middle, name, between, end = places
        after = position + end
        if data[position + middle : position + name] != between or data[after - 2 : after] != b"\0\0":
            return None
        name_end = after - 2 - _UUID
        try:
            return TopicCreated(data[position + name : name_end].decode(), data[name_end : after - 2]), after
        except UnicodeDecodeError:
            return None

    def learn(self, frame: RecordParts, topic: TopicCreated) -> None:
        """Others like this one may follow."""
        start, name = frame.start, frame.end - 2 - _UUID - len(topic.name.encode())
        between = self._data[frame.after_delta : name]
        self._places[self._data[start : start + _WIDE]] = (
            frame.after_delta - start, name - start, between, frame.end - start,
        )  # fmt: skip
