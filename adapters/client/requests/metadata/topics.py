"""Topics of a Metadata response, one after another, to `TopicState`; errors apart from rows."""

from __future__ import annotations

import struct
from array import array
from collections import Counter
from collections.abc import Mapping
from operator import itemgetter
from typing import Final

from ktui.adapters.client.protocol.authorized_operations import NOT_TOLD
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.primitive_types import after_tags, uvarint
from ktui.adapters.client.requests.metadata.layout import (
    Layout,
    PartitionsShape,
    TopicHead,
    shape_at,
    topic_end,
)
from ktui.adapters.client.requests.metadata.tables import Columns, Regions, in_order, ints
from ktui.adapters.cluster.events import Standing, TopicState
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.common.steps import StepPace, Steps
from ktui.frozen import frozen

_BATCH: Final = 4096
"""Partitions whose columns are cut at once: long enough to pay, short enough for one step."""

_TOPICS_AT_ONCE: Final = 128
"""Tables made between two looks at the clock."""
_PIECE: Final = 512
"""Partitions between two looks at the clock."""

_HEAD: Final = struct.Struct(">hiii")
_HEAD_WITHOUT_EPOCH: Final = struct.Struct(">hii")
_INT32: Final = struct.Struct(">i")
_CODE: Final = itemgetter(0)


@frozen
class TopicProblem:
    """What a topic's part of the response reports besides rows."""

    topic_error: int
    partition_errors: Mapping[int, int]
    """Code to number of partitions, without LEADER_NOT_AVAILABLE, which is a row without a leader."""


class _Batch:
    """Topics of one shape that wait for their columns."""

    __slots__ = ("blocks", "heads")

    def __init__(self) -> None:
        self.heads: Final[list[TopicHead]] = []
        self.blocks: Final[list[bytes]] = []


class TopicReader:
    """Reads topics at given positions; `states`, `troubles` and `operations` fill as it goes.

    Topics whose partitions are all as long wait for `flush`, which cuts the columns of many at once.
    """

    def __init__(self, data: bytes, layout: Layout, regions: Regions, pace: StepPace) -> None:
        self._data: Final = data
        self._layout: Final = layout
        self._regions: Final = regions
        self._pace: Final = pace
        self._plain_end: Final = layout.plain_end
        self._shape: PartitionsShape | None = None
        self._batches: dict[PartitionsShape, _Batch] = {}
        self._waiting = 0
        self.states: Final[list[TopicState]] = []
        self.troubles: Final[dict[bytes, TopicProblem]] = {}
        self.operations: Final[dict[str, int]] = {}

    @property
    def is_full(self) -> bool:
        """Whether it is time to flush."""
        return self._waiting >= _BATCH

    def read_uniform(self, head: TopicHead) -> int | None:
        """Put a topic whose partitions are all as long aside for `flush`; where it ends. None: use `read_mixed`."""
        partitions, data = head.partitions, self._data
        if head.error or not partitions:
            return None
        shape = self._shape_of(head)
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
        return self._end(head, end)

    def _shape_of(self, head: TopicHead) -> PartitionsShape | None:
        """That of all partitions of the topic, if they have one."""
        if self._shape is not None and self._has_shape(head, self._shape):
            return self._shape
        for is_loose in (False, True):
            shape = shape_at(self._data, head.first, self._layout, is_loose=is_loose)
            if shape is not None and self._has_shape(head, shape):
                self._shape = shape
                return shape
        return None

    def _has_shape(self, head: TopicHead, shape: PartitionsShape) -> bool:
        block = self._data[head.first : head.first + head.partitions * shape.stride]
        if not shape.fits(block, head.partitions):
            return False
        return not shape.is_loose or self._regions.are_whole(shape.regions(block, head.partitions))

    def read_mixed(self, head: TopicHead) -> Steps[int]:
        """Read a topic partition by partition; where it ends."""
        mixed: Mixed = yield from mixed_partitions(self._data, head, self._layout, self._pace)
        if head.error:
            self.troubles[head.name] = TopicProblem(head.error, {})
        else:
            if mixed.errors:
                self.troubles[head.name] = TopicProblem(0, mixed.errors)
            self._add(head, mixed.table(self._regions))
        return self._end(head, mixed.end)

    def flush(self) -> Steps[None]:
        """Make states of the topics that wait."""
        for shape, batch in self._batches.items():
            columns = Columns(self._layout, self._regions)
            block, piece = b"".join(batch.blocks), _BATCH * shape.stride
            for start in range(0, len(block), piece):
                columns.add(block[start : start + piece], shape)
                if self._pace.is_over():
                    yield
                    self._pace.restart()
            first = 0
            for number, head in enumerate(batch.heads):
                self._add(head, *columns.table(first, head.partitions))
                first += head.partitions
                if not number % _TOPICS_AT_ONCE and self._pace.is_over():
                    yield
                    self._pace.restart()
        self._batches = {}
        self._waiting = 0

    def _add(self, head: TopicHead, table: bytes, standing: Standing | None = None) -> None:
        state = TopicState(head.name.decode(), head.id, head.is_internal, table, standing=standing)
        self.states.append(state)

    def _end(self, head: TopicHead, position: int) -> int:
        operations, end = topic_end(self._data, position, self._layout)
        if operations is not None and operations != NOT_TOLD:
            self.operations[head.name.decode()] = operations
        return end


# Partitions of one topic, read one by one: with errors, with ISRs of different sizes, in any order.
@frozen
class Mixed:
    """What was read of one topic."""

    heads: list[tuple[int, ...]]
    """Error, index, leader and, where the version has it, leader epoch."""
    regions: list[bytes]
    """The arrays with their counts, as they are on the wire."""
    errors: Mapping[int, int]
    """Code to number of partitions, without LEADER_NOT_AVAILABLE."""
    end: int

    def table(self, numbers: Regions) -> bytes:
        """The table; ValueError for indexes that cannot be."""
        if not self.heads:
            return b""
        codes, indexes, leaders, *epochs = zip(*self.heads, strict=True)
        if self.errors:
            leaders = tuple(map(_leader, codes, leaders))
        unknown = array("i", [-1]) * len(self.heads)
        *sets, _ = numbers.columns(self.regions)
        columns = [
            array("i", leaders),
            array("i", epochs[0]) if epochs else unknown,
            *map(ints, sets),
            unknown,
        ]
        return in_order(array("i", indexes).tobytes(), columns)


def _leader(code: int, leader: int) -> int:
    """Not known, rather than none, when the error is another one than that there is none."""
    is_reported = leader != NO_LEADER or code in (ErrorCode.NONE, ErrorCode.LEADER_NOT_AVAILABLE)
    return leader if is_reported else NOT_LOADED


def mixed_partitions(data: bytes, head: TopicHead, layout: Layout, pace: StepPace) -> Steps[Mixed]:
    """Read the partitions that follow this head."""
    heads: list[tuple[int, ...]] = []
    regions: list[bytes] = []
    position, left = head.first, head.partitions
    while left:
        piece = min(left, _PIECE)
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
    return Mixed(heads, regions, dict(codes), position)


def _read_flexible(
    data: bytes, position: int, partitions: int, heads: list[tuple[int, ...]], regions: list[bytes]
) -> int:
    """The position after this many partitions (versions from 9 all have an epoch and three arrays)."""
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
            end = _after_arrays(data, start)
            position = after_tags(data, end)
        regions.append(data[start:end])
    return position


def _after_arrays(data: bytes, position: int) -> int:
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
    layout: Layout,
) -> int:
    """The position after this many partitions."""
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
