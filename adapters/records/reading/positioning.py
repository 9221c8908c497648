"""Resolution of the start offset of each partition, and of its stop offset if the tail does not follow."""

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial
from typing import assert_never

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.fetching.failures import describe_lookup_failure
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.time_lookup.results import (
    InconclusiveLookupError,
    NoRecord,
    TimeResult,
    UntimedRecordsError,
)
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NotSupportedError,
    ProtocolError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.future_records import skip_old_future_records
from ktui.adapters.records.reading.late_start import WHY_UNKNOWN, TailBeginning, earlier_end, is_future
from ktui.adapters.records.reading.lookup import TopicLookup, by_leader
from ktui.adapters.records.reading.partition_cursor import PartitionCursor, format_partitions
from ktui.adapters.records.reading.unconfirmed_end import (
    accepts_unconfirmed_ends,
    fetch_unconfirmed_ends,
    is_withheld,
    mark_unconfirmed,
)
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.records.tail_start import (
    Earliest,
    LastRecords,
    Latest,
    Offset,
    Since,
    Start,
    StartOffsets,
)

_RETRY_BACKOFF_S = 0.2
_USE_OFFSET_HINT = "Start at an offset instead, e.g. -100, +5000 or earliest"

type PartitionEnds = Mapping[int, int | AdapterError]


class NoTimestampsError(NotSupportedError):
    """The records of a topic have no timestamps, so a tail cannot start at a time."""

    def __init__(self, topic: str) -> None:
        super().__init__(
            f"The records in {topic} have no timestamps, because their message format is older than 0.10. "
            f"{_USE_OFFSET_HINT}."
        )


def begin_positioning(run: TailContext) -> tuple[list[PartitionCursor], Lane]:
    """Record when the tail began, and return the partitions that are due for a lookup and the lane to use."""
    now = asyncio.get_running_loop().time()
    run.beginning = run.beginning or TailBeginning()
    cursors = [
        cursor
        for cursor in run.cursors.values()
        if cursor.position is None and cursor.leader >= 0 and now >= cursor.not_before
    ]
    # Before the first fetch, use the connections that fetches will need anyway.
    return cursors, Lane.TAIL if len(cursors) == len(run.cursors) else Lane.READ


async def position_cursors(
    run: TailContext,
    lookup: TopicLookup,
    cursors: Sequence[PartitionCursor],
    lane: Lane,
    *,
    is_last_attempt: bool,
) -> None:
    """Look up and set the start offsets of these partitions, or record why that failed."""
    generation = run.generation
    start = run.spec.start
    leaders = {cursor.partition: cursor.leader for cursor in cursors}
    committed = run.spec.isolation is Isolation.READ_COMMITTED
    earliest, (watermarks, latest, listed_at), at_time = await asyncio.gather(
        lookup.offsets(leaders, OffsetSpec.EARLIEST, lane=lane),
        _list_end_offsets(lookup, leaders, lane, reads_committed=committed),
        _look_up_start_time(run, lookup, leaders, lane),
    )
    withheld: dict[int, int] = {}
    if accepts_unconfirmed_ends(run.spec, is_last_attempt=is_last_attempt):
        withheld = _offsets_to_probe(start, earliest, (watermarks, latest), at_time)
    fetched = await fetch_unconfirmed_ends(run, lookup, withheld)
    watermarks = {**watermarks, **{key: one.header.high_watermark for key, one in fetched.items()}}
    latest = {**latest, **{key: one.readable_end for key, one in fetched.items()}}
    listed_at = {**listed_at, **dict.fromkeys(fetched, asyncio.get_running_loop().time())}
    earlier_ends = await _look_up_earlier_ends(run, lookup, cursors, latest, listed_at)
    if generation != run.generation:
        return
    _note_untimed_partitions(run, at_time)
    since = {
        key: _start_offset(result, watermarks.get(key)) for key, result in at_time.items()
    } | earlier_ends
    for cursor in cursors:
        _initialize_cursor(run, cursor, (earliest, watermarks, latest, since), start)
        _mark_unknown_start(cursor, at_time.get(cursor.partition), is_late=cursor.partition in earlier_ends)
    mark_unconfirmed(run, [one for one in cursors if one.partition in fetched and one.position is not None])
    run.is_dirty = True


