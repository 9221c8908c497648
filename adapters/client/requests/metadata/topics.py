"""Decodes the topics of a Metadata response into `TopicState` values, and collects their errors separately."""

import struct
from array import array
from collections import Counter
from collections.abc import Mapping
from operator import itemgetter
from typing import Final

from ktui.adapters.client.protocol.authorized_operations import OPERATIONS_OMITTED
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.primitive_types import skip_tagged_fields, uvarint
from ktui.adapters.client.requests.metadata.layout import (
    MetadataLayout,
    PartitionsShape,
    TopicHead,
    read_topic_end,
    shape_at,
)
from ktui.adapters.client.requests.metadata.tables import (
    PartitionColumns,
    ReplicaArrayCache,
    int32_array,
    sorted_table,
)
from ktui.adapters.cluster.events import HealthHint, TopicState
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.frozen import frozen

_PARTITIONS_PER_BATCH: Final = 4096
"""The number of partitions converted to columns at once: enough to be efficient, and few enough for one step."""

_TOPICS_PER_STEP: Final = 128
"""The number of tables built between checks of the time budget."""
_PARTITIONS_PER_STEP: Final = 512
"""The number of partitions read between checks of the time budget."""

_HEAD: Final = struct.Struct(">hiii")
_HEAD_WITHOUT_EPOCH: Final = struct.Struct(">hii")
_INT32: Final = struct.Struct(">i")
_CODE: Final = itemgetter(0)


@frozen
class TopicErrors:
    """The topic-level and partition-level error codes of one topic in a Metadata response."""

    topic_error: int
    partition_errors: Mapping[int, int]
    """The number of partitions by error code, except LEADER_NOT_AVAILABLE, which appears as a leaderless row."""


class _Batch:
    """Topics of one partition shape that are waiting to be converted to columns."""

    __slots__ = ("blocks", "heads")

    def __init__(self) -> None:
        self.heads: Final[list[TopicHead]] = []
        self.blocks: Final[list[bytes]] = []


class TopicReader:
    """A decoder for the topic entries of one Metadata response.

    It fills `states`, `topic_errors` and `operations`. Topics whose partitions all have the same
    length wait for `flush`, which converts many of them to columns at once.
    """

    def __init__(
        self, data: bytes, layout: MetadataLayout, regions: ReplicaArrayCache, pace: StepTimer
    ) -> None:
        self._data: Final = data
        self._layout: Final = layout
        self._regions: Final = regions
        self._pace: Final = pace
        self._plain_end: Final = layout.plain_end
        self._shape: PartitionsShape | None = None
        self._batches: dict[PartitionsShape, _Batch] = {}
        self._waiting = 0
        self.states: Final[list[TopicState]] = []
        self.topic_errors: Final[dict[bytes, TopicErrors]] = {}
        self.operations: Final[dict[str, int]] = {}

    @property
    def is_full(self) -> bool:
        """Whether enough partitions are pending that `flush` should be called."""
        return self._waiting >= _PARTITIONS_PER_BATCH

    def read_uniform(self, head: TopicHead) -> int | None:
        """Queue a topic whose partitions all have the same length for `flush`, and return its end position.

        Return None if the topic needs `read_mixed` instead.
        """
        partitions = head.partitions
        data = self._data
        if head.error or not partitions:
            return None
        shape = self._common_shape(head)
        if shape is None:
            return None
        block = data[head.first : head.first + partitions * shape.stride]
        batch = self._batches.get(shape)
        if batch is None:
            batch = self._batches[shape] = _Batch()
        batch.heads.append(head)
        batch.blocks.append(block)
        self._waiting += partitions
        end = head.first + len(block)
        plain = self._plain_end
        if data[end : end + len(plain)] == plain:
            return end + len(plain)
        return self._read_end(head, end)

    def _common_shape(self, head: TopicHead) -> PartitionsShape | None:
        """Return the shape that all of the topic's partitions share, or None if they differ."""
        if self._shape is not None and self._has_shape(head, self._shape):
            return self._shape
        for is_loose in (False, True):
            shape = shape_at(self._data, head.first, self._layout, is_loose=is_loose)
            if shape is not None and self._has_shape(head, shape):
                self._shape = shape
                return shape
        return None

    def _has_shape(self, head: TopicHead, shape: PartitionsShape) -> bool:
        """Return whether all of the topic's partitions have this shape."""
        block = self._data[head.first : head.first + head.partitions * shape.stride]
        if not shape.fits(block, head.partitions):
            return False
        return not shape.is_loose or self._regions.are_valid(shape.regions(block, head.partitions))

    def read_mixed(self, head: TopicHead) -> Steps[int]:
        """Incrementally read a topic one partition at a time, and return its end position."""
        mixed: MixedPartitions = yield from read_mixed_partitions(self._data, head, self._layout, self._pace)
        if head.error:
            self.topic_errors[head.name] = TopicErrors(head.error, {})
        else:
            if mixed.errors:
                self.topic_errors[head.name] = TopicErrors(0, mixed.errors)
            self._add_state(head, mixed.table(self._regions))
        return self._read_end(head, mixed.end)

    def flush(self) -> Steps[None]:
        """Incrementally convert the queued topics and append them to `states`."""
        for shape, batch in self._batches.items():
            columns = PartitionColumns(self._layout, self._regions)
            block = b"".join(batch.blocks)
            piece = _PARTITIONS_PER_BATCH * shape.stride
            for start in range(0, len(block), piece):
                columns.add(block[start : start + piece], shape)
                if self._pace.is_over():
                    yield
                    self._pace.restart()
            first = 0
            for number, head in enumerate(batch.heads):
                self._add_state(head, *columns.table(first, head.partitions))
                first += head.partitions
                if not number % _TOPICS_PER_STEP and self._pace.is_over():
                    yield
                    self._pace.restart()
        self._batches = {}
        self._waiting = 0

    def _add_state(self, head: TopicHead, table: bytes, health_hint: HealthHint | None = None) -> None:
        """Append the state of a decoded topic to `states`."""
        state = TopicState(head.name.decode(), head.id, head.is_internal, table, health_hint=health_hint)
        self.states.append(state)

    def _read_end(self, head: TopicHead, position: int) -> int:
        """Read the fields after a topic's partitions, store its authorized operations, and return its end position."""
        operations, end = read_topic_end(self._data, position, self._layout)
        if operations is not None and operations != OPERATIONS_OMITTED:
            self.operations[head.name.decode()] = operations
        return end


