"""Keeps the sources of one watched cluster running, respects authentication backoff, and explains outages."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Coroutine, Mapping
from math import inf, isinf
from pathlib import Path
from typing import Any, Final

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import ConfigError, ConnectError, ConnectStep, WrongClusterError
from ktui.adapters.common.secret import Secret
from ktui.adapters.live.connect import LiveCluster, make_cluster
from ktui.adapters.live.state_publisher import ClusterState, StatePublisher
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.adapters.problems.tracker import LATEST_CHANGES
from ktui.adapters.watch.alerts.causes import NO_RESPONSE_YET
from ktui.adapters.watch.auth_failures import (
    AuthFailureStore,
    ConnectAuthTracker,
    combined_credentials,
    failed_before_authentication,
)
from ktui.adapters.watch.state_store import WatchStateStore

MAX_SILENCE_S: Final = 30.0
RELOAD_INTERVAL_S: Final = 5.0
"""The interval between reloads of the settings after authentication fails."""
SLOW_RELOAD_INTERVAL_S: Final = 300.0
"""The reload interval for settings that are invalid, or whose reload may start a program."""
_POLL_INTERVAL_S: Final = 0.1
_CONNECTED_POLL_INTERVAL_S: Final = 0.5
_EMPTY_STATE: Final = ClusterState()

type CompanionTask = Callable[[LiveCluster], Coroutine[Any, Any, None]]
"""A coroutine function that runs alongside a cluster from its brokers' first response until it is cancelled."""


