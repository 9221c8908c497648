"""Follows all topics with one recursive watch, or by polling on servers that have no such watches.

A watch reports only paths. The changed znodes below `/brokers/topics` are collected briefly and read again in
bulk, even during a full read.
"""

import asyncio
import contextlib
import math
import random
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Iterable, Iterator, Sequence
from contextlib import aclosing
from typing import Final, NamedTuple

from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.common.gc_tuning import MIN_OBJECTS_TO_FREEZE, freeze_allocations
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import NO_NODE, decode_nodes
from ktui.adapters.zookeeper.decode import (
    CLUSTER_ID,
    DELETE_TOPICS,
    TOPICS,
    UnreadableNodeError,
    parse_cluster_id,
)
from ktui.adapters.zookeeper.reporter import SourceReporter, summarize_unreadable
from ktui.adapters.zookeeper.sorting import sort_incrementally
from ktui.adapters.zookeeper.topics.pipeline import MAX_IN_FLIGHT, ReadPipeline
from ktui.adapters.zookeeper.topics.topic_records import NODES_PER_REQUEST, NodesRequest
from ktui.adapters.zookeeper.topics.topic_reporter import TopicReporter
from ktui.adapters.zookeeper.topics.topic_store import TopicStore

_TOPIC_DEPTH: Final = TOPICS.count("/") + 1
_STATE_DEPTH: Final = _TOPIC_DEPTH + 3
"""The number of slashes in the path of a partition state. `_TOPIC_DEPTH` is the same for a topic's znode."""
_MAX_PARTITION_DIGITS: Final = 9
PAUSE_FACTOR: Final = 9.0
"""The pause after each request, as a multiple of its duration. A long full read uses a tenth of a server core."""
HURRIED_PAUSE_FACTOR: Final = 1.0
HURRY_S: Final = 5.0
"""How long pauses stay short after the brokers or the controller changed, since leaders move for a while."""
MAX_PRIORITY_NODES: Final = 2_000
"""The limit of znodes in each extra read of the visible topics."""
UNSETTLED_S: Final = 0.25
MAX_UNSETTLED_READS: Final = 20
STEP_S: Final = 0.005
"""The longest time that decoding blocks the event loop."""
DEBOUNCE_S: Final = 0.05
"""The minimum interval between two reads of the paths that the watch reported."""
BURST_S: Final = 0.01
"""The minimum delay before a read, so that the changes of one controller transaction are read together."""
FULL_READ_INTERVAL_S: Final = 300.0
"""The interval between slow full reads when a recursive watch is set."""
JITTER_S: Final = 0.3
"""The longest random delay after a reconnect, so that consoles do not all reload at the same time."""
TOPIC_BATCH_SIZE: Final = 400


class ChangedTopics:
    """The partitions whose state has changed, by topic. An empty set means that only the topic's znode changed.

    A znode is read once, however often it changes before the read.
    """

    def __init__(self) -> None:
        self._partitions: dict[str, set[int]] = {}

    def __bool__(self) -> bool:
        return bool(self._partitions)

    def add_path(self, path: str) -> bool:
        """Record a changed path, and return whether it is a topic or partition state that must be read."""
        slashes = path.count("/")
        if not path.startswith(TOPICS) or slashes not in (_TOPIC_DEPTH, _STATE_DEPTH):
            return False
        parts = path.split("/")
        if slashes == _TOPIC_DEPTH:
            self._partitions.setdefault(parts[_TOPIC_DEPTH], set())
            return True
        if parts[-1] != "state" or not parts[-2].isdecimal() or len(parts[-2]) > _MAX_PARTITION_DIGITS:
            return False
        self.add(parts[_TOPIC_DEPTH], (int(parts[-2]),))
        return True

    def add(self, name: str, rows: Iterable[int]) -> None:
        """Mark the partitions `rows` of a topic as needing a read."""
        self._partitions.setdefault(name, set()).update(rows)

    def drop(self, name: str, rows: Iterable[int]) -> None:
        """Unmark a topic's znode and the partitions `rows`, because they are being read."""
        if name in self._partitions:
            self._partitions[name].difference_update(rows)
            if not self._partitions[name]:
                del self._partitions[name]

    def take(self, most_nodes: int) -> dict[str, set[int]]:
        """Remove and return the oldest changes, covering about `most_nodes` znodes."""
        batch: dict[str, set[int]] = {}
        while self._partitions and most_nodes > 0:
            name = next(iter(self._partitions))
            batch[name] = self._partitions.pop(name)
            most_nodes -= len(batch[name]) + 1
        return batch


