"""A hand-written codec for Fetch (1), versions 4 to 16. Record sets stay in place in the response's bytes.

Source: FetchRequest.json and FetchResponse.json of Kafka 4.4.
"""

import struct
from collections.abc import Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, uvarint, uvarint_bytes
from ktui.adapters.common.errors import NotSupportedError, VersionMismatchError

API_KEY: Final = 1
LOWEST: Final = 4
HIGHEST: Final = 16
LAST_WITH_NAMES: Final = 12
"""The last version that identifies topics by name. Later versions use only IDs."""
_FIRST_WITH_LOG_START: Final = 5
_FIRST_WITH_SESSION: Final = 7
_FIRST_WITH_EPOCH: Final = 9
_FIRST_WITH_RACK: Final = 11
_FIRST_FLEXIBLE: Final = 12
_FIRST_WITHOUT_REPLICA: Final = 15
_NO_REPLICA: Final = -1
"""The replica ID of consumers. With a broker's ID, the fetch would take part in replication."""
_NO_SESSION: Final = struct.pack(">ii", 0, -1)
"""Session 0 and epoch -1: a full request that creates no fetch session (KIP-227)."""
_DIVERGING_EPOCH: Final = 0
NOTHING: Final = -1


class PartitionFetch(NamedTuple):
    """The offset and size limit for one partition in a Fetch request."""

    partition: int
    offset: int
    max_bytes: int
    epoch: int = NOTHING
    """The current leader epoch as the client knows it. A mismatch causes an error (KIP-320)."""
    last_epoch: int = NOTHING
    """The epoch of the last record read, so that the broker can report a log truncation (version 12)."""


class TopicFetch(NamedTuple):
    """One topic in a Fetch request."""

    name: str
    id: bytes | None
    partitions: Sequence[PartitionFetch]


class FetchOptions(NamedTuple):
    """The options that apply to a whole Fetch request."""

    max_wait_ms: int
    max_bytes: int
    reads_committed: bool
    rack: str = ""
    min_bytes: int = 1


class FetchedPartition(NamedTuple):
    """One partition of a Fetch response. Offsets that the version or the broker does not report are -1."""

    partition: int
    error: int
    high_watermark: int
    last_stable: int
    log_start: int
    aborted: tuple[tuple[int, int], ...]
    """The producer ID and first offset of each aborted transaction in the record set."""
    preferred: int
    """The preferred read replica (KIP-392), or -1 for this broker."""
    start: int
    """The start of the record set in `FetchResponse.data`."""
    end: int
    """The end of the record set in `FetchResponse.data`."""
    diverged_at: int = NOTHING
    """The offset from which the log differs from the records read earlier, or -1 if it does not."""


class FetchResponse(NamedTuple):
    """A Fetch response whose record sets are not parsed yet."""

    data: bytes
    throttle_ms: int
    error: int
    parts: tuple[FetchedPartition, ...]


def version_for(offered: VersionRange | None, *, has_topic_id: bool) -> int:
    """Return the highest Fetch version that both the node and ktui support. Raises NotSupportedError if there is
    none.
    """
    if offered is None:
        raise NotSupportedError("the server does not support Fetch")
    highest = HIGHEST if has_topic_id else LAST_WITH_NAMES
    version = min(offered.highest, highest)
    if version < max(offered.lowest, LOWEST):
        raise VersionMismatchError(
            f"Fetch: the server supports versions {offered.lowest} to {offered.highest}, but ktui requires "
            f"{LOWEST} to {highest}"
        )
    return version


def is_flexible(version: int) -> bool:
    """Return whether this Fetch version uses the flexible encoding (KIP-482)."""
    return version >= _FIRST_FLEXIBLE


def encode_topics(version: int, topics: Sequence[TopicFetch], terms: FetchOptions) -> bytes:
    """Encode the body of a Fetch request for partitions of any number of topics."""
    head = b"" if version >= _FIRST_WITHOUT_REPLICA else struct.pack(">i", _NO_REPLICA)
    head += struct.pack(
        ">iiib", terms.max_wait_ms, terms.min_bytes, terms.max_bytes, int(terms.reads_committed)
    )
    if version >= _FIRST_WITH_SESSION:
        head += _NO_SESSION
    entries = [_encode_topic(version, topic) for topic in topics]
    rack = terms.rack.encode()
    if is_flexible(version):
        parts = [head, uvarint_bytes(len(entries) + 1), *entries]
        return b"".join((*parts, b"\x01", uvarint_bytes(len(rack) + 1), rack, b"\0"))
    parts = [head, struct.pack(">i", len(entries)), *entries]
    if version >= _FIRST_WITH_SESSION:
        parts.append(struct.pack(">i", 0))
    if version >= _FIRST_WITH_RACK:
        parts += [struct.pack(">h", len(rack)), rack]
    return b"".join(parts)


