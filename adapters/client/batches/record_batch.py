"""Splits a record set into batches by parsing their headers, without decoding any record.

Sources: DefaultRecordBatch.java (magic 2), LegacyRecord.java (magic 0 and 1).
"""

import struct
from typing import Final, NamedTuple

from ktui.adapters.common.errors import ProtocolError

_HEADER: Final = struct.Struct(">qiibIhiqqqhii")
"""The batch header: offset, length, leader epoch, magic, CRC, attributes, last offset delta, first and maximum
timestamp, producer ID and epoch, sequence, and record count.
"""
HEADER_BYTES: Final = _HEADER.size
_LOG_OVERHEAD: Final = 12
"""The size of the offset and length fields. The length counts the bytes that follow it."""
_MAGIC_AT: Final = 16
_ATTRIBUTES_AT: Final = 17
_MIN_LEGACY_BYTES: Final = 26
_CODEC_MASK: Final = 0x07
_LOG_APPEND_TIME: Final = 0x08
_TRANSACTIONAL: Final = 0x10
_CONTROL: Final = 0x20
TIME_OR_CONTROL: Final = _LOG_APPEND_TIME | _CONTROL
"""The attributes that change what the records of a batch mean."""
NOT_PLAIN: Final = _CODEC_MASK | _TRANSACTIONAL | _CONTROL
"""The attribute bits that mark a batch as compressed, transactional or a control batch."""
LEGACY: Final = -1
"""The placeholder record count for legacy formats, which do not store one."""


class RecordBatch(NamedTuple):
    """The header and position of one record batch, or of one legacy message (magic 0 or 1).

    A legacy message may wrap other messages in compressed form.
    """

    start: int
    """The byte position of the batch in the response."""
    end: int
    base_offset: int
    last_offset: int
    records: int
    """The number of records, or LEGACY for the legacy formats."""
    magic: int
    attributes: int
    epoch: int
    """The leader epoch in which the batch was written, or -1 for the legacy formats."""
    max_timestamp: int
    """The largest record timestamp, or -1 if unknown."""
    producer_id: int
    crc: int

    @property
    def codec(self) -> int:
        """The compression codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."""
        return self.attributes & _CODEC_MASK

    @property
    def is_control(self) -> bool:
        """Whether the batch holds a transaction marker instead of a producer's records."""
        return self.magic > 1 and self.attributes & _CONTROL != 0

    @property
    def is_transactional(self) -> bool:
        return self.magic > 1 and self.attributes & _TRANSACTIONAL != 0

    @property
    def has_log_append_time(self) -> bool:
        return self.attributes & _LOG_APPEND_TIME != 0

    @property
    def has_no_time(self) -> bool:
        """Whether timestamps are absent, because the format has none or the producer wrote none."""
        return self.magic == 0 or (self.magic > 1 and self.max_timestamp < 0)


_new_tuple: Final = tuple.__new__
"""A constructor that takes half as long as NamedTuple's, which matters at thousands of batches per second."""


def parse_batches(data: bytes, start: int, end: int) -> list[RecordBatch]:
    """Return the complete batches in `data[start:end]`. Raises ProtocolError.

    A truncated last batch is normal and is left out.
    """
    batches: list[RecordBatch] = []
    position = start
    while end - position > _MAGIC_AT:
        if data[position + _MAGIC_AT] < 2 or end - position < HEADER_BYTES:
            length = int.from_bytes(data[position + 8 : position + _LOG_OVERHEAD], "big", signed=True)
            after = _batch_end(position, length, is_legacy=data[position + _MAGIC_AT] < 2)
            if after > end:
                break
            batches.append(_parse_legacy_message(data, position, after))
        else:
            base, length, epoch, magic, crc, attributes, delta, _, max_timestamp, producer, _, _, count = (
                _HEADER.unpack_from(data, position)
            )
            after = _batch_end(position, length, is_legacy=False)
            if after > end:
                break
            if count < 0 or delta < 0:
                raise ProtocolError(f"Fetch: the batch at offset {base} claims to have {count} records")
            batches.append(
                _new_tuple(RecordBatch, (position, after, base, base + delta, count, magic, attributes, epoch,
                      max_timestamp, producer, crc))
            )  # fmt: skip
        position = after
    return batches


def _batch_end(start: int, length: int, *, is_legacy: bool) -> int:
    """Return the end position of a batch or legacy message. Raises ProtocolError if `length` is too small."""
    if length < (_MIN_LEGACY_BYTES if is_legacy else HEADER_BYTES) - _LOG_OVERHEAD:
        raise ProtocolError(f"Fetch: a {'message' if is_legacy else 'batch'} claims to have {length} bytes")
    return start + _LOG_OVERHEAD + length


def _parse_legacy_message(data: bytes, start: int, end: int) -> RecordBatch:
    """Parse the header of a magic 0 or 1 message.

    On a broker's disk, a wrapper message has the offset of its last inner message in both formats.
    """
    (offset,) = struct.unpack_from(">q", data, start)
    magic = data[start + _MAGIC_AT]
    attributes = data[start + _ATTRIBUTES_AT]
    return RecordBatch(
        start=start,
        end=end,
        base_offset=offset,
        last_offset=offset,
        records=LEGACY,
        magic=magic,
        attributes=attributes,
        epoch=-1,
        max_timestamp=-1,
        producer_id=-1,
        crc=0,
    )