class ClusterSupervisor:
    """A supervisor that connects to one watched cluster and keeps its sources running.

    `open_target` reloads the settings on each call, and may block.
    """

    def __init__(
        self,
        open_target: Callable[[], ConnectionConfig],
        memory: WatchStateStore,
        beside: CompanionTask,
        *,
        with_rates: bool,
    ) -> None:
        self._open_target = open_target
        self._store = memory
        self._companion = beside
        self._with_rates = with_rates
        self._auth_failures = AuthFailureStore(memory)
        self._retry_requested = asyncio.Event()
        self._cluster: LiveCluster | None = None
        self._last_access_error: str | None = None
        self._file_versions: Mapping[str, tuple[int, int] | None] = {}
        """The version of each properties file just before it was last read."""
        self.limits = NO_LIMITS
        self.bad_settings: ConfigError | None = None
        self.has_tried = asyncio.Event()
        """Set after the first attempt to load the settings."""

    @property
    def state(self) -> ClusterState:
        """Return the latest cluster state, or an empty one while there is no connection."""
        return _EMPTY_STATE if self._cluster is None else self._cluster.publisher.state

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
    def access_error(self) -> str | None:
        """Return the reason why the watcher's own settings or credentials keep it from the cluster, or None.

        The cluster itself may be healthy.
        """
        cluster = self._cluster
        if cluster is None:
            return self._last_access_error
        error = cluster.poll.last_error()
        is_auth_error = isinstance(error, ConnectError) and (
            error.kind.is_authentication or error.step is ConnectStep.SASL
        )
        if is_auth_error or (error is not None and cluster.login_wait_s()):
            return _with_retry_hint(str(error), cluster.login_wait_s())
        return str(error) if isinstance(error, WrongClusterError) else None

    @property
    def unavailable_reason(self) -> str | None:
        """Return the reason why there is no current cluster state, or None if the state is current."""
        cluster = self._cluster
        state = self.state
        if (access_error := self.access_error) is not None or cluster is None:
            return access_error or NO_RESPONSE_YET
        if LATEST_CHANGES in state.problems.not_known:
            return "internal error in ktui; see the log"
        if state.snapshot.is_unanswered or not state.snapshot.brokers_loaded:
            error = cluster.poll.last_error()
            return NO_RESPONSE_YET if error is None else str(error)
        if (failure := state.snapshot.listener_fault) is not None:
            return failure.reason
        return f"no response for more than {MAX_SILENCE_S:g} s" if self.silent_s > MAX_SILENCE_S else None

    def retry_now(self) -> None:
        """Reload the settings and retry authentication immediately."""
        self._auth_failures.retry_now()
        self._retry_requested.set()
        if self._cluster is not None:
            self._cluster.retry_now()

    async def run(self) -> None:
        """Connect to the cluster and keep retrying after configuration and authentication errors, until cancelled."""
        while True:
            is_requested = self._retry_requested.is_set()
            self._retry_requested.clear()
            pause_s = await self._attempt_connection(is_requested=is_requested)
            await self._pause(pause_s)

    async def _pause(self, seconds: float) -> None:
        """Sleep until the time is up, the user requests a retry or a properties file changes."""
        async with asyncio.TaskGroup() as tasks:
            waits = (
                tasks.create_task(self._retry_requested.wait()),
                tasks.create_task(self._wait_for_edit()),
            )
            await asyncio.wait(waits, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
            for wait in waits:
                wait.cancel()

    async def _wait_for_edit(self) -> None:
        """Return once a properties file has changed. It may have been incomplete when it was read."""
        while True:
            await asyncio.sleep(RELOAD_INTERVAL_S)
            if await daemon_thread.start(self._has_edited_file, "ktui-settings") is True:
                return

    def _has_edited_file(self) -> bool:
        return any(_file_version(file) != version for file, version in self._file_versions.items())

    async def _attempt_connection(self, *, is_requested: bool) -> float:
        """Load the settings and run the cluster, unless authentication is backing off. Return the delay until
        the next attempt.

        Once the brokers have responded, this does not return.
        """
        cluster = await daemon_thread.start(self._open_cluster, "ktui-settings")
        self.bad_settings = cluster if isinstance(cluster, ConfigError) else None
        self.has_tried.set()
        if isinstance(cluster, ConfigError):
            self._last_access_error = str(cluster)
            return SLOW_RELOAD_INTERVAL_S
        if isinstance(cluster, Exception):
            raise cluster
        self.limits = cluster.target.limits
        failures = self._auth_failures.failures_for(_cluster_credentials(cluster))
        if failures is None or not failures.wait_s(time.time()):
            if is_requested:
                cluster.retry_now()  # The rejection of a keytab outlives the previous connections.
            self._auth_failures.record_attempt(_cluster_credentials(cluster), time.time())
            await self._run_cluster(cluster)
            failures = self._auth_failures.failures_for(_cluster_credentials(cluster))
        wait_s = 0.0 if failures is None else failures.wait_s(time.time())
        self._last_access_error = None if failures is None else _with_retry_hint(failures.reason, wait_s)
        starts_program = any(
            pool.security.reread_starts_program for pool in (cluster.pool, cluster.controllers)
        )
        return min(wait_s, SLOW_RELOAD_INTERVAL_S if starts_program else RELOAD_INTERVAL_S)

    def _open_cluster(self) -> LiveCluster:
        """Load the settings and create the cluster's sources without starting them."""
        self._file_versions = {}
        target = self._open_target()
        publisher = StatePublisher(is_beside=True)
        files = (target.command_config, target.controller_command_config, target.server_config)
        self._file_versions = {file: _file_version(file) for file in files if file}
        return make_cluster(
            target, publisher, with_rates=self._with_rates, follows_replacement=True, role=Role.WATCH
        )

    async def _run_cluster(self, cluster: LiveCluster) -> None:
        """Run the cluster's sources, and return if authentication fails before the brokers have ever responded.

        The new connections would otherwise restart their backoff from the first attempt. Until the brokers respond,
        this also returns if the connection fails and a properties file has changed.
        """
        with_logins = (
            (address, address.login) for address in cluster.target.connect if address.login is not None
        )
        workers = [
            ConnectAuthTracker(self._store, address, credentials, time.time())
            for address, credentials in with_logins
        ]
        self._cluster = cluster
        wait_s = 0.0
        is_connected = False
        try:
            async with asyncio.TaskGroup() as tasks:
                sources = tasks.create_task(cluster.run(with_groups=True, with_connectors=True))
                edit = tasks.create_task(self._wait_for_edit())
                while is_connected or not (wait_s or (edit.done() and cluster.poll.last_error())):
                    await asyncio.sleep(_CONNECTED_POLL_INTERVAL_S if is_connected else _POLL_INTERVAL_S)
                    if not is_connected and cluster.poll.state.brokers:
                        is_connected = True
                        edit.cancel()
                        with automatic():
                            tasks.create_task(self._companion(cluster))
                    wait_s = self._track_authentication(cluster, wait_s)
                    for worker in workers:
                        worker.sync(time.time())
                sources.cancel()
                edit.cancel()
        finally:
            self._last_access_error = self.access_error
            self._cluster = None
            await cluster.close()

    def _track_authentication(self, cluster: LiveCluster, before_s: float) -> float:
        """Record the latest authentication result and return the current backoff.

        A backoff that is longer than `before_s` indicates a new failure.
        """
        wait_s = cluster.login_wait_s()
        error = cluster.poll.last_error()
        if wait_s > before_s:
            reason = str(error or cluster.pool.login_rejection or "authentication failed")
            self._auth_failures.record_failure(_cluster_credentials(cluster), reason, wait_s, time.time())
        elif not wait_s and error is None and cluster.poll.state.brokers:
            self._auth_failures.record_success()
        elif failed_before_authentication(error):
            self._auth_failures.undo_attempt()
        return wait_s


def _file_version(file: str) -> tuple[int, int] | None:
    """Return a file's change time and size, or None if it is missing or is a pipe, which can be read only once."""
    with contextlib.suppress(OSError, RuntimeError):  # RuntimeError: an unknown ~user
        if (path := Path(file).expanduser()).is_file():
            status = path.stat()
            return status.st_ctime_ns, status.st_size
    return None


def _cluster_credentials(cluster: LiveCluster) -> Secret:
    """Return the combined broker and controller credentials of a cluster."""
    return combined_credentials(cluster.pool.security, cluster.controllers.security)


def _with_retry_hint(reason: str, wait_s: float) -> str:
    """Append a note to an error message that says when authentication will be retried."""
    if isinf(wait_s):
        return f"{reason}; ktui will retry when the credentials change, or after kill -USR1"
    return f"{reason}; ktui will retry authentication later" if wait_s else reason
