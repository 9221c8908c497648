"""Runs a live cluster on its own thread.

A stalled terminal must not affect the connections to Kafka and ZooKeeper. Data crosses to the UI thread as one
immutable `ClusterState`.
"""

import asyncio
import concurrent.futures
import logging
import threading
from collections.abc import Awaitable, Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from math import inf

from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.ui_priority import ScreenPriority, create_yielding_loop
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.connect import LiveCluster, make_cluster
from ktui.adapters.live.state_publisher import ClusterState, StateCallback, StatePublisher
lazy from ktui.adapters.client.connections.guarded_profiles import with_masks

log = logging.getLogger(__name__)


class Feed:
    """A live cluster that runs on a background thread. The UI thread creates and controls it."""

    def __init__(self, target: ConnectionConfig) -> None:
        """Set up the cluster without connecting. Raises ConfigError if a file or value is invalid."""
        self.screen = ScreenPriority()
        publisher = StatePublisher(self._publish, screen=self.screen, is_beside=True)
        publisher.problems.unclean.keep_s = inf  # in the console, the user dismisses it
        self.cluster: LiveCluster = make_cluster(target, publisher, role=Role.CONSOLE)
        self.cluster.poll.state.rests = True
        self._on_state: StateCallback = lambda state: None
        self.witness: StateCallback = lambda state: None
        """A callback that receives every cluster state on the feed's thread, regardless of who displays it."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._task: asyncio.Task[None] | None = None
        self._is_ready = threading.Event()
        self._thread: threading.Thread | None = None
        self._pending_calls: list[Callable[[], None]] = []
        """The calls that were submitted before the thread started."""

    @property
    def lock(self) -> WriteLock:
        """Return the lock that prevents changes to this cluster. The UI thread locks and unlocks it."""
        return self.cluster.lock

    @property
    def cluster_state(self) -> ClusterState:
        """Return the latest cluster state."""
        return self.cluster.publisher.state

    def begin(self) -> None:
        """Start polling early, while the UI is still loading and has priority. `start` then delivers the results."""
        self.screen.is_taken = True
        if self._thread is None:
            self._start_thread()

    @contextmanager
    def metadata_first(self) -> Iterator[None]:
        """Read metadata at full priority during the block, and start the other checks after it.

        Importing those checks takes longer than reading a nearby cluster, and it blocks the event loop.
        """
        self.cluster.checks_may_start.clear()
        self._start_thread()
        try:
            yield
        finally:
            self._call_on_loop(self.cluster.checks_may_start.set)
            self.begin()

    def _start_thread(self) -> None:
        """Start the feed's thread, wait for its event loop, and run the calls submitted so far."""
        self._thread = threading.Thread(target=self._run, name="ktui-feed", daemon=True)
        self._thread.start()
        self._is_ready.wait()
        pending = self._pending_calls
        self._pending_calls = []
        for call in pending:
            call()

    def start(self, on_state: StateCallback, on_notice: Callable[[str], None] = lambda message: None) -> None:
        """Start delivering cluster states to `on_state`, on the feed's thread and at most about twenty times
        a second.
        """
        self._on_state = on_state
        if self._thread is None:
            self._start_thread()
        else:
            self._call_on_loop(lambda: on_state(self.cluster_state))

    def stop(self, limit_s: float = 1.0) -> None:
        """Cancel all work, and wait up to `limit_s` seconds for the thread to end."""
        loop = self._loop
        task = self._task
        thread = self._thread
        if loop is None or task is None or thread is None:
            return
        if thread.is_alive():
            # A second cancellation would interrupt the closing of the connections.
            self._call_on_loop(lambda: task.cancelling() or task.cancel())
            if thread is not threading.current_thread():
                thread.join(limit_s)

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Set the topics that are on screen, which are polled more often."""
        visible = frozenset(topics)
        for source in self.cluster.sources:
            self._call_on_loop(source.set_visible_topics, visible)

    def set_group_interest(self, wanted: GroupInterest) -> None:
        """Set the groups that are on screen. No other groups are polled."""
        self._call_on_loop(self.cluster.groups.set_interest, wanted)

    def pin(self, topics: Sequence[str]) -> None:
        """Keep a per-partition rate history for these topics even when they are not visible. List the most
        important first.
        """
        self._call_on_loop(self.cluster.poll.rates.pin, topics)

    def end_rest(self) -> None:
        """Poll at the full rate, because the user is active."""
        self._call_on_loop(self.cluster.poll.state.end_rest)

    def refresh(self) -> None:
        """Poll everything immediately, including what was denied."""
        self._call_on_loop(self.cluster.refresh)

    def retry_now(self) -> None:
        """Reconnect immediately, and retry failed authentication."""
        self._call_on_loop(self.cluster.retry_now)

    def login_wait_s(self) -> float:
        """Return the seconds until failed authentication is retried: 0 if it has not failed, or infinity for never."""
        return self.cluster.login_wait_s()

    def pace(self, factor: float) -> None:
        """Set all polling periods to `factor` times their defaults."""
        self._call_on_loop(self.cluster.set_pace, factor)

    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response with broker and partition metadata, or None if
        there was none.
        """
        return self.cluster.heard_at()

    def last_error(self) -> str | None:
        """Return a message that explains why the cluster cannot be read, or None if it can."""
        return self.cluster.last_error()

    def period_s(self) -> float:
        """Return the polling interval of the main source, in seconds."""
        return self.cluster.period_s()

    def submit[T](self, work: Callable[[LiveCluster], Awaitable[T]]) -> concurrent.futures.Future[T]:
        """Run a coroutine with the cluster on the feed's thread, and return its future.

        Work that is submitted before the thread starts is queued until then.
        """
        loop = self._loop
        outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
        if self._thread is None:
            self._pending_calls.append(lambda: _chain_future(self.submit(work), outcome))
            return outcome
        if loop is None or loop.is_closed():
            outcome.set_exception(NoResponseError("the console is closing"))
            return outcome

        async def run_work() -> T:
            return await work(self.cluster)

        return asyncio.run_coroutine_threadsafe(run_work(), loop)

    def _publish(self, state: ClusterState) -> None:
        """Pass a new cluster state to `witness` and to the subscriber."""
        if self.cluster.target.guarded_profiles:
            self.cluster.target = with_masks(
                self.cluster.target, state.snapshot.cluster_id, awaits_broker=True
            )
        self.witness(state)
        self._on_state(state)

    def _call_on_loop(self, function: Callable[..., object], *arguments: object) -> None:
        """Schedule a call on the feed's event loop, or queue it if the thread has not started yet."""
        loop = self._loop
        if self._thread is None:
            self._pending_calls.append(lambda: self._call_on_loop(function, *arguments))
        elif loop is not None and not loop.is_closed():
            loop.call_soon_threadsafe(function, *arguments)

    def _run(self) -> None:
        """Run the feed's event loop until it is cancelled, and log any unexpected error."""
        try:
            with asyncio.Runner(loop_factory=lambda: create_yielding_loop(self.screen)) as runner:
                runner.run(self._main())
        except asyncio.CancelledError:
            pass
        except Exception:
            log.exception("cluster updates have stopped")
        finally:
            self._is_ready.set()

    async def _main(self) -> None:
        """Run the cluster's sources until cancelled, then close its connections."""
        self._loop = asyncio.get_running_loop()
        self._task = asyncio.current_task()
        self._is_ready.set()
        try:
            await self.cluster.run(with_groups=True, with_connectors=True)
        finally:
            await self.cluster.close()


def _chain_future[T](source: concurrent.futures.Future[T], target: concurrent.futures.Future[T]) -> None:
    """Copy the result, exception or cancellation of `source` to `target` when it completes."""

    def on_done(_: object) -> None:
        if source.cancelled() or not target.set_running_or_notify_cancel():
            target.cancel()
        elif (error := source.exception()) is not None:
            target.set_exception(error)
        else:
            target.set_result(source.result())

    source.add_done_callback(on_done)
