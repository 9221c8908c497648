"""Scans the record sets that one broker's reader has fetched, and passes on their matches.

A small response can decompress to gigabytes. So the scan of a partition pauses while too many of its records wait for
delivery, and its remaining batches stay compressed. The other partitions continue, because delivery may wait for them.
"""

import asyncio
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final

from ktui.adapters.client.connections.frame_reader import recycle_buffer
from ktui.adapters.client.fetching.account import account_for_offsets
from ktui.adapters.client.fetching.record_set import RecordSet
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.idle_ui import wait_for_idle_ui
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.common.steps import StepTimer
from ktui.adapters.records.decoding.command import DecoderCommandError
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.scan import ScanJob, ScanStep, scan
from ktui.adapters.records.reading.undecodable import NO_TIME
from ktui.adapters.records.tail_spec import Delivery
from ktui.adapters.records.tail_start import Offset

_YIELD_S: Final = 0.001
"""The pause between scan steps of a following tail, which lets the UI thread run."""
_ROOM_CHECK_S: Final = 0.1


@dataclass(slots=True)
class _SetScan:
    """The unfinished scan of one record set."""

    job: ScanJob
    cursor: PartitionCursor
    generation: int
    account: OffsetAccount
    newest: int | None
    """The latest timestamp in the record set."""
    seen: int = 0


