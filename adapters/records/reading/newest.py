"""The last few records of a topic, for a glance: a bounded number of small fetches."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import field
from heapq import nlargest
from operator import attrgetter
from typing import Final, TypeVar

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, PartitionReader
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.partitions import led_by
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

T = TypeVar("T")
RECORDS: Final = 8
MOST_PARTITIONS: Final = 12
"""Of a larger topic those are read that have had the most records."""
_BYTES: Final = 1 << 15
"""Of one fetch; a broker gives the first batch whole, however large it is."""
_ANSWER_S: Final = 5.0


@frozen
class Newest:
    records: tuple[Record, ...] = ()
    """Newest first; none of an aborted or open transaction."""
    left_out: int = 0
    """Partitions that may have newer ones: too many, or their leaders did not tell."""
    ends: Mapping[int, int] = field(default_factory=dict)
    """Of the partitions that were read."""


async def newest_records(pool: BrokerPool, topic: Topic, before: Newest | None = None) -> Newest:
    """Nothing is fetched where the ends are as `before`. AdapterError where no partition can be read."""
    client = KafkaClient(pool, timeout_s=_ANSWER_S)
    reader = PartitionReader(client, topic, read_committed=True, max_throttle_s=BRIEF_THROTTLE_S)
    led = (index for _, indexes in led_by(topic.table) for index in indexes)
    told = _known(await reader.list_offsets(led, OffsetSpec.LATEST))
    used = nlargest(MOST_PARTITIONS, (index for index, end in told.items() if end), key=told.__getitem__)
    ends = {index: told[index] for index in used}
    unknown = topic.partition_count - sum(not end for end in told.values())
    if not ends:
        return Newest(left_out=unknown)
    if before is not None and (before.ends, before.left_out) == (ends, unknown - len(ends)):
        return before
    starts = _known(await reader.list_offsets(used, OffsetSpec.EARLIEST))

    async def last_of(index: int) -> Sequence[Record] | AdapterError:
        try:
            return await _last(reader, index, starts[index], ends[index])
        except AdapterError as error:
            return error

    read = _known(dict(zip(starts, await asyncio.gather(*map(last_of, starts)), strict=True)))
    found = (record for records in read.values() for record in records)
    newest = nlargest(RECORDS, found, key=attrgetter("timestamp", "offset"))
    return Newest(tuple(newest), unknown - len(read), {index: ends[index] for index in read})


async def _last(reader: PartitionReader, partition: int, start: int, end: int) -> Sequence[Record]:
    """A transaction's marker takes an offset too. Of large records only the very last ones are read."""
    records: Sequence[Record] = ()
    reached = start
    for back in (2 * RECORDS, 2, 1):
        if reached < end:
            first = max(reached, end - back)
            kept = records if first == reached else ()
            stream = RecordStream(reader, partition, range(first, end), fetch_bytes=_BYTES)
            records = (*kept, *await stream.read())
            reached = end if stream.is_done else stream.position
    return records


def _known(answers: Mapping[int, T | AdapterError]) -> dict[int, T]:
    """Without the errors; the first of them is raised where there is nothing else."""
    known = {index: answer for index, answer in answers.items() if not isinstance(answer, AdapterError)}
    if not known:
        errors = (answer for answer in answers.values() if isinstance(answer, AdapterError))
        raise next(errors, NoResponseError("no partition has a leader"))
    return known
