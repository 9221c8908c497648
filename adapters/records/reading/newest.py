"""The last few records of a topic, for a glance: a bounded number of small fetches over connections that exist."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import field
from heapq import nlargest
from operator import attrgetter
from typing import Final, TypeVar

from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.fetch import FetchedTopic
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.partitions import led_by
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.records.reading.lookup import Lookup
from ktui.adapters.records.reading.next_record import fetched_records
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
    lookup = Lookup(pool, topic.name, timeout_s=_ANSWER_S)
    leaders = {index: leader for leader, indexes in led_by(topic.table) for index in indexes}
    told = _known(await lookup.offsets(leaders, OffsetSpec.LATEST, reads_committed=True))
    used = nlargest(MOST_PARTITIONS, (index for index, end in told.items() if end), key=told.__getitem__)
    ends = {index: told[index] for index in used}
    unknown = topic.partition_count - sum(not end for end in told.values())
    if not ends:
        return Newest(left_out=unknown)
    if before is not None and (before.ends, before.left_out) == (ends, unknown - len(ends)):
        return before
    starts = _known(await lookup.offsets({index: leaders[index] for index in used}, OffsetSpec.EARLIEST))
    named = FetchedTopic(topic.name, topic.id)

    async def last_of(index: int) -> Sequence[Record] | AdapterError:
        try:
            link = pool.link(leaders[index], Lane.BULK, timeout_s=_ANSWER_S)
            return await _last(link, named, index, starts[index], ends[index])
        except AdapterError as error:
            return error

    read = _known(dict(zip(starts, await asyncio.gather(*map(last_of, starts)), strict=True)))
    found = (record for records in read.values() for record in records)
    newest = nlargest(RECORDS, found, key=attrgetter("timestamp", "offset"))
    return Newest(tuple(newest), unknown - len(read), {index: ends[index] for index in read})


async def _last(link: Link, topic: FetchedTopic, partition: int, start: int, end: int) -> Sequence[Record]:
    """A transaction's marker takes an offset too. Of large records only the very last ones are read."""
    records: Sequence[Record] = ()
    reached = start
    for back in (2 * RECORDS, 2, 1):
        if reached < end:
            first = max(reached, end - back)
            kept = records if first == reached else ()
            more, reached = await fetched_records(
                link, topic, partition, first, end, most_bytes=_BYTES, reads_committed=True
            )
            records = (*kept, *more)
    return records


def _known(answers: Mapping[int, T | AdapterError]) -> dict[int, T]:
    """Without the errors; the first of them is raised where there is nothing else."""
    known = {index: answer for index, answer in answers.items() if not isinstance(answer, AdapterError)}
    if not known:
        errors = (answer for answer in answers.values() if isinstance(answer, AdapterError))
        raise next(errors, NoResponseError("no partition has a leader"))
    return known