def _offsets_to_probe(
    start: Start, earliest: PartitionEnds, ends: Sequence[PartitionEnds], at_time: Mapping[int, TimeResult]
) -> dict[int, int]:
    """Return the lowest offset at which each partition can start, for those that lack only a withheld end."""
    return {
        partition: max(first, _requested_offset(start, partition, first, latest=first, since=None))
        for partition, first in earliest.items()
        if isinstance(first, int) and any(is_withheld(end.get(partition)) for end in ends)
        if not isinstance(at_time.get(partition), AdapterError)
    }


def _mark_unknown_start(cursor: PartitionCursor, at_time: TimeResult | None, *, is_late: bool) -> None:
    """Record why a partition's start may be wrong: an inconclusive lookup, or an end that was listed too late."""
    if cursor.position is None or cursor.is_added:
        return
    if isinstance(at_time, InconclusiveLookupError):
        cursor.why_start_unknown = at_time.reason
    elif is_late and cursor.position != cursor.log_start:
        cursor.why_start_unknown = WHY_UNKNOWN


def _note_untimed_partitions(run: TailContext, at_time: Mapping[int, TimeResult]) -> None:
    if untimed := sorted(key for key, result in at_time.items() if isinstance(result, UntimedRecordsError)):
        run.note(
            f"{format_partitions(untimed)}: the records have no timestamps, so they cannot be found by time. "
            f"{_USE_OFFSET_HINT}."
        )


async def reset_out_of_range(run: TailContext, lookup: TopicLookup) -> None:
    """Move out-of-range partitions back into their logs, for example after retention or record deletion."""
    cursors = [cursor for cursor in run.cursors.values() if cursor.is_out_of_range and cursor.leader >= 0]
    if not cursors:
        return
    leaders = {cursor.partition: cursor.leader for cursor in cursors}
    earliest, latest = await asyncio.gather(
        lookup.offsets(leaders, OffsetSpec.EARLIEST), lookup.offsets(leaders, OffsetSpec.LATEST)
    )
    for cursor in cursors:
        first = earliest.get(cursor.partition)
        end = latest.get(cursor.partition)
        if isinstance(first, int) and isinstance(end, int) and cursor.position is not None:
            _clamp_position(run, cursor, first, end)


def _clamp_position(context: TailContext, cursor: PartitionCursor, first: int, end: int) -> None:
    """Clamp a partition's position to its log, and report the deleted or truncated records."""
    assert cursor.position is not None
    before = cursor.position
    cursor.is_out_of_range = False
    cursor.mark_healthy()
    if before < first:
        skipped = first - before if cursor.stop is None else max(0, min(first, cursor.stop) - before)
        context.lost += skipped
        cursor.lost += skipped
        cursor.position = first
        context.note(
            f"Partition {cursor.partition}: {skipped:,} offsets starting at {before:,} were deleted before "
            "they could be read."
        )
    elif before > end:
        cursor.position = end
        cursor.last_epoch = -1
        cursor.was_truncated = True
        context.note(
            f"Partition {cursor.partition} was truncated to offset {end:,}, which removed records that were "
            "already read."
        )
    context.is_dirty = True


async def _list_end_offsets(
    lookup: TopicLookup, leaders: Mapping[int, int], lane: Lane, *, reads_committed: bool
) -> tuple[PartitionEnds, PartitionEnds, Mapping[int, float]]:
    """Return the high watermarks, the readable end offsets, and the loop time at which each end was listed.

    The high watermarks are requested first, so that a record produced between the requests does not look held
    back. No leader waits for another, because its ends would move meanwhile.
    """
    watermarks: dict[int, int | AdapterError] = {}
    readable: dict[int, int | AdapterError] = {}
    listed_at: dict[int, float] = {}

    async def list_on(leader: int, partitions: list[int]) -> None:
        list_ends = partial(lookup.offsets, dict.fromkeys(partitions, leader), OffsetSpec.LATEST, lane=lane)
        if reads_committed:  # A link keeps its requests in order.
            ends, stable = await gather_pair(list_ends(), list_ends(reads_committed=True))
        else:
            ends = stable = await list_ends()
        watermarks.update(ends)
        readable.update(stable)
        listed_at.update(dict.fromkeys(partitions, asyncio.get_running_loop().time()))

    await asyncio.gather(*(list_on(*share) for share in by_leader(leaders, leaders).items()))
    return watermarks, readable, listed_at


