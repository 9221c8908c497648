"""A real Watcher that receives scripted cluster states on the test's clock, and opens no connections."""

import asyncio
import os
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from functools import partial
from math import inf
from typing import Any, Self, cast

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.alerts.receivers import Receiver
from ktui.adapters.watch.watcher import ClusterWatcher, WatchConfig
from ktui.tui.cli.watch.output import alert_annotations
from tests.support.patience import patient
from tests.tui.builders import NOW, small
from tests.tui.group_builders import view


class Pager(Receiver):
    """Accepts every alert at once."""

    def __init__(self) -> None:
        super().__init__("pager", "pager")
        self.id = "pager"
        self.alerts: list[Alert] = []

    def send(self, alerts: Sequence[Alert]) -> None:
        self.alerts += alerts

    async def wait_for(self, count: int) -> None:
        async with asyncio.timeout(patient()):
            while len(self.alerts) < count:  # noqa: ASYNC110 - they arrive on other threads
                await asyncio.sleep(0.005)


class ScriptedSupervisor:
    def __init__(self, limits: ProblemLimits) -> None:
        self.limits = limits
        self.state = ClusterState()
        self.unavailable_reason: str | None = None
        self.access_error = None
        self.hidden_topics: set[str] = set()
        self.silent_s = 0.0

    async def run(self) -> None:
        """Read no cluster."""


class ScriptedWatcher(ClusterWatcher):
    """Leaving the `with` block saves nothing, like `kill -9`."""

    def __init__(
        self,
        *receivers: Receiver,
        name: str = "prod",
        ignore: Sequence[str] = (),
        now: float = NOW,
        **more: Any,
    ) -> None:
        self.now = now
        self.news = list[Alert]()
        self.messages = list[str]()
        target = cast(Any, None)
        super().__init__(
            WatchConfig(
                name,
                target,
                receivers,
                partial(alert_annotations, None),
                self.messages.append,
                self.news.append,
                **more,
            )
        )
        self.script = ScriptedSupervisor(ProblemLimits(ignore=tuple(ignore)) if ignore else NO_LIMITS)
        self.supervisor = cast(Any, self.script)
        self._unavailable_at = -inf

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        os.close(self.lock)

    def tick(self, now: float) -> None:
        """Ignore the real clock: only `show` advances the watcher."""

    def show(self, shown: ClusterSnapshot | ClusterState, seconds: int) -> list[Alert]:
        """Show a cluster for some time, and return the alerts that fire or resolve."""
        if isinstance(shown, ClusterSnapshot):
            judge = ProblemDetector()
            judge.limits = self.script.limits
            shown = ClusterState(shown, problems=judge.check(shown, now=self.now))
        self.script.state = shown
        before = len(self.news)
        for _ in range(0, seconds, 10):
            super().tick(self.now)
            self.now += 10
        return self.news[before:]

    @asynccontextmanager
    async def delivering(self) -> AsyncIterator[None]:
        running = asyncio.create_task(self.run())
        try:
            yield
        finally:
            running.cancel()
            await asyncio.wait([running])


def with_problems(*problems: Problem) -> ClusterState:
    return ClusterState(small(), groups=view(), problems=ProblemsSnapshot(problems))


def failed_disks(count: int) -> ClusterState:
    """Return a state with many problems of a kind whose alerts are not limited."""
    disks = (ProblemSubject(broker=1, place=f"/data/{number}") for number in range(count))
    return with_problems(*(Problem(ProblemKind.LOG_DIRECTORY_FAILED, disk, Severity.RED) for disk in disks))
