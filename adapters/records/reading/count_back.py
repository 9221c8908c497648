"""Counting of records back from the end of a log whose offsets have gaps from transaction markers, aborts or
compaction.
"""

import asyncio
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.nearby import FETCH_BYTES, NearbyRecords
from ktui.adapters.records.reading.open_transactions import move_stops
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
    """Move start offsets so that a tail of the last N records gets N records despite gaps and open transactions."""
    cursors = [cursor for cursor in run.cursors.values() if cursor.reaches_back]
    start = run.spec.start
    generation = run.generation
    if cursors and isinstance(start, LastRecords):
        selected = [cursor for cursor in cursors if run.filter.includes_partition(cursor.partition)]
        await move_stops(run, pool, selected)  # The last records may lie behind an open transaction.
        if run.generation != generation:
            return
        windows = {cursor: window for cursor in selected if (window := _restart(cursor, start.count))}
        if start.count <= MAX_COUNT_BACK and 0 < len(windows) <= _MAX_PARTITIONS:
            await _adjust_starts(run, pool, windows)
    for cursor in cursors:
        cursor.reaches_back = False  # Only now may a running reader claim the partition.


def _restart(cursor: PartitionCursor, count: int) -> range | None:
    """Count back from a stop that may have moved. Return the offsets that may have gaps, or None if none matter."""
    log_start = cursor.log_start or 0
    # A partition that was positioned late counts back from an earlier end than its current one.
    start = cursor.start or 0
    if cursor.stable_end is not None and (committed := cursor.stable_end.committed) is not None:
        if (first := committed.start_of_last(count)) is not None:
            cursor.start = cursor.position = first
            return None
        count -= sum(committed.record_counts.values())
        start = cursor.stable_end.offset - count
    elif cursor.hides_records is not None and cursor.stop is not None:
        start = cursor.stop - count
    cursor.start = cursor.position = max(log_start, start)
    return range(start, start + count) if start > log_start else None


async def _adjust_starts(
    run: TailContext, pool: BrokerPool, windows: Mapping[PartitionCursor, range]
) -> None:
    generation = run.generation
    cursors = list(windows)
    reader = run.reader(pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)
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
