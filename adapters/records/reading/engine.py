"""The coordinator of a tail. It tracks leaders, sets start offsets, starts broker readers and decides when to stop."""

import asyncio
import logging
from typing import Final

from ktui.adapters.client.confirmation.topics import undisputed
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NotSupportedError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.reading.budget import prime_allocator
from ktui.adapters.records.reading.confirming import find_while_preparing, record_confirmation
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.count_back import adjust_starts_for_gaps
from ktui.adapters.records.reading.deletion import DeletionEvidence
from ktui.adapters.records.reading.delivery import deliver_records
from ktui.adapters.records.reading.denying_leaders import DenyingLeaders
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.open_transactions import settle_transactions
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.positioning import reset_out_of_range
from ktui.adapters.records.reading.reader import FETCH_TIMEOUT_S, BrokerReader
from ktui.adapters.records.reading.sampling import KeySampler
from ktui.adapters.records.reading.start_lookups import StartLookups
from ktui.adapters.records.reading.unconfirmed_end import confirm_ends
from ktui.adapters.records.running_tail import OnView
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec

log = logging.getLogger(__name__)

PUBLISH_INTERVAL_S: Final = 0.05
_PARTITIONS_PER_INTERVAL: Final = 50
"""A snapshot describes every partition, so a tail of more partitions than this publishes less often."""
_MAX_PUBLISH_INTERVAL_S: Final = 0.5
_METADATA_INTERVAL_S: Final = 5.0
"""The interval between metadata refreshes while all partitions are healthy."""
_METADATA_RETRY_S: Final = 0.25
"""The interval between metadata refreshes while a partition cannot be read."""
_UNKNOWN_TOPIC_GRACE_S: Final = 1.0
"""The time that a topic must be unknown to count as missing, because a broker may not know about it yet."""
_GIVE_UP_AFTER_S: Final = 15.0
"""The least time that a bounded tail waits for unreadable partitions once all others are done. It spans an election."""
_LAST_ATTEMPT_S: Final = 3.0
"""The last part of that time. It is longer than the backoff, so that every partition gets an attempt in it."""
_NO_LEADER: Final = "there is currently no leader"
_MAX_FAILURES_PER_EPOCH: Final = 5
"""The number of consecutive failures after which a lower leader epoch is accepted. By then, it is not just
stale metadata.
"""