class ResponseScanner:
    """The scans of one reader. Its partitions are scanned in the order in which they were fetched."""

    def __init__(self, context: TailContext) -> None:
        self._context = context
        self._unfinished: dict[int, deque[_SetScan]] = {}
        self._paused: dict[int, None] = {}
        """The partitions that wait for room, in the order in which they paused."""
        self._task: asyncio.Task[None] | None = None
        self._resuming: asyncio.Task[None] | None = None

    @property
    def is_idle(self) -> bool:
        return self._task is None and not self._paused

    def is_paused(self, partition: int) -> bool:
        """Return whether fetched records of the partition wait for room, so that it must be kept but not fetched."""
        return partition in self._paused

    def start(self, sets: Sequence[RecordSet]) -> None:
        """Scan the record sets of a response in the background. Call `finish` before the next response."""
        for fetched in sets:
            self._context.sample_formats(fetched.data, fetched.visible)
        partitions = []
        for fetched in sets:
            work = self._begin(fetched)
            self._unfinished.setdefault(work.job.partition, deque()).append(work)
            if self.is_paused(work.job.partition):
                work.job.detach()
            else:
                partitions.append(work.job.partition)
        self._task = asyncio.create_task(self._scan_response(partitions, sets[0].data))

    async def finish(self) -> None:
        """Wait until each record set of the last response has been scanned or paused."""
        if self._task is not None:
            await self._task
            self._task = None
        if self._resuming is not None and self._resuming.done():
            self._resuming.result()

    async def wait_for_room(self) -> None:
        """Wait briefly for a delivery, if only paused scans are left."""
        if self._task is None and self._paused:
            await self._wait_for_delivery()

    async def close(self) -> None:
        """Cancel all scans."""
        if tasks := [task for task in (self._task, self._resuming) if task is not None]:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

    async def _wait_for_delivery(self) -> None:
        self._context.order.released.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(_ROOM_CHECK_S):
                await self._context.order.released.wait()

    async def _scan_response(self, partitions: Iterable[int], data: bytes) -> None:
        await wait_for_idle_ui()
        pace = StepTimer()
        for partition in partitions:
            if not await self._scan_partition(partition, pace):
                self._unfinished[partition][0].job.detach()
                self._paused[partition] = None
        if self._paused and (self._resuming is None or self._resuming.done()):
            self._resuming = asyncio.create_task(self._resume())
        recycle_buffer(data)

    async def _resume(self) -> None:
        """Continue the paused scans whenever they have room, until all have finished."""
        order = self._context.order
        while self._paused:
            pace = StepTimer()
            for partition in [each for each in self._paused if not order.is_full(each)]:
                if await self._scan_partition(partition, pace):
                    del self._paused[partition]
                    order.released.set()  # The reader can fetch the partition again.
            if self._paused and all(map(order.is_full, self._paused)):
                await self._wait_for_delivery()

    async def _scan_partition(self, partition: int, pace: StepTimer) -> bool:
        """Scan the record sets of a partition, and return False if it has paused.

        The tail fails if a regular expression takes too long or a decoder command fails.
        """
        context = self._context
        waiting = self._unfinished[partition]
        while waiting:
            try:
                await self._scan_set(waiting[0], pace)
            except DecoderCommandError as error:
                context.fail(error)
            except RegexTimeoutError as error:
                context.fail(AdapterError(str(error)))
            is_current = waiting[0].generation == context.generation
            if is_current and waiting[0].job.is_paused:
                return False
            work = waiting.popleft()
            if is_current:
                self._end(work, waiting[0].job.first if waiting else None)
        return True

    async def _scan_set(self, work: _SetScan, pace: StepTimer) -> None:
        """Filter batches and queue the matches for delivery, yielding to the event loop between steps."""
        context = self._context
        job = work.job
        cursor = work.cursor
        for step in scan(job, context) if context.generation == work.generation else ():
            if context.generation != work.generation:
                return
            if step.missing is not None:
                await step.missing.over()
            context.count_seen(step.seen)
            work.seen += step.seen
            if context.generation == work.generation:
                cursor.seen += step.seen
            if step.damage is not None:
                self._report_damage(job.partition, step.damage)
            if step.matched:
                context.record_match(cursor)
            if step.matched or job.counts_only:
                await self._pass_on_matches(job, step)
            if pace.is_over():
                await asyncio.sleep(_YIELD_S if context.spec.follows else 0)
                pace.restart()
        if job.is_paused:
            context.wake_delivery()

    def _begin(self, fetched: RecordSet) -> _SetScan:
        """Report what a record set lacks, and return the scan of its records."""
        context = self._context
        spec = self._context.spec
        cursor = context.cursors[fetched.header.partition]
        for damage in fetched.damage_before(cursor.stop):
            self._report_damage(cursor.partition, str(damage))
        if spec.start == Offset(fetched.offset):
            cursor.is_start_compacted = account_for_offsets(fetched, fetched.offset + 1).compacted > 0
        if fetched.batches and fetched.batches[0].has_no_time and context.filter.has_time_range:
            context.note_for_filter(NO_TIME)
        job = ScanJob(
            topic=spec.topic,
            partition=cursor.partition,
            data=fetched.data,
            batches=fetched.visible,
            first=fetched.offset,
            stop=cursor.stop,
            aborted=None,
            is_verified=True,
            counts_only=spec.delivery is Delivery.COUNT_ONLY and context.filter.matches_all,
            sampler=context.sampler,
            has_room=partial(context.order.has_room, cursor.partition),
        )
        newest = max((batch.max_timestamp for batch in fetched.batches), default=None)
        return _SetScan(job, cursor, context.generation, account_for_offsets(fetched, job.stop), newest)

    def _end(self, work: _SetScan, pending_from: int | None) -> None:
        """Mark a record set as scanned, and wake the tasks that wait for its partition."""
        context = self._context
        cursor = work.cursor
        cursor.offsets = cursor.offsets.plus(work.account.after_reading(work.seen))
        cursor.pending_from = pending_from
        context.is_dirty = True
        if work.newest is not None:
            context.order.advance(cursor.partition, work.newest)
        if cursor.stop is None and (cursor.first_end is None or cursor.is_read_through):
            context.order.mark_live(cursor.partition)
        context.wake_delivery()
        if cursor.is_done or context.defers_others != context.should_defer_others:
            context.wake.set()

    def _report_damage(self, partition: int, damage: str) -> None:
        """Count a damaged range or an unreadable batch, and add a note that identifies it."""
        context = self._context
        context.damaged += 1
        if (cursor := context.cursors.get(partition)) is not None:
            cursor.damaged += 1
        context.note(f"{damage[:1].upper()}{damage[1:]}.")

    async def _pass_on_matches(self, job: ScanJob, step: ScanStep) -> None:
        context = self._context
        if job.counts_only:
            context.matched += step.seen
        elif step.matched and context.spec.delivery is Delivery.BY_TIME:
            context.order.add(job.partition, step.matched)
        elif step.matched:
            await context.deliver(step.matched)
