"""Incrementally decodes a ListOffsets response into columns. Source: ListOffsetsResponse.json of Kafka 4.4."""

import struct
from array import array
from collections.abc import Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, skip_tagged_fields, uvarint
from ktui.adapters.client.requests.offsets.wire import offsets_format
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.frozen import frozen

_FEW_ROWS: Final = 16
"""Reading the clock costs as much as reading a small topic, so it is done only once for this many of them."""
_INT16: Final = struct.Struct(">h")
_INT32: Final = struct.Struct(">i")


@frozen(eq=False)
class OffsetRows:
    """The columns of a ListOffsets response other than the offsets. The object is reused while they stay the same."""

    topics: tuple[tuple[str, int, int], ...]
    """Each topic's name, first row and exclusive end row. Brokers return topics and partitions in any order."""
    indexes: array[int]
    epochs: array[int]
    """The leader epochs, which are -1 before version 4 and in rows with an error."""
    errors: array[int]
    """The error codes, where 0 means no error."""


class EndOffsets(NamedTuple):
    """One decoded ListOffsets response, with a row for each partition."""

    rows: OffsetRows
    offsets: Sequence[int]
    """The offset of the next record in each row. It is meaningless in a row with an error."""
    throttle_ms: int


class DecodedOffsets(NamedTuple):
    """A decoded ListOffsets response, with the byte positions of its entries."""

    answer: EndOffsets
    starts: array[int]
    """Byte position of the first entry of each topic."""
    has_tags: bool
    """Whether any entry has tagged fields, so that the entries differ in width."""


def decode(version: int, data: bytes) -> Steps[DecodedOffsets]:
    """Incrementally decode any ListOffsets response. Raises ProtocolError."""
    return (yield from _read_table(version, data)).result()


def decode_with_timestamps(version: int, data: bytes) -> Steps[tuple[EndOffsets, Sequence[int]]]:
    """Incrementally decode a response and the timestamp of each row. Raises ProtocolError."""
    table = yield from _read_table(version, data)
    return table.result().answer, table.timestamps()


def _read_table(version: int, data: bytes) -> Steps[_TableBuilder]:
    table = _TableBuilder(version, data)
    is_plain = yield from table.read_plain()
    if not is_plain:
        table = _TableBuilder(version, data)
        with decoding("ListOffsets"):
            yield from table.read_tagged()
    yield
    return table


class _TableBuilder:
    """A parser that collects the values of all ListOffsets entries and the topics that they belong to."""

    def __init__(self, version: int, data: bytes) -> None:
        self._form = offsets_format(version)
        self._data = data
        self._topics: list[tuple[str, int, int]] = []
        self._starts = array("q")
        self._values: list[int] = []
        self._has_tags = False
        self._throttle_ms = 0

    def read_plain(self) -> Steps[bool]:
        """Try the fast path, which assumes no tagged fields, and return whether it succeeded.

        No known response has tagged fields.
        """
        try:
            at = yield from self._read_plain_topics()
        except IndexError, ValueError, struct.error:
            return False
        if self._form.is_flexible:
            return self._data[at:] == b"\0" and not any(self._column(len(self._form.fields) - 1))
        return at == len(self._data)

    def _read_plain_topics(self) -> Steps[int]:
        """Incrementally unpack all topics as fixed-width entries, and return the position after them."""
        data = self._data
        form = self._form
        pace = StepTimer()
        wire = WireReader(data, is_flexible=form.is_flexible)
        self._throttle_ms = wire.int32() if form.has_throttle else 0
        topics = wire.array_length(item_bytes=3)
        at = wire.position
        row = 0
        head = _read_flexible_head if form.is_flexible else _read_legacy_head
        version = form.version
        width = form.width
        is_flexible = form.is_flexible
        for number in range(topics):
            name, count, at = head(data, at)
            self._starts.append(at)
            self._topics.append((name, row, row + count))
            row += count
            if count * width > len(data) - at:
                raise ValueError("an array is truncated")
            self._values += _rows_struct(version, count).unpack_from(data, at)
            at += count * width
            if is_flexible:
                if data[at]:
                    raise ValueError("a topic has tagged fields")
                at += 1
            if (count > _FEW_ROWS or not number % _FEW_ROWS) and pace.is_over():
                yield
                pace.restart()
        return at

    def read_tagged(self) -> Steps[None]:
        """Incrementally read the response entry by entry, skipping tagged fields."""
        wire = WireReader(self._data, is_flexible=self._form.is_flexible)
        pace = StepTimer()
        entry_format = _rows_struct(self._form.version, 1)
        row = 0
        self._throttle_ms = wire.int32() if self._form.has_throttle else 0
        for _ in range(wire.array_length(item_bytes=3)):
            name = wire.string()
            count = wire.array_length(item_bytes=self._form.width)
            self._starts.append(wire.position)
            self._topics.append((name, row, row + count))
            row += count
            for _ in range(count):
                self._values += entry_format.unpack(wire.take(entry_format.size))
                if self._form.is_flexible:
                    wire.position = skip_tagged_fields(wire.data, wire.position - 1)
            wire.tags()
            if pace.is_over():
                yield
                pace.restart()
        wire.tags()
        wire.end_response()
        self._has_tags = True

    def _column(self, number: int) -> list[int]:
        """Return the values of one field across all entries."""
        return self._values[number :: len(self._form.fields)]

    def timestamps(self) -> list[int]:
        return self._column(2)

    def result(self) -> DecodedOffsets:
        """Return the collected values as a decoded response."""
        indexes = array("i", self._column(0))
        errors = array("h", self._column(1))
        epochs = array("i", self._column(4) if self._form.has_epoch else [-1] * len(indexes))
        rows = OffsetRows(tuple(self._topics), indexes, epochs, errors)
        response = EndOffsets(rows, array("q", self._column(3)), self._throttle_ms)
        return DecodedOffsets(response, self._starts, self._has_tags)


def _read_flexible_head(data: bytes, at: int) -> tuple[str, int, int]:
    """Return a topic's name, entry count and first entry position, in a flexible version."""
    size, at = uvarint(data, at) if data[at] & 0x80 else (data[at], at + 1)
    end = at + size - 1
    if not size:
        raise ValueError("a required string is null")
    name = data[at:end].decode()
    count, at = uvarint(data, end) if data[end] & 0x80 else (data[end], end + 1)
    return name, max(0, count - 1), at


def _read_legacy_head(data: bytes, at: int) -> tuple[str, int, int]:
    """Return a topic's name, entry count and first entry position, in a non-flexible version."""
    (size,) = _INT16.unpack_from(data, at)
    if size < 0:
        raise ValueError("a required string is null")
    end = at + 2 + size
    (count,) = _INT32.unpack_from(data, end)
    return data[at + 2 : end].decode(), max(0, count), end + 4


@lru_cache(maxsize=256)
def _rows_struct(version: int, count: int) -> struct.Struct:
    """Return a struct that unpacks `count` consecutive partition entries."""
    return struct.Struct(">" + offsets_format(version).fields * count)
