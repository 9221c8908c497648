"""Builds record batches in message format 2. Sources: DefaultRecordBatch.java, DefaultRecord.java.

aiokafka's builder is not used: it rejects header names that are not UTF-8, and it cannot compress a batch afterwards.
"""

import struct
import sys
import time
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import count, repeat
from operator import sub
from typing import Final, NamedTuple, cast

from crc32c import crc32c

from ktui.adapters.client.protocol.compression import GZIP, ZSTD, compress
from ktui.adapters.client.protocol.primitive_types import uvarint_bytes

BATCH_HEADER_BYTES: Final = 61
_MAGIC: Final = 2
_TRANSACTIONAL: Final = 0x10
_NO_LEADER_EPOCH: Final = -1
_NULL: Final = b"\x01"
"""The length -1 as a varint."""
_NO_ATTRIBUTES: Final = b"\0"
_NO_HEADERS: Final = b"\0"
_CACHED_VARINTS: Final = 1 << 15
type Headers = tuple[tuple[str, bytes | None], ...]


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
        self._capacity = sys.maxsize if capacity is None else capacity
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
        return bool(self.extend([key], [value], [tuple(headers)], [timestamp_ms]))

    def extend(
        self,
        keys: Sequence[bytes | None],
        values: Sequence[bytes | None],
        headers: Sequence[Headers],
        timestamps_ms: Sequence[int | None],
    ) -> int:
        """Add the records in these columns until the batch is full, and return how many were added."""
        now_ms = time.time_ns() // 1_000_000
        timestamps = [now_ms if timestamp is None else timestamp for timestamp in timestamps_ms]
        if not self.count:
            self._first_timestamp = timestamps[0]
        fields = zip(
            repeat(_NO_ATTRIBUTES),
            _varints(map(sub, timestamps, repeat(self._first_timestamp))),
            _varints(count(self.count)),
            *_lengths_and_data(keys),
            *_lengths_and_data(values),
            map(encode_headers, headers) if any(headers) else repeat(_NO_HEADERS),
        )
        varints = _VARINTS
        free = self._capacity - self.size
        parts: list[bytes] = []
        for body in map(b"".join, fields):
            length = varints[len(body)]
            free -= len(length) + len(body)
            if free < 0 and (parts or self.count):
                break
            parts += length, body
        added = len(parts) // 2
        self._records += b"".join(parts)
        self._max_timestamp = max([self._max_timestamp, *timestamps[:added]])
        self.size = BATCH_HEADER_BYTES + len(self._records)
        self.count += added
        return added

    def compress(self, limit: int | None = None) -> None:
        """Compress the batch with gzip, which every consumer can read, or with zstd if only that fits the limit.

        The batch stays uncompressed if that is smaller. This can take seconds, so call it in a thread.
        """
        assert not self.is_compressed
        codec = GZIP
        records = compress(GZIP, self._records)
        if limit is not None and BATCH_HEADER_BYTES + len(records) > limit:
            smaller = compress(ZSTD, self._records)
            if BATCH_HEADER_BYTES + len(smaller) <= limit:
                codec = ZSTD
                records = smaller
        if len(records) < len(self._records):
            self.codec = codec
            self._records = bytearray(records)
            self.is_compressed = True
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


def _varints(numbers: Iterable[int]) -> Iterable[bytes]:
    return map(_VARINTS.__getitem__, numbers)


def _lengths_and_data(column: Sequence[bytes | None]) -> tuple[Iterable[bytes], Iterable[bytes]]:
    """Return the encoded lengths of nullable bytes, and the bytes with nothing for a null."""
    if all(column):
        return _varints(map(len, cast("Sequence[bytes]", column))), cast("Sequence[bytes]", column)
    if not any(column) and column.count(None) == len(column):
        return repeat(_NULL, len(column)), repeat(b"")
    return [_NULL if data is None else _VARINTS[len(data)] for data in column], [
        data or b"" for data in column
    ]


@lru_cache(maxsize=1)
def encode_headers(headers: Headers) -> bytes:
    """Encode a record's headers. The last result is kept, because `--header` gives all records the same ones."""
    parts = [_VARINTS[len(headers)]]
    for text, value in headers:
        name = text.encode("utf-8", "surrogateescape")
        parts += (_VARINTS[len(name)], name, _NULL if value is None else _VARINTS[len(value)], value or b"")
    return b"".join(parts)