class TailEngine:
    """The coordinator that runs the tail of one topic on one event loop.

    `run` returns when the tail has ended, and never leaves a task behind.
    """

    def __init__(
        self, run: TailContext, pool: BrokerPool, lookup: TopicLookup, on_view: OnView | None = None
    ) -> None:
        self.state = run
        self.view: TailSnapshot = initial_snapshot(run)
        self._pool = pool
        self._lookup = lookup
        self._starts = StartLookups(run, pool, lookup)
        self._on_view = on_view
        self._readers: dict[int, tuple[BrokerReader, asyncio.Task[None]]] = {}
        self._refreshed_at = 0.0
        self._unknown_since: float | None = None
        self._idle_since: float | None = None
        self._denying_leaders = DenyingLeaders()
        self._deletion = DeletionEvidence()

    async def run(self) -> None:
        """Read, deliver records and publish snapshots until the tail ends or is cancelled."""
        publishing = asyncio.create_task(self._publish_periodically())
        delivery = asyncio.create_task(deliver_records(self.state))
        try:
            await self.read()
        finally:
            publishing.cancel()
            await asyncio.wait([publishing, delivery])
            self.state.state = TailState.ENDED
            self._publish_snapshot()

    async def read(self) -> None:
        """Read until the tail ends, leaving record delivery and snapshots to the caller."""
        prime_allocator()
        try:
            await self._coordinate()
        except AdapterError as error:
            self.state.fail(error)
        except Exception as error:
            log.exception("Tail of topic %s failed", self.state.spec.topic)
            self.state.fail(
                AdapterError(f"unexpected {type(error).__name__}: {error}; see the log for details")
            )
        finally:
            tasks = [task for _, task in self._readers.values()]
            for task in tasks:
                task.cancel()
            await self._starts.close()
            if tasks:
                await asyncio.wait(tasks)
            if self.state.stopped is None:
                self.state.finish(StopReason.INTERRUPT, "Reading was stopped.")
            self.state.found.set()

    def reset(self, pool: BrokerPool, lookup: TopicLookup) -> None:
        """Reset an ended engine so that it can run again over new connections."""
        self._pool = pool
        self._lookup = lookup
        self._starts = StartLookups(self.state, pool, lookup)
        self._readers.clear()
        self.state.clear_topic_state()
        self._refreshed_at = 0.0
        self._unknown_since = None
        self._idle_since = None
        self._deletion = DeletionEvidence()

    async def _coordinate(self) -> None:
        """Refresh leaders, position partitions and start readers in a loop until the tail stops."""
        context = self.state
        while context.stopped is None:
            context.wake.clear()
            await self._refresh_metadata()
            if context.stopped is None:
                await self._position_partitions()
            if context.stopped is None and self._needs_sampling():
                await self._learn_partitioner()
            context.select_partitions()
            await settle_transactions(context, self._pool)
            self._update_readers()
            self._finish_if_done()
            self.update_state()
            if context.stopped is None:
                await self._wait()

    async def _position_partitions(self) -> None:
        context = self.state
        remaining_s = give_up_after_s(context.spec) - self._idle_s()
        has_cancelled = await self._starts.cancel_obsolete()
        if remaining_s >= 0 or has_cancelled:
            self._starts.start(is_last_attempt=remaining_s < _LAST_ATTEMPT_S)
        await self._starts.wait()
        await self._denying_leaders.explain(self._pool, [*context.cursors.values()])
        await reset_out_of_range(context, self._lookup)
        await confirm_ends(context, self._lookup)
        await adjust_starts_for_gaps(context, self._pool)

    async def _wait(self) -> None:
        """Wait until the coordinator is woken or the next metadata refresh is due."""
        try:
            async with asyncio.timeout(self._seconds_until_refresh()):
                await self.state.wake.wait()
        except TimeoutError:
            return

    def _seconds_until_refresh(self) -> float:
        """Return the time to wait before checking metadata again, which is short while a partition is failing."""
        is_blocked = any(self._is_blocked(cursor) for cursor in self.state.cursors.values())
        pause = _METADATA_RETRY_S if is_blocked or self._unknown_since is not None else _METADATA_INTERVAL_S
        return (
            max(0.01, self._refreshed_at + pause - _loop_time()) if not is_blocked else _METADATA_RETRY_S / 2
        )

    def _is_blocked(self, cursor: PartitionCursor) -> bool:
        """Return whether a selected partition has an error, no position or no leader."""
        return cursor.is_read and (
            cursor.blocked_reason is not None or cursor.position is None or cursor.leader < 0
        )

    async def _refresh_metadata(self) -> None:
        """Fetch the partition leaders if a refresh is due, failing the tail on a fatal error."""
        context = self.state
        now = _loop_time()
        is_needed = any(cursor.needs_leader or cursor.leader < 0 for cursor in context.cursors.values())
        pause = _METADATA_RETRY_S if is_needed or self._unknown_since is not None else _METADATA_INTERVAL_S
        if context.cursors and now - self._refreshed_at < pause:
            return
        try:
            topic = await self._find_topic()
        except (AuthorizationError, NotSupportedError, WrongClusterError) as error:
            context.fail(error)
            return
        except AdapterError as error:
            if not context.cursors:
                context.fail(error)
            self._unknown_since = None
            self._deletion.interrupted()
            self._set_outage(str(error))
            return
        finally:
            self._refreshed_at = _loop_time()
        if topic is None:
            await self._handle_unknown_topic()
        elif topic.id is None and self._was_seen_deleted():
            self._finish_recreated()
        else:
            self._unknown_since = None
            context.has_lost_connection = False
            self._deletion.found(topic, self._lookup.responder, _loop_time())
            self._set_outage(None)
            self._apply_metadata(topic)

    async def _find_topic(self) -> TopicDescription | None:
        """Return the topic as the brokers confirm it. The first lookup also positions the partitions."""
        context = self.state
        lookup = self._lookup
        is_first = not self.state.cursors

        async def prepare(topic: TopicDescription) -> None:
            self._apply_metadata(topic)
            await self._position_partitions()

        context.is_confirming = is_first
        try:
            topic = await (find_while_preparing(context, lookup, prepare) if is_first else lookup.find())
        finally:
            context.is_confirming = False
        if lookup.confirmation is not None:
            record_confirmation(context, lookup.confirmation, is_first=is_first)
        # Disputed metadata is better than none, but must not replace what the tail already knows.
        return topic if is_first or topic is None else undisputed(topic)

    def _set_outage(self, reason: str | None) -> None:
        """Set or clear the reason that the topic's leaders cannot be found."""
        if reason != self.state.outage:
            self.state.outage = reason
            self.state.is_dirty = True

    async def _handle_unknown_topic(self) -> None:
        """Stop the tail if the topic never existed or was deleted. Otherwise, wait for the brokers to load it."""
        context = self.state
        now = _loop_time()
        if self._unknown_since is None:
            self._unknown_since = now
        self._deletion.missing(self._lookup.responder, now)
        if context.has_lost_connection:
            context.has_lost_connection = False
            self._deletion.interrupted()
        if self._deletion.is_witnessed:
            self._deletion.was_gone |= self._is_unserved()
        else:
            self._set_outage("the brokers do not report the topic, and may still be starting")
        if now - self._unknown_since < _UNKNOWN_TOPIC_GRACE_S:
            return
        if not context.cursors:
            error = unknown_topic_error(context.spec.topic)
            doubt = context.doubt
            context.fail(
                error if doubt is None else RequestError(error.code, error.name, f"{error} {doubt.message}")
            )
        elif await self._is_deleted():
            context.finish(StopReason.DELETED, f"Topic {context.spec.topic} was deleted.")

    async def _is_deleted(self) -> bool:
        """Return whether there is evidence that the topic, which a broker does not know, was deleted."""
        deletion = self._deletion
        if not self._is_unserved():
            return False
        if deletion.is_witnessed:
            return True
        if not (deletion.replicas <= self._lookup.live_brokers and deletion.is_check_due(_loop_time())):
            return False
        knows_others = await self._lookup.knows_only_other_topics()
        return deletion.confirms(_loop_time(), knows_other_topics=knows_others)

    def _is_unserved(self) -> bool:
        """Return whether partitions remain to be read, and no leader serves any of them."""
        fetched = [cursor for cursor in self.state.cursors.values() if cursor.is_read and not cursor.is_done]
        return bool(fetched) and all(map(self._is_blocked, fetched))

    def _was_seen_deleted(self) -> bool:
        """Return whether a topic that was just found had been deleted, which only this can show without topic IDs."""
        return self._deletion.was_gone and not self.state.has_lost_connection

    def _finish_recreated(self) -> None:
        self.state.finish(StopReason.DELETED, f"Topic {self.state.spec.topic} was deleted and recreated.")

    def _apply_metadata(self, topic: TopicDescription) -> None:
        """Update the partition cursors from topic metadata.

        Stops the tail if the topic was recreated or a requested partition does not exist.
        """
        context = self.state
        if context.cursors and context.topic_id is not None and topic.id not in (None, context.topic_id):
            self._finish_recreated()
            return
        context.topic_id = topic.id or context.topic_id
        before = len(context.cursors)
        for partition in topic.partitions:
            cursor = context.cursors.get(partition.index)
            if cursor is None:
                if before and not context.spec.follows:
                    continue
                cursor = PartitionCursor(partition.index, is_added=before > 0, patience_s=context.patience_s)
                context.cursors[partition.index] = cursor
            is_newer = partition.leader_epoch >= cursor.leader_epoch
            if is_newer or cursor.leader < 0 or cursor.failures >= _MAX_FAILURES_PER_EPOCH:
                cursor.leader = partition.leader
                cursor.leader_epoch = partition.leader_epoch
            cursor.needs_leader = False
            if partition.leader < 0:
                cursor.blocked_reason = _NO_LEADER
                cursor.mark_waiting(_loop_time())
        absent = sorted((context.filter.partitions or frozenset()) - context.cursors.keys())
        if not before and absent:
            context.fail(
                ConfigError(
                    f"partition {absent[0]} does not exist: topic {context.spec.topic} has {len(context.cursors)} "
                    f"partitions (0 to {len(context.cursors) - 1})"
                )
            )
        if before and len(context.cursors) > before:
            self._handle_added_partitions(before)
        context.is_dirty = True

    def _handle_added_partitions(self, before: int) -> None:
        """Report that partitions were added, and widen a key search to all partitions."""
        context = self.state
        context.note(f"The partition count increased from {before} to {len(context.cursors)}.")
        if context.filter.exact_key is not None:
            reason = f"the partition count increased from {before} to {len(context.cursors)} while reading"
            context.disable_prediction(reason)

    def _needs_sampling(self) -> bool:
        """Return whether an exact-key search is ready to sample keys and has not done so yet."""
        context = self.state
        if context.spec.partitioner is None and not context.spec.query.is_plain:
            return False  # A query has no result before it has read every partition.
        is_key_search = context.filter.exact_key is not None and context.filter.partitions is None
        is_positioned = all(
            cursor.position is not None or cursor.leader < 0 for cursor in context.cursors.values()
        )
        return is_key_search and context.learner is None and context.why_distrusted is None and is_positioned

    async def _learn_partitioner(self) -> None:
        """Sample keys to infer the partitioner, and update the predicted partition of the search key."""
        context = self.state
        context.learner = PartitionerLearner(len(context.cursors))
        if len(context.cursors) > 1:
            context.state = TailState.SAMPLING
            context.is_dirty = True
            await KeySampler(context, self._pool, context.learner).sample()
        context.update_evidence()

    def _update_readers(self) -> None:
        """Start a reader for each broker with partitions to fetch, and remove finished readers.

        A fetch is abandoned if all its partitions have moved away.
        """
        context = self.state
        now = _loop_time()
        for node, (reader, task) in list(self._readers.items()):
            if task.done():
                del self._readers[node]
                if not task.cancelled() and (error := task.exception()) is not None:
                    raise error
            elif reader.requested and all(
                not cursor.is_read or cursor.node(now) != node for cursor in reader.requested
            ):
                reader.abandon()
        for cursor in context.cursors.values():
            node = cursor.node(now)
            if (
                node >= 0
                and node not in self._readers
                and _is_ready_to_fetch(cursor, now, is_full=context.order.is_full(cursor.partition))
            ):
                link = self._pool.link(node, Lane.TAIL, timeout_s=FETCH_TIMEOUT_S)
                reader = BrokerReader(context, node, link, self._lookup)
                task = asyncio.create_task(reader.read(), name=f"tail of broker {node}")
                self._readers[node] = reader, task
                task.add_done_callback(lambda _: context.wake.set())

    def _finish_if_done(self) -> None:
        """End a bounded tail when all partitions are read, or when the rest have been stuck for too long."""
        context = self.state
        now = _loop_time()
        if context.spec.follows or not context.cursors or context.stopped is not None:
            return
        selected = [cursor for cursor in context.cursors.values() if cursor.is_read]
        remaining = [cursor for cursor in selected if not cursor.is_done or cursor.pending_from is not None]
        if not remaining and not context.is_delivering:
            if unconfirmed := [cursor for cursor in selected if cursor.end_withheld_at is not None]:
                context.fail(UnreadablePartitionsError(unconfirmed))
            else:
                context.finish(StopReason.END, "Reached the end.")
        elif remaining and all(cursor.is_truncated or self._is_blocked(cursor) for cursor in remaining):
            self._idle_since = now if self._idle_since is None else self._idle_since
            if now - self._idle_since > give_up_after_s(context.spec) and self._starts.is_idle:
                self._give_up(remaining)
        else:
            self._idle_since = None

    def _idle_s(self) -> float:
        """Return how long a bounded tail has had only unreadable partitions left."""
        return 0.0 if self._idle_since is None else _loop_time() - self._idle_since

    def _give_up(self, remaining: list[PartitionCursor]) -> None:
        """End truncated partitions at their current position, and fail the tail if others remain unread."""
        for cursor in remaining:
            if cursor.is_truncated:
                self.state.note(
                    f"Partition {cursor.partition} was truncated while reading: its end offset dropped from "
                    f"{cursor.stop:,} to {cursor.high_watermark:,}."
                )
                cursor.stop = cursor.position
                cursor.was_truncated = True
        if unread := [cursor for cursor in remaining if not cursor.is_done]:
            self.state.fail(UnreadablePartitionsError(unread))
        self.state.wake.set()

    def update_state(self) -> None:
        """Set the state of a running tail to starting, reading or waiting, according to its partitions."""
        context = self.state
        if context.stopped is not None:
            return
        is_positioned = any(cursor.position is not None for cursor in context.cursors.values())
        has_backlog = any(
            cursor.behind > 0 or cursor.pending_from is not None for cursor in context.cursors.values()
        )
        has_more = context.is_delivering or has_backlog
        state = TailState.STARTING
        if is_positioned and not (context.state is TailState.STARTING and self._starts.is_awaited):
            state = TailState.READING if has_more else TailState.WAITING
        if state is not context.state:
            context.state = state
            context.is_dirty = True

    async def _publish_periodically(self) -> None:
        """Publish a snapshot whenever something has changed, at most twenty times per second."""
        while True:
            has_throughput = self.state.sample_rates()
            if self.state.is_dirty or has_throughput:
                self.update_state()
                self._publish_snapshot()
            intervals = len(self.state.cursors) / _PARTITIONS_PER_INTERVAL
            await asyncio.sleep(min(_MAX_PUBLISH_INTERVAL_S, PUBLISH_INTERVAL_S * max(1, intervals)))

    def _publish_snapshot(self) -> None:
        """Take a snapshot of the tail and pass it to the listener."""
        self.state.is_dirty = False
        self.view = self.state.view()
        if self._on_view is not None:
            self._on_view(self.view)

    def publish_if_stopped(self) -> None:
        """Publish pending changes of a stopped tail, whose periodic publisher no longer runs."""
        if self.state.stopped is not None and self.state.is_dirty:
            self._publish_snapshot()

    def abandon_all(self) -> None:
        """Abandon the in-flight fetch of every broker reader."""
        for reader, _ in self._readers.values():
            reader.abandon()