# The slow path reads partitions one by one, so they may have errors, ISRs of different sizes, and any order.
@frozen
class MixedPartitions:
    """The raw partitions of one topic, read one by one because they do not share a shape."""

    heads: list[tuple[int, ...]]
    """Each partition's error code, index, leader and, if the version has it, leader epoch."""
    regions: list[bytes]
    """Each partition's replica arrays with their counts, in wire format."""
    errors: Mapping[int, int]
    """The number of partitions by error code, except LEADER_NOT_AVAILABLE."""
    end: int

    def table(self, numbers: ReplicaArrayCache) -> bytes:
        """Build the topic's partition table. Raises ValueError for invalid partition indexes."""
        if not self.heads:
            return b""
        codes, indexes, leaders, *epochs = zip(*self.heads, strict=True)
        if self.errors:
            leaders = tuple(map(_leader_or_unknown, codes, leaders, strict=False))
        unknown = array("i", [-1]) * len(self.heads)
        *sets, _ = numbers.columns(self.regions)
        columns = [
            array("i", leaders),
            array("i", epochs[0]) if epochs else unknown,
            *map(int32_array, sets),
            unknown,
        ]
        return sorted_table(array("i", indexes).tobytes(), columns)


def _leader_or_unknown(code: int, leader: int) -> int:
    """Return the leader, or NOT_LOADED if it is missing because of an error other than LEADER_NOT_AVAILABLE."""
    is_reported = leader != NO_LEADER or code in (ErrorCode.NONE, ErrorCode.LEADER_NOT_AVAILABLE)
    return leader if is_reported else NOT_LOADED


def read_mixed_partitions(
    data: bytes, head: TopicHead, layout: MetadataLayout, pace: StepTimer
) -> Steps[MixedPartitions]:
    """Incrementally read the partitions of a topic one by one."""
    heads: list[tuple[int, ...]] = []
    regions: list[bytes] = []
    position = head.first
    left = head.partitions
    while left:
        piece = min(left, _PARTITIONS_PER_STEP)
        left -= piece
        if layout.is_flexible:
            position = _read_flexible(data, position, piece, heads, regions)
        else:
            position = _read_legacy(data, position, piece, heads, regions, layout)
        if pace.is_over():
            yield
            pace.restart()
    if position > len(data):
        raise ValueError("a topic is truncated")
    codes = Counter(map(_CODE, heads))
    codes.pop(ErrorCode.NONE, None)
    codes.pop(ErrorCode.LEADER_NOT_AVAILABLE, None)
    return MixedPartitions(heads, regions, dict(codes), position)


def _read_flexible(
    data: bytes, position: int, partitions: int, heads: list[tuple[int, ...]], regions: list[bytes]
) -> int:
    """Append the partitions of a flexible version to `heads` and `regions`, and return the position after them.

    All versions from 9 on have a leader epoch and three arrays.
    """
    unpack_head = _HEAD.unpack_from
    for _ in range(partitions):
        heads.append(unpack_head(data, position))
        start = position + 14
        # Counts are one more than the entries, so the next count follows 4 * count - 3 bytes later.
        if (
            0 < (count := data[end := start]) < 0x80
            and 0 < (count := data[end := end + 4 * count - 3]) < 0x80
            and 0 < (count := data[end := end + 4 * count - 3]) < 0x80
            and not data[end := end + 4 * count - 3]
        ):
            position = end + 1
        else:
            end = _skip_replica_arrays(data, start)
            position = skip_tagged_fields(data, end)
        regions.append(data[start:end])
    return position


def _skip_replica_arrays(data: bytes, position: int) -> int:
    """Return the position after a partition's three compact replica arrays."""
    for _ in range(3):
        count, position = uvarint(data, position)
        if not count:
            raise ValueError("an array is missing")
        position += 4 * (count - 1)
    return position


def _read_legacy(
    data: bytes,
    position: int,
    partitions: int,
    heads: list[tuple[int, ...]],
    regions: list[bytes],
    layout: MetadataLayout,
) -> int:
    """Append the partitions of a non-flexible version to `heads` and `regions`, and return the position after them."""
    form = _HEAD if layout.has_epoch else _HEAD_WITHOUT_EPOCH
    for _ in range(partitions):
        heads.append(form.unpack_from(data, position))
        position += form.size
        start = position
        for _ in range(layout.array_count):
            (count,) = _INT32.unpack_from(data, position)
            if count < 0:
                raise ValueError("an array is missing")
            position += 4 + 4 * count
        regions.append(data[start:position])
    return position
