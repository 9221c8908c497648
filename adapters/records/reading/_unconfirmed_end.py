"""Reading of a partition whose new leader will not report its end offset.

After an election, ListOffsets fails until the high watermark has reached the new leader's log end (KIP-207). That
usually takes milliseconds, but lasts for the whole outage if the partition is under min ISR. Fetch still works, and
its high watermark is a lower bound for the end.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.partition_cursor import PartitionCursor, format_partitions
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.records.tail_start import Latest

_RETRY_S: Final = 2.0


async def fetch_unconfirmed_ends(
    run: TailContext,
    lookup: TopicLookup,
    earliest: Mapping[int, int | AdapterError],
    *ends: Mapping[int, int | AdapterError],
) -> dict[int, RecordSet]:
    """Fetch from the partitions whose leaders withheld one of the `ends`, and return the successful responses."""
    if isinstance(run.spec.start, Latest):
        return {}  # Nothing new is readable until the high watermark moves.
    offsets = {
        partition: first
        for partition, first in earliest.items()
        if isinstance(first, int) and any(is_withheld(end.get(partition)) for end in ends)
    }
    if not offsets:
        return {}
    reader = run.reader(lookup._pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)
    results = await reader.fetch_many(offsets, partition_bytes=1, total_bytes=1)
    return {partition: result for partition, result in results.items() if isinstance(result, RecordSet)}


def mark_unconfirmed(run: TailContext, cursors: Sequence[PartitionCursor]) -> None:
    """Record that more records may follow the ends of these partitions, so that no result counts as complete."""
    for cursor in cursors:
        cursor.first_end, cursor.confirm_end_at = None, asyncio.get_running_loop().time() + _RETRY_S
    selected = [cursor.partition for cursor in cursors if run.filter.includes_partition(cursor.partition)]
    if selected and run.spec.follows:
        run.note_once(
            f"{format_partitions(selected)}: the newest records may not be readable until the ISR recovers."
        )


async def confirm_ends(run: TailContext, lookup: TopicLookup) -> None:
    """List the unconfirmed ends of a following tail again."""
    now, generation = asyncio.get_running_loop().time(), run.generation
    due = [
        cursor
        for cursor in run.cursors.values()
        if cursor.confirm_end_at is not None and now >= cursor.confirm_end_at
        if cursor.is_read and cursor.trouble is None and cursor.leader >= 0
    ]
    if not due or not run.spec.follows:
        return
    ends = await lookup.offsets({cursor.partition: cursor.leader for cursor in due}, OffsetSpec.LATEST)
    if generation != run.generation:
        return
    for cursor in due:
        if isinstance(end := ends.get(cursor.partition), int):
            cursor.first_end, cursor.confirm_end_at, run.is_dirty = end, None, True
        else:
            cursor.confirm_end_at = now + _RETRY_S


def is_withheld(result: object) -> bool:
    """Return whether a lookup failed because its result would not lie below the new leader's high watermark."""
    return isinstance(result, RequestError) and result.code == ErrorCode.OFFSET_NOT_AVAILABLE