def _encode_topic(version: int, topic: TopicFetch) -> bytes:
    """Encode one topic entry of a Fetch request."""
    rows = [_encode_partition(version, fetched) for fetched in topic.partitions]
    name = topic.name.encode()
    if not is_flexible(version):
        return b"".join((struct.pack(">h", len(name)), name, struct.pack(">i", len(rows)), *rows))
    key = topic.id if version > LAST_WITH_NAMES else uvarint_bytes(len(name) + 1) + name
    assert key is not None
    return b"".join((key, uvarint_bytes(len(rows) + 1), *rows, b"\0"))


def _encode_partition(version: int, fetched: PartitionFetch) -> bytes:
    """Encode one partition entry of a Fetch request."""
    row = struct.pack(">i", fetched.partition)
    if version >= _FIRST_WITH_EPOCH:
        row += struct.pack(">i", fetched.epoch)
    row += struct.pack(">q", fetched.offset)
    if is_flexible(version):
        row += struct.pack(">i", fetched.last_epoch)
    if version >= _FIRST_WITH_LOG_START:
        row += struct.pack(">q", NOTHING)
    row += struct.pack(">i", fetched.max_bytes)
    return row + b"\0" if is_flexible(version) else row


def decode_topics(version: int, data: bytes) -> tuple[FetchResponse, list[str | bytes]]:
    """Decode the envelope of a Fetch response, and the topic name or ID of each part. Raises ProtocolError."""
    topics: list[str | bytes] = []
    with decoding("Fetch"):
        reader = WireReader(data, is_flexible=is_flexible(version))
        throttle_ms = reader.int32()
        error = 0
        if version >= _FIRST_WITH_SESSION:
            error = reader.int16()
            reader.int32()
        parts: list[FetchedPartition] = []
        for _ in range(reader.array_length(item_bytes=3)):
            topic = bytes(reader.take(16)) if version > LAST_WITH_NAMES else reader.string()
            parts += [_read_partition(reader, version) for _ in range(reader.array_length(item_bytes=22))]
            topics += [topic] * (len(parts) - len(topics))
            reader.tags()
        reader.tags()
        reader.end_response()
    return FetchResponse(data, throttle_ms, error, tuple(parts)), topics


def _read_partition(reader: WireReader, version: int) -> FetchedPartition:
    """Read one partition entry of a Fetch response."""
    partition = reader.int32()
    error = reader.int16()
    high_watermark = reader.int64()
    last_stable = reader.int64()
    log_start = reader.int64() if version >= _FIRST_WITH_LOG_START else NOTHING
    aborted = []
    for _ in range(reader.array_length(item_bytes=16, is_nullable=True)):
        aborted.append((reader.int64(), reader.int64()))
        reader.tags()
    preferred = reader.int32() if version >= _FIRST_WITH_RACK else NOTHING
    start, end = _skip_record_set(reader)
    diverged_at = _read_diverging_offset(reader) if reader.is_flexible else NOTHING
    return FetchedPartition(
        partition=partition,
        error=error,
        high_watermark=high_watermark,
        last_stable=last_stable,
        log_start=log_start,
        aborted=tuple(aborted),
        preferred=preferred,
        start=start,
        end=end,
        diverged_at=diverged_at,
    )


def _skip_record_set(reader: WireReader) -> tuple[int, int]:
    """Advance past a record set, and return its start and end positions."""
    if reader.is_flexible:
        length, reader.position = uvarint(reader.data, reader.position)
        length -= 1
    else:
        length = reader.int32()
    start = reader.position
    reader.position += max(0, length)
    if reader.position > len(reader.data):
        raise ValueError("a record set is truncated")
    return start, reader.position


def _read_diverging_offset(reader: WireReader) -> int:
    """Read a partition's tagged fields, and return the end offset in DivergingEpoch, or -1 if it is absent."""
    data = reader.data
    end_offset = NOTHING
    count, position = uvarint(data, reader.position)
    for _ in range(count):
        tag, position = uvarint(data, position)
        size, position = uvarint(data, position)
        if tag == _DIVERGING_EPOCH:
            (end_offset,) = struct.unpack_from(">q", data, position + 4)
        position += size
        if position > len(data):
            raise ValueError("a tagged field is truncated")
    reader.position = position
    return end_offset
