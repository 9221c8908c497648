"""How large a record may be, looked at before it is sent: a broker reads all of it before it refuses it."""

from __future__ import annotations

from typing import Final

from ktui.adapters.client.batches.builder import BATCH_HEADER_BYTES, BatchBuilder
from ktui.adapters.client.protocol.compression import MOST_INFLATED
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.writing.new_records import NewRecord, at_line
from ktui.frozen import frozen

JAVA_LIMIT: Final = 1 << 20
"""max.request.size of Java's producer, where nothing else is set."""
_MESSAGE_TOO_LARGE: Final = 10
_FIXED_FIELDS: Final = 3
_PLAIN_FRAME: Final = 100
"""More than all that stands around key and value of a record without headers."""


class RecordTooLarge(RequestError):
    """A record that was not sent, because the topic would not take it."""

    def __init__(self, text: str) -> None:
        super().__init__(_MESSAGE_TOO_LARGE, "MESSAGE_TOO_LARGE", text)


@frozen
class SizeLimit:
    """A topic's size limit. Like the broker, it measures a record as a batch of its own, after any compression."""

    bytes: int
    reason: str

    @property
    def uncompressed_bytes(self) -> int:
        """The size of the largest record that may fit once it is compressed. ktui could not read a larger one back."""
        return max(self.bytes, MOST_INFLATED)

    def needs_compression(self, record: NewRecord) -> bool:
        """Return whether the record exceeds the limit without compression."""
        held = len(record.key or b"") + len(record.value or b"")
        return (bool(record.headers) or held + _PLAIN_FRAME > self.bytes) and batch_size(record) > self.bytes

    def check(self, record: NewRecord) -> None:
        """Raise RecordTooLarge if the record does not fit even when compressed. Compressing can take seconds."""
        if self.needs_compression(record) and not fits_compressed(record, self.bytes):
            size = batch_size(record)
            even = ", even when compressed" if size <= self.uncompressed_bytes else ""
            raise RecordTooLarge(
                f"{at_line(record.number)}a record of {size:,} bytes is too large{even}: {self.reason}"
            )

    def refusal(self, number: int, what: str) -> RecordTooLarge:
        """Return the error for input that is too large. `what` is a phrase such as "a line of 2,000,000 bytes"."""
        return RecordTooLarge(f"{at_line(number)}{what} is too large: {self.reason}")


def limit_of(topic: str, known: int | None, otherwise: int) -> SizeLimit:
    """Return the topic's limit: `known` if its max.message.bytes could be read, else `otherwise`."""
    if known is not None:
        return SizeLimit(known, f"{topic} accepts at most {known:,} bytes (max.message.bytes)")
    return SizeLimit(
        otherwise,
        f"the limit is {otherwise:,} bytes (--max-record-size), because ktui could not read max.message.bytes "
        f"for {topic}",
    )


def fits_compressed(record: NewRecord, limit: int) -> bool:
    """Return whether compression brings a batch with only this record within the limit. Call it in a thread."""
    if batch_size(record) > MOST_INFLATED:
        return False
    batch = BatchBuilder()
    batch.append(record.key, record.value, record.headers, record.timestamp_ms)
    batch.compress(limit)
    return batch.size <= limit


def batch_size(record: NewRecord) -> int:
    """Bytes of a batch, in message format 2, that holds this record alone."""
    size = _FIXED_FIELDS + _sized(record.key) + _sized(record.value) + _number_size(len(record.headers))
    for name, value in record.headers:
        size += _sized(name.encode("utf-8", "surrogateescape")) + _sized(value)
    return BATCH_HEADER_BYTES + _number_size(size) + size


def _sized(data: bytes | None) -> int:
    return 1 if data is None else _number_size(len(data)) + len(data)


def _number_size(number: int) -> int:
    """Bytes of a varint: seven bits each, and one bit of them all for the sign."""
    return (number.bit_length() + 7) // 7