async def _look_up_earlier_ends(
    run: TailContext,
    lookup: TopicLookup,
    cursors: Sequence[PartitionCursor],
    ends: PartitionEnds,
    listed_at: Mapping[int, float],
) -> dict[int, int | AdapterError]:
    """Return where each partition ended when a following tail began, if its end was listed too late to show that."""
    beginning = run.beginning
    if beginning is None or not run.spec.follows or not isinstance(run.spec.start, Latest | LastRecords):
        return {}
    leaders = {
        cursor.partition: cursor.leader
        for cursor in cursors
        if isinstance(ends.get(cursor.partition), int) and not cursor.is_added
        if beginning.is_late(
            listed_at[cursor.partition], has_failed=bool(cursor.blocked_reason) or cursor.is_start_late
        )
    }
    if not leaders:
        return {}
    results = await lookup.records_at_time(leaders, beginning.lookup_ms, run.topic_id, Lane.READ)
    if any(map(is_future, results.values())):
        reader = run.reader(lookup.pool, read_committed=False)
        results = await skip_old_future_records(reader, results, ends, beginning.lookup_ms)
    if undated := sorted(partition for partition, result in results.items() if is_future(result)):
        run.note_once(
            f"{format_partitions(undated)} may show old records as new: "
            "the leader responded late, and some timestamps are in the future."
        )
    return {
        partition: ends[partition] if is_withheld(result) else earlier_end(result, ends[partition])
        for partition, result in results.items()
    }


async def _look_up_start_time(
    run: TailContext, lookup: TopicLookup, leaders: Mapping[int, int], lane: Lane
) -> Mapping[int, TimeResult]:
    """Return the first records at the start time, or an empty mapping if the tail does not start at a time."""
    start = run.spec.start
    return (
        await lookup.records_at_time(leaders, start.at_ms, run.topic_id, lane)
        if isinstance(start, Since)
        else {}
    )


def _start_offset(result: TimeResult, watermark: int | AdapterError | None) -> int | AdapterError:
    """Return where a partition starts for the result of a lookup by time. Without a record, that is its end."""
    if isinstance(result, NoRecord | InconclusiveLookupError):
        return ProtocolError("the broker did not return its offsets") if watermark is None else watermark
    return result if isinstance(result, AdapterError) else result.offset


def _initialize_cursor(
    context: TailContext,
    cursor: PartitionCursor,
    results: tuple[PartitionEnds, PartitionEnds, PartitionEnds, PartitionEnds],
    start: Start,
) -> None:
    """Set a cursor's start, end and stop from the listed offsets, or record why the lookup failed."""
    values = [result.get(cursor.partition) for result in results]
    error = next((value for value in values if isinstance(value, AdapterError)), None)
    if isinstance(error, AuthorizationError | WrongClusterError):
        context.fail(error)
        return
    if isinstance(error, RequestError) and error.code == ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT:
        context.fail(NoTimestampsError(context.spec.topic))
        return
    earliest, watermark, latest, since = (value if isinstance(value, int) else None for value in values)
    if error is not None or earliest is None or watermark is None or latest is None:
        cursor.needs_leader = True
        cursor.mark_failed(
            asyncio.get_running_loop().time(),
            describe_lookup_failure(error) if error else "the broker did not return its offsets",
            pause_s=_RETRY_BACKOFF_S,
            code=error.code if isinstance(error, RequestError) else None,
        )
        return
    cursor.mark_healthy()
    cursor.log_start = earliest
    cursor.end = latest
    cursor.high_watermark = cursor.first_end = max(watermark, latest)
    requested = (
        earliest if cursor.is_added else _requested_offset(start, cursor.partition, earliest, latest, since)
    )
    is_explicit = isinstance(start, Offset | StartOffsets)
    # An explicit offset may lie behind an open transaction.
    last = cursor.high_watermark if is_explicit else latest
    cursor.start = cursor.position = min(max(requested, earliest), max(last, earliest))
    cursor.missing_start = requested if is_explicit and requested != cursor.start else None
    is_held_back = not context.spec.follows and latest < watermark
    cursor.reaches_back = isinstance(start, LastRecords) and (
        is_held_back or earliest < cursor.start < latest
    )
    cursor.stop = None if context.spec.follows else max(latest, cursor.start)


def _requested_offset(start: Start, partition: int, earliest: int, latest: int, since: int | None) -> int:
    """Return the offset that the start option selects in a partition, before it is clamped to the log.

    `since` is the result of a lookup by time, which replaces the end of the log.
    """
    end = latest if since is None else since
    match start:
        case Latest() | Since():
            return end
        case Earliest():
            return earliest
        case LastRecords(count):
            return end - count
        case Offset(offset):
            return offset
        case StartOffsets(by_partition):
            return by_partition.get(partition, earliest)
        case _:
            assert_never(start)
