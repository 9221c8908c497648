"""The byte layout of a Metadata response, for versions 1 to 13.

Source: MetadataResponse.json of Kafka 4.4. Version 0 lacks the controller and is never requested.
"""

import struct
from collections.abc import Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.authorized_operations import OPERATIONS_OMITTED
from ktui.adapters.client.protocol.primitive_types import skip_tagged_fields, uvarint
from ktui.frozen import frozen

LOWEST: Final = 1
HIGHEST: Final = 13

_LEGACY_HEAD: Final = struct.Struct(">hh")
_INT16: Final = struct.Struct(">h")
_INT32: Final = struct.Struct(">i")
_NO_ID: Final = bytes(16)
_MAX_CACHED_PARTITIONS: Final = 256
"""The largest partition count whose comparison pattern is cached. Most topics are smaller."""
_UNPACKED_AT_ONCE: Final = 256


@frozen
class MetadataLayout:
    """The fields and sizes of one version of the Metadata response."""

    version: int
    is_flexible: bool
    has_cluster_id: bool
    has_throttle: bool
    has_offline: bool
    has_epoch: bool
    has_topic_operations: bool
    has_topic_id: bool
    has_cluster_operations: bool
    has_error: bool

    partition_head: int
    """The size of a partition's fields before its replicas: error code, index, leader and leader epoch."""
    array_count: int
    """How many arrays a partition has: replicas, ISR, offline replicas."""
    least_partition: int
    """The size of a partition entry without any replicas."""
    plain_end: bytes
    """The bytes after a topic's partitions if it has no authorized operations and no tagged fields."""


@lru_cache(maxsize=16)
def metadata_layout(version: int) -> MetadataLayout:
    """Return the layout of a Metadata version. Raises ValueError if the version is unsupported."""
    if not LOWEST <= version <= HIGHEST:
        raise ValueError(f"unsupported Metadata version {version}")
    is_flexible = version >= 9
    partition_head = 14 if version >= 7 else 10
    array_count = 3 if version >= 5 else 2
    return MetadataLayout(
        version=version,
        is_flexible=is_flexible,
        has_cluster_id=version >= 2,
        has_throttle=version >= 3,
        has_offline=version >= 5,
        has_epoch=version >= 7,
        has_topic_operations=version >= 8,
        has_topic_id=version >= 10,
        has_cluster_operations=8 <= version <= 10,
        has_error=version >= 13,
        partition_head=partition_head,
        array_count=array_count,
        least_partition=partition_head + (array_count + 1 if is_flexible else 4 * array_count),
        plain_end=(_INT32.pack(OPERATIONS_OMITTED) if version >= 8 else b"")
        + (b"\0" if is_flexible else b""),
    )


class TopicHead(NamedTuple):
    """A topic's fields before its partitions."""

    error: int
    name: bytes
    id: bytes | None
    is_internal: bool
    partitions: int
    first: int
    """Where the first partition starts."""


def read_topic_head(data: bytes, position: int, layout: MetadataLayout) -> TopicHead:
    """Read the fields of the topic at this position, up to its partitions.

    Raises ValueError if the declared number of partitions cannot fit in the remaining data.
    """
    if not layout.is_flexible:
        return _read_legacy_head(data, position, layout)
    error = 0
    if data[position] or data[position + 1]:
        (error,) = _INT16.unpack_from(data, position)
    length = data[position + 2]
    start = position + 3
    if length > 0x7F:
        length, start = uvarint(data, position + 2)
    if not length:
        raise ValueError("a topic has no name")
    end = start + length - 1
    name = data[start:end]
    topic_id: bytes | None = None
    if layout.has_topic_id:
        topic_id = data[end : end + 16]
        end += 16
        if topic_id == _NO_ID:
            topic_id = None
    is_internal = data[end]
    count = data[end + 1]
    first = end + 2
    if count > 0x7F:
        count, first = uvarint(data, end + 1)
    if count:
        count -= 1
    if count * layout.least_partition > len(data) - first:
        raise ValueError("a topic is truncated")
    return TopicHead(error, name, topic_id, is_internal != 0, count, first)


def _read_legacy_head(data: bytes, position: int, layout: MetadataLayout) -> TopicHead:
    """Read a topic's fields before its partitions, in a non-flexible version."""
    error, length = _LEGACY_HEAD.unpack_from(data, position)
    if length < 0:
        raise ValueError("a topic has no name")
    start = position + 4
    end = start + length
    (count,) = _INT32.unpack_from(data, end + 1)
    count = max(0, count)
    if count * layout.least_partition > len(data) - end - 5:
        raise ValueError("a topic is truncated")
    return TopicHead(error, data[start:end], None, data[end] != 0, count, end + 5)


