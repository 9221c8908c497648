"""A hand-written ListOffsets (2) encoder, and the response format, for versions 1 to 11.

Source: ListOffsetsRequest.json and ListOffsetsResponse.json of Kafka 4.4.
"""

import struct
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, uvarint_bytes
from ktui.adapters.client.types import Timestamps
from ktui.adapters.common.errors import NotSupportedError, VersionMismatchError
from ktui.frozen import frozen

API_KEY: Final = 2
LOWEST: Final = 1
HIGHEST: Final = 11
MAX_PARTITIONS_PER_REQUEST: Final = 5_000
_FIRST_WITH_THROTTLE: Final = 2
_FIRST_WITH_EPOCH: Final = 4
_FIRST_FLEXIBLE: Final = 6
_FIRST_WITH_TIMEOUT: Final = 10
_NO_REPLICA: Final = -1
"""The replica ID of consumers, for which the latest offset is the high watermark."""
DEBUGGING_REPLICA: Final = -2
"""The replica ID for which any replica responds from its whole log, even if the partition has no leader."""
_READ_UNCOMMITTED: Final = 0
_READ_COMMITTED: Final = 1
_INDEX_BYTES: Final = 4
_SHORT_LENGTHS: Final = tuple(bytes((length + 1,)) for length in range(127))
"""The one-byte prefix of a compact string, by its length."""
_ANY_EPOCH: Final = -1
LATEST: Final = -1
EARLIEST: Final = -2
MAX_TIMESTAMP: Final = -3
"""The special timestamp for the record with the largest timestamp on the leader's disk."""
EARLIEST_LOCAL: Final = -4
"""The special timestamp for the first offset on the leader's disk. Earlier offsets are in tiered storage."""
FIRST_VERSIONS: Final = {MAX_TIMESTAMP: 7, EARLIEST_LOCAL: 8}
"""The versions that introduced special timestamps, in Kafka 3.0 and 3.5."""
_REMOTE_TIMEOUT_MS: Final = 5_000
"""The timeout for lookups in tiered storage, which only a search by timestamp needs."""

OffsetsEntry = tuple[str, Sequence[int]]
"""A topic name and some of its partition indexes."""


@frozen
class OffsetsFormat:
    """The binary format of the partition entries in one version of the ListOffsets response."""

    version: int

    @property
    def is_flexible(self) -> bool:
        return self.version >= _FIRST_FLEXIBLE

    @property
    def has_throttle(self) -> bool:
        return self.version >= _FIRST_WITH_THROTTLE

    @property
    def has_epoch(self) -> bool:
        return self.version >= _FIRST_WITH_EPOCH

    @property
    def fields(self) -> str:
        """The `struct` format of an entry: index, error, timestamp, offset, and any leader epoch and tag count."""
        return "ihqq" + "i" * self.has_epoch + "B" * self.is_flexible

    @property
    def width(self) -> int:
        """The size in bytes of an entry without tagged fields."""
        return 22 + 4 * self.has_epoch + self.is_flexible

    def with_errors(self, response: bytes, entries: Sequence[OffsetsEntry], code: int) -> bytes:
        """Return a response with these entries added, as a broker encodes them if they fail with the code."""
        reader = WireReader(response, is_flexible=self.is_flexible)
        reader.position = start = 4 * self.has_throttle
        with decoding("ListOffsets"):
            count = reader.array_length(item_bytes=3) + len(entries)
        parts = [response[:start], uvarint_bytes(count + 1) if self.is_flexible else struct.pack(">i", count)]
        values = (code, -1, -1, *[_ANY_EPOCH] * self.has_epoch, *[0] * self.is_flexible)
        for name, indexes in entries:
            rows = b"".join(struct.pack(f">{self.fields}", index, *values) for index in indexes)
            parts.append(_encode_topic_name(name, is_flexible=self.is_flexible))
            parts.append(_encode_array(self.version, len(indexes), rows))
        return b"".join((*parts, response[reader.position :]))


@lru_cache(maxsize=16)
def offsets_format(version: int) -> OffsetsFormat:
    """Return the cached response format for a ListOffsets version."""
    return OffsetsFormat(version)