class TopicsFollower:
    """A follower that keeps all topics and partition states up to date and reports their changes.

    One task runs it. Other tasks on the same event loop may use `path_changed`, `hurry`, `refresh` and
    `visible`.
    """

    def __init__(
        self,
        report: SourceReporter,
        period_s: float,
        on_whole: Callable[[], None],
        members_read: Callable[[], Awaitable[None]],
    ) -> None:
        """Create the follower.

        `on_whole` is called after each full read. `members_read` waits for pending broker changes, so that they
        are reported before their effects on partitions.
        """
        self._report = report
        self.period_s = period_s
        self._on_read_complete = on_whole
        self._wait_for_members = members_read
        self.whole = asyncio.Event()
        """Set once all topics have been read."""
        self._store = TopicStore()
        self._reporter = TopicReporter(report)
        self._wake = asyncio.Event()
        self._stale_lists: set[str] = set()
        self._deleting: set[str] = set()
        self._began_without_deletions = False
        self._changed = ChangedTopics()
        self._changes_read_at = -math.inf
        self._is_behind = False
        """Whether more has changed than one batch can read. The next batch is then read without delay."""
        self._has_tree_watch = False
        """Whether a recursive watch is set on the topics."""
        self._round: Iterator[NodesRequest] | None = None
        self._round_at = self._priority_read_at = -math.inf
        self._hurry_until = 0.0
        self._is_first_round = True
        self._unsettled: dict[str, int] = {}
        self.visible: Collection[str] = ()
        """The visible topics, which are polled with priority."""
        self.cluster_id: str | None = None
        """The cluster ID, which is read before anything is reported, or None if it cannot be read."""
        self._cluster_id_node: tuple[int, bytes] | None = None
        """The czxid and data of `/cluster/id`, which identify this incarnation of the cluster."""

    @property
    def has_reported_deletions(self) -> bool:
        """Whether the deletions that were pending at the start, if any, have been reported."""
        return self._began_without_deletions or self.whole.is_set()

    def path_changed(self, path: str) -> None:
        """Schedule a read if the watch that fired concerns topics, partition states or pending deletions."""
        if path in (TOPICS, DELETE_TOPICS):
            self._stale_lists.add(path)
            self._wake.set()
        elif self._has_tree_watch and self._changed.add_path(path):
            self._wake.set()

    def hurry(self) -> None:
        """Start a full read and shorten the pauses for a while, because leaders are about to move.

        This does nothing if a recursive watch is set.
        """
        if not self._has_tree_watch:
            self._hurry_until = time.monotonic() + HURRY_S
            self.refresh()

    def refresh(self) -> None:
        """Schedule an immediate read of all topics."""
        self._round_at = -math.inf
        self._round = None
        self._is_first_round = True
        self._stale_lists |= {TOPICS, DELETE_TOPICS}
        self._wake.set()

    async def follow(self, session: ZkSession) -> None:
        """Read all topics, then follow their changes. Raises NoResponseError when the connection breaks."""
        await self.read_cluster_id(session)
        self._has_tree_watch, _ = await gather_pair(
            session.watch_tree(TOPICS), self._check_for_deletions(session)
        )
        self.refresh()
        pipeline = ReadPipeline(session)
        try:
            if len(self._store):
                await asyncio.sleep(random.uniform(0, JITTER_S))
            else:
                with freeze_allocations(MIN_OBJECTS_TO_FREEZE):
                    await self._read_lists(session, pipeline)
                self._round_at = time.monotonic()
                self._finish_full_read()
            while True:
                self._wake.clear()
                await self._read_lists(session, pipeline)
                await self._read_changed(session, pipeline)
                await self._read_priority_topics(pipeline)
                pause = await self._advance_full_read(session, pipeline)
                # Changes that were signalled during a full read still have to be read.
                if pause and not self._changed:
                    await self._sleep_until_woken(pause)
        finally:
            await pipeline.close()

    async def _check_for_deletions(self, session: ZkSession) -> None:
        """Find out whether any deletion is pending. Without one, a command need not wait for all topics."""
        if not self.has_reported_deletions:
            pending = await self._list_children(session, DELETE_TOPICS, "deletions", watch=False)
            self._began_without_deletions = not pending

    async def read_cluster_id(self, session: ZkSession) -> None:
        """Update `cluster_id`. A new cluster at the same address numbers its transactions from the start."""
        with contextlib.suppress(AuthorizationError, UnreadableNodeError):
            node = await session.get(CLUSTER_ID)
            if node is not None and self._cluster_id_node not in (None, (node.czxid, node.data)):
                self._store.forget_versions()
            self._cluster_id_node = self._cluster_id_node if node is None else (node.czxid, node.data)
            self.cluster_id = None if node is None else parse_cluster_id(node.data)

    # -- topic lists ------------------------------------------------------------------------------------

    async def _read_lists(self, session: ZkSession, pipeline: ReadPipeline) -> None:
        """Read the topic list and the pending deletions if they are stale, and report the changes."""
        if TOPICS in self._stale_lists:
            self._stale_lists.discard(TOPICS)
            names = await self._list_children(session, TOPICS, "topics", watch=not self._has_tree_watch)
            if names is not None:
                new, gone = self._store.compare(names)
                self._remove_topics(gone)
                await self._load_new_topics(session, pipeline, await sort_incrementally(list(new)))
        if DELETE_TOPICS in self._stale_lists:
            await self._read_deletions(session)

    async def _read_deletions(self, session: ZkSession, suspects: Iterable[str] = ()) -> None:
        """Read and report the pending deletions, and remove the `suspects` whose deletion has already finished.

        A deletion takes the partitions offline, so a topic must never be reported between losing its mark and
        disappearing.
        """
        self._stale_lists.discard(DELETE_TOPICS)
        deleting = set(await self._list_children(session, DELETE_TOPICS, "deletions", watch=True) or ())
        unmarked = sorted({*self._deleting, *suspects} - deleting)
        self._deleting = deleting
        async with aclosing(read_topic_batches(session, unmarked)) as batches:
            async for batch, response, _ in batches:
                nodes = zip(batch, decode_nodes(response), strict=True)
                gone = (name for name, node in nodes if node.error == NO_NODE)
                self._remove_topics([name for name in gone if name in self._store])
        self._reporter.report(self._store.mark_deleting(deleting))

    async def _list_children(
        self, session: ZkSession, path: str, fault_name: str, *, watch: bool
    ) -> list[str] | None:
        """Return a znode's children, or None if it is missing or hidden, and set or clear the named fault."""
        try:
            names = await session.children(path, watch=watch)
        except AuthorizationError as error:
            self._report.set_fault(fault_name, str(error), kind=error.kind)
            return None
        is_missing = names is None and path == TOPICS
        self._report.set_fault(
            fault_name,
            f"{path} does not exist, so no Kafka cluster is registered here" if is_missing else None,
        )
        return names

    async def _load_new_topics(self, session: ZkSession, pipeline: ReadPipeline, names: list[str]) -> None:
        """Read the znodes and partition states of new topics, and add them to the store."""
        async with aclosing(read_topic_batches(session, names)) as batches:
            async for batch, response, is_last in batches:
                pause_at = time.monotonic() + STEP_S
                for name, node in zip(batch, decode_nodes(response), strict=True):
                    self._store.add(name, node)
                    if time.monotonic() > pause_at:
                        await asyncio.sleep(0)
                        pause_at = time.monotonic() + STEP_S
                for request in self._store.due_requests(with_last=is_last):
                    await self._send_request(pipeline, request)
        await self._drain_pipeline(pipeline)
        if names:
            self._stale_lists.add(DELETE_TOPICS)

    def _remove_topics(self, names: Collection[str]) -> None:
        """Remove deleted topics from the store and report them."""
        self._store.remove(names)
        self._reporter.report((), names)

    # -- watch events -----------------------------------------------------------------------------------

    async def _read_changed(self, session: ZkSession, pipeline: ReadPipeline) -> None:
        """Read one batch of the topics and partition states that the watch reported as changed."""
        if self._is_first_round or not self._changed:
            return  # During an unpaced full read, most changes have been requested already.
        if not self._is_behind:
            await asyncio.sleep(max(BURST_S, self._changes_read_at + DEBOUNCE_S - time.monotonic()))
        await self._wait_for_members()
        self._changes_read_at = time.monotonic()
        rows = self._changed.take(MAX_IN_FLIGHT * NODES_PER_REQUEST)
        for request in self._store.requests_for_partitions(rows):
            await self._send_request(pipeline, request)
        await self._drain_pipeline(pipeline)
        await self._load_new_topics(session, pipeline, [name for name in rows if name not in self._store])
        self._report_unreadable()
        self._is_behind = bool(self._changed)
        if self._is_behind:
            self._wake.set()

    # -- partition states -------------------------------------------------------------------------------

    async def _advance_full_read(self, session: ZkSession, pipeline: ReadPipeline) -> float:
        """Send the next request of the periodic full read, and return the seconds to pause before continuing."""
        now = time.monotonic()
        period_s = FULL_READ_INTERVAL_S if self._has_tree_watch else self.period_s
        if self._round is None:
            if now < self._round_at + period_s:
                return self._round_at + period_s - now
            self._round = self._store.all_requests()
            self._round_at = now
            self._stale_lists |= {TOPICS, DELETE_TOPICS} if self._has_tree_watch else set()
        request = next(self._round, None)
        if request is None:
            await self._drain_pipeline(pipeline)
            self._finish_full_read()
            await self._load_new_topics(
                session, pipeline, [name for name in self._store.unreadable if name not in self._store]
            )
            return max(0.0, self._round_at + period_s - time.monotonic())
        await self._send_request(pipeline, request)
        if self._is_first_round:
            return 0.0
        await self._drain_pipeline(pipeline)
        is_hurried = now < self._hurry_until
        return (time.monotonic() - now) * (HURRIED_PAUSE_FACTOR if is_hurried else PAUSE_FACTOR)

    def _finish_full_read(self) -> None:
        """Mark the full read as finished, report unreadable topics and notify the waiters."""
        self._round = None
        self._is_first_round = False
        self._report_unreadable()
        if self._report.reason("topics") is None:
            self._reporter.is_complete = True
        self.whole.set()
        self._on_read_complete()

    def _report_unreadable(self) -> None:
        """Set or clear the fault that lists unreadable topic znodes."""
        self._report.set_fault("topic nodes", summarize_unreadable(self._store.unreadable, "topic nodes"))

    async def _read_priority_topics(self, pipeline: ReadPipeline) -> None:
        """Read the visible topics and those being created, if due, between the requests of a long full read."""
        now = time.monotonic()
        period_s = self._priority_period_s()
        if period_s is None or now < self._priority_read_at + period_s:
            return
        self._priority_read_at = now
        unsettled = [name for name, reads_left in self._unsettled.items() if reads_left > 0]
        self._unsettled.update((name, self._unsettled[name] - 1) for name in unsettled)
        names = dict.fromkeys((*unsettled, *self.visible))
        for request in self._store.requests_for_topics(names, MAX_PRIORITY_NODES):
            await self._send_request(pipeline, request)
        await self._drain_pipeline(pipeline)

    def _priority_period_s(self) -> float | None:
        """Return the interval between extra reads of visible and new topics, or None if none are needed."""
        if self._has_tree_watch:
            return None
        if any(reads_left > 0 for reads_left in self._unsettled.values()):
            return UNSETTLED_S
        return self.period_s if self.visible and self._round is not None else None

    async def _send_request(self, pipeline: ReadPipeline, request: NodesRequest) -> None:
        """Send a request through the pipeline, first applying the oldest response if the pipeline is full."""
        if pipeline.is_full:
            await self._receive(pipeline)
        for record, rows, with_node in request.spans:
            if with_node:
                self._changed.drop(record.name, rows)
        await pipeline.send(request)

    async def _drain_pipeline(self, pipeline: ReadPipeline) -> None:
        """Wait for all in-flight responses and apply them."""
        while len(pipeline):
            await self._receive(pipeline)

    async def _receive(self, pipeline: ReadPipeline) -> None:
        """Apply the oldest response, after any deletion that may explain it.

        ZooKeeper signals the deletion before it returns the partition states that the deletion has changed.
        """
        request, response = await pipeline.receive()
        if DELETE_TOPICS in self._stale_lists and self._reporter.is_complete:
            await self._read_deletions(pipeline.session, [record.name for record, _, _ in request.spans])
        self._apply_response(request, response)

    def _apply_response(self, request: NodesRequest, response: bytes) -> None:
        """Apply a response to the store, report the changes and schedule any follow-up reads."""
        outcome = self._store.apply_response(request, response)
        for record, _, _ in request.spans:
            if record.name in outcome.unsettled:
                self._unsettled.setdefault(record.name, MAX_UNSETTLED_READS)
            else:
                self._unsettled.pop(record.name, None)
        self._reporter.report_outcome(outcome)
        if self._has_tree_watch:
            for name, rows in outcome.missing.items():
                self._changed.add(name, rows)
        if outcome.vanished:
            if self._has_tree_watch:
                self._remove_topics(outcome.vanished)
            else:
                self._stale_lists.add(TOPICS)

    async def _sleep_until_woken(self, pause: float) -> None:
        """Sleep for `pause` seconds, or until woken or until the priority topics are due."""
        priority_period_s = self._priority_period_s()
        try:
            async with asyncio.timeout(pause if priority_period_s is None else min(pause, priority_period_s)):
                await self._wake.wait()
        except TimeoutError:
            pass


