"""The fetch loop for the partitions of one broker. The next fetch runs while the previous response is scanned."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.batches.aborted import Aborted
from ktui.adapters.client.batches.walk import walk
from ktui.adapters.client.connections.frame_reader import give_back
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_code_list import PERMISSION, ErrorCode
from ktui.adapters.client.protocol.error_codes import sentence_of
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch, needs_read
from ktui.adapters.client.requests.fetch_wire import (
    NOTHING,
    FetchedPartition,
    FetchOptions,
    FetchResponse,
    PartitionFetch,
)
from ktui.adapters.common.errors import AdapterError, NotSupported, WrongCluster
from ktui.adapters.common.steps import StepPace
from ktui.adapters.records.reading.lookup import Lookup
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.scan import ScanJob, scan
from ktui.adapters.records.reading.unread import NO_TIME
from ktui.adapters.records.tail_spec import Isolation
from ktui.adapters.typed.expressions import TakesTooLong

MAX_WAIT_MS: Final = 500
ANSWER_S: Final = 10.0
"""The timeout of a fetch, including the broker's wait for data."""
_PREFERRED_S: Final = 300.0
"""The time to read from a follower before asking the leader again, like Java's metadata.max.age.ms."""
_RETRY_S: Final = 0.1
_EASE_S: Final = 0.1
"""The minimum interval between fetches at the end of a busy topic, since no screen redraws more often.

A broker responds immediately for a few records, and each response costs more than its contents. Records of a
quiet topic are not delayed.
"""
_SOON_S: Final = 0.15
"""The time within which a busy partition's next response is expected. Other partitions wait for it to keep order."""
_BREATH_S: Final = 0.001
"""The pause between scan steps of a following tail, which lets the UI thread run."""
_LEAST_FETCH: Final = 1 << 16
_LARGEST_FETCH: Final = 1 << 30
_FIRST_FETCH: Final = 1 << 18
"""The size of the first fetch. It is small, because the connection speed is not yet known."""
_MOST_GROWN: Final = 32
"""The maximum ratio of the next fetch size to the size of the last response."""
_QUICK_S, _SLOW_S = 0.25, 0.8
"""A fetch that took less or more asks for more or less the next time: who waits for an answer hears of it soon."""


