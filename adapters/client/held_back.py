"""Finds out what open transactions hold back, and waits if that is more than their own records.

A `read_committed` reader stops at the last stable offset. The records of a transaction that is still open are not
missing from its result. Plain records and committed transactions behind that offset are.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.batches.markers import is_commit_marker
from ktui.adapters.client.fetching.record_set import RecordSet
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AdapterError

Pace = Callable[[int], Awaitable[None]]
"""A function that counts the bytes of a response, and returns when the next fetch may be sent."""
_POLL_INTERVAL_S: Final = 0.2
_PARTITION_BYTES: Final = 1 << 20
_FETCH_BYTES: Final = 1 << 22


class StableEnd(NamedTuple):
    """The offset up to which a partition can be read after the wait."""

    offset: int
    hides_records: bool
    """False only if nothing but open transactions, aborted records and markers is known to follow."""


class _Inspection:
    """A scan of the batch headers in one partition's held-back offsets, up to the first committed record."""

    def __init__(self, offsets: range) -> None:
        self.unread = offsets
        self.blocked_at: int | None = None
        """The offset of a record that is committed, or that may be because it cannot be read."""
        self._open_since: dict[int, int] = {}

    @property
    def is_done(self) -> bool:
        return self.blocked_at is not None or not self.unread

    def advance(self, fetched: RecordSet | AdapterError) -> bool:
        """Scan a response, and return whether it brought the inspection any further."""
        start, stop = self.unread.start, self.unread.stop
        try:
            if isinstance(fetched, AdapterError):
                raise fetched
            fetched.require_intact(stop)
            self.blocked_at = self._first_committed(fetched)
            self.unread = range(fetched.next_offset, stop)
        except AdapterError:
            self.blocked_at = start
        return self.is_done or self.unread.start > start

    def _first_committed(self, fetched: RecordSet) -> int | None:
        for batch in fetched.batches:
            if batch.base_offset >= self.unread.stop:
                break
            if batch.is_control:
                first = self._open_since.pop(batch.producer_id, None)
                if first is not None and is_commit_marker(fetched.data, batch):
                    return first
            elif batch.is_transactional:
                self._open_since.setdefault(batch.producer_id, batch.last_offset)
            elif batch.records:
                return batch.last_offset
        return None


async def wait_for_held_back(
    reader: PartitionReader,
    held_back: Mapping[int, range],
    wait_s: float,
    pace: Pace | None = None,
    *,
    includes_open: bool = False,
) -> dict[int, StableEnd]:
    """Wait up to `wait_s` until the committed records in these offsets can be read, and return the new ends.

    `reader` must read committed records. With `includes_open`, the records of open transactions count as missing too.
    """

    async def find_blocked(offsets: Mapping[int, range]) -> dict[int, int]:
        if includes_open:
            return {partition: each[-1] for partition, each in offsets.items() if each}
        return await _find_committed(reader, offsets, pace)

    clock = asyncio.get_running_loop().time
    held = dict(held_back)
    blocked = await find_blocked(held)
    deadline = clock() + wait_s
    while blocked:
        for partition, stable in (await reader.list_offsets(blocked, OffsetSpec.LATEST)).items():
            if isinstance(stable, int) and stable > held[partition].start:
                held[partition] = range(min(stable, held[partition].stop), held[partition].stop)
        # Another transaction can hold back the rest.
        freed = {partition: held[partition] for partition, at in blocked.items() if at not in held[partition]}
        blocked = {partition: at for partition, at in blocked.items() if partition not in freed}
        blocked |= await find_blocked(freed)
        if not blocked or clock() >= deadline:
            break
        await asyncio.sleep(_POLL_INTERVAL_S)
    return {partition: StableEnd(offsets.start, partition in blocked) for partition, offsets in held.items()}


async def _find_committed(
    reader: PartitionReader, held: Mapping[int, range], pace: Pace | None
) -> dict[int, int]:
    """Return the offset of a committed record for each partition that has one among these offsets."""
    uncommitted = reader.uncommitted()
    inspections = {partition: _Inspection(offsets) for partition, offsets in held.items()}
    while starts := {index: one.unread.start for index, one in inspections.items() if not one.is_done}:
        results = await uncommitted.fetch_many(starts, _PARTITION_BYTES, _FETCH_BYTES)
        advanced = [inspections[partition].advance(fetched) for partition, fetched in results.items()]
        if not any(advanced):
            for partition, start in starts.items():
                inspections[partition].blocked_at = start
        if pace is not None:
            headers = (fetched.header for fetched in results.values() if isinstance(fetched, RecordSet))
            await pace(sum(header.end - header.start for header in headers))
    return {index: one.blocked_at for index, one in inspections.items() if one.blocked_at is not None}
