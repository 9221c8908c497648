"""The coordinator of a tail. It tracks leaders, sets start offsets, starts broker readers and decides when to stop."""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NotSupported,
    RequestError,
    WrongCluster,
)
from ktui.adapters.records.partitioning.learner import Learner
from ktui.adapters.records.reading.budget import keep_memory
from ktui.adapters.records.reading.handing_on import hand_on
from ktui.adapters.records.reading.lookup import Lookup
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.placing import place, put_in_range
from ktui.adapters.records.reading.reaching import count_back
from ktui.adapters.records.reading.reader import ANSWER_S, BrokerReader
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.sampling import Sampling
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.tail_view import StopReason, TailSnapshot, TailState

log = logging.getLogger(__name__)

VIEW_S: Final = 0.05
_LOOK_S: Final = 5.0
"""The interval between metadata refreshes while all partitions are healthy."""
_TROUBLED_S: Final = 0.25
"""The interval between metadata refreshes while a partition cannot be read."""
_GONE_S: Final = 1.0
"""The time that a topic must be unknown to count as missing, because a broker may not know about it yet."""
_PATIENCE_S: Final = 15.0
"""The time that a bounded tail waits for unreadable partitions once all others are done."""
_DOUBTED: Final = 5
"""The number of consecutive failures after which a lower leader epoch is accepted. By then, it is not just
stale metadata.
"""