def version_for(offered: VersionRange | None) -> int:
    """Return the highest ListOffsets version that the node and ktui support. Raises NotSupportedError if there is
    none.
    """
    if offered is None:
        raise NotSupportedError("the server does not support ListOffsets")
    version = min(offered.highest, HIGHEST)
    if version < max(offered.lowest, LOWEST):
        raise VersionMismatchError(
            f"ListOffsets: the server supports versions {offered.lowest} to {offered.highest}, but ktui "
            f"requires {LOWEST} to {HIGHEST}"
        )
    return version


def encode(
    version: int,
    entries: Iterable[OffsetsEntry],
    at: Timestamps = LATEST,
    *,
    read_committed: bool = False,
) -> bytes:
    """Encode the body of a ListOffsets request.

    With `read_committed`, the latest offset is the last stable offset. Raises NotSupportedError for version 1 then.
    """
    if read_committed and version < _FIRST_WITH_THROTTLE:
        raise NotSupportedError("the server does not report last stable offsets")
    is_flexible = offsets_format(version).is_flexible
    parts = [
        _encode_topic_name(name, is_flexible=is_flexible)
        + _encode_entry(version, indexes, at if isinstance(at, int) else at[name])
        for name, indexes in entries
    ]
    # A consumer gets no largest timestamp while its record is above the high watermark, which is usual under load.
    head = struct.pack(">i", DEBUGGING_REPLICA if at == MAX_TIMESTAMP else _NO_REPLICA)
    if version >= _FIRST_WITH_THROTTLE:
        head += struct.pack(">b", _READ_COMMITTED if read_committed else _READ_UNCOMMITTED)
    tail = struct.pack(">i", _REMOTE_TIMEOUT_MS) if version >= _FIRST_WITH_TIMEOUT else b""
    if not is_flexible:
        return b"".join((head, struct.pack(">i", len(parts)), *parts, tail))
    return b"".join((head, uvarint_bytes(len(parts) + 1), *parts, tail, b"\0"))


def _encode_topic_name(name: str, *, is_flexible: bool) -> bytes:
    raw = name.encode()
    if is_flexible and len(raw) < len(_SHORT_LENGTHS):
        return _SHORT_LENGTHS[len(raw)] + raw
    return (uvarint_bytes(len(raw) + 1) if is_flexible else struct.pack(">h", len(raw))) + raw


def _encode_entry(version: int, indexes: Sequence[int], at: int | Mapping[int, int]) -> bytes:
    """Encode the partitions of a topic entry, with one timestamp for all or one for each."""
    if isinstance(at, int):
        return _encode_partitions(version, tuple(indexes), at)
    rows = b"".join(_encode_row(version, index, at[index]) for index in indexes)
    return _encode_array(version, len(indexes), rows)


@lru_cache(maxsize=256)
def _encode_partitions(version: int, indexes: tuple[int, ...], at: int) -> bytes:
    """Encode the partitions of a topic entry. The result is cached, because many topics have the same indexes."""
    row = _encode_row(version, 0, at)
    count = len(indexes)
    rows = bytearray(row * count)
    numbers = struct.pack(f">{count}i", *indexes)
    for byte in range(_INDEX_BYTES):
        rows[byte :: len(row)] = numbers[byte::_INDEX_BYTES]
    return _encode_array(version, count, bytes(rows))


def _encode_row(version: int, index: int, at: int) -> bytes:
    epoch = struct.pack(">i", _ANY_EPOCH) if version >= _FIRST_WITH_EPOCH else b""
    tags = b"\0" if offsets_format(version).is_flexible else b""
    return struct.pack(">i", index) + epoch + struct.pack(">q", at) + tags


def _encode_array(version: int, count: int, rows: bytes) -> bytes:
    """Add the length to the rows of a topic entry and, in a flexible version, the entry's tag count."""
    if offsets_format(version).is_flexible:
        return b"".join((uvarint_bytes(count + 1), rows, b"\0"))
    return struct.pack(">i", count) + rows
