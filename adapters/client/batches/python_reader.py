"""A pure Python reader for magic 2 records. It handles what the compiled reader cannot, and is used to test it.

Source: DefaultRecord.java.
"""

import struct
from collections.abc import Iterator
from typing import NamedTuple

from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch
from ktui.adapters.common.errors import ProtocolError

_VARLONG_BYTES = 10


class PlainRecord(NamedTuple):
    """A record decoded in pure Python. It satisfies the `RawRecord` protocol."""

    offset: int
    timestamp: int
    timestamp_type: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


def read_plain_records(data: bytes, batch: RecordBatch) -> Iterator[PlainRecord]:
    """Yield the records of an uncompressed batch. `data` includes the batch header.

    Raises ProtocolError, also during iteration.
    """
    try:
        yield from _read_records(data, batch)
    except (IndexError, ValueError, struct.error) as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} cannot be read: {error}") from error


def _read_records(data: bytes, batch: RecordBatch) -> Iterator[PlainRecord]:
    """Yield the records of an uncompressed batch, letting low-level parsing errors propagate."""
    (first_timestamp,) = struct.unpack_from(">q", data, 27)
    position = HEADER_BYTES
    for _ in range(batch.records):
        length, position = _read_varlong(data, position)
        end = position + length
        position += 1
        timestamp_delta, position = _read_varlong(data, position)
        offset_delta, position = _read_varlong(data, position)
        key, position = _read_bytes(data, position)
        value, position = _read_bytes(data, position)
        headers, position = _read_headers(data, position)
        if position != end:
            raise ValueError("a record's length does not match its contents")
        timestamp = batch.max_timestamp if batch.has_log_append_time else first_timestamp + timestamp_delta
        timestamp_type = int(batch.has_log_append_time)
        yield PlainRecord(batch.base_offset + offset_delta, timestamp, timestamp_type, key, value, headers)
    if position != len(data):
        raise ValueError(f"{len(data) - position} bytes are left over")


def _read_headers(data: bytes, position: int) -> tuple[list[tuple[str, bytes | None]], int]:
    """Read a record's headers, and return them with the position after them."""
    count, position = _read_varlong(data, position)
    if count < 0:
        raise ValueError("the header count is negative")
    headers: list[tuple[str, bytes | None]] = []
    for _ in range(count):
        name, position = _read_bytes(data, position)
        if name is None:
            raise ValueError("a header has no name")
        value, position = _read_bytes(data, position)
        headers.append((name.decode("utf-8", "surrogateescape"), value))
    return headers, position


def _read_bytes(data: bytes, position: int) -> tuple[bytes | None, int]:
    """Read nullable bytes with a varint length, and return them with the position after them."""
    length, position = _read_varlong(data, position)
    if length < 0:
        return None, position
    end = position + length
    if end > len(data):
        raise ValueError("a field is truncated")
    return data[position:end], end


def _read_varlong(data: bytes, position: int) -> tuple[int, int]:
    """Read a zigzag varint of up to 64 bits, and return it with the position after it."""
    value = shift = 0
    for _ in range(_VARLONG_BYTES):
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), position
        shift += 7
    raise ValueError("a varint is too long")
