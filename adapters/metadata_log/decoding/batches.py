"""Locate, verify and decompress the record batches (magic 2) of the metadata log. Records are left as bytes.

The layout is: base offset i64, length i32, leader epoch i32, magic i8, crc32c u32, attributes i16, last offset
delta i32, base and max timestamp i64, producer id i64, epoch i16, sequence i32, record count i32, records. See
`DefaultRecordBatch` in kafka-clients. Kafka writes this log uncompressed, but compressed batches are read too.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Final

from crc32c import crc32c

from ktui.adapters.client.protocol.compression import decompress
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen

_HEADER: Final = struct.Struct(">qiibIhiqqqhii")
_LENGTH: Final = struct.Struct(">qi")
BATCH_PREFIX_BYTES: Final = _LENGTH.size
"""The size of a batch's offset and length fields, which the length excludes."""
_CRC_START: Final = 21
"""The checksum covers everything from the attributes on."""
MAX_BATCH_BYTES: Final = 64 << 20
"""The largest accepted batch. Kafka's controllers write none above 8 MiB."""
_MAGIC: Final = 2
_CODEC: Final = 0x07
_CONTROL: Final = 0x20
_MIN_RECORD_BYTES: Final = 7
"""The size of a record without a key and value."""


class CorruptLogBatchError(ValueError):
    """Raised for bytes that are not a valid batch.

    `position` is where the batch starts, and `next_position` is where the next batch may start.
    """

    def __init__(self, position: int, reason: str, next_position: int | None = None) -> None:
        super().__init__(reason)
        self.position = position
        self.next_position = next_position
        """The position of the next batch, or None if this batch's length is unreliable too."""


@frozen
class LogBatch:
    """A record batch of the metadata log, with a verified checksum."""

    base_offset: int
    last_offset: int
    epoch: int
    """The leader epoch in which the batch was appended, or the snapshot's epoch."""
    timestamp_ms: int
    """The time at which the leader appended the batch, or at which the snapshot was taken."""
    is_control: bool
    count: int
    records: bytes
    """The decompressed records."""


def batch_size(start: bytes) -> int:
    """Return the total size of the batch that begins with these bytes, or the prefix size if they are too few."""
    return (
        BATCH_PREFIX_BYTES + max(0, _LENGTH.unpack_from(start)[1])
        if len(start) >= BATCH_PREFIX_BYTES
        else BATCH_PREFIX_BYTES
    )


def read_batch_at(data: bytes | memoryview, position: int) -> tuple[LogBatch | None, int]:
    """Return the batch at a position and the position after it, or None and the same position if it is incomplete.

    Raises `CorruptLogBatchError` if the batch is invalid, has a wrong checksum or cannot be decompressed.
    """
    remaining = len(data) - position
    if remaining < BATCH_PREFIX_BYTES:
        return None, position
    base, length = _LENGTH.unpack_from(data, position)
    if base < 0 or not _HEADER.size - BATCH_PREFIX_BYTES <= length <= MAX_BATCH_BYTES:
        raise CorruptLogBatchError(position, f"invalid batch (offset {base}, length {length})")
    if remaining < BATCH_PREFIX_BYTES + length:
        return None, position
    end = position + BATCH_PREFIX_BYTES + length
    return _parse_batch(data, position, end), end


def iter_log_batches(data: bytes | memoryview, position: int = 0) -> Iterator[LogBatch]:
    """Yield all complete batches from a position, ignoring an incomplete last batch. Raises
    `CorruptLogBatchError` for a corrupt batch.
    """
    while True:
        batch, position = read_batch_at(data, position)
        if batch is None:
            return
        yield batch


def _parse_batch(data: bytes | memoryview, position: int, end: int) -> LogBatch:
    """Verify and decompress the batch between two positions. Raises `CorruptLogBatchError` if it is corrupt."""
    head = _HEADER.unpack_from(data, position)
    base, _, epoch, magic, checksum, attributes, last_delta, _, newest, _, _, _, count = head
    if magic != _MAGIC:
        raise CorruptLogBatchError(position, f"batch {base}: unknown format {magic}", end)
    if crc32c(memoryview(data)[position + _CRC_START : end]) != checksum:
        raise CorruptLogBatchError(position, f"batch {base}: checksum mismatch", end)
    codec, packed = attributes & _CODEC, memoryview(data)[position + _HEADER.size : end]
    try:
        records = decompress(codec, packed) if codec else bytes(packed)
    except AdapterError as error:
        raise CorruptLogBatchError(position, f"batch {base}: {error}", end) from error
    if last_delta < 0 or count < 0 or count * _MIN_RECORD_BYTES > len(records):
        raise CorruptLogBatchError(position, f"batch {base}: invalid record count", end)
    return LogBatch(base, base + last_delta, epoch, newest, bool(attributes & _CONTROL), count, records)
