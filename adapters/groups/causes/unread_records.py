"""The first record that a group gets next from a partition, and what the ones behind it have for keys."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple

from ktui.adapters.client.batches.compiled_reader import Raw, chunks_of
from ktui.adapters.client.batches.walk import walk
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch, needs_read
from ktui.adapters.client.requests.fetch_wire import FetchedPartition, FetchOptions, PartitionFetch
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.common.errors import RequestError
from ktui.adapters.groups.causes.facts import BusyKey, Unread
from ktui.adapters.records.reading.scan import Aborted

_BYTES: Final = 1 << 15
_MOST_FETCHES: Final = 5
"""This many answers may hold nothing but the ends of transactions, or records that were aborted."""
_SAMPLE: Final = 500
_LEAST_SAMPLE: Final = 20
"""Fewer keys tell nothing."""


class Next(NamedTuple):
    record: Unread | None
    """None: nothing that it may get is there."""
    busy_key: BusyKey | None = None


async def next_record(
    link: Link, topic: FetchedTopic, partition: int, offset: int, *, reads_committed: bool
) -> Next:
    """From this offset on. AdapterError; the partition alone is asked for, so that its answer is never empty."""
    for _ in range(_MOST_FETCHES):
        terms = FetchOptions(0, _BYTES, reads_committed)
        answer = await fetch(link, topic, [PartitionFetch(partition, offset, _BYTES)], terms)
        (part,) = answer.parts
        if part.error:
            raise needs_read(topic.name, part.error)
        batches = walk(answer.data, part.start, part.end)
        if not batches:
            break
        found = list(islice(_records(answer.data, part, offset, reads_committed=reads_committed), _SAMPLE))
        if found:
            at = found[0].timestamp
            first = Unread(found[0].offset, None if at is None or at < 0 else at / 1000, found[0].key)
            return Next(first, _busiest([record.key for record in found]))
        offset = batches[-1].last_offset + 1
    return Next(None)


async def next_since(link: Link, topic: FetchedTopic, partition: int, since: float) -> Next:
    """The first one as young as that. AdapterError."""
    told = await list_offsets(link, {topic.name: [partition]}, round(since * 1000))
    offset = told[topic.name][partition]
    if isinstance(offset, RequestError):
        raise offset
    return (
        Next(None) if offset < 0 else await next_record(link, topic, partition, offset, reads_committed=True)
    )


def _records(data: bytes, part: FetchedPartition, offset: int, *, reads_committed: bool) -> Iterator[Raw]:
    aborted = Aborted(part.aborted if reads_committed else ())
    for batch in walk(data, part.start, part.end):
        if aborted.hides(batch) or batch.last_offset < offset:
            continue
        for chunk in chunks_of(data, batch):
            yield from (record for record in chunk if record.offset >= offset)


def _busiest(keys: Sequence[bytes | None]) -> BusyKey | None:
    known = Counter(key for key in keys if key is not None)
    if len(keys) < _LEAST_SAMPLE or not known:
        return None
    ((key, count),) = known.most_common(1)
    return BusyKey(key, count / len(keys))
