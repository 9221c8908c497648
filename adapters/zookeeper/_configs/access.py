"""Provides a ZooKeeper session for reading configs, or says what its absence means."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from math import inf
from typing import TYPE_CHECKING, Final, Protocol

from ktui.adapters.client.connections.blocking._policy import Reach
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.zookeeper._configs.discovery import find_server
from ktui.adapters.zookeeper._configs.stored import StoredDocument
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import SessionState, ZkSession
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig

if TYPE_CHECKING:
    from ktui.adapters.zookeeper.source import ZooKeeperSource

RESPONSE_TIMEOUT_S: Final = 4.0
_CONNECT_S: Final = 1.0
_BRIEF_CONNECT_S: Final = 0.1
"""The wait for an ensemble that was out of reach in the last run, so that a firewall does not slow every command."""
_RETRY_S: Final = {Reach.READABLE: 0.0, Reach.DOWN: 3.0, Reach.DOUBTFUL: 15.0, Reach.OUT_OF_REACH: 600.0}


class EnsembleAccess(Protocol):
    """A way to read ZooKeeper."""

    @property
    def reach(self) -> Reach: ...

    async def session(self) -> ZkSession | None:
        """Return a connected session of the right cluster, or None."""

    async def discard(self, session: ZkSession) -> None:
        """Record that a session has failed a read."""


class SourceAccess:
    """The session of the metadata source that `-z` starts."""

    def __init__(self, source: ZooKeeperSource, cluster_id: str | None) -> None:
        self._source = source
        self._cluster_id = cluster_id
        self._has_failed = False
        self._verified: ZkSession | None = None

    @property
    def reach(self) -> Reach:
        return Reach.DOWN if self._has_failed or self._source._is_disconnected else Reach.READABLE

    async def session(self) -> ZkSession | None:
        source = self._source
        if source._is_disconnected and source.has_read_members:
            return None
        if self._has_failed or self._verified is None or self._verified is not source._session:
            try:
                async with asyncio.timeout(2 * RESPONSE_TIMEOUT_S):  # It may have to skip a hung server.
                    await source._has_started.wait()
                    found = (await source.registrations()).cluster_id
                self._has_failed = None not in (found, self._cluster_id) and found != self._cluster_id
            except (AdapterError, TimeoutError):
                self._has_failed = True
            self._verified = None if self._has_failed else source._session
        return self._verified

    async def discard(self, session: ZkSession) -> None:
        self._has_failed = True


class DiscoveredAccess:
    """A session of its own, which is opened on demand and retried in the background."""

    def __init__(
        self, ensemble: Ensemble, config: ZkConfig, cluster_id: str | None, allowance_s: Callable[[], float]
    ) -> None:
        self.ensemble = ensemble
        self._config = config
        self._cluster_id = cluster_id
        self._allowance_s = allowance_s
        self._stored = StoredDocument(cluster_id, "reach")
        self.was_readable: bool | None = self._stored.load().get("readable")
        """Whether the last evidence was a session, or else a broker that read from ZooKeeper while ktui could not."""
        self._has_had_session = False
        self._outcome: Reach | None = None
        self._session: ZkSession | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._attempted_at = -inf

    @property
    def reach(self) -> Reach:
        if self._session is not None and self._session.state is SessionState.CONNECTED:
            return Reach.READABLE
        if self._has_had_session or self._outcome is Reach.DOWN:
            return Reach.DOWN
        if self._outcome is None or self.was_readable:
            return Reach.DOUBTFUL
        return Reach.OUT_OF_REACH if self.was_readable is False else self._outcome

    @property
    def has_tried(self) -> bool:
        return self._outcome is not None

    async def session(self) -> ZkSession | None:
        """Return the session. Wait only for the first attempt, and for the first one after a loss."""
        if self._session is not None:
            if self._session.state is SessionState.CONNECTED:
                return self._session
            await self.discard(self._session)
        is_awaited = self._outcome in (None, Reach.READABLE)
        is_due = is_awaited or time.monotonic() - self._attempted_at >= _RETRY_S[self.reach]
        if self._attempt is None or (self._attempt.done() and is_due and self._session is None):
            self._attempt = asyncio.create_task(self._try_to_connect(), name="discover ZooKeeper")
        if is_awaited:
            await shielded(self._attempt)
        return self._session

    async def discard(self, session: ZkSession) -> None:
        if session is self._session:
            self._session = None
            await session.close()

    async def on_read_by_broker(self) -> None:
        """Record that ZooKeeper works although ktui cannot connect, so that this no longer suggests an outage."""
        if self._attempt is None or self._has_had_session or self.was_readable is False:
            return
        if self._outcome is Reach.DOWN:
            return
        if self._attempt.done():  # The broker may have responded because an outage has just ended.
            self._attempt = asyncio.create_task(
                self._try_to_connect(is_brief=True), name="discover ZooKeeper"
            )
        await shielded(self._attempt)
        if self._outcome in (Reach.DOUBTFUL, Reach.OUT_OF_REACH):
            self._remember(is_readable=False)

    async def close(self) -> None:
        if self._attempt is not None:
            self._attempt.cancel()
            await asyncio.wait([self._attempt])
        if self._session is not None:
            await self.discard(self._session)

    async def _try_to_connect(self, *, is_brief: bool = False) -> None:
        is_brief |= self._outcome is None and self.was_readable is False
        connect_s = (_BRIEF_CONNECT_S if is_brief else _CONNECT_S) + self._allowance_s()
        found = await find_server(self.ensemble, self._config, connect_s)
        self._outcome = (
            found if isinstance(found, Reach) else await self._open(Ensemble(found, self.ensemble.chroot))
        )
        self._attempted_at = time.monotonic()

    async def _open(self, servers: Ensemble) -> Reach:
        # Imported late, because a run that reaches no server does not need kazoo.
        from ktui.adapters.zookeeper.cluster_lookup import read_registrations
        from ktui.adapters.zookeeper.connection.session import KazooSession

        session = KazooSession(servers, self._config)
        session.start()
        try:
            async with asyncio.timeout(RESPONSE_TIMEOUT_S + 2 * self._allowance_s()):
                found = (await read_registrations(session)).cluster_id
            if found is None or found != self._cluster_id:
                return Reach.OUT_OF_REACH
            self._session, self._has_had_session = session, True
        except (AdapterError, TimeoutError):
            return Reach.DOUBTFUL
        finally:
            if session is not self._session:
                await session.close()
        self._remember(is_readable=True)
        return Reach.READABLE

    def _remember(self, *, is_readable: bool) -> None:
        if self.was_readable is not is_readable:
            self.was_readable = is_readable
            self._stored.save(readable=is_readable)
