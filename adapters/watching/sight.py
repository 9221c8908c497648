"""Keeps the sources of one cluster running, as far as its login may be tried, and says why nothing is seen."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable, Coroutine
from math import inf, isinf
from typing import Any, Final

from ktui.adapters.alerts.causes import NO_ANSWER_YET
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import ConfigError, ConnectFailed, ConnectStep, WrongCluster
from ktui.adapters.common.secret import Secret
from ktui.adapters.live.connect import Cluster, make_cluster
from ktui.adapters.live.picture import ClusterPicture, PictureMaker
from ktui.adapters.problems.book import NEWEST
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.adapters.watching.logins import RefusedLogin, WorkerLogin, ended_before_login, login_of
from ktui.adapters.watching.memory import Memory

SILENT_S: Final = 30.0
READ_AGAIN_S: Final = 5.0
"""Settings that hold a login which was refused."""
RUN_AGAIN_S: Final = 300.0
"""The same where that may start a program, and settings that cannot be used."""
_LOOK_S: Final = 0.1
_NOTHING: Final = ClusterPicture()

Beside = Callable[[Cluster], Coroutine[Any, Any, None]]
"""Runs with a cluster whose brokers have answered, until it is cancelled."""


class Sight:
    """`open_target` reads the settings anew each time, and may block."""

    def __init__(
        self, open_target: Callable[[], ConnectionConfig], memory: Memory, beside: Beside, *, with_rates: bool
    ) -> None:
        self._open_target = open_target
        self._memory = memory
        self._beside = beside
        self._with_rates = with_rates
        self._login = RefusedLogin(memory)
        self._wished = asyncio.Event()
        self._cluster: Cluster | None = None
        self._obstacle: str | None = None
        self.limits = NO_LIMITS
        self.bad_settings: ConfigError | None = None
        self.has_tried = asyncio.Event()
        """To read the settings."""

    @property
    def picture(self) -> ClusterPicture:
        return _NOTHING if self._cluster is None else self._cluster.pictures.picture

    @property
    def hidden_topics(self) -> set[str]:
        return set() if self._cluster is None else self._cluster.poll.topics.hidden.names

    @property
    def is_waiting(self) -> bool:
        """Whether nobody is asked at all now."""
        return self._cluster is None

    @property
    def silent_s(self) -> float:
        """Since anybody told of brokers and partitions."""
        heard_at = None if self._cluster is None else self._cluster.heard_at()
        return inf if heard_at is None else time.monotonic() - heard_at

    @property
    def shut_out(self) -> str | None:
        """Why it is the watcher's own fault that no broker answers: the cluster may be well."""
        cluster = self._cluster
        if cluster is None:
            return self._obstacle
        error = cluster.poll.last_error()
        is_login = isinstance(error, ConnectFailed) and error.step is ConnectStep.SASL
        if is_login or (error is not None and cluster.login_wait_s()):
            return _with_next_try(str(error), cluster.login_wait_s())
        return str(error) if isinstance(error, WrongCluster) else None

    @property
    def blindness(self) -> str | None:
        """Why the picture says nothing of now; None: it does."""
        cluster, picture = self._cluster, self.picture
        if (shut_out := self.shut_out) is not None or cluster is None:
            return shut_out or NO_ANSWER_YET
        if NEWEST in picture.problems.not_known:
            return "internal error in ktui; see the log"
        if picture.snapshot.is_unanswered or not picture.snapshot.brokers_loaded:
            error = cluster.poll.last_error()
            return NO_ANSWER_YET if error is None else str(error)
        if (fault := picture.snapshot.listener_fault) is not None:
            return fault.reason
        return f"no response for more than {SILENT_S:g} s" if self.silent_s > SILENT_S else None

    def wish(self) -> None:
        """Somebody wants the settings to be read, and a refused login to be tried, now."""
        self._login.wish()
        self._wished.set()
        if self._cluster is not None:
            self._cluster.wish()

    async def run(self) -> None:
        """Until it is cancelled."""
        while True:
            self._wished.clear()
            pause_s = await self._try()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await self._wished.wait()

    async def _try(self) -> float:
        """Returns, with the time until the next try, only where the brokers have never answered."""
        cluster = await daemon_thread.start(self._made, "ktui-settings")
        self.bad_settings = cluster if isinstance(cluster, ConfigError) else None
        self.has_tried.set()
        if isinstance(cluster, ConfigError):
            self._obstacle = str(cluster)
            return RUN_AGAIN_S
        if isinstance(cluster, Exception):
            raise cluster
        self.limits = cluster.target.limits
        refusals = self._login.of(_login_of(cluster))
        if refusals is None or not refusals.wait_s(time.time()):
            self._login.tries_again(_login_of(cluster), time.time())
            await self._watch(cluster)
            refusals = self._login.of(_login_of(cluster))
        wait_s = 0.0 if refusals is None else refusals.wait_s(time.time())
        self._obstacle = None if refusals is None else _with_next_try(refusals.reason, wait_s)
        starts_program = any(
            pool.security.reread_starts_program for pool in (cluster.pool, cluster.controllers)
        )
        return min(wait_s, RUN_AGAIN_S if starts_program else READ_AGAIN_S)

    def _made(self) -> Cluster:
        target, pictures = self._open_target(), PictureMaker(is_beside=True)
        return make_cluster(target, pictures, with_rates=self._with_rates, follows_replacement=True)

    async def _watch(self, cluster: Cluster) -> None:
        """Until a first login is refused: its connections would count from one again."""
        with_logins = ((one, one.login) for one in cluster.target.connect if one.login is not None)
        workers = [WorkerLogin(self._memory, one, login, time.time()) for one, login in with_logins]
        self._cluster, wait_s, is_in = cluster, 0.0, False
        try:
            async with asyncio.TaskGroup() as tasks:
                sources = tasks.create_task(cluster.run(with_groups=True, with_connectors=True))
                while is_in or not wait_s:
                    await asyncio.sleep(_LOOK_S)
                    if not is_in and cluster.poll.state.brokers:
                        is_in = True
                        tasks.create_task(self._beside(cluster))
                    wait_s = self._follow_login(cluster, wait_s)
                    for worker in workers:
                        worker.follow(time.time())
                sources.cancel()
        finally:
            self._obstacle, self._cluster = self.shut_out, None
            await cluster.close()

    def _follow_login(self, cluster: Cluster, before_s: float) -> float:
        """A wait that is longer than it was tells of a refusal."""
        wait_s, error = cluster.login_wait_s(), cluster.poll.last_error()
        if wait_s > before_s:
            self._login.refused(
                _login_of(cluster), str(error or "authentication failed"), wait_s, time.time()
            )
        elif not wait_s and error is None and cluster.poll.state.brokers:
            self._login.accepted()
        elif ended_before_login(error):
            self._login.reached_nobody()
        return wait_s


def _login_of(cluster: Cluster) -> Secret:
    return login_of(cluster.pool.security, cluster.controllers.security)


def _with_next_try(reason: str, wait_s: float) -> str:
    if isinf(wait_s):
        return f"{reason}; ktui will retry when the credentials change, or after kill -USR1"
    return f"{reason}; ktui will retry authentication later" if wait_s else reason
