"""The `Record` type, which holds one undecoded Kafka record."""

from enum import StrEnum
from typing import Final, NamedTuple

type Headers = tuple[tuple[str, bytes | None], ...]
"""Record headers in their original order. A name may occur more than once.

Bytes in a name that are not valid UTF-8 appear as lone surrogates. `name.encode("utf-8", "surrogateescape")`
restores them.
"""

OVERHEAD: Final = 400
"""A generous estimate of the memory that a retained record uses in addition to its contents, in bytes."""
HEADER_OVERHEAD: Final = 200
"""The additional memory overhead of each header, in bytes."""


class TimestampType(StrEnum):
    """The source of a record's timestamp, named as in Kafka's `message.timestamp.type` config."""

    CREATE = "CreateTime"
    LOG_APPEND = "LogAppendTime"
    NONE = "NoTimestampType"
    """Records in the oldest message format have no timestamp."""


class Record(NamedTuple):
    """A Kafka record whose key, value and headers are the raw bytes that were produced."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    """The timestamp in milliseconds since the epoch, or -1 if there is none."""
    timestamp_type: TimestampType
    key: bytes | None
    value: bytes | None
    """The value, or None for a tombstone."""
    headers: Headers = ()
    cut: int = 0
    """The number of bytes truncated from the end of the value. `RunningTail.around` fetches the complete record."""

    @property
    def size(self) -> int:
        """Return the uncompressed size of the key, value and headers in bytes, including any truncated part."""
        return len(self.key or b"") + len(self.value or b"") + self.cut + headers_size(self.headers)

    @property
    def place(self) -> tuple[int, int]:
        """Return the partition and offset, which identify the record within its topic."""
        return self.partition, self.offset

    def kept_bytes(self) -> int:
        """Return the approximate memory used by this record, in bytes."""
        headers = sum(len(name) + len(value or b"") + HEADER_OVERHEAD for name, value in self.headers)
        return OVERHEAD + len(self.key or b"") + len(self.value or b"") + headers


def headers_size(headers: Headers) -> int:
    """Return the size of the names and values of headers, in bytes."""
    size = 0
    for name, value in headers:
        size += len(name.encode("utf-8", "surrogateescape")) + len(value or b"")
    return size
