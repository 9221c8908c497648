"""The read-only source that follows a ZooKeeper-mode cluster through its ZooKeeper ensemble.

It sets watches on a few fixed znodes and on whole trees, and reads the changed znodes in bulk.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Coroutine
from typing import Any, Final, NoReturn, Protocol

from ktui.adapters.client.connections.blocking.guard import Registrations
from ktui.adapters.cluster.events import Gap, SourceName
from ktui.adapters.cluster.model import LEFT_ZOOKEEPER, NO_ZOOKEEPER, ZOOKEEPER_NOT_RESPONDING
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import AdapterError, FailureKind, NoResponseError
from ktui.adapters.zookeeper.acl_branch import AclBranch
from ktui.adapters.zookeeper.branch_follower import BranchFollower
from ktui.adapters.zookeeper.cluster_lookup import read_registrations
from ktui.adapters.zookeeper.config_branch import ConfigBranch
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import OpenSession, SessionState, ZkSession
from ktui.adapters.zookeeper.connection.reads import ZNodeReader
from ktui.adapters.zookeeper.connection.server_status import NO_QUORUM, ServerStatus, read_server_statuses
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.srvr import SrvrQuery
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.decode import DELETE_TOPICS
from ktui.adapters.zookeeper.ensemble_health import count_voters
from ktui.adapters.zookeeper.feature_branch import FeatureBranch
from ktui.adapters.zookeeper.members_follower import FULL_READ_INTERVAL_S, MembersFollower
from ktui.adapters.zookeeper.reporter import SourceReporter, zookeeper_stamp
from ktui.adapters.zookeeper.topics.topics_follower import TopicsFollower

CONNECTION: Final = NO_ZOOKEEPER[0]
VALUES: Final = "values"
"""The name of the fault that is open while ZooKeeper responds but its data cannot be trusted."""
_SINGLE_SERVER_TIMEOUT_S: Final = 1.5
"""A single address may be the DNS name of a whole ensemble. If it is silent, no other response is worth the wait."""
RESPONSE_TIMEOUT_S: Final = 3.0
"""The time after which an unanswered request is reported as a fault."""
CHECK_INTERVAL_S: Final = 0.25
RETRY_INTERVAL_S: Final = 1.0
_NO_CREDENTIALS_RETRY_S: Final = 600.0
"""The servers log each rejected session as an error."""
PERIOD_S: Final = 1.0


class Follower(Protocol):
    """The interface of an object that follows one part of the cluster in ZooKeeper."""

    async def follow(self, session: ZkSession) -> None:
        """Read this part, then follow its changes until the connection breaks."""

    def path_changed(self, path: str) -> None:
        """Handle a watch that fired for `path`."""

    def refresh(self) -> None:
        """Schedule an immediate full read of this part."""


class _ConnectionGate:
    """A session's connection status, with the follower tasks to cancel when it disconnects."""

    def __init__(self) -> None:
        self.connected = asyncio.Event()
        self.following: set[asyncio.Task[None]] = set()

    def set(self, is_connected: bool) -> None:
        """Record whether the session is connected, and cancel the follower tasks if it is not."""
        if is_connected:
            self.connected.set()
            return
        self.connected.clear()
        for task in self.following:
            task.cancel()