class Engine:
    """The coordinator that runs the tail of one topic on one event loop.

    `run` returns when the tail has ended, and never leaves a task behind.
    """

    def __init__(
        self, run: TailContext, pool: BrokerPool, lookup: Lookup, on_view: OnView | None = None
    ) -> None:
        self.state = run
        self.view: TailSnapshot = run_view_of(run)
        self._pool = pool
        self._lookup = lookup
        self._on_view = on_view
        self._readers: dict[int, tuple[BrokerReader, asyncio.Task[None]]] = {}
        self._looked_at = 0.0
        self._unknown_since: float | None = None
        self._idle_since: float | None = None

    async def run(self) -> None:
        """Read, deliver records and publish snapshots until the tail ends or is cancelled."""
        publishing = asyncio.create_task(self._publish())
        handing_on = asyncio.create_task(hand_on(self.state))
        try:
            await self.read()
        finally:
            publishing.cancel()
            await asyncio.wait([publishing, handing_on])
            self.state.state = TailState.ENDED
            self._tell()

    async def read(self) -> None:
        """Read until the tail ends, leaving record delivery and snapshots to the caller."""
        keep_memory()
        try:
            await self._coordinate()
        except AdapterError as error:
            self.state.fail(error)
        except Exception as error:
            log.exception("the tail of %s failed", self.state.spec.topic)
            self.state.fail(
                AdapterError(f"unexpected {type(error).__name__}: {error}; see the log for details")
            )
        finally:
            tasks = [task for _, task in self._readers.values()]
            for task in tasks:
                task.cancel()
            if tasks:
                await asyncio.wait(tasks)
            if self.state.stopped is None:
                self.state.finish(StopReason.INTERRUPT, "Reading was stopped.")
            self.state.found.set()

    def begin_again(self, pool: BrokerPool, lookup: Lookup) -> None:
        """Reset an ended engine so that it can run again over new connections."""
        self._pool, self._lookup = pool, lookup
        self._readers.clear()
        self.state.forget_topic()
        self._looked_at, self._unknown_since, self._idle_since = 0.0, None, None

    async def _coordinate(self) -> None:
        """Refresh leaders, position partitions and start readers in a loop until the tail stops."""
        run = self.state
        while run.stopped is None:
            run.wake.clear()
            await self._look()
            if run.stopped is None:
                await place(run, self._lookup)
                await put_in_range(run, self._lookup)
                await count_back(run, self._pool)
            if run.stopped is None and self._must_learn():
                await self._learn()
            run.choose()
            run.widen_after_miss()
            self._staff()
            self._finish_if_done()
            self.name_state()
            if run.stopped is None:
                await self._wait()

    async def _wait(self) -> None:
        """Wait until the coordinator is woken or the next metadata refresh is due."""
        try:
            async with asyncio.timeout(self._until_next_look()):
                await self.state.wake.wait()
        except TimeoutError:
            return

    def _until_next_look(self) -> float:
        """Return the time to wait before checking metadata again, which is short while a partition is failing."""
        is_troubled = any(self._is_troubled(cursor) for cursor in self.state.cursors.values())
        pause = _TROUBLED_S if is_troubled or self._unknown_since is not None else _LOOK_S
        return max(0.01, self._looked_at + pause - _now()) if not is_troubled else _TROUBLED_S / 2

    def _is_troubled(self, cursor: PartitionCursor) -> bool:
        """Return whether a selected partition has an error, no position or no leader."""
        return cursor.is_read and (cursor.trouble is not None or cursor.position is None or cursor.leader < 0)

    async def _look(self) -> None:
        """Fetch the partition leaders if a refresh is due, failing the tail on a fatal error."""
        run, now = self.state, _now()
        is_needed = any(cursor.needs_leader or cursor.leader < 0 for cursor in run.cursors.values())
        pause = _TROUBLED_S if is_needed or self._unknown_since is not None else _LOOK_S
        if run.cursors and now - self._looked_at < pause:
            return
        try:
            found = await self._lookup.find()
        except (AuthorizationError, NotSupported, WrongCluster) as error:
            run.fail(error)
            return
        except AdapterError as error:
            if not run.cursors:
                run.fail(error)
            else:
                run.note(f"Cannot find the partition leaders: {error}.")
            return
        finally:
            self._looked_at = _now()
        if found is None:
            self._is_unknown()
        else:
            self._unknown_since = None
            self._take(found)

    def _is_unknown(self) -> None:
        """Stop the tail once the topic has been missing from metadata for the grace period."""
        run, now = self.state, _now()
        if self._unknown_since is None:
            self._unknown_since = now
        if now - self._unknown_since < _GONE_S:
            return
        if run.cursors:
            run.finish(StopReason.DELETED, f"Topic {run.spec.topic} was deleted.")
        else:
            run.fail(no_such_topic(run.spec.topic))

    def _take(self, found: TopicDescription) -> None:
        """Update the partition cursors from topic metadata.

        Stops the tail if the topic was recreated or a requested partition does not exist.
        """
        run = self.state
        if run.cursors and run.topic_id is not None and found.id not in (None, run.topic_id):
            run.finish(
                StopReason.DELETED,
                f"Topic {run.spec.topic} was deleted and recreated.",
            )
            return
        run.topic_id = found.id
        before = len(run.cursors)
        for partition in found.partitions:
            cursor = run.cursors.get(partition.index)
            if cursor is None:
                if before and not run.spec.follows:
                    continue
                cursor = PartitionCursor(partition.index, is_added=before > 0, patience_s=run.patience_s)
                run.cursors[partition.index] = cursor
            is_newer = partition.leader_epoch >= cursor.leader_epoch
            if is_newer or cursor.leader < 0 or cursor.failures >= _DOUBTED:
                cursor.leader, cursor.leader_epoch = partition.leader, partition.leader_epoch
            cursor.needs_leader = False
            if partition.leader < 0:
                cursor.trouble = "it currently has no leader"
                cursor.asked(_now())
        absent = sorted((run.filter.partitions or frozenset()) - run.cursors.keys())
        if not before and absent:
            run.fail(
                ConfigError(
                    f"partition {absent[0]} does not exist: topic {run.spec.topic} has {len(run.cursors)} "
                    f"partitions (0 to {len(run.cursors) - 1})"
                )
            )
        if before and len(run.cursors) > before:
            self._was_expanded(before)
        run.is_dirty = True

    def _was_expanded(self, before: int) -> None:
        """Report that partitions were added, and widen a key search to all partitions."""
        run = self.state
        run.note(f"The partition count increased from {before} to {len(run.cursors)}.")
        if run.filter.exact_key is not None:
            why = f"the partition count increased from {before} to {len(run.cursors)} while reading"
            run.distrust(why)

    def _must_learn(self) -> bool:
        """Return whether an exact-key search is ready to sample keys and has not done so yet."""
        run = self.state
        wants = run.filter.exact_key is not None and run.filter.partitions is None
        is_placed = all(cursor.position is not None or cursor.leader < 0 for cursor in run.cursors.values())
        return wants and run.learner is None and run.why_distrusted is None and is_placed

    async def _learn(self) -> None:
        """Sample keys to infer the partitioner, and update the predicted partition of the search key."""
        run = self.state
        run.learner = Learner(len(run.cursors))
        if len(run.cursors) > 1 and not run.spec.reads_all_partitions:
            run.state = TailState.SAMPLING
            run.is_dirty = True
            await Sampling(run, self._pool, run.learner).take()
        run.judge()

    def _staff(self) -> None:
        """Start a reader for each broker with partitions to fetch, and remove finished readers.

        A fetch is abandoned if all its partitions have moved away.
        """
        run, now = self.state, _now()
        for node, (reader, task) in list(self._readers.items()):
            if task.done():
                del self._readers[node]
                if not task.cancelled() and (error := task.exception()) is not None:
                    raise error
            elif reader.asked and all(
                not cursor.is_read or cursor.node(now) != node for cursor in reader.asked
            ):
                reader.abandon()
        for cursor in run.cursors.values():
            node = cursor.node(now)
            if (
                node >= 0
                and node not in self._readers
                and _is_due(cursor, now, is_full=run.order.is_full(cursor.partition))
            ):
                link = self._pool.link(node, Lane.TAIL, timeout_s=ANSWER_S)
                reader = BrokerReader(run, node, link, self._lookup)
                task = asyncio.create_task(reader.read(), name=f"tail of broker {node}")
                self._readers[node] = reader, task
                task.add_done_callback(lambda _: run.wake.set())

    def _finish_if_done(self) -> None:
        """End a bounded tail when all partitions are read, or when the rest have been stuck for too long."""
        run, now = self.state, _now()
        if run.spec.follows or not run.cursors or run.stopped is not None:
            return
        read = [cursor for cursor in run.cursors.values() if cursor.is_read]
        left = [cursor for cursor in read if not cursor.is_done or cursor.pending_from is not None]
        if not left and not run.is_handing_on:
            run.finish(StopReason.END, how_it_ended(run.damaged, run.counts().held_back))
        elif left and all(cursor.is_cut_short or self._is_troubled(cursor) for cursor in left):
            self._idle_since = now if self._idle_since is None else self._idle_since
            if now - self._idle_since > _PATIENCE_S:
                self._give_up(left)
        else:
            self._idle_since = None

    def _give_up(self, left: list[PartitionCursor]) -> None:
        """End truncated partitions at their current position, and fail the tail if others remain unread."""
        for cursor in left:
            if cursor.is_cut_short:
                self.state.note(
                    f"Partition {cursor.partition} was truncated while reading: its end offset dropped from "
                    f"{cursor.stop:,} to {cursor.high_watermark:,}."
                )
                cursor.stop = cursor.position
        if troubled := [cursor for cursor in left if not cursor.is_done]:
            self.state.fail(UnreadablePartitions(troubled))
        self.state.wake.set()

    def name_state(self) -> None:
        """Set the state of a running tail to starting, reading or waiting, according to its partitions."""
        run = self.state
        if run.stopped is not None:
            return
        is_placed = any(cursor.position is not None for cursor in run.cursors.values())
        is_at_work = any(
            cursor.behind > 0 or cursor.pending_from is not None for cursor in run.cursors.values()
        )
        has_more = run.is_handing_on or is_at_work
        state = TailState.STARTING
        if is_placed:
            state = TailState.READING if has_more else TailState.WAITING
        if state is not run.state:
            run.state, run.is_dirty = state, True

    async def _publish(self) -> None:
        """Publish a snapshot whenever something has changed, at most twenty times per second."""
        while True:
            has_pace = self.state.mark()
            if self.state.is_dirty or has_pace:
                self.name_state()
                self._tell()
            await asyncio.sleep(VIEW_S)

    def _tell(self) -> None:
        """Take a snapshot of the tail and pass it to the listener."""
        self.state.is_dirty = False
        self.view = self.state.view()
        if self._on_view is not None:
            self._on_view(self.view)

    def tell_after_end(self) -> None:
        """Publish pending changes of a stopped tail, whose periodic publisher no longer runs."""
        if self.state.stopped is not None and self.state.is_dirty:
            self._tell()

    def abandon_all(self) -> None:
        """Abandon the in-flight fetch of every broker reader."""
        for reader, _ in self._readers.values():
            reader.abandon()


