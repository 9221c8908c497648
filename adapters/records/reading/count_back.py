"""Counting of records back from the end of a log whose offsets have gaps from transaction markers, aborts or
compaction.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.nearby import FETCH_BYTES, NearbyRecords
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.records.tail_start import LastRecords

MAX_COUNT_BACK: Final = 1_000
"""The maximum number of records to count back. Larger counts use offsets, because counting reads each record twice."""
_MAX_PARTITIONS: Final = 100
_PROBED_PARTITIONS: Final = 3
"""The number of partitions that are probed for gaps. The account reports a shortfall in the others."""
_CONCURRENCY: Final = 4


async def adjust_starts_for_gaps(run: TailContext, pool: BrokerPool) -> None:
    """Move start offsets back so that a tail of the last N records gets N records despite gaps in offsets."""
    cursors = [cursor for cursor in run.cursors.values() if cursor.reaches_back]
    await _adjust_starts(run, pool, cursors)
    for cursor in cursors:
        cursor.reaches_back = False  # Only now may a running reader claim the partition.


async def _adjust_starts(run: TailContext, pool: BrokerPool, cursors: Sequence[PartitionCursor]) -> None:
    start = run.spec.start
    generation = run.generation
    cursors = [cursor for cursor in cursors if run.filter.includes_partition(cursor.partition)]
    if (
        not isinstance(start, LastRecords)
        or not 0 < start.count <= MAX_COUNT_BACK
        or not 0 < len(cursors) <= _MAX_PARTITIONS
    ):
        return
    reader = run.reader(pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)

    # A partition that was positioned late counts back from an earlier end than its current one.
    windows = {cursor: range(cursor.start or 0, (cursor.start or 0) + start.count) for cursor in cursors}
    probed = cursors[:_PROBED_PARTITIONS]
    if all(await asyncio.gather(*(_looks_dense(reader, one, windows[one]) for one in probed))):
        return
    for group in _split_into_groups(cursors):
        found = await asyncio.gather(*(_count_back(reader, cursor, windows[cursor]) for cursor in group))
        if run.generation != generation:
            return
        for cursor, offset in zip(group, found, strict=True):
            if offset is not None and cursor.position is not None:
                cursor.start = cursor.position = min(offset, cursor.position)


async def _looks_dense(reader: PartitionReader, cursor: PartitionCursor, window: range) -> bool:
    """Return whether each offset has a record, judging by one fetch and, if that is too small, by the last offset."""
    stream = RecordStream(reader, cursor.partition, window, fetch_bytes=FETCH_BYTES)
    try:
        records = await stream.read()
        if stream.is_done:
            if cursor.stop is not None and len(records) == len(window):
                cursor.probed = stream.fetched
            return len(records) == len(window)
        if len(records) < stream.position - window.start:
            return False
        return bool(await NearbyRecords(reader, cursor.partition).last(window[-1:], 1))
    except AdapterError:
        return False


async def _count_back(reader: PartitionReader, cursor: PartitionCursor, window: range) -> int | None:
    """Return the start that yields a record for each offset of the window, or as many as can be found."""
    nearby = NearbyRecords(reader, cursor.partition)
    log = range(cursor.log_start or 0, window.stop)
    try:
        records = await nearby.last(log, len(window))
    except AdapterError:
        return None  # The partition's reader will hit the same error and report it.
    if len(records) < len(window) and nearby.reads_left:
        return log.start
    return records[0].offset if records else None


def _split_into_groups(cursors: Sequence[PartitionCursor]) -> list[Sequence[PartitionCursor]]:
    """Split cursors into groups that are read concurrently."""
    return [cursors[start : start + _CONCURRENCY] for start in range(0, len(cursors), _CONCURRENCY)]
