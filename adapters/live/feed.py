"""One cluster, live, on a thread of its own.

The terminal may stall; Kafka and ZooKeeper must not notice. What is known crosses as one frozen picture.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import logging
import threading
from collections.abc import Awaitable, Callable, Collection, Sequence
from math import inf
from typing import TypeVar

from ktui.adapters.changes.lock import Lock
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.yield_to_screen import ScreenPriority, yielding_loop
from ktui.adapters.groups.view import Wanted
from ktui.adapters.live.connect import Cluster, make_cluster
from ktui.adapters.live.picture import ClusterPicture, OnPicture, PictureMaker

log = logging.getLogger(__name__)

T = TypeVar("T")


class Feed:
    """One cluster, live. Made and used by the thread of the terminal; works on its own."""

    def __init__(self, target: ConnectionConfig) -> None:
        """ConfigError for files and values that cannot be used; nothing is connected yet."""
        self.screen = ScreenPriority()
        pictures = PictureMaker(self._hand_on, screen=self.screen, is_beside=True)
        pictures.problems.unclean.keep_s = inf  # in the console, a person dismisses it
        self.cluster: Cluster = make_cluster(target, pictures)
        self._on_picture: OnPicture = lambda picture: None
        self.witness: OnPicture = lambda picture: None
        """Is told of every picture on the feed's thread, whoever shows them."""
        self._loop: asyncio.AbstractEventLoop | None = None
        self._task: asyncio.Task[None] | None = None
        self._is_ready = threading.Event()
        self._thread: threading.Thread | None = None
        self._waiting: list[Callable[[], None]] = []
        """Work that was submitted before the start."""

    @property
    def lock(self) -> Lock:
        """The lock on changes to this cluster; the terminal's thread turns it."""
        return self.cluster.lock

    @property
    def picture(self) -> ClusterPicture:
        """The newest."""
        return self.cluster.pictures.picture

    def begin(self) -> None:
        """Ask the cluster while the screens are still being loaded, which come first; `start` shows what it said."""
        self.screen.is_taken = True
        self._start_thread()

    def _start_thread(self) -> None:
        self._thread = threading.Thread(target=self._run, name="ktui-feed", daemon=True)
        self._thread.start()
        self._is_ready.wait()
        waiting, self._waiting = self._waiting, []
        for ask in waiting:
            ask()

    def start(self, on_picture: OnPicture, say: Callable[[str], None] = lambda sentence: None) -> None:
        """`on_picture` is called on the feed's thread, at most about twenty times a second."""
        self._on_picture = on_picture
        if self._thread is None:
            self._start_thread()
        else:
            self._call(lambda: on_picture(self.picture))

    def stop(self, limit_s: float = 1.0) -> None:
        """Cancel everything and wait for the end, but not longer than the limit."""
        loop, task, thread = self._loop, self._task, self._thread
        if loop is None or task is None or thread is None:
            return
        if thread.is_alive():
            # A second cancellation would interrupt the closing of the connections.
            self._call(lambda: task.cancelling() or task.cancel())
            if thread is not threading.current_thread():
                thread.join(limit_s)

    def look_at(self, topics: Collection[str]) -> None:
        """Poll the topics on screen more often."""
        wanted = frozenset(topics)
        for source in self.cluster.sources:
            self._call(source.look_at, wanted)

    def look_at_groups(self, wanted: Wanted) -> None:
        """Poll the groups on screen, and no others."""
        self._call(self.cluster.groups.look_at, wanted)

    def pin(self, topics: Sequence[str]) -> None:
        """Partitions of these topics keep a history of their own, on screen or not; the most important first."""
        self._call(self.cluster.poll.rates.pin, topics)

    def refresh(self) -> None:
        """Ask for everything now."""
        for source in self.cluster.sources:
            self._call(source.refresh)
        self._call(self.cluster.groups.refresh)

    def wish(self) -> None:
        """Connect now, and try a refused login once more."""
        self._call(self.cluster.wish)

    def login_wait_s(self) -> float:
        """Seconds until a refused login is retried; 0: none was refused, inf: never."""
        return self.cluster.login_wait_s()

    def pace(self, factor: float) -> None:
        """Make all periods this many times the usual ones, whatever was set before."""
        self._call(self.cluster.set_pace, factor)

    def heard_at(self) -> float | None:
        """`time.monotonic()` of the last answer that told of brokers and partitions; None: none yet."""
        return self.cluster.heard_at()

    def last_error(self) -> str | None:
        """Why nothing can be read at the moment, in one sentence."""
        return self.cluster.last_error()

    def period_s(self) -> float:
        """The period in which the main source asks."""
        return self.cluster.period_s()

    def submit(self, work: Callable[[Cluster], Awaitable[T]]) -> concurrent.futures.Future[T]:
        """Run a coroutine with the cluster's connections on the feed's thread; before the start it waits for that."""
        loop = self._loop
        outcome: concurrent.futures.Future[T] = concurrent.futures.Future()
        if self._thread is None:
            self._waiting.append(lambda: _pass_result(self.submit(work), outcome))
            return outcome
        if loop is None or loop.is_closed():
            outcome.set_exception(NoResponseError("the console is closing"))
            return outcome

        async def on_the_loop() -> T:
            return await work(self.cluster)

        return asyncio.run_coroutine_threadsafe(on_the_loop(), loop)

    def _hand_on(self, picture: ClusterPicture) -> None:
        self.witness(picture)
        self._on_picture(picture)

    def _call(self, function: Callable[..., object], *arguments: object) -> None:
        loop = self._loop
        if self._thread is None:
            self._waiting.append(lambda: self._call(function, *arguments))
        elif loop is not None and not loop.is_closed():
            loop.call_soon_threadsafe(function, *arguments)

    def _run(self) -> None:
        try:
            with asyncio.Runner(loop_factory=lambda: yielding_loop(self.screen)) as runner:
                runner.run(self._main())
        except asyncio.CancelledError:
            pass
        except Exception:
            log.exception("cluster updates have stopped")
        finally:
            self._is_ready.set()

    async def _main(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._task = asyncio.current_task()
        self._is_ready.set()
        try:
            await self.cluster.run(with_groups=True, with_connectors=True)
        finally:
            await self.cluster.close()


def _pass_result(asked: concurrent.futures.Future[T], outcome: concurrent.futures.Future[T]) -> None:
    def over(_: object) -> None:
        if asked.cancelled() or not outcome.set_running_or_notify_cancel():
            outcome.cancel()
        elif (error := asked.exception()) is not None:
            outcome.set_exception(error)
        else:
            outcome.set_result(asked.result())

    asked.add_done_callback(over)
