"""Counting of records back from the end of a log whose offsets have gaps from transaction markers, aborts or
compaction.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.around import NearbyRecords
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.records.tail_start import Back

MOST: Final = 1_000
"""The maximum number of records to count back. Larger counts use offsets, because counting reads each record twice."""
_MOST_PARTITIONS: Final = 100
_PROBED: Final = 3
"""The number of partitions whose last offset is probed. A last offset without a record shows that there are gaps."""
_AT_ONCE: Final = 4


async def count_back(run: TailContext, pool: BrokerPool) -> None:
    """Move start offsets back so that a tail of the last N records gets N records despite gaps in offsets."""
    start, generation = run.spec.start, run.generation
    cursors = [cursor for cursor in run.cursors.values() if cursor.reaches_back]
    for cursor in cursors:
        cursor.reaches_back = False
    cursors = [cursor for cursor in cursors if run.filter.takes_partition(cursor.partition)]
    if not isinstance(start, Back) or not 0 < start.count <= MOST or not 0 < len(cursors) <= _MOST_PARTITIONS:
        return
    reader = run.reader(pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)

    async def first(cursor: PartitionCursor, count: int, farthest: int) -> int | None:
        """The offset of the record that is this many before the end; None: it is not known."""
        try:
            records = await NearbyRecords(reader, cursor.partition).last(
                range(farthest, cursor.end or 0), count
            )
        except AdapterError:
            return None  # The partition's reader will hit the same error and report it.
        return records[0].offset if records else None

    probed = [cursor for cursor in cursors if cursor.end][:_PROBED]
    newest = await asyncio.gather(*(first(cursor, 1, (cursor.end or 0) - 1) for cursor in probed))
    if None not in newest:
        return
    for some in _in_turn(cursors):
        found = await asyncio.gather(*(first(cursor, start.count, cursor.log_start or 0) for cursor in some))
        if run.generation != generation:
            return
        for cursor, offset in zip(some, found, strict=True):
            if offset is not None and cursor.position is not None:
                cursor.start = cursor.position = min(offset, cursor.position)


def _in_turn(cursors: Sequence[PartitionCursor]) -> list[Sequence[PartitionCursor]]:
    """Split cursors into groups that are read concurrently."""
    return [cursors[at : at + _AT_ONCE] for at in range(0, len(cursors), _AT_ONCE)]


__getattr__ = old_names_of(__name__)
