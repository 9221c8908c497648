"""A feed that publishes what a test gives it, and clocks that only the test advances."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from concurrent.futures import Future
from dataclasses import replace
from typing import Any

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState, StateCallback
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.tui.builders import NOW


class Clocks:
    """A wall clock and a monotonic clock that the test advances together."""

    def __init__(self) -> None:
        self.passed = 0.0

    def wall(self) -> float:
        return NOW + self.passed

    def monotonic(self) -> float:
        return 1_000.0 + self.passed


class ScriptedFeed:
    """A feed that records the calls made to it. Submitted work receives `cluster`."""

    def __init__(self, clocks: Clocks | None = None, cluster: Any = None) -> None:
        self.clocks = clocks or Clocks()
        self.cluster = cluster
        self.on_state: StateCallback | None = None
        self.on_notice: Callable[[str], None] = lambda message: None
        self.screen = ScreenPriority()
        self.visible_topics: frozenset[str] = frozenset()
        self.pinned: tuple[str, ...] = ()
        self.refreshes = 0
        self.rests_ended = 0
        self.retries = 0
        self.login_waits_s = 0.0
        self.paces: list[float] = []
        self.heard: float | None = None
        self.error: str | None = None
        self.stopped = False
        self.state = ClusterState()
        self._problems = ProblemDetector()
        self.wanted_groups = NO_INTEREST

    def start(self, on_state: StateCallback, on_notice: Callable[[str], None]) -> None:
        self.on_state = on_state
        self.on_notice = on_notice

    def publish(self, snapshot: ClusterSnapshot | None = None, **parts: Any) -> None:
        """Publish a new snapshot, or other parts of the cluster state."""
        assert self.on_state is not None
        self.mark_response()
        state = replace(self.state, **parts, **({} if snapshot is None else {"snapshot": snapshot}))
        self._problems.slow_brokers = state.latency.slow_brokers
        problems = self._problems.check(
            state.snapshot, state.groups, state.connectors, state.transactions, now=self.clocks.wall()
        )
        self.state = replace(state, problems=problems)
        self.on_state(self.state)

    def mark_response(self) -> None:
        """Simulate a response that changes nothing."""
        self.heard = self.clocks.monotonic()

    def stop(self, limit_s: float = 1.0) -> None:
        self.stopped = True

    def set_visible_topics(self, topics: Collection[str]) -> None:
        self.visible_topics = frozenset(topics)

    def pin(self, topics: Sequence[str]) -> None:
        self.pinned = tuple(topics)

    def refresh(self) -> None:
        self.refreshes += 1

    def retry_now(self) -> None:
        self.retries += 1

    def login_wait_s(self) -> float:
        return self.login_waits_s

    def pace(self, factor: float) -> None:
        self.paces.append(factor)

    def heard_at(self) -> float | None:
        return self.heard

    def last_error(self) -> str | None:
        return self.error

    def period_s(self) -> float:
        return 1.0

    def end_rest(self) -> None:
        self.rests_ended += 1

    def set_group_interest(self, wanted: GroupInterest) -> None:
        self.wanted_groups = wanted

    def submit(self, work: Callable[[Any], Awaitable[Any]]) -> Future[Any]:
        future: Future[Any] = Future()
        if self.cluster is None:
            from ktui.adapters.common.errors import NoResponseError

            future.set_exception(NoResponseError("there is no cluster behind this feed"))
            return future
        return asyncio.run_coroutine_threadsafe(_awaited(work(self.cluster)), asyncio.get_running_loop())


async def _awaited(awaitable: Awaitable[Any]) -> Any:
    return await awaitable


class SilentPool(KnownBrokers):
    """A pool whose brokers never respond."""

    def link(self, *_: Any, **__: Any) -> Any:
        from ktui.adapters.common.errors import NoResponseError

        raise NoResponseError("nobody answers here")
