"""Records of one partition from an offset on, asked of its leader over one link."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.batches.walk import walk
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch, needs_read
from ktui.adapters.client.requests.fetch_wire import FetchOptions, PartitionFetch
from ktui.adapters.records.filters.filter import EVERYTHING, Filter
from ktui.adapters.records.reading.scan import Aborted, ScanJob, scan
from ktui.adapters.records.record import Record

_BYTES: Final = 1 << 16
"""A broker gives the first batch whole, however large it is."""
_MOST_FETCHES: Final = 50
"""After this many fetches that held nothing but aborted records, none is told."""


class Everything:
    """A `Wish` for every record."""

    @property
    def filter(self) -> Filter:
        return EVERYTHING

    def looks(self, records: int) -> int:
        return 0

    def hear(self, partition: int, key: bytes | None) -> None:
        return


async def next_record(
    link: Link, topic: FetchedTopic, partition: int, offset: int, end: int
) -> Record | None:
    """What an application reads next that has committed this offset and sees no aborted records.

    None: there is nothing below the end, or an open transaction holds it up. AdapterError.
    """
    for _ in range(_MOST_FETCHES):
        if offset >= end:
            break
        records, offset = await fetched_records(
            link, topic, partition, offset, end, most_bytes=_BYTES, reads_committed=True
        )
        if records:
            return records[0]
    return None


async def fetched_records(
    link: Link,
    topic: FetchedTopic,
    partition: int,
    first: int,
    end: int,
    *,
    most_bytes: int,
    reads_committed: bool,
) -> tuple[Sequence[Record], int]:
    """Records of one answer below an offset, and where the next one begins."""
    terms = FetchOptions(0, most_bytes, reads_committed)
    answer = await fetch(link, topic, [PartitionFetch(partition, first, most_bytes)], terms)
    for part in answer.parts:
        if part.error:
            raise needs_read(topic.name, part.error)
        batches = walk(answer.data, part.start, part.end)
        if not batches:
            return [], end
        aborted = Aborted(part.aborted) if reads_committed else None
        job = ScanJob(topic.name, partition, answer.data, batches, first, end, aborted)
        records = [record for found in scan(job, Everything()) for record in found.matched]
        return records, batches[-1].last_offset + 1
    return [], end
