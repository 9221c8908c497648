"""How large a record may be, looked at before it is sent: a broker reads all of it before it refuses it."""

from __future__ import annotations

from typing import Final

from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.writing.new_records import NewRecord, at_line
from ktui.frozen import frozen

JAVA_LIMIT: Final = 1 << 20
"""max.request.size of Java's producer, where nothing else is set."""
_MESSAGE_TOO_LARGE: Final = 10
_BATCH_HEADER: Final = 61
_FIXED_FIELDS: Final = 3
_PLAIN_FRAME: Final = 100
"""More than all that stands around key and value of a record without headers."""


class RecordTooLarge(RequestError):
    """A record that was not sent, because the topic would not take it."""

    def __init__(self, text: str) -> None:
        super().__init__(_MESSAGE_TOO_LARGE, "MESSAGE_TOO_LARGE", text)


@frozen
class SizeLimit:
    """The most bytes of a record, counted as brokers do: as a batch that holds it alone."""

    bytes: int
    reason: str

    def check(self, record: NewRecord) -> None:
        """TooLarge names the line and both sizes."""
        held = len(record.key or b"") + len(record.value or b"")
        if record.headers or held + _PLAIN_FRAME > self.bytes:
            size = batch_size(record)
            if size > self.bytes:
                raise self.refusal(record.number, f"a record of {size:,} bytes")

    def refusal(self, number: int, what: str) -> RecordTooLarge:
        """`what` is too large: `a record of 2,000,000 bytes`."""
        return RecordTooLarge(f"{at_line(number)}{what} is too large: {self.reason}")


def limit_of(topic: str, known: int | None, otherwise: int) -> SizeLimit:
    """`known`: max.message.bytes of the topic; None where it may not be read, and `otherwise` counts."""
    if known is not None:
        return SizeLimit(known, f"{topic} takes {known:,} (max.message.bytes)")
    unread = f"max.message.bytes of {topic} could not be read"
    return SizeLimit(otherwise, f"{unread}, and --max-record-size is {otherwise:,}")


def batch_size(record: NewRecord) -> int:
    """Bytes of a batch, in message format 2, that holds this record alone."""
    size = _FIXED_FIELDS + _sized(record.key) + _sized(record.value) + _number_size(len(record.headers))
    for name, value in record.headers:
        size += _sized(name.encode("utf-8", "surrogateescape")) + _sized(value)
    return _BATCH_HEADER + _number_size(size) + size


def _sized(data: bytes | None) -> int:
    return 1 if data is None else _number_size(len(data)) + len(data)


def _number_size(number: int) -> int:
    """Bytes of a varint: seven bits each, and one bit of them all for the sign."""
    return (number.bit_length() + 7) // 7
