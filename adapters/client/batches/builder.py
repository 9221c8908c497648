"""Builds record batches in message format 2. Sources: DefaultRecordBatch.java, DefaultRecord.java.

aiokafka's builder is not used: it rejects header names that are not UTF-8, and it cannot compress a batch afterwards.
"""

from __future__ import annotations

import struct
import time
from collections.abc import Sequence
from typing import Final, NamedTuple

from crc32c import crc32c

from ktui.adapters.client.protocol.compression import GZIP, ZSTD, compress
from ktui.adapters.client.protocol.primitive_types import uvarint_bytes

BATCH_HEADER_BYTES: Final = 61
_MAGIC: Final = 2
_TRANSACTIONAL: Final = 0x10
_NO_LEADER_EPOCH: Final = -1
_NULL: Final = b"\x01"
"""The length -1 as a varint."""
_CACHED_VARINTS: Final = 1 << 14


class _Varints(dict[int, bytes]):
    """The zigzag varint of any integer. Small ones are cached, because each record needs five."""

    def __missing__(self, number: int) -> bytes:
        encoded = uvarint_bytes(number << 1 ^ number >> 63)
        if 0 <= number < _CACHED_VARINTS:
            self[number] = encoded
        return encoded


_VARINTS: Final = _Varints()


class ProducerId(NamedTuple):
    """The ID and epoch by which brokers detect duplicate batches and assign batches to a transaction."""

    id: int
    epoch: int


NO_PRODUCER_ID: Final = ProducerId(-1, -1)


class BatchBuilder:
    """A builder for one record batch. Append all records, compress the batch if necessary, then build it."""

    def __init__(self, capacity: int | None = None) -> None:
        """`capacity` is the uncompressed size at which the batch is full. An empty batch accepts any record."""
        self.count = 0
        self.size = BATCH_HEADER_BYTES
        """The size that brokers compare with max.message.bytes."""
        self.is_compressed = False
        self._capacity = capacity
        self.codec = 0
        self._records = bytearray()
        self._first_timestamp = self._max_timestamp = -1

    def append(
        self,
        key: bytes | None,
        value: bytes | None,
        headers: Sequence[tuple[str, bytes | None]] = (),
        timestamp_ms: int | None = None,
    ) -> bool:
        """Add a record, or return False if the batch is full. The default timestamp is the current time."""
        if timestamp_ms is None:
            timestamp_ms = time.time_ns() // 1_000_000
        count = self.count
        if not count:
            self._first_timestamp = timestamp_ms
        record = b"".join((
            b"\0",
            _VARINTS[timestamp_ms - self._first_timestamp],
            _VARINTS[count],
            _NULL if key is None else _VARINTS[len(key)],
            key or b"",
            _NULL if value is None else _VARINTS[len(value)],
            value or b"",
            _encode_headers(headers) if headers else b"\0",
        ))  # fmt: skip
        record = _VARINTS[len(record)] + record
        size = self.size + len(record)
        if count and self._capacity is not None and size > self._capacity:
            return False
        self._records += record
        self.size = size
        if timestamp_ms > self._max_timestamp:
            self._max_timestamp = timestamp_ms
        self.count = count + 1
        return True

    def compress(self, limit: int | None = None) -> None:
        """Compress the batch with gzip, which every consumer can read, or with zstd if only that fits the limit.

        The batch stays uncompressed if that is smaller. This can take seconds, so call it in a thread.
        """
        assert not self.is_compressed
        codec, records = GZIP, compress(GZIP, self._records)
        if limit is not None and BATCH_HEADER_BYTES + len(records) > limit:
            smaller = compress(ZSTD, self._records)
            if BATCH_HEADER_BYTES + len(smaller) <= limit:
                codec, records = ZSTD, smaller
        if len(records) < len(self._records):
            self.codec, self._records, self.is_compressed = codec, bytearray(records), True
            self.size = BATCH_HEADER_BYTES + len(records)

    def build(self, producer: ProducerId, sequence: int, *, is_transactional: bool) -> bytes:
        """Return the encoded batch. `sequence` is the number of records already written to the partition."""
        header = struct.pack(
            ">hiqqqhii",
            self.codec | (_TRANSACTIONAL if is_transactional else 0),
            self.count - 1,
            self._first_timestamp,
            self._max_timestamp,
            *producer,
            sequence,
            self.count,
        )
        checksum = crc32c(self._records, crc32c(header))
        counted = struct.pack(">ibI", _NO_LEADER_EPOCH, _MAGIC, checksum) + header
        return struct.pack(">qi", 0, len(counted) + len(self._records)) + counted + self._records


def _encode_headers(headers: Sequence[tuple[str, bytes | None]]) -> bytes:
    parts = [_VARINTS[len(headers)]]
    for name, value in headers:
        parts += (_length_prefixed(name.encode("utf-8", "surrogateescape")), _length_prefixed(value))
    return b"".join(parts)


def _length_prefixed(data: bytes | None) -> bytes:
    """Prefix the bytes with their length as a zigzag varint, or encode None as null."""
    return _NULL if data is None else _VARINTS[len(data)] + data
