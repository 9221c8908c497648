"""Finds out what open transactions hold back, and waits if that is more than their own records.

A `read_committed` reader stops at the last stable offset. The records of a transaction that is still open are not
missing from its result. Plain records and committed transactions behind that offset are.

Parallel transactional producers, as in Flink, never commit at quite the same time. So the end of one transaction lies
behind the start of the next for as long as that is open. Its marker proves the commit, and a reader can fetch such
batches without a wait.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.batches.markers import is_commit_marker
from ktui.adapters.client.fetching.record_set import RecordSet
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.errors import AdapterError

type Pace = Callable[[int], Awaitable[None]]
"""A function that counts the bytes of a response, and returns when the next fetch may be sent."""
_POLL_INTERVAL_S: Final = 0.2
_PARTITION_BYTES: Final = 1 << 20
_FETCH_BYTES: Final = 1 << 22
MAX_COMMITTED_BATCHES: Final = 10_000
"""The most batches per partition to read past an open transaction. Behind a hanging one, there can be millions."""


class CommittedBatches(NamedTuple):
    """The batches of committed transactions that lie behind the last stable offset."""

    record_counts: Mapping[int, int]
    """The number of records in each batch, by its last offset."""
    stop: int
    """The offset after the last of the batches."""
    uncommitted: int
    """The number of records before `stop` whose transactions are still open."""

    def start_of_last(self, count: int) -> int | None:
        """Return the offset of the first of the last `count` records, or None if there are fewer."""
        for last, records in sorted(self.record_counts.items(), reverse=True):
            if count <= records:
                return (
                    last - count + 1
                )  # Compaction stops at the last stable offset, so the batch has no gaps.
            count -= records
        return None


class StableEnd(NamedTuple):
    """The offset up to which a partition can be read after the wait."""

    offset: int
    hides_records: bool
    """False only if nothing but open transactions, aborted records and markers is known to follow."""
    committed: CommittedBatches | None = None
    """The exception to that, for a reader that has offered to fetch it."""


class _Inspection:
    """A scan of the batch headers in one partition's held-back offsets, until a wait is certain."""

    def __init__(self, offsets: range, max_committed: int) -> None:
        self.unread = offsets
        self.blocked_at: int | None = None
        """The offset of a record that is committed, or that may be because it cannot be read."""
        self._max_committed = max_committed
        self._committed: dict[int, int] = {}
        self._open: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
        """The last offset and record count of each batch in a producer's open transaction."""

    @property
    def committed(self) -> CommittedBatches | None:
        """The committed batches, if there are any and nothing needs a wait."""
        if self.blocked_at is not None or not self._committed:
            return None
        stop = max(self._committed) + 1
        uncommitted = sum(count for batches in self._open.values() for last, count in batches if last < stop)
        return CommittedBatches(self._committed, stop, uncommitted)

    @property
    def is_done(self) -> bool:
        return self.blocked_at is not None or not self.unread

    def advance(self, fetched: RecordSet | AdapterError) -> bool:
        """Scan a response, and return whether it brought the inspection any further."""
        start = self.unread.start
        stop = self.unread.stop
        try:
            if isinstance(fetched, AdapterError):
                raise fetched
            fetched.require_intact(stop)
            self.blocked_at = self._first_blocked(fetched)
            self.unread = range(fetched.next_offset, stop)
        except AdapterError:
            self.blocked_at = start
        return self.is_done or self.unread.start > start

    def _first_blocked(self, fetched: RecordSet) -> int | None:
        for batch in fetched.batches:
            if batch.base_offset >= self.unread.stop:
                break
            if batch.is_control:
                ended = self._open.pop(batch.producer_id, None)
                if ended and is_commit_marker(fetched.data, batch):
                    self._committed.update(ended)
                    if len(self._committed) > self._max_committed:
                        return min(self._committed)
            elif batch.is_transactional:
                self._open[batch.producer_id].append((batch.last_offset, batch.records))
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
    reads_past_open: bool = False,
) -> dict[int, StableEnd]:
    """Wait up to `wait_s` until the committed records in these offsets can be read, and return the new ends.

    `reader` must read committed records. With `includes_open`, the records of open transactions count as missing too.
    With `reads_past_open`, the caller fetches `StableEnd.committed` itself, so there is no wait for those batches.
    """
    committed: dict[int, CommittedBatches | None] = {}

    async def find_blocked(offsets: Mapping[int, range]) -> dict[int, int]:
        if includes_open:
            return {partition: each[-1] for partition, each in offsets.items() if each}
        inspections = await _inspect(reader, offsets, pace, MAX_COMMITTED_BATCHES if reads_past_open else 0)
        committed.update({index: one.committed for index, one in inspections.items()})
        return {index: one.blocked_at for index, one in inspections.items() if one.blocked_at is not None}

    held = dict(held_back)
    blocked = await find_blocked(held)
    attempts = Attempts(wait_s, _POLL_INTERVAL_S)
    while blocked:
        for partition, stable in (await reader.list_offsets(blocked, OffsetSpec.LATEST)).items():
            if isinstance(stable, int) and stable > held[partition].start:
                held[partition] = range(min(stable, held[partition].stop), held[partition].stop)
        # Another transaction can hold back the rest.
        freed = {partition: held[partition] for partition, at in blocked.items() if at not in held[partition]}
        blocked = {partition: at for partition, at in blocked.items() if partition not in freed}
        blocked |= await find_blocked(freed)
        if not blocked or not await attempts.pause():
            break
    return {
        partition: StableEnd(offsets.start, partition in blocked, committed.get(partition))
        for partition, offsets in held.items()
    }


async def _inspect(
    reader: PartitionReader, held: Mapping[int, range], pace: Pace | None, max_committed: int
) -> dict[int, _Inspection]:
    """Inspect these offsets of each partition, and return the finished inspections."""
    uncommitted = reader.uncommitted()
    inspections = {partition: _Inspection(offsets, max_committed) for partition, offsets in held.items()}
    while starts := {index: one.unread.start for index, one in inspections.items() if not one.is_done}:
        results = await uncommitted.fetch_many(starts, _PARTITION_BYTES, _FETCH_BYTES)
        advanced = [inspections[partition].advance(fetched) for partition, fetched in results.items()]
        if not any(advanced):
            for partition, start in starts.items():
                inspections[partition].blocked_at = start
        if pace is not None:
            headers = (fetched.header for fetched in results.values() if isinstance(fetched, RecordSet))
            await pace(sum(header.end - header.start for header in headers))
    return inspections
