"""Keeps the sources of one watched cluster running, respects authentication backoff, and explains outages."""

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
"""The interval between reloads of the settings after authentication fails."""
RUN_AGAIN_S: Final = 300.0
"""The reload interval for settings that are invalid, or whose reload may start a program."""
_LOOK_S: Final = 0.1
_NOTHING: Final = ClusterPicture()

Beside = Callable[[Cluster], Coroutine[Any, Any, None]]
"""A coroutine function that runs alongside a cluster from its brokers' first response until it is cancelled."""


class Sight:
    """A supervisor that connects to one watched cluster and keeps its sources running.

    `open_target` reloads the settings on each call, and may block.
    """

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
        """Set after the first attempt to load the settings."""

    @property
    def picture(self) -> ClusterPicture:
        """Return the latest cluster state, or an empty one while there is no connection."""
        return _NOTHING if self._cluster is None else self._cluster.pictures.picture

    @property
    def hidden_topics(self) -> set[str]:
        """Return the names of the topics that are known to be hidden from the principal."""
        return set() if self._cluster is None else self._cluster.poll.topics.hidden.names

    @property
    def is_waiting(self) -> bool:
        """Return whether the supervisor is waiting to connect and sends no requests."""
        return self._cluster is None

    @property
    def silent_s(self) -> float:
        """Return the seconds since a source last reported brokers and partitions, or inf if none has."""
        heard_at = None if self._cluster is None else self._cluster.heard_at()
        return inf if heard_at is None else time.monotonic() - heard_at

    @property
    def shut_out(self) -> str | None:
        """Return the reason why the watcher's own settings or credentials keep it from the cluster, or None.

        The cluster itself may be healthy.
        """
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
        """Return the reason why there is no current cluster state, or None if the state is current."""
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
        """Reload the settings and retry authentication immediately."""
        self._login.wish()
        self._wished.set()
        if self._cluster is not None:
            self._cluster.wish()

    async def run(self) -> None:
        """Connect to the cluster and keep retrying after configuration and authentication errors, until cancelled."""
        while True:
            self._wished.clear()
            pause_s = await self._try()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await self._wished.wait()

    async def _try(self) -> float:
        """Load the settings and run the cluster, unless authentication is backing off. Return the delay until
        the next attempt.

        Once the brokers have responded, this does not return.
        """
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
        """Load the settings and create the cluster's sources without starting them."""
        target, pictures = self._open_target(), PictureMaker(is_beside=True)
        return make_cluster(target, pictures, with_rates=self._with_rates, follows_replacement=True)

    async def _watch(self, cluster: Cluster) -> None:
        """Run the cluster's sources, and return if authentication fails before the brokers have ever responded.

        The new connections would otherwise restart their backoff from the first attempt.
        """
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
        """Record the latest authentication result and return the current backoff.

        A backoff that is longer than `before_s` indicates a new failure.
        """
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
    """Return the combined broker and controller credentials of a cluster."""
    return login_of(cluster.pool.security, cluster.controllers.security)


def _with_next_try(reason: str, wait_s: float) -> str:
    """Append a note to an error message that says when authentication will be retried."""
    if isinf(wait_s):
        return f"{reason}; ktui will retry when the credentials change, or after kill -USR1"
    return f"{reason}; ktui will retry authentication later" if wait_s else reason