def how_it_ended(unreadable: int, held_back: int = 0) -> str:
    """Return the message for a tail that reached its end, mentioning unreadable batches and held-back records."""
    what = "1 batch" if unreadable == 1 else f"{unreadable:,} batches"
    if held_back:
        also = f", and {what} could not be read" if unreadable else ""
        return f"Records after the start of an open transaction were not read{also}."
    if not unreadable:
        return "All records were read."
    return f"Reached the end, but {what} could not be read."


def no_such_topic(name: str) -> RequestError:
    """Build the error for a topic that does not exist or that the principal may not describe."""
    code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return RequestError(
        code, code.name, f"Topic {name} does not exist, or you are not authorized to describe it."
    )


class UnreadablePartitions(AdapterError):
    """Some partitions could not be read to the end."""

    def __init__(self, cursors: list[PartitionCursor]) -> None:
        first = cursors[0]
        more = f" (and {len(cursors) - 1} more)" if len(cursors) > 1 else ""
        why = first.trouble or "it has no leader"
        super().__init__(f"Partition {first.partition}{more} could not be read to the end: {why}.")


def run_view_of(run: TailContext) -> TailSnapshot:
    """Return the snapshot of a tail that has not read anything yet."""
    return TailSnapshot(spec=run.spec)


def _is_due(cursor: PartitionCursor, now: float, *, is_full: bool) -> bool:
    """Return whether a partition can be fetched now and has no reader."""
    return (
        cursor.is_read
        and cursor.position is not None
        and not cursor.is_done
        and not cursor.is_out_of_range
        and not is_full
        and cursor.holder is None
        and now >= cursor.not_before
    )


def _now() -> float:
    return asyncio.get_running_loop().time()
