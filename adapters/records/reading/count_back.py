"""Counting of records back from the end of a log whose offsets have gaps from transaction markers, aborts or
compaction.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.nearby import NearbyRecords
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.records.tail_start import LastRecords

MAX_COUNT_BACK: Final = 1_000
"""The maximum number of records to count back. Larger counts use offsets, because counting reads each record twice."""
_MAX_PARTITIONS: Final = 100
_PROBED_PARTITIONS: Final = 3
"""The number of partitions whose last offset is probed. A last offset without a record shows that there are gaps."""
_CONCURRENCY: Final = 4


async def adjust_starts_for_gaps(run: TailContext, pool: BrokerPool) -> None:
    """Move start offsets back so that a tail of the last N records gets N records despite gaps in offsets."""
    start, generation = run.spec.start, run.generation
    cursors = [cursor for cursor in run.cursors.values() if cursor.reaches_back]
    for cursor in cursors:
        cursor.reaches_back = False
    cursors = [cursor for cursor in cursors if run.filter.includes_partition(cursor.partition)]
    if (
        not isinstance(start, LastRecords)
        or not 0 < start.count <= MAX_COUNT_BACK
        or not 0 < len(cursors) <= _MAX_PARTITIONS
    ):
        return
    reader = run.reader(pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)

    # A partition that was positioned late counts back from an earlier end than its current one.
    ends = {cursor.partition: (cursor.start or 0) + start.count for cursor in cursors}

    async def offset_from_end(cursor: PartitionCursor, count: int, farthest: int) -> int | None:
        """Return the offset of the record that is `count` records before the end, or None if it is unknown."""
        try:
            records = await NearbyRecords(reader, cursor.partition).last(
                range(farthest, ends[cursor.partition]), count
            )
        except AdapterError:
            return None  # The partition's reader will hit the same error and report it.
        return records[0].offset if records else None

    probed = [cursor for cursor in cursors if cursor.end][:_PROBED_PARTITIONS]
    newest = await asyncio.gather(
        *(offset_from_end(cursor, 1, ends[cursor.partition] - 1) for cursor in probed)
    )
    if None not in newest:
        return
    for group in _split_into_groups(cursors):
        found = await asyncio.gather(
            *(offset_from_end(cursor, start.count, cursor.log_start or 0) for cursor in group)
        )
        if run.generation != generation:
            return
        for cursor, offset in zip(group, found, strict=True):
            if offset is not None and cursor.position is not None:
                cursor.start = cursor.position = min(offset, cursor.position)


def _split_into_groups(cursors: Sequence[PartitionCursor]) -> list[Sequence[PartitionCursor]]:
    """Split cursors into groups that are read concurrently."""
    return [cursors[start : start + _CONCURRENCY] for start in range(0, len(cursors), _CONCURRENCY)]
