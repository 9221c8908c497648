"""Waits for the records that open transactions hold back, in a tail that does not follow."""

from collections.abc import Iterable

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.held_back import wait_for_held_back
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor


async def settle_transactions(run: TailContext, pool: BrokerPool) -> None:
    """Once all else is delivered, move the stops of the held-back partitions."""
    cursors = [cursor for cursor in run.cursors.values() if cursor.is_read]
    is_read = all(cursor.is_done and cursor.pending_from is None for cursor in cursors)
    if is_read and not run.is_delivering and run.stopped is None:
        await move_stops(run, pool, cursors)


async def move_stops(run: TailContext, pool: BrokerPool, cursors: Iterable[PartitionCursor]) -> None:
    """Move the stop of each held-back partition as far as waiting allows."""
    held_back = {
        cursor.partition: range(cursor.stop, cursor.first_end)
        for cursor in cursors
        if cursor.stop is not None and cursor.first_end is not None
        if cursor.held_back and cursor.hides_records is None
    }
    if not held_back:
        return

    async def pace(size: int) -> None:
        run.count_bytes(size)
        await run.budget.ready()

    generation = run.generation
    reader = run.reader(pool, read_committed=True)
    ends = await wait_for_held_back(reader, held_back, run.spec.wait_s, pace, reads_past_open=True)
    if generation != run.generation:
        return
    for partition, end in ends.items():
        cursor = run.cursors[partition]
        cursor.hides_records = end.hides_records
        stop = end.offset if end.committed is None else end.committed.stop
        if stop > held_back[partition].start:
            cursor.stop = cursor.end = stop
        cursor.stable_end = None if end.committed is None else end
    run.is_dirty = True
