"""A preview of the last few records of a topic, read with a bounded number of small fetches."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import field
from heapq import nlargest
from operator import attrgetter
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, PartitionReader
from ktui.adapters.client.tiering import local_start_offsets
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.partitions import partitions_by_leader
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

PREVIEW_RECORDS: Final = 8
MAX_PREVIEW_PARTITIONS: Final = 12
"""The maximum number of partitions to read. Those with the highest end offsets are chosen."""
_FETCH_BYTES: Final = 1 << 15
"""The size of one fetch. A broker returns the first batch whole, however large it is."""
_RESPONSE_TIMEOUT_S: Final = 5.0


@frozen
class RecentRecords:
    """The most recent records of a topic, and the end offsets they were read at."""

    records: tuple[Record, ...] = ()
    """The records, newest first, excluding aborted and open transactions."""
    left_out: int = 0
    """The number of unread partitions that may have newer records.

    They exceeded the limit, their leaders failed, or their records are in tiered storage.
    """
    ends: Mapping[int, int] = field(default_factory=dict)
    """The end offsets of the partitions that were read."""


async def fetch_recent_records(
    pool: BrokerPool, topic: Topic, before: RecentRecords | None = None
) -> RecentRecords:
    """Fetch the most recent records of a topic, or return `before` if the end offsets are unchanged.

    Raises AdapterError if no partition can be read.
    """
    client = KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S)
    reader = PartitionReader(client, topic, read_committed=True, max_throttle_s=BRIEF_THROTTLE_S)
    led = (index for _, indexes in partitions_by_leader(topic.table) for index in indexes)
    end_offsets = _drop_errors(await reader.list_offsets(led, OffsetSpec.LATEST))
    selected = nlargest(
        MAX_PREVIEW_PARTITIONS,
        (index for index, end in end_offsets.items() if end),
        key=end_offsets.__getitem__,
    )
    ends = {index: end_offsets[index] for index in selected}
    unknown = topic.partition_count - sum(not end for end in end_offsets.values())
    if not ends:
        return RecentRecords(left_out=unknown)
    if before is not None and (before.ends, before.left_out) == (ends, unknown - len(ends)):
        return before
    starts = _drop_errors(await reader.list_offsets(selected, OffsetSpec.EARLIEST))
    local_starts = await local_start_offsets(
        client, {topic.name: topic}, ((topic.name, index) for index in starts)
    )

    async def read_last_or_error(index: int) -> Sequence[Record] | AdapterError:
        if before is not None and before.ends.get(index) == ends[index]:
            return [
                each for each in before.records if each.partition == index and each.offset >= starts[index]
            ]
        if isinstance(local_start := local_starts.get((topic.name, index), 0), AdapterError):
            return local_start
        if starts[index] < ends[index] <= local_start:
            return AdapterError("a preview does not read tiered storage")
        try:
            return await _read_last_records(reader, index, max(starts[index], local_start), ends[index])
        except AdapterError as error:
            return error

    read = _drop_errors(
        dict(zip(starts, await asyncio.gather(*map(read_last_or_error, starts)), strict=True))
    )
    found = (record for records in read.values() for record in records)
    newest = nlargest(PREVIEW_RECORDS, found, key=attrgetter("timestamp", "offset"))
    return RecentRecords(tuple(newest), unknown - len(read), {index: ends[index] for index in read})


async def _read_last_records(
    reader: PartitionReader, partition: int, start: int, end: int
) -> Sequence[Record]:
    """Read the last records of a partition in at most three fetches.

    It starts further back than needed, because transaction markers also use offsets. If records are large, only
    the very last are read.
    """
    records: Sequence[Record] = ()
    reached = start
    for back in (2 * PREVIEW_RECORDS, 2, 1):
        if reached < end:
            first = max(reached, end - back)
            retained = records if first == reached else ()
            stream = RecordStream(reader, partition, range(first, end), fetch_bytes=_FETCH_BYTES)
            records = (*retained, *await stream.read())
            if not records:
                stream.require_intact()
            reached = end if stream.is_done else stream.position
    return records


def _drop_errors[T](results: Mapping[int, T | AdapterError]) -> dict[int, T]:
    """Return the results that are not errors. Raises the first error if there are none."""
    successes = {index: result for index, result in results.items() if not isinstance(result, AdapterError)}
    if not successes:
        errors = (result for result in results.values() if isinstance(result, AdapterError))
        raise next(errors, NoResponseError("no partition has a leader"))
    return successes
