"""Recording sessions, which run the console's sources and reducer but write to a file instead of the screen."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from math import isinf
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import NoResponseError, WrongClusterError
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, NO_INTEREST
from ktui.adapters.live.connect import LiveCluster, make_cluster
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.recordings.derived.group_selection import select_groups
from ktui.adapters.recordings.documents import SourceHealth
from ktui.adapters.recordings.recorder import FRAME_INTERVAL_S, Recorder, RecorderProgress
from ktui.adapters.recordings.writer import RecordingStore

PINNED_PARTITIONS: Final = 500
"""The maximum number of partitions whose individual rates are recorded. Topic rates are always recorded."""
POLL_INTERVAL_S: Final = 0.1


class RecordingSession:
    """A session that records a running cluster until it is finished. Use it on the cluster's event loop."""

    def __init__(
        self, cluster: LiveCluster, file: RecordingStore, name: str, *, chooses_groups: bool = True
    ) -> None:
        """Start listening to the cluster. Clear `chooses_groups` if the caller selects the visible groups itself."""
        self._cluster = cluster
        self._recorder = Recorder(file, name, cluster.publisher.reducer, cluster.poll.rates.store)
        cluster.publisher.listen(self._recorder)
        self._recorder.on_state(cluster.publisher.state)
        self._pinned: TopicMap | None = None
        self._chooses_groups = chooses_groups
        self._groups = EMPTY_GROUPS
        self._wanted = NO_INTEREST
        file.announce(name)

    @property
    def snapshot(self) -> ClusterSnapshot:
        """Return the latest metadata snapshot."""
        return self._cluster.publisher.snapshot()

    @property
    def problems(self) -> ProblemsSnapshot:
        """Return the cluster's current problems."""
        return self._cluster.publisher.state.problems

    @property
    def progress(self) -> RecorderProgress:
        return self._recorder.progress

    @property
    def error(self) -> str | None:
        """Return the reason why the cluster is not responding, or None."""
        return self._cluster.last_error()

    @property
    def has_given_up_login(self) -> bool:
        """Return whether all authentication attempts have been rejected.

        The attempts are limited because many accounts are locked after a few failures.
        """
        return isinf(self._cluster.login_wait_s())

    async def connect(self) -> None:
        """Wait until the cluster has reported its brokers. Raises AdapterError if it cannot be reached in time."""
        try:
            async with network_timeout(self._cluster.target.timeout_s, self._cluster.pool.network):
                while not self.snapshot.brokers_loaded:
                    if isinstance(error := self._cluster.poll.last_error(), WrongClusterError):
                        raise error
                    await asyncio.sleep(POLL_INTERVAL_S)
        except TimeoutError:
            timeout_error = NoResponseError(f"no response within {self._cluster.target.timeout_s:g} s")
            raise self._cluster.poll.last_error() or timeout_error from None

    async def record(self, on_second: Callable[[], None], *, until: float | None = None) -> None:
        """Write one frame per second until the `time.monotonic()` value `until`, or forever if it is None.

        Raises `WrongClusterError` if the file is a recording of another cluster.
        """
        due = time.monotonic()
        while until is None or time.monotonic() < until:
            await self._wait_for_reducer()
            self._pin_topics()
            self._choose_groups()
            self._recorder.tick(self._source_health())
            on_second()
            due = max(due + FRAME_INTERVAL_S, time.monotonic())
            await asyncio.sleep(due - time.monotonic())

    async def _wait_for_reducer(self) -> None:
        """Wait until the reducer is idle and its updates have been published, in case it runs on another thread."""
        is_free = asyncio.Event()
        self._cluster.publisher.run_with_reducer(is_free.set)
        await is_free.wait()

    def _choose_groups(self) -> None:
        """Update the set of groups that are polled in detail, unless the caller selects them."""
        state = self._cluster.publisher.state
        if not self._chooses_groups or state.groups is self._groups:
            return
        self._groups = state.groups
        wanted = select_groups(state.groups, state.problems)
        if wanted != self._wanted:
            self._wanted = wanted
            self._cluster.groups.set_interest(wanted)

    def _source_health(self) -> SourceHealth:
        """Return the current health of the connection to the cluster."""
        last_response_at = self._cluster.heard_at()
        silent_s = None if last_response_at is None else round(time.monotonic() - last_response_at, 2)
        return SourceHealth(silent_s, self._cluster.last_error(), self._cluster.period_s())

    def _pin_topics(self) -> None:
        """Track per-partition rates for the first topics, up to `PINNED_PARTITIONS` partitions in total."""
        topics = self.snapshot.topics
        if topics is self._pinned:
            return
        pinned = list[str]()
        self._pinned = topics
        remaining = PINNED_PARTITIONS
        for topic in topics:
            remaining -= topic.partition_count
            if remaining < 0:
                break
            pinned.append(topic.name)
        self._cluster.poll.rates.pin(pinned)

    def finish(self) -> None:
        """Stop recording, write the buffered steps and close the store. Raises OSError if writing fails."""
        self._cluster.publisher.remove_listener(self._recorder)
        self._recorder.close()


async def record_into(
    cluster: LiveCluster,
    store: RecordingStore,
    name: str,
    on_second: Callable[[RecorderProgress], None] = lambda progress: None,
) -> None:
    """Record a cluster to `store` until cancelled, then close the store.

    The caller runs the cluster and selects the visible groups.
    """
    session = RecordingSession(cluster, store, name, chooses_groups=False)
    try:
        await session.record(lambda: on_second(session.progress))
    finally:
        with contextlib.suppress(OSError):
            session.finish()


@asynccontextmanager
async def recording_session(
    target: ConnectionConfig, file: RecordingStore, name: str
) -> AsyncIterator[RecordingSession]:
    """Start a cluster's sources and yield a session that records them. Always flush and close on exit."""
    cluster = make_cluster(target, follows_replacement=True)
    session = RecordingSession(cluster, file, name)
    sources = asyncio.create_task(cluster.run(with_groups=True, with_connectors=True))
    try:
        yield session
    finally:
        sources.cancel()
        await asyncio.wait([sources], timeout=0.5)
        cluster.publisher.flush()
        with contextlib.suppress(OSError):
            session.finish()
        await cluster.close()
