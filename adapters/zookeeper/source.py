"""The source that learns of a ZooKeeper-mode cluster from its ZooKeeper. It only reads.

Watches stand on the few fixed nodes and on whole trees; what they tell of is read in bulk.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Coroutine
from typing import Any, Final, NoReturn, Protocol

from ktui.adapters.client.connections.blocking.guard import Registrations
from ktui.adapters.cluster.events import Gap, SourceName
from ktui.adapters.cluster.model import NO_ZOOKEEPER, ZOOKEEPER_IS_SILENT
from ktui.adapters.cluster.source import Sink
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.zookeeper.acl_branch import AclBranch
from ktui.adapters.zookeeper.branch_follower import BranchFollower
from ktui.adapters.zookeeper.cluster_lookup import read_registrations
from ktui.adapters.zookeeper.config_branch import ConfigBranch
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.port import OpenSession, SessionState, ZkSession
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.decode import DELETE_TOPICS
from ktui.adapters.zookeeper.fault_report import SourceReport, stamp
from ktui.adapters.zookeeper.feature_branch import FeatureBranch
from ktui.adapters.zookeeper.members_follower import MembersFollower
from ktui.adapters.zookeeper.topics.topics_follower import TopicsFollower

CONNECTION: Final = NO_ZOOKEEPER[0]
VALUES: Final = "values"
"""What a fault is about while ZooKeeper answers, and what it told is not to be believed."""
SILENT_S: Final = 3.0
"""A request that has no answer after this time is a fault."""
LOOK_S: Final = 0.25
AGAIN_S: Final = 1.0
PERIOD_S: Final = 1.0


class Follower(Protocol):
    """One part of the cluster."""

    async def follow(self, session: ZkSession) -> None: ...

    def path_changed(self, path: str) -> None: ...

    def refresh(self) -> None: ...


class _Link:
    """Whether there is a connection, and the work that ends with it."""

    def __init__(self) -> None:
        self.connected = asyncio.Event()
        self.following: set[asyncio.Task[None]] = set()

    def set(self, is_connected: bool) -> None:
        if is_connected:
            self.connected.set()
            return
        self.connected.clear()
        for task in self.following:
            task.cancel()


class ZooKeeperSource:
    """A `Source`; `run` goes on through dead servers, lost sessions and refusals."""

    name = SourceName.ZOOKEEPER

    def __init__(
        self,
        ensemble: Ensemble,
        config: ZkConfig = NO_ZK_CONFIG,
        *,
        security_protocol: str = "PLAINTEXT",
        open_session: OpenSession = KazooSession,
        expected_cluster_id: Callable[[], str | None] = lambda: None,
    ) -> None:
        """No I/O. `security_protocol` is the one for brokers: it chooses which of their listeners is shown."""
        self._ensemble = ensemble
        self._config = config
        self._protocol = security_protocol
        self._open_session = open_session
        self._expected_cluster_id = expected_cluster_id
        self._session: ZkSession | None = None
        self._report: SourceReport | None = None
        self._followers: tuple[Follower, ...] = ()
        self._topics: TopicsFollower | None = None
        self._looked: Collection[str] = ()
        self._period_s = PERIOD_S
        self._heard_at: float | None = None
        self._must_reread: set[str] = set()
        self._was_lost = False
        self._is_doubted = asyncio.Event()
        """Set when everything is to be told once more."""
        self._has_read = False
        """Whether anything was told that can be stale."""
        self.has_read_members = False
        """Whether brokers, controller and kind of cluster were read once, or refused."""

    # -- ports.Source -----------------------------------------------------------------------------------

    async def run(self, sink: Sink) -> None:
        """Tell of the cluster until cancelled."""
        self._report = SourceReport(sink)
        members = MembersFollower(
            self._report, self._protocol, self._hurry, lambda: self._is_whole("members")
        )
        topics = TopicsFollower(
            self._report, self._period_s, lambda: self._is_whole("topics"), members.have_been_read
        )
        topics.looked, self._topics = self._looked, topics
        branches = (ConfigBranch(), AclBranch(), FeatureBranch())
        others = (BranchFollower(self._report, branch, topics.whole) for branch in branches)
        self._followers = (members, topics, *others)
        self._is_doubted.clear()
        while not self._is_doubted.is_set():
            await self._one_session()
            await asyncio.sleep(AGAIN_S)
        raise NoResponseError("some ZooKeeper updates were lost, so all metadata is being reloaded")

    def look_at(self, topics: Collection[str]) -> None:
        """These are read every period, however long a round of all topics takes."""
        self._looked = tuple(topics)
        if self._topics is not None:
            self._topics.looked = self._looked

    def refresh(self) -> None:
        """Read everything now."""
        for follower in self._followers:
            follower.refresh()

    def tell_all(self) -> None:
        """Those who follow remember what they told: others take their place."""
        self._is_doubted.set()

    def pace(self, factor: float) -> None:
        """Stretch (above 1) or shorten (below 1) the period of reading."""
        self._period_s = PERIOD_S * factor
        if self._topics is not None:
            self._topics.period_s = self._period_s

    def heard_at(self) -> float | None:
        """`time.monotonic()` of the last answer."""
        if self._session is not None and self._session.heard_at is not None:
            self._heard_at = self._session.heard_at
        return self._heard_at

    def last_error(self) -> str | None:
        """One sentence while ZooKeeper does not answer, or its answers are not to be believed."""
        if self._report is None:
            return None
        return self._report.reason(CONNECTION) or self._report.reason(VALUES)

    def wrong_cluster(self) -> str | None:
        """One sentence while this ZooKeeper is known to be of another cluster than the expected one."""
        expected, found = self._expected_cluster_id(), self._topics and self._topics.cluster_id
        if None in (expected, found) or found == expected:
            return None
        return (
            f"this ZooKeeper belongs to cluster {found}, not {expected}; check its address ({self._ensemble}) and "
            "chroot"
        )

    async def registrations(self) -> Registrations:
        """Read from ZooKeeper now, to prove that it responds. Raises AdapterError if it does not."""
        if self._session is None:
            raise NoResponseError("no ZooKeeper session")
        # The first connection may still be on its way past a dead server of the ensemble.
        if self._has_read and (reason := self._connection_reason(self._session)) is not None:
            raise NoResponseError(reason)
        return await read_registrations(self._session)

    async def pending_deletions(self) -> Collection[str] | None:
        """Topics that are marked for deletion now; None while that cannot be read."""
        if self._session is None or self.wrong_cluster() is not None:
            return None
        try:
            return await self._session.children(DELETE_TOPICS) or []
        except AdapterError:
            return None

    # -- one session ------------------------------------------------------------------------------------

    async def _one_session(self) -> None:
        """Until a session ends for good: kazoo makes new ones itself, except after a refused login."""
        link = _Link()
        ended = asyncio.Event()

        def on_state(state: SessionState) -> None:
            link.set(state is SessionState.CONNECTED)
            if state is SessionState.ENDED:
                ended.set()
            self._note_state(state)

        session = self._open_session(self._ensemble, self._config, on_state, self._path_changed)
        self._session = session
        session.start()
        parts: list[Coroutine[Any, Any, object]] = [self._keep(f, session, link) for f in self._followers]
        tasks = [
            asyncio.create_task(part)
            for part in (*parts, self._watch_over(session, link), ended.wait(), self._is_doubted.wait())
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
        self._judge(session)

    async def _keep(self, follower: Follower, session: ZkSession, link: _Link) -> NoReturn:
        """Follow as long as there is a connection, and begin again with the next: its watches are gone."""
        while True:
            await link.connected.wait()
            task = asyncio.create_task(self._follow(follower, session))
            link.following.add(task)
            try:
                await asyncio.wait([task])
            finally:
                link.following.discard(task)
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
            error = None if task.cancelled() else task.exception()
            if isinstance(error, NoResponseError):
                await asyncio.sleep(LOOK_S)
            elif isinstance(error, AdapterError) and self._report is not None:
                self._report.fault("answers", str(error))
                await asyncio.sleep(AGAIN_S)
            elif error is not None:
                raise error

    async def _follow(self, follower: Follower, session: ZkSession) -> None:
        """Read nothing but the cluster id for as long as it is not the expected one."""
        if self._topics is not None and self._expected_cluster_id() is not None:
            await self._topics.read_cluster_id(session)
        while self.wrong_cluster() is not None:  # noqa: ASYNC110 - the expected id changes without an event
            await asyncio.sleep(LOOK_S)
        await follower.follow(session)

    async def _watch_over(self, session: ZkSession, link: _Link) -> NoReturn:
        was_wrong = False
        while True:
            is_wrong = self.wrong_cluster() is not None
            # The brokers may report their id after the followers have started.
            if is_wrong and not was_wrong:
                for task in link.following:
                    task.cancel()
            was_wrong = is_wrong
            self._judge(session)
            await asyncio.sleep(LOOK_S)

    def _hurry(self) -> None:
        if self._topics is not None:
            self._topics.hurry()

    def _path_changed(self, path: str) -> None:
        for follower in self._followers:
            follower.path_changed(path)

    def _note_state(self, state: SessionState) -> None:
        if state in (SessionState.SUSPENDED, SessionState.LOST, SessionState.ENDED):
            self._must_reread |= {"members", "topics"} if self._has_read else set()
        if state is SessionState.LOST:
            self._was_lost = True
        if self._session is not None:
            self._judge(self._session)

    def _is_whole(self, part: str) -> None:
        """A follower has read all of its part since the connection is there."""
        self._has_read = True
        self.has_read_members = self.has_read_members or part == "members"
        self._must_reread.discard(part)
        if self._report is None or self._must_reread:
            return
        if self._session is not None:
            self._judge(self._session)
        self._report.fault("answers", None)
        if self._was_lost:
            self._was_lost = False
            self._report.tell(Gap(stamp(), "the ZooKeeper session expired, and all metadata was reloaded"))

    def _judge(self, session: ZkSession) -> None:
        """The faults as they are now; each blocks: whatever this source told is stale meanwhile."""
        if self._report is not None:
            silence = self._connection_reason(session)
            self._report.fault(VALUES, None if silence else self._why_not_believed(), blocks=True)
            self._report.fault(CONNECTION, silence, blocks=True)

    def _connection_reason(self, session: ZkSession) -> str | None:
        since = session.waiting_since()
        is_silent = since is not None and time.monotonic() - since > SILENT_S
        if session.state is SessionState.CONNECTED and not is_silent:
            return None
        failure = None if session.failure is None else str(session.failure)
        if self._has_read:
            return f"{ZOOKEEPER_IS_SILENT}its data is stale" + (f" ({failure})" if failure else "")
        if failure is None and is_silent:
            return str(session.under_way())
        return failure

    def _why_not_believed(self) -> str | None:
        wrong = self.wrong_cluster()
        if wrong is not None or not self._must_reread:
            return wrong
        what = "the ZooKeeper session expired" if self._was_lost else "ZooKeeper is responding again"
        return f"{what}; its data is stale until it has been reloaded"