def give_up_after_s(spec: TailSpec) -> float:
    """Return how long a bounded tail waits for unreadable partitions once all others are done.

    The wait also applies if every replica is offline, because a broker that restarts looks the same.
    """
    return max(_GIVE_UP_AFTER_S, spec.wait_s)


def unknown_topic_error(name: str) -> RequestError:
    """Build the error for a topic that does not exist or that the principal may not describe."""
    code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return kafka_error(code, f"Topic {name} does not exist, or you are not authorized to describe it.")


class UnreadablePartitionsError(AdapterError):
    """Some partitions could not be read to the end."""

    def __init__(self, cursors: list[PartitionCursor]) -> None:
        first = cursors[0]
        more = f" (and {len(cursors) - 1} more)" if len(cursors) > 1 else ""
        reason = first.unread_reason or _NO_LEADER
        super().__init__(f"Partition {first.partition}{more} could not be read to the end: {reason}.")


def initial_snapshot(run: TailContext) -> TailSnapshot:
    """Return the snapshot of a tail that has not read anything yet."""
    return TailSnapshot(spec=run.spec)


def _is_ready_to_fetch(cursor: PartitionCursor, now: float, *, is_full: bool) -> bool:
    """Return whether a partition can be fetched now and has no reader."""
    return (
        cursor.is_read
        and not cursor.is_deferred
        and cursor.position is not None
        and not cursor.reaches_back
        and not cursor.is_done
        and not cursor.is_out_of_range
        and not is_full
        and cursor.holder is None
        and now >= cursor.not_before
    )


def _loop_time() -> float:
    return asyncio.get_running_loop().time()
