"""Reading of a partition whose new leader will not report its end offset.

After an election, ListOffsets fails until the high watermark has reached the new leader's log end (KIP-207). That
usually takes milliseconds, but lasts for the whole outage if the partition is under min ISR. Fetch still works, and
its high watermark is a lower bound for the end.
"""

from collections.abc import Mapping, Sequence

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.partition_cursor import PartitionCursor, format_partitions
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import LastRecords, Latest


def is_withheld(result: object) -> bool:
    """Return whether a lookup failed because its result would not lie below the new leader's high watermark."""
    return isinstance(result, RequestError) and result.code == ErrorCode.OFFSET_NOT_AVAILABLE


def accepts_unconfirmed_ends(spec: TailSpec, *, is_last_attempt: bool) -> bool:
    """Return whether reading up to a lower bound is better for this tail than waiting for the real end."""
    if isinstance(spec.start, Latest):
        return False  # Nothing new is readable until the high watermark moves.
    if not spec.follows:
        return is_last_attempt  # It will fail without the real end.
    # With a limit, the tail could stop at records that are not the last ones.
    return not isinstance(spec.start, LastRecords) or spec.max_records is None


async def fetch_unconfirmed_ends(
    run: TailContext, lookup: TopicLookup, offsets: Mapping[int, int]
) -> dict[int, RecordSet]:
    """Fetch from these offsets, and return the responses of the partitions whose high watermark has reached them."""
    if not offsets:
        return {}
    reader = run.reader(lookup.pool, read_committed=run.spec.isolation is Isolation.READ_COMMITTED)
    results = await reader.fetch_many(offsets, partition_bytes=1, total_bytes=1)
    return {
        partition: result
        for partition, result in results.items()
        if isinstance(result, RecordSet) and result.offset <= result.header.high_watermark
    }


def mark_unconfirmed(run: TailContext, cursors: Sequence[PartitionCursor]) -> None:
    """Record that more records may follow the ends of these partitions, so that no result counts as complete."""
    for cursor in cursors:
        # The high watermark was fetched after the refusal and may be final, so the end must be listed once more.
        cursor.first_end = None
        cursor.end_withheld_at = (cursor.leader_epoch, None)
    selected = [cursor.partition for cursor in cursors if run.filter.includes_partition(cursor.partition)]
    if selected and run.spec.follows:
        partitions = format_partitions(selected)
        run.note_once(f"{partitions}: the newest records may not be readable until the ISR recovers.")


async def confirm_ends(run: TailContext, lookup: TopicLookup) -> None:
    """List the unconfirmed ends of a following tail again, once the high watermark or the leader has changed."""
    generation = run.generation
    changed = {
        cursor: _leader_state(cursor)
        for cursor in run.cursors.values()
        if cursor.end_withheld_at is not None and cursor.end_withheld_at != _leader_state(cursor)
        if cursor.is_read and cursor.blocked_reason is None and cursor.leader >= 0
    }
    if not changed or not run.spec.follows:
        return
    ends = await lookup.offsets({cursor.partition: cursor.leader for cursor in changed}, OffsetSpec.LATEST)
    if generation != run.generation:
        return
    for cursor, state in changed.items():
        if isinstance(end := ends.get(cursor.partition), int):
            cursor.first_end = end
            cursor.end_withheld_at = None
            run.is_dirty = True
        elif is_withheld(end):
            cursor.end_withheld_at = state


def _leader_state(cursor: PartitionCursor) -> tuple[int, int | None]:
    return cursor.leader_epoch, cursor.high_watermark
