"""Cluster lookups before a resend: the record's full value, and newer records with the same key."""

import asyncio
from collections import deque
from contextlib import suppress
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.records.filters.conditions import KeyIs
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.keys import KeyFormat
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import TailedCluster, fetch_nearby_records, stream_tail
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import Offset

SCAN_TIMEOUT_S: Final = 5.0
_MAX_RETAINED: Final = 5


class NewerRecords(NamedTuple):
    """The result of scanning a partition for later records with the same key as a given record."""

    found: int
    last: tuple[Record, ...]
    is_all: bool
    """False if the scan timed out, was blocked by an open transaction, or could not read some records."""
    end: int | None = None
    """The offset at which the next scan continues, or None if unknown."""

    def merge(self, later: NewerRecords) -> NewerRecords:
        """Combine this result with a later scan that started at `end`."""
        return later._replace(found=self.found + later.found, last=(*self.last, *later.last)[-_MAX_RETAINED:])


async def fetch_full_record(cluster: TailedCluster, record: Record) -> Record:
    """Fetch a record again to get the whole of a value that was truncated for display.

    Raises AdapterError if the record no longer exists or cannot be read.
    """
    context = TailContext(TailSpec(record.topic, isolation=Isolation.READ_UNCOMMITTED), RecordQueue())
    future = fetch_nearby_records(asyncio.get_running_loop(), cluster, context, record.place, (0, 0))
    found = await asyncio.wrap_future(future)
    if not found or not _is_same_record(record, found[0]):
        raise NoResponseError("Cannot load the full value because the record no longer exists.")
    return found[0]


def _is_same_record(truncated: Record, fetched: Record) -> bool:
    """Return whether the fetched record is the complete version of the truncated one.

    After compaction, or in a recreated topic, a fetch at the same offset may return a different record.
    """
    identity = attrgetter("offset", "timestamp", "key", "headers", "size")
    return identity(fetched) == identity(truncated) and (fetched.value or b"").startswith(
        truncated.value or b""
    )


async def find_newer_records(cluster: TailedCluster, record: Record) -> NewerRecords:
    """Scan the record's partition for later records with the same key, for a few seconds at a tail's default rate."""
    key_filter = Filter((KeyIs(record.key, KeyFormat.HEX),), frozenset({record.partition}))
    spec = TailSpec(record.topic, Offset(record.offset + 1), key_filter, follows=False)
    last: deque[Record] = deque(maxlen=_MAX_RETAINED)
    async with stream_tail(cluster, spec) as (engine, records):
        with suppress(TimeoutError):
            async with asyncio.timeout(SCAN_TIMEOUT_S):
                async for batch in records:
                    last.extend(batch[-_MAX_RETAINED:])
    view = engine.state.view()
    counts = view.counts
    is_all = (
        view.account.is_complete and not counts.held_back
    )  # An open transaction may yet commit a newer record.
    cursor = engine.state.cursors.get(record.partition)
    return NewerRecords(counts.matched, tuple(last), is_all, cursor.position if is_all and cursor else None)