class BrokerReader:
    """A reader that fetches and scans a tail's partitions on one broker.

    It ends when it has nothing to read, and may be cancelled at any time.
    """

    def __init__(self, run: TailContext, node: int, link: Link, lookup: Lookup | None = None) -> None:
        """Create a reader. Without `lookup`, it cannot move past a compacted end of the log."""
        self.node = node
        self.asked: tuple[PartitionCursor, ...] = ()
        """The partitions in the in-flight fetch."""
        self._run = run
        self._link = link
        self._lookup = lookup
        self._patience = asyncio.timeout(None)
        """The timeout around a fetch, which `abandon` triggers."""
        self._eased_until = 0.0
        self._portion = _FIRST_FETCH
        """The current fetch size in bytes."""
        self._turn = NOTHING
        """The last partition that returned data. The next request starts after it."""

    async def read(self) -> None:
        """Fetch and scan until this broker has no partitions left to read."""
        digest: asyncio.Task[None] | None = None
        try:
            while True:
                generation, cursors = self._run.generation, self._claimed()
                if not cursors and digest is None:
                    return
                answer = await self._fetched(cursors) if cursors else None
                self._run.look_for_older()
                if digest is not None:
                    await digest
                    digest = None
                self._hand_on()
                if answer is None or generation != self._run.generation or self._run.stopped is not None:
                    continue
                jobs = self._taken(answer, cursors)
                if jobs:
                    digest = asyncio.create_task(self._work_through(jobs, generation))
                if answer.throttle_ms > 0:
                    await self._rest(answer.throttle_ms / 1000)
                elif not any(part.end > part.start for part in answer.parts):
                    await self._skip_gaps(answer, cursors, generation)
        finally:
            if digest is not None:
                digest.cancel()
                await asyncio.wait([digest])
            for cursor in self._run.cursors.values():
                if cursor.holder is self:
                    cursor.give_back()
            self._run.wake.set()

    def abandon(self) -> None:
        """Stop waiting for the in-flight fetch. Responses that have already arrived are still scanned."""
        if self.asked:
            self.asked = ()
            self._patience.reschedule(asyncio.get_running_loop().time())

    def _claimed(self) -> list[PartitionCursor]:
        """Take ownership of the partitions to fetch next, and return them in round-robin order."""
        if self._run.stopped is not None:
            return []
        now = asyncio.get_running_loop().time()
        mine = [cursor for cursor in self._run.cursors.values() if self._is_mine(cursor, now)]
        mine = [cursor for cursor in mine if not self._run.order.is_full(cursor.partition)]
        mine.sort(key=lambda cursor: (cursor.partition <= self._turn, cursor.partition))
        for cursor in mine:
            cursor.holder = self
        return mine

    def _is_mine(self, cursor: PartitionCursor, now: float) -> bool:
        """Return whether this reader may fetch the partition now."""
        return (
            cursor.is_read
            and cursor.position is not None
            and not cursor.is_done
            and not cursor.is_out_of_range
            and cursor.holder in (None, self)
            and cursor.node(now) == self.node
            and now >= cursor.not_before
        )

    def _hand_on(self) -> None:
        """Release the partitions that this reader can no longer fetch, so that other readers can take them."""
        now = asyncio.get_running_loop().time()
        for cursor in self._run.cursors.values():
            if cursor.holder is self and not self._is_mine(cursor, now):
                cursor.holder = None
                self._run.wake.set()

    async def _fetched(self, cursors: Sequence[PartitionCursor]) -> FetchResponse | None:
        """Send a fetch once the bandwidth limit allows it, and return the response.

        Returns None if the fetch was abandoned or failed. Failures are recorded on the cursors or the tail.
        """
        run = self._run
        await run.budget.ready()
        if (ease_s := self._eased_until - asyncio.get_running_loop().time()) > 0:
            await asyncio.sleep(ease_s)
        self.asked, sent_at = tuple(cursors), asyncio.get_running_loop().time()
        for cursor in cursors:
            cursor.asked(sent_at)
        self._patience = asyncio.timeout(None)
        try:
            async with self._patience:
                answer = await fetch(self._link, self._topic(), self._asks(cursors), self._terms())
        except (NotSupported, WrongCluster) as error:
            run.fail(error)
            return None
        except AdapterError as error:
            self._failed(cursors, str(error))
            return None
        except TimeoutError:
            if not self._patience.expired():
                raise
            return None
        finally:
            self.asked = ()
        for cursor in cursors:
            cursor.answered()
        run.count_bytes(len(answer.data))
        self._fit_portion(len(answer.data), asyncio.get_running_loop().time() - sent_at)
        if run.spec.follows and 2 * len(answer.data) < run.budget.fetch_bytes:
            self._eased_until = sent_at + _EASE_S
        return answer

    def _fit_portion(self, size: int, seconds: float) -> None:
        """Shrink the fetch size after a slow response, and grow it after a fast, large response."""
        if seconds > _SLOW_S:
            self._portion = max(_LEAST_FETCH, min(self._portion, size) // 2)
        elif seconds < _QUICK_S and 2 * size > self._portion:
            quickly = int(size * _QUICK_S / max(seconds, _QUICK_S / _MOST_GROWN))
            self._portion = min(max(quickly, self._portion), self._run.budget.fetch_bytes)

    def _topic(self) -> FetchedTopic:
        """Return the topic name and ID for a fetch request."""
        return FetchedTopic(self._run.spec.topic, self._run.topic_id)

    def _asks(self, cursors: Sequence[PartitionCursor]) -> list[PartitionFetch]:
        """Build the per-partition entries of a fetch request."""
        run = self._run
        share = max(run.budget.partition_bytes, run.budget.fetch_bytes // len(cursors))
        usual = min(share, self._portion, max(_LEAST_FETCH, run.order.share))
        return [
            PartitionFetch(
                cursor.partition,
                cursor.position or 0,
                max(usual, cursor.max_bytes),
                cursor.leader_epoch,
                cursor.last_epoch,
            )
            for cursor in cursors
        ]

    def _terms(self) -> FetchOptions:
        """Build the wait time, size limit, isolation level and rack for a fetch request."""
        spec = self._run.spec
        return FetchOptions(
            MAX_WAIT_MS,
            min(self._run.budget.fetch_bytes, self._portion),
            spec.isolation is Isolation.READ_COMMITTED,
            spec.rack or "",
        )

    def _failed(self, cursors: Sequence[PartitionCursor], why: str) -> None:
        """Mark partitions as failed, and ask the coordinator to refresh their leaders."""
        now = asyncio.get_running_loop().time()
        for cursor in cursors:
            cursor.preferred = None
            cursor.needs_leader = True
            cursor.failed(now, why, pause_s=_RETRY_S)
        self._run.is_dirty = True
        self._run.wake.set()

    def _taken(self, answer: FetchResponse, cursors: Sequence[PartitionCursor]) -> list[ScanJob]:
        """Handle each partition of a fetch response, advancing its position, and return the jobs to scan."""
        by_partition = {cursor.partition: cursor for cursor in cursors}
        jobs: list[ScanJob] = []
        for part in answer.parts:
            cursor = by_partition.get(part.partition)
            if cursor is None or cursor.position is None or cursor.holder is not self:
                # The partition was released meanwhile. Its new reader refetches the data, which keeps the order.
                continue
            if part.error:
                self._refused(cursor, part.error)
            elif part.diverged_at >= 0:
                self._was_cut_back(cursor, part.diverged_at)
            else:
                jobs += self._jobs(answer, part, cursor)
        return jobs

    def _jobs(self, answer: FetchResponse, part: FetchedPartition, cursor: PartitionCursor) -> list[ScanJob]:
        """Update a cursor from a successful partition response, and return a scan job if it has whole batches."""
        run, committed = self._run, self._run.spec.isolation is Isolation.READ_COMMITTED
        if cursor.trouble is not None:
            run.is_dirty = True
        cursor.works()
        end = part.last_stable if committed and part.last_stable >= 0 else part.high_watermark
        if (cursor.end, cursor.high_watermark) != (end, part.high_watermark):
            cursor.end, cursor.high_watermark = end, part.high_watermark
            run.is_dirty = True
        if cursor.stop is not None and cursor.first_end is not None:
            # A transaction that was open at the start may have ended, which makes more records readable.
            cursor.stop = max(cursor.stop, min(end, cursor.first_end))
        cursor.log_start = part.log_start if part.log_start >= 0 else cursor.log_start
        if part.preferred >= 0 and part.preferred != self.node:
            cursor.preferred = part.preferred
            cursor.preferred_until = asyncio.get_running_loop().time() + _PREFERRED_S
        try:
            batches = walk(answer.data, part.start, part.end)
        except AdapterError as error:
            self._failed([cursor], str(error))
            return []
        if not batches:
            if part.end > part.start:
                cursor.max_bytes = min(_LARGEST_FETCH, 2 * max(cursor.max_bytes, run.budget.partition_bytes))
            return []
        run.weigh(batches)
        self._turn, cursor.max_bytes = cursor.partition, 0
        cursor.busy_until = asyncio.get_running_loop().time() + _SOON_S
        first = cursor.pending_from = cursor.position or 0
        cursor.position, cursor.last_epoch = batches[-1].last_offset + 1, batches[-1].epoch
        aborted = Aborted(part.aborted) if committed else None
        return [ScanJob(run.spec.topic, cursor.partition, answer.data, batches, first, cursor.stop, aborted)]

    async def _skip_gaps(
        self, response: FetchResponse, cursors: Sequence[PartitionCursor], generation: int
    ) -> None:
        """After a response without any records, move past the offsets that compaction has emptied.

        A leader returns the next batch from its disk whatever its size, so there is none. Slow tiered storage and
        followers prove nothing.
        """
        run = self._run
        served = {part.partition for part in response.parts if not part.error and part.diverged_at < 0}
        offsets = {
            cursor.partition: cursor.position
            for cursor in cursors
            if cursor.partition in served and cursor.holder is self and cursor.preferred is None
            if cursor.position is not None and cursor.position < (cursor.end or 0)
        }
        if not offsets or self._lookup is None:
            return
        ends = {cursor.partition: cursor.end for cursor in cursors}
        local = await self._lookup.local_partitions(self.node, offsets)
        for cursor in cursors:
            if cursor.partition in local and cursor.holder is self and run.generation == generation:
                # The gap may span leader epochs, so the last one would make the log look truncated.
                cursor.position, cursor.last_epoch = ends[cursor.partition], NOTHING
                run.is_dirty = True
                run.wake.set()

    def _refused(self, cursor: PartitionCursor, code: int) -> None:
        """Handle a partition's error code: fail the tail if access is denied, and otherwise schedule a retry."""
        now = asyncio.get_running_loop().time()
        if code in PERMISSION:
            self._run.fail(needs_read(self._run.spec.topic, code))
            return
        is_follower = cursor.preferred == self.node
        cursor.preferred = None
        if code == ErrorCode.OFFSET_OUT_OF_RANGE and not is_follower:
            cursor.is_out_of_range = True
        else:
            cursor.needs_leader = True
        cursor.failed(now, sentence_of(code), pause_s=_RETRY_S)
        self._run.is_dirty = True
        self._run.wake.set()

    def _was_cut_back(self, cursor: PartitionCursor, end: int) -> None:
        """Report that the log was truncated after a leader change, and rewind the cursor to the new end."""
        self._run.note(
            f"Partition {cursor.partition} was truncated to offset {end} after a leader change. Records shown "
            "from that offset onward no longer exist."
        )
        cursor.position, cursor.last_epoch = min(cursor.position or end, end), NOTHING

    async def _rest(self, seconds: float) -> None:
        """Report that the broker throttled this client, and sleep for the throttle time."""
        self._run.note(f"Broker {self.node} throttled this client for {seconds:.3g}s (quota exceeded).")
        await asyncio.sleep(seconds)

    async def _work_through(self, jobs: Sequence[ScanJob], generation: int) -> None:
        """Scan the jobs, and fail the tail if a regular expression takes too long."""
        try:
            await self._look_through(jobs, generation)
        except TakesTooLong as error:
            self._run.fail(AdapterError(str(error)))

    async def _look_through(self, jobs: Sequence[ScanJob], generation: int) -> None:
        """Filter the fetched batches and queue the matches for delivery, yielding to the event loop between steps."""
        run, pace = self._run, StepPace()
        breath_s = _BREATH_S if run.spec.follows else 0
        for job in jobs:
            if job.batches[0].has_no_time and run.filter.has_times:
                run.note_once(NO_TIME)
            for found in scan(job, run):
                if run.generation != generation:
                    return
                if found.missing is not None:
                    await found.missing.over()
                run.count_seen(found.seen)
                if found.damage is not None:
                    run.damaged += 1
                    run.note(f"{found.damage[:1].upper()}{found.damage[1:]}.")
                if found.matched:
                    run.order.add(job.partition, found.matched)
                if pace.is_over():
                    await asyncio.sleep(breath_s)
                    pace.restart()
            cursor = run.cursors.get(job.partition)
            if cursor is not None and run.generation == generation:
                cursor.pending_from = None
                run.order.passed(job.partition, max(batch.max_timestamp for batch in job.batches))
                run.look_for_older()
                if cursor.is_done or (cursor.is_caught_up and run.is_guess_unconfirmed):
                    run.wake.set()
        give_back(jobs[0].data)