# Batched reads of topic znodes. The next batch is in flight while the current one is processed.
class TopicNodeBatch(NamedTuple):
    """A batch of topic names with the raw response that contains their znodes."""

    names: Sequence[str]
    answer: bytes
    """A multiRead response with one znode for each name."""
    is_last: bool


async def read_topic_batches(session: ZkSession, names: Sequence[str]) -> AsyncGenerator[TopicNodeBatch]:
    """Yield the znodes of the named topics in order, in batches, prefetching the next batch.

    Raises NoResponseError if the connection breaks.
    """
    starts = range(0, len(names), TOPIC_BATCH_SIZE)
    batches = [names[start : start + TOPIC_BATCH_SIZE] for start in starts]
    prefetch: asyncio.Task[bytes] | None = None
    try:
        for number, batch in enumerate(batches):
            current = prefetch or asyncio.create_task(_read_topic_nodes(session, batch))
            is_last = number + 1 == len(batches)
            prefetch = (
                None if is_last else asyncio.create_task(_read_topic_nodes(session, batches[number + 1]))
            )
            await asyncio.sleep(0)  # Send the prefetch before this batch is processed.
            yield TopicNodeBatch(batch, await current, is_last)
    finally:
        if prefetch is not None:
            prefetch.cancel()
            await asyncio.gather(prefetch, return_exceptions=True)


async def _read_topic_nodes(session: ZkSession, names: Sequence[str]) -> bytes:
    """Read the znodes of the named topics, and return the raw multiRead response."""
    return await session.read_many([f"{TOPICS}/{name}" for name in names])