class ZooKeeperSource:
    """A `ClusterSource` that reads cluster state from ZooKeeper. It survives dead servers, lost sessions and
    denied reads.
    """

    name = SourceName.ZOOKEEPER

    READ_INTERVAL_S: Final = FULL_READ_INTERVAL_S
    """The longest time between two reads. Watches report the changes in between."""

    def __init__(
        self,
        ensemble: Ensemble,
        config: ZkConfig = NO_ZK_CONFIG,
        *,
        security_protocol: str = "PLAINTEXT",
        open_session: OpenSession = KazooSession,
        expected_cluster_id: Callable[[], str | None] = lambda: None,
    ) -> None:
        """Create the source without any I/O. `security_protocol` selects which broker listeners are shown."""
        self.ensemble = ensemble
        self._config = config
        self._protocol = security_protocol
        self._open_session = open_session
        self._expected_cluster_id = expected_cluster_id
        self.session: ZkSession | None = None
        self._report: SourceReporter | None = None
        self._followers: tuple[Follower, ...] = ()
        self._topics: TopicsFollower | None = None
        self._visible_topics: Collection[str] = ()
        self._period_s = PERIOD_S
        self._last_contact_at: float | None = None
        self._must_reread: set[str] = set()
        self._was_lost = False
        self.has_started = asyncio.Event()
        self._restart_requested = asyncio.Event()
        """Set when the whole cluster state must be reported again."""
        self._has_read = False
        """Whether any data has been reported that could become stale."""
        self.loads = 0
        """The number of times that a follower has read its whole part."""
        self.has_read_members = False
        """Whether the brokers, the controller and the cluster mode have been read once, or access was denied."""

    async def server_statuses(self) -> list[ServerStatus]:
        """Query the state of each server in the connect string."""
        return await read_server_statuses(self.ensemble, self._config)

    async def reports_no_quorum(self) -> bool:
        """Return whether a server says that it has no quorum, and none serves."""
        try:
            async with asyncio.timeout(
                _SINGLE_SERVER_TIMEOUT_S if len(self.ensemble.addresses) == 1 else None
            ):
                servers = await self.server_statuses()
        except TimeoutError:
            return False
        return any(each.detail == NO_QUORUM for each in servers) and not any(
            each.is_serving for each in servers
        )

    @property
    def is_disconnected(self) -> bool:
        return self.session is not None and self._connection_failure_reason(self.session) is not None

    @property
    def has_reported_deletions(self) -> bool:
        """Whether the pending topic deletions have been reported, or there are none, or access was denied."""
        return self._topics is not None and self._topics.has_reported_deletions

    @property
    def is_deserted(self) -> bool:
        """Whether a KRaft controller has taken over, and no broker is registered any more."""
        return self._report is not None and self._report.reason(LEFT_ZOOKEEPER[0]) is not None

    async def has_stopped(self) -> bool:
        """Return whether the ensemble has served this process, and now every server refuses connections or hangs."""
        if not self._has_read:
            return False
        queries = [SrvrQuery(address, self._config) for address in self.ensemble.addresses]
        await asyncio.gather(*(daemon_thread.start(query.run, "zookeeper srvr") for query in queries))
        is_direct = self._config.via is None  # A tunnel can accept a connection that leads nowhere.
        return all(
            query.is_refused or (is_direct and query.is_connected and query.is_serving is False)
            for query in queries
        )

    async def count_voters(self) -> int | None:
        """Return the number of voters in the ensemble, or None if its configuration cannot be read."""
        if not isinstance(self.session, ZNodeReader):
            return None
        try:
            async with asyncio.timeout(RESPONSE_TIMEOUT_S):
                return count_voters(await self.session.read_ensemble_config())
        except AdapterError, TimeoutError:
            return None

    # -- ports.Source -----------------------------------------------------------------------------------

    async def run(self, sink: EventSink) -> None:
        """Send cluster events to `sink` until cancelled. Raises NoResponseError when a full reload is requested."""
        self._report = SourceReporter(sink)
        members = MembersFollower(
            self._report, self._protocol, self._hurry_topics, lambda: self._mark_part_loaded("members")
        )
        topics = TopicsFollower(
            self._report, self._period_s, lambda: self._mark_part_loaded("topics"), members.wait_until_current
        )
        self._topics = topics
        topics.visible = self._visible_topics
        branches = (ConfigBranch(), AclBranch(), FeatureBranch())
        branch_followers = (BranchFollower(self._report, branch, topics.whole) for branch in branches)
        self._followers = (members, topics, *branch_followers)
        self._restart_requested.clear()
        while not self._restart_requested.is_set():
            await self._run_session()
            await asyncio.sleep(_NO_CREDENTIALS_RETRY_S if self._lacks_credentials else RETRY_INTERVAL_S)
        raise NoResponseError("some ZooKeeper updates were lost, so all metadata is being reloaded")

    @property
    def _lacks_credentials(self) -> bool:
        """Return whether the ensemble has ended the session because it requires SASL."""
        failure = None if self.session is None else self.session.failure
        return failure is not None and failure.kind is FailureKind.SASL_REQUIRED

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Set the topics that are read every period, however long a read of all topics takes."""
        self._visible_topics = tuple(topics)
        if self._topics is not None:
            self._topics.visible = self._visible_topics

    def refresh(self) -> None:
        """Make every follower read its part again now."""
        for follower in self._followers:
            follower.refresh()

    def report_all(self) -> None:
        """Report the whole cluster state again by ending `run`.

        Followers remember what they have reported, so they must be replaced.
        """
        self._restart_requested.set()

    def pace(self, factor: float) -> None:
        """Multiply the default read interval by `factor`."""
        self._period_s = PERIOD_S * factor
        if self._topics is not None:
            self._topics.period_s = self._period_s

    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response, or None if there has been none."""
        if self.session is not None and self.session.heard_at is not None:
            self._last_contact_at = self.session.heard_at
        return self._last_contact_at

    def last_error(self) -> str | None:
        """Return a message while ZooKeeper is not responding or its data cannot be trusted, otherwise None."""
        if self._report is None:
            return None
        return self._report.reason(CONNECTION) or self._report.reason(VALUES)

    def wrong_cluster(self) -> str | None:
        """Return a message if this ZooKeeper is known to belong to an unexpected cluster, otherwise None."""
        expected = self._expected_cluster_id()
        found = self._topics and self._topics.cluster_id
        if None in (expected, found) or found == expected:
            return None
        return (
            f"this ZooKeeper belongs to cluster {found}, not {expected}; check its address ({self.ensemble}) and "
            "chroot"
        )

    async def registrations(self) -> Registrations:
        """Read the cluster ID and broker IDs now, to prove that ZooKeeper responds. Raises AdapterError if it
        does not.
        """
        if self.session is None:
            raise NoResponseError("no ZooKeeper session")
        # The first connection attempt may still be skipping a dead server of the ensemble.
        if self._has_read and (reason := self._connection_failure_reason(self.session)) is not None:
            raise NoResponseError(reason)
        return await read_registrations(self.session)

    async def pending_deletions(self) -> Collection[str] | None:
        """Return the topics that are marked for deletion, or None if they cannot be read."""
        if self.session is None or self.is_deserted or self.wrong_cluster() is not None:
            return None
        try:
            return await self.session.children(DELETE_TOPICS) or []
        except AdapterError:
            return None

    # -- one session ------------------------------------------------------------------------------------

    async def _run_session(self) -> None:
        """Open a session and run the followers until it ends permanently or a full reload is requested.

        kazoo replaces an expired session itself, except after an authentication failure.
        """
        gate = _ConnectionGate()
        ended = asyncio.Event()

        def on_state(state: SessionState) -> None:
            """Apply a change of the session's state to the gate and the faults."""
            gate.set(state is SessionState.CONNECTED)
            if state is SessionState.ENDED:
                ended.set()
            self._handle_session_state(state)

        session = self._open_session(self.ensemble, self._config, on_state, self._dispatch_watch_event)
        self.session = session
        self.has_started.set()
        session.start()
        coroutines: list[Coroutine[Any, Any, object]] = [
            self._supervise_follower(follower, session, gate) for follower in self._followers
        ]
        tasks = [
            asyncio.create_task(coroutine)
            for coroutine in (
                *coroutines,
                self._monitor_session(session, gate),
                ended.wait(),
                self._restart_requested.wait(),
            )
        ]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
            self.heard_at()
            await session.close()
            await asyncio.gather(*tasks, return_exceptions=True)
        self._update_faults(session)

    async def _supervise_follower(
        self, follower: Follower, session: ZkSession, gate: _ConnectionGate
    ) -> NoReturn:
        """Run a follower while connected, and restart it on each new connection, because its watches are lost."""
        while True:
            await gate.connected.wait()
            task = asyncio.create_task(self._follow(follower, session))
            gate.following.add(task)
            try:
                await asyncio.wait([task])
            finally:
                gate.following.discard(task)
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
            error = None if task.cancelled() else task.exception()
            if isinstance(error, NoResponseError):
                await asyncio.sleep(CHECK_INTERVAL_S)
            elif isinstance(error, AdapterError) and self._report is not None:
                self._report.set_fault("answers", str(error), kind=error.kind)
                await asyncio.sleep(RETRY_INTERVAL_S)
            elif error is not None:
                raise error

    async def _follow(self, follower: Follower, session: ZkSession) -> None:
        """Run a follower once the cluster ID is the expected one. Until then, read nothing but the cluster ID."""
        if self._topics is not None and self._expected_cluster_id() is not None:
            await self._topics.read_cluster_id(session)
        while self.wrong_cluster() is not None:  # noqa: ASYNC110 - the expected id changes without an event
            await asyncio.sleep(CHECK_INTERVAL_S)
        await follower.follow(session)

    async def _monitor_session(self, session: ZkSession, gate: _ConnectionGate) -> NoReturn:
        """Update the faults periodically, and cancel the followers if the cluster ID turns out to be wrong."""
        was_mismatched = False
        while True:
            is_mismatched = self.wrong_cluster() is not None
            # The brokers may report their id after the followers have started.
            if is_mismatched and not was_mismatched:
                for task in gate.following:
                    task.cancel()
            was_mismatched = is_mismatched
            self._update_faults(session)
            await asyncio.sleep(CHECK_INTERVAL_S)

    def _hurry_topics(self) -> None:
        """Speed up the topics follower after the brokers or the controller changed."""
        if self._topics is not None:
            self._topics.hurry()

    def _dispatch_watch_event(self, path: str) -> None:
        """Pass the path of a fired watch to every follower."""
        for follower in self._followers:
            follower.path_changed(path)

    def _handle_session_state(self, state: SessionState) -> None:
        """Mark the data as stale if the connection or session was lost, and update the faults."""
        if state in (SessionState.SUSPENDED, SessionState.LOST, SessionState.ENDED):
            self._must_reread |= {"members", "topics"} if self._has_read else set()
        if state is SessionState.LOST:
            self._was_lost = True
        if self.session is not None:
            self._update_faults(self.session)

    def _mark_part_loaded(self, part: str) -> None:
        """Record that a follower has read its whole part since connecting.

        Once no part is stale, clear the faults, and report a gap if the session had expired.
        """
        self._has_read = True
        self.loads += 1
        self.has_read_members = self.has_read_members or part == "members"
        self._must_reread.discard(part)
        if self._report is None or self._must_reread:
            return
        if self.session is not None:
            self._update_faults(self.session)
        self._report.set_fault("answers", None)
        if self._was_lost:
            self._was_lost = False
            self._report.emit(
                Gap(zookeeper_stamp(), "the ZooKeeper session expired, and all metadata was reloaded")
            )

    def _update_faults(self, session: ZkSession) -> None:
        """Update the connection and stale-data faults. Both are blocking: they mark all data from this source
        as stale.
        """
        if self._report is not None:
            connection_reason = self._connection_failure_reason(session)
            self._report.set_fault(
                VALUES, None if connection_reason else self._untrusted_data_reason(), blocks=True
            )
            kind = session.failure.kind if connection_reason and session.failure else None
            self._report.set_fault(CONNECTION, connection_reason, blocks=True, kind=kind)

    def _connection_failure_reason(self, session: ZkSession) -> str | None:
        """Return why the session is disconnected or unresponsive, or None if no failure is known."""
        since = session.waiting_since()
        is_silent = since is not None and time.monotonic() - since > RESPONSE_TIMEOUT_S
        if session.state is SessionState.CONNECTED and not is_silent:
            return None
        failure = None if session.failure is None else str(session.failure)
        if self._has_read:
            return f"{ZOOKEEPER_NOT_RESPONDING}its data is stale" + (f" ({failure})" if failure else "")
        if failure is None and is_silent:
            return str(session.timeout_error())
        return failure

    def _untrusted_data_reason(self) -> str | None:
        """Return why the data cannot be trusted (wrong cluster, or not reloaded yet), or None if it can."""
        mismatch = self.wrong_cluster()
        if mismatch is not None or not self._must_reread:
            return mismatch
        cause = "the ZooKeeper session expired" if self._was_lost else "ZooKeeper is responding again"
        return f"{cause}; the cluster metadata is stale until it has been reloaded"
