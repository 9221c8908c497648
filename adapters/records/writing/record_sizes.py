"""Checks record sizes before sending, because a broker reads an oversized record completely before rejecting it."""

from typing import Final

from ktui.adapters.client.batches.builder import BATCH_HEADER_BYTES, BatchBuilder, encode_headers
from ktui.adapters.client.protocol.compression import MAX_DECOMPRESSED_BYTES
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, line_prefix
from ktui.frozen import frozen

JAVA_LIMIT: Final = 1 << 20
"""The default max.request.size of Java's producer."""
_REQUEST_LIMIT: Final = 64 << 20
"""A size well below the default socket.request.max.bytes, above which a broker only closes the connection."""
_MESSAGE_TOO_LARGE: Final = 10
_FIXED_FIELDS: Final = 3
_MAX_FRAMING_BYTES: Final = 100
"""An upper bound on the bytes that surround the key, value and headers of a record."""


class RecordTooLargeError(RequestError):
    """Raised instead of sending a record that exceeds the topic's size limit."""

    def __init__(self, text: str) -> None:
        super().__init__(_MESSAGE_TOO_LARGE, "MESSAGE_TOO_LARGE", text)


@frozen
class SizeLimit:
    """A limit on record size. Like the broker, it measures a record as a batch of its own."""

    bytes: int
    reason: str
    allows_compression: bool = True
    """Whether a larger record is accepted if it fits once it is compressed."""

    @property
    def uncompressed_bytes(self) -> int:
        """Return the size of the largest record that may fit once compressed. ktui could not read a larger one back."""
        return max(self.bytes, MAX_DECOMPRESSED_BYTES) if self.allows_compression else self.bytes

    def surely_accepts(self, records: NewRecords) -> bool:
        """Return whether the records are so small that none needs `check`."""
        return records.payload_bytes + _MAX_FRAMING_BYTES <= self.bytes

    def check(self, record: NewRecord) -> None:
        """Raise RecordTooLargeError if the record does not fit. This may compress it, which can take seconds."""
        size = batch_size(record)
        if size <= self.bytes:
            return
        may_fit = size <= self.uncompressed_bytes
        if not (may_fit and fits_compressed(record, self.bytes)):
            even = ", even when compressed" if may_fit else ""
            raise RecordTooLargeError(
                f"{line_prefix(record.number)}a record of {size:,} bytes is too large{even}: {self.reason}"
            )


def record_size_limit(
    topic: str, known: int | None, otherwise: int | None, *, is_transient: bool = False
) -> SizeLimit:
    """Return the topic's limit: `known` if its max.message.bytes could be read, else `otherwise`, else 1 MiB.

    `otherwise` is --max-record-size. Like max.request.size in Java's producer, it applies before compression.
    `is_transient` means that the limit may be readable on other days. The broker then decides instead of the
    default, so that a job with large records keeps working.
    """
    if known is not None:
        return SizeLimit(known, f"{topic} accepts at most {known:,} bytes (max.message.bytes)")
    because = f"because ktui could not read max.message.bytes for {topic}"
    if is_transient and otherwise in (None, JAVA_LIMIT):
        return SizeLimit(
            _REQUEST_LIMIT, f"the limit is {_REQUEST_LIMIT:,} bytes, {because}", allows_compression=False
        )
    if otherwise is None:
        return SizeLimit(JAVA_LIMIT, f"the limit is {JAVA_LIMIT:,} bytes, {because}")
    reason = f"the limit is {otherwise:,} bytes (--max-record-size), {because}"
    return SizeLimit(otherwise, reason, allows_compression=False)


def fits_compressed(record: NewRecord, limit: int) -> bool:
    """Return whether compression brings a batch with only this record within the limit. Call it in a thread."""
    if batch_size(record) > MAX_DECOMPRESSED_BYTES:
        return False
    batch = BatchBuilder()
    batch.append(record.key, record.value, record.headers, record.timestamp_ms)
    batch.compress(limit)
    return batch.size <= limit


def batch_size(record: NewRecord) -> int:
    """Return the size in bytes of a batch (message format 2) that contains only this record."""
    size = _FIXED_FIELDS + _prefixed_size(record.key) + _prefixed_size(record.value)
    size += len(encode_headers(record.headers))
    return BATCH_HEADER_BYTES + _varint_size(size) + size


def _prefixed_size(data: bytes | None) -> int:
    """Return the encoded size of nullable bytes, including their varint length prefix."""
    return 1 if data is None else _varint_size(len(data)) + len(data)


def _varint_size(number: int) -> int:
    """Return the size of a signed varint, which has seven bits per byte and uses one bit for the sign."""
    return (number.bit_length() + 7) // 7