def read_topic_end(data: bytes, position: int, layout: MetadataLayout) -> tuple[int | None, int]:
    """Read the fields after a topic's partitions, and return its authorized operations, if any, and its end."""
    plain = layout.plain_end
    if data[position : position + len(plain)] == plain:
        return None, position + len(plain)
    operations: int | None = None
    if layout.has_topic_operations:
        (operations,) = _INT32.unpack_from(data, position)
        position += 4
    if layout.is_flexible:
        position = position + 1 if not data[position] else skip_tagged_fields(data, position)
    if position > len(data):
        raise ValueError("a topic is truncated")
    return operations, position


class PartitionsShape:
    """The fixed byte layout of partitions with the same numbers of replicas, ISR members and offline replicas.

    It applies only to partitions without an error or tagged fields. A replica that left the ISR with its broker
    is listed as offline, so the partition keeps its length. With `is_loose`, only the length must be equal, and
    the caller must check that the arrays fill it.
    """

    __slots__ = ("_expected", "_fixed", "_fixed_offsets", "_forms", "_region", "arrays", "is_loose", "stride")

    def __init__(self, layout: MetadataLayout, sizes: tuple[int, ...], *, is_loose: bool = False) -> None:
        head = position = layout.partition_head
        fixed = [(0, 0), (1, 0)]
        arrays: list[tuple[int, int]] = []
        for size in sizes:
            count = bytes([size + 1]) if layout.is_flexible else _INT32.pack(size)
            if not is_loose:
                fixed.extend((position + at, byte) for at, byte in enumerate(count))
            arrays.append((position + len(count), size))
            position += len(count) + 4 * size
        end = position
        if layout.is_flexible:
            fixed.append((position, 0))
            position += 1
        self.is_loose: Final = is_loose
        self.arrays: Final = tuple(arrays)
        """The start position and number of broker IDs of each array."""
        self.stride: Final = position
        self._region: Final = f"{head}x{end - head}s{position - end}x"
        self._forms: Final[dict[int, struct.Struct]] = {}
        self._fixed: Final = tuple(fixed)
        self._fixed_offsets: Final = tuple(offset for offset, _ in fixed)
        self._expected: Final[dict[int, bytes]] = {}

    def fits(self, block: bytes, partitions: int) -> bool:
        """Return whether the block consists of exactly this many partitions of this shape.

        This holds by induction: the first partition has the expected length, so the second starts where its
        counts are checked, and so on.
        """
        stride = self.stride
        if len(block) != partitions * stride:  # The response ends earlier, so some partitions are shorter.
            return False
        expected = self._expected.get(partitions)
        if expected is None:
            expected = b"".join([bytes([byte]) * partitions for _, byte in self._fixed])
            if partitions <= _MAX_CACHED_PARTITIONS:
                self._expected[partitions] = expected
        return b"".join([block[offset::stride] for offset in self._fixed_offsets]) == expected

    def regions(self, block: bytes, partitions: int) -> Sequence[bytes]:
        """Return the bytes of each partition's replica arrays, including their counts."""
        parts: list[bytes] = []
        for start in range(0, partitions, _UNPACKED_AT_ONCE):
            size = min(_UNPACKED_AT_ONCE, partitions - start)
            form = self._forms.get(size)
            if form is None:
                form = self._forms[size] = struct.Struct(self._region * size)
            parts += form.unpack_from(block, start * self.stride)
        return parts


@lru_cache(maxsize=4096)
def _cached_shape(layout: MetadataLayout, sizes: tuple[int, ...], *, is_loose: bool) -> PartitionsShape:
    """Return the shared `PartitionsShape` for these array sizes."""
    return PartitionsShape(layout, sizes, is_loose=is_loose)


def shape_at(
    data: bytes, position: int, layout: MetadataLayout, *, is_loose: bool = False
) -> PartitionsShape | None:
    """Return the shape of the partition at this position, or None if an array count does not fit in one byte."""
    position += layout.partition_head
    sizes = []
    for _ in range(layout.array_count):
        if layout.is_flexible:
            size = data[position] - 1
            position += 1
        else:
            (size,) = _INT32.unpack_from(data, position)
            position += 4
        if not 0 <= size < 0x7F:
            return None
        sizes.append(size)
        position += 4 * size
    return _cached_shape(layout, tuple(sizes), is_loose=is_loose)
