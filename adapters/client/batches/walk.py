"""Walking over the batches of a record set by their headers, without looking at a record.

Sources: DefaultRecordBatch.java (magic 2), LegacyRecord.java (magic 0 and 1).
"""

from __future__ import annotations

import struct
from typing import Final, NamedTuple

from ktui.adapters.common.errors import ProtocolError

_HEADER: Final = struct.Struct(">qiibIhiqqqhii")
"""Offset, length, leader epoch, magic, CRC, attributes, last offset delta, first and highest timestamp, producer id
and epoch, sequence, number of records."""
HEADER_BYTES: Final = _HEADER.size
_LOG_OVERHEAD: Final = 12
"""Offset and length; the length counts what follows it."""
_MAGIC_AT: Final = 16
_ATTRIBUTES_AT: Final = 17
_LEAST_LEGACY: Final = 26
_CODEC_MASK: Final = 0x07
_LOG_APPEND_TIME: Final = 0x08
_TRANSACTIONAL: Final = 0x10
_CONTROL: Final = 0x20
NOT_PLAIN: Final = _CODEC_MASK | _TRANSACTIONAL | _CONTROL
"""Attributes of batches whose records are not simply there as bytes."""
LEGACY: Final = -1
"""The number of records of a batch of the old formats, which do not tell it."""


class RecordBatch(NamedTuple):
    """One batch, or one message (which may hold others, compressed) of the formats before magic 2."""

    start: int
    """Where it lies in the response…"""
    end: int
    base_offset: int
    last_offset: int
    records: int
    """Records in it, LEGACY for the old formats."""
    magic: int
    attributes: int
    epoch: int
    """The leader epoch in which it was written; -1 for the old formats."""
    max_timestamp: int
    """The highest of its records; -1: not told."""
    producer_id: int
    crc: int

    @property
    def codec(self) -> int:
        """0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."""
        return self.attributes & _CODEC_MASK

    @property
    def is_control(self) -> bool:
        """It holds the end of a transaction and no record of a producer."""
        return self.magic > 1 and self.attributes & _CONTROL != 0

    @property
    def is_transactional(self) -> bool:
        return self.magic > 1 and self.attributes & _TRANSACTIONAL != 0

    @property
    def has_log_append_time(self) -> bool:
        return self.attributes & _LOG_APPEND_TIME != 0

    @property
    def has_no_time(self) -> bool:
        """The format has none, or the producer wrote none."""
        return self.magic == 0 or (self.magic > 1 and self.max_timestamp < 0)


_new: Final = tuple.__new__
"""Of many thousand batches a second each takes half as long as by its own constructor."""


def walk(data: bytes, start: int, end: int) -> list[RecordBatch]:
    """The batches that are whole; a last one that is cut off is normal, and left out. ProtocolError."""
    found: list[RecordBatch] = []
    position = start
    while end - position > _MAGIC_AT:
        if data[position + _MAGIC_AT] < 2 or end - position < HEADER_BYTES:
            length = int.from_bytes(data[position + 8 : position + _LOG_OVERHEAD], "big", signed=True)
            after = _end_of(position, length, is_legacy=data[position + _MAGIC_AT] < 2)
            if after > end:
                break
            found.append(_legacy(data, position, after))
        else:
            base, length, epoch, magic, crc, attributes, delta, _, max_timestamp, producer, _, _, count = (
                _HEADER.unpack_from(data, position)
            )
            after = _end_of(position, length, is_legacy=False)
            if after > end:
                break
            if count < 0 or delta < 0:
                raise ProtocolError(f"Fetch: the batch at offset {base} claims to have {count} records")
            found.append(
                _new(RecordBatch, (position, after, base, base + delta, count, magic, attributes, epoch,
                      max_timestamp, producer, crc))
            )  # fmt: skip
        position = after
    return found


def _end_of(start: int, length: int, *, is_legacy: bool) -> int:
    """Of a batch, or a message, that claims to have this length."""
    if length < (_LEAST_LEGACY if is_legacy else HEADER_BYTES) - _LOG_OVERHEAD:
        raise ProtocolError(f"Fetch: a {'message' if is_legacy else 'batch'} claims to have {length} bytes")
    return start + _LOG_OVERHEAD + length


def _legacy(data: bytes, start: int, end: int) -> RecordBatch:
    """The offset of a message that holds others is that of its last one (in both formats, on a broker's disk)."""
    (offset,) = struct.unpack_from(">q", data, start)
    magic, attributes = data[start + _MAGIC_AT], data[start + _ATTRIBUTES_AT]
    return RecordBatch(start, end, offset, offset, LEGACY, magic, attributes, -1, -1, -1, 0)
