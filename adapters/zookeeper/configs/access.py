"""Provides a ZooKeeper session for reading configs, or says what its absence means."""

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from typing import Final, Protocol

from ktui.adapters.client.connections.blocking.policy import Outage, Reach
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectStep
from ktui.adapters.zookeeper.configs.discovery import CLOSED, find_server, probe_tls_ports
from ktui.adapters.zookeeper.configs.route import (
    NO_ACCESS_RETRY_S,
    Cause,
    DialFailure,
    RouteRecord,
    RouteState,
)
from ktui.adapters.zookeeper.connection.attempts import parse_version
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import SessionState, ZkSession
from ktui.adapters.zookeeper.connection.srvr import SrvrQuery
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig
lazy from ktui.adapters.zookeeper.cluster_lookup import read_registrations
lazy from ktui.adapters.zookeeper.connection.session import KazooSession
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource

RESPONSE_TIMEOUT_S: Final = 4.0
_CONNECT_S: Final = 1.0
_LOCK_POLL_S: Final = 0.02
_FRESH_S: Final = 5.0
"""For this long, a rejection shows that the servers are running. The batches of one read then share a dial."""
_RETRY_S: Final = {
    Reach.READABLE: 0.0,
    Reach.DOWN: 3.0,
    Reach.DOUBTFUL: 15.0,
    Reach.OUT_OF_REACH: NO_ACCESS_RETRY_S,
}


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
        return Reach.DOWN if self._has_failed or self._source.is_disconnected else Reach.READABLE

    async def session(self) -> ZkSession | None:
        source = self._source
        if source.is_disconnected and source.has_read_members:
            return None
        if self._has_failed or self._verified is None or self._verified is not source.session:
            try:
                async with asyncio.timeout(2 * RESPONSE_TIMEOUT_S):  # It may have to skip a hung server.
                    await source.has_started.wait()
                    found = (await source.registrations()).cluster_id
                self._has_failed = None not in (found, self._cluster_id) and found != self._cluster_id
            except AdapterError, TimeoutError:
                self._has_failed = True
            self._verified = None if self._has_failed else source.session
        return self._verified

    async def discard(self, session: ZkSession) -> None:
        self._has_failed = True


class GivenRoute:
    """The route of the `-z` source. Its record tells an outage from an address that has never worked."""

    def __init__(self, source: ZooKeeperSource, cluster_id: str | None, via: str) -> None:
        self._source = source
        self._route = RouteRecord(cluster_id, str(source.ensemble), via, is_given=True)
        self._saved_loads = 0

    def save(self) -> None:
        """Record that the route works, if the source has read from it since the last call."""
        if self._source.loads > self._saved_loads:
            self._saved_loads = self._source.loads
            self._route.update(None)

    def record_failure(self, *, is_known_up: bool = False) -> bool:
        """Record that the source fails, and return whether that is evidence of an outage."""
        self.save()
        error = None if self._source.session is None else self._source.session.failure
        self._route.update(CLOSED if error is None else _session_failure(error), is_known_up=is_known_up)
        return self._route.state is RouteState.LOST


class DiscoveredAccess:
    """A session of its own, which is opened on demand and retried in the background."""

    def __init__(
        self,
        ensemble: Ensemble,
        config: ZkConfig,
        cluster_id: str | None,
        allowance_s: Callable[[], float],
        *,
        is_given: bool,
        requires_tls: bool = False,
    ) -> None:
        self.ensemble = ensemble
        self._config = config
        self._cluster_id = cluster_id
        self._allowance_s = allowance_s
        via = "" if config.via is None else config.via.written
        self._requires_tls = requires_tls
        self._route = RouteRecord(
            cluster_id, str(ensemble), via, is_given=is_given, requires_tls=requires_tls
        )
        self._expects_access = is_given or not (self._route.is_saved and self._route.state.lacks_access)
        """Whether a dial is worth waiting for."""
        self.failure: DialFailure | None = None
        """The failure of the last dial."""
        self._needs_session = False
        self._has_had_session = False
        self._is_opening = False
        self._has_probed = asyncio.Event()
        """Set once the first dial knows whether a server serves."""
        self._is_first_session_owed = False
        """Whether a request has gone ahead of the first session, which must still record that the route works."""
        self._session: ZkSession | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._attempted_at = -inf

    @property
    def reach(self) -> Reach:
        if self._session is not None and self._session.state is SessionState.CONNECTED:
            return Reach.READABLE
        if self._route.state.lacks_access and not self._expects_access:
            return Reach.OUT_OF_REACH
        return Reach.DOWN if self._has_had_session or self.has_no_quorum else Reach.DOUBTFUL

    @property
    def has_no_quorum(self) -> bool:
        return self.failure is not None and self.failure.cause is Cause.NO_QUORUM

    @property
    def is_gone(self) -> bool:
        """Whether the ensemble has no quorum, or was reachable and no longer responds."""
        return self.reach is Reach.DOWN or (self.failure is not None and self._route.state is RouteState.LOST)

    @property
    def is_silent(self) -> bool:
        """Whether no server responded to the last dial, be it of this process or of an earlier one."""
        if self.failure is not None:
            return self.failure.cause not in (Cause.AUTHENTICATION, Cause.UNUSABLE)
        return self._route.state.seems_down or self._route.state is RouteState.NO_ACCESS

    def claim_trial(self) -> bool:
        """Return whether a broker should be asked now, to tell a port that has always refused from an outage."""
        return self.failure is not None and self._route.claim_trial()

    @property
    def outage(self) -> Outage | None:
        """The evidence of an outage, or None if there is none."""
        if not self.is_gone:
            return None
        if self.has_no_quorum:
            return Outage("ZooKeeper has no quorum", has_no_quorum=True)
        detail = "" if self.failure is None else f" ({self.failure.reason})"
        return Outage(f"ZooKeeper at {self.ensemble} seems down{detail}")

    @property
    def is_checked(self) -> bool:
        """Whether a dial has shown the ensemble to be either working or gone."""
        return self.is_gone or (self._attempted_at > -inf and self.failure is None)

    def covers(self, ensemble: Ensemble, *, requires_tls: bool) -> bool:
        """Return whether an address adds nothing to this one. Brokers may list the same servers differently."""
        is_same_kind = (ensemble.chroot, requires_tls) == (self.ensemble.chroot, self._requires_tls)
        return is_same_kind and set(ensemble.addresses) <= set(self.ensemble.addresses)

    async def supersedes(self, old: DiscoveredAccess) -> bool:
        """Dial, and return whether the response shows that the outage at the old address is only a move."""
        await self.check(always_waits=True)
        if self.failure is None:
            return True
        # Servers that hang or have no quorum still accept connections on their TLS port.
        is_old_running = old.failure is not None and old.failure.cause in (Cause.HUNG, Cause.NO_QUORUM)
        return self.failure.cause is Cause.AUTHENTICATION and not is_old_running

    async def session(self) -> ZkSession | None:
        self._needs_session = True
        await self.check()
        return self._session

    async def check(
        self, *, always_waits: bool = False, precedes_read: bool = False, needs_only_outage: bool = False
    ) -> None:
        """Dial if that is due. Wait only on a route that may work, and not again after a failure.

        No session reveals the death of an ensemble that rejects ktui, so that one is dialled before a broker's read.
        So is one that seems down, because an outdated result would refuse the read. On a new route, only
        a lost quorum is evidence, so a caller that `needs_only_outage` does not wait for the session.
        """
        if self._session is not None:
            if self._session.state is SessionState.CONNECTED:
                return
            await self.discard(self._session)
        # A route that this process has used may only be interrupted, whatever the record says.
        retry_s = min(_RETRY_S[self.reach], _RETRY_S[Reach.DOUBTFUL] if self._has_had_session else inf)
        if self._route.state is RouteState.REJECTED and (precedes_read or self.failure is None):
            retry_s = _FRESH_S
            always_waits = True
        if precedes_read and self.is_gone:
            retry_s = _RETRY_S[Reach.DOWN]
            always_waits = True
        is_due = self._expects_access or time.monotonic() - self._attempted_at >= retry_s
        if self._attempt is None or (self._attempt.done() and is_due and self._session is None):
            self._attempt = asyncio.create_task(self._dial(), name="discover ZooKeeper")
        if needs_only_outage and self._route.state is RouteState.UNKNOWN:
            await self._has_probed.wait()
            self._is_first_session_owed = not self._attempt.done()
        elif self._expects_access or always_waits:
            await shielded(self._attempt)

    async def discard(self, session: ZkSession) -> None:
        if session is self._session:
            self._session = None
            await session.close()

    async def on_known_up(self) -> None:
        """End the wait on a route that seems down, now that a broker or the user vouches for ZooKeeper."""
        route = self._route
        is_presumed = route.state is RouteState.READABLE and not route.is_saved
        while (route.state.seems_down or is_presumed) and self._session is None:
            # Only a new dial counts, because the broker may have responded at the end of an outage.
            if self._attempt is None or self._attempt.done():
                self._attempt = asyncio.create_task(self._dial(is_known_up=True), name="discover ZooKeeper")
                return await shielded(self._attempt)
            await shielded(self._attempt)
        return None

    async def close_when_idle(self) -> None:
        """Close without cancelling a dial that other tasks are waiting for."""
        while self._attempt is not None and not self._attempt.done():
            await asyncio.wait([self._attempt])
        await self.close()

    async def close(self) -> None:
        if self._attempt is not None:
            # If short commands abandoned their sessions, they would never record a rejection or regained access.
            is_regaining = not self._expects_access and self._is_opening and self._route.state.lacks_access
            if not (is_regaining or self._is_first_session_owed):
                self._attempt.cancel()
            await asyncio.wait([self._attempt])
        if self._session is not None:
            await self.discard(self._session)

    async def _dial(self, *, is_known_up: bool = False) -> None:
        probe = partial(probe_tls_ports, was_reached=self._route.state.was_reached)
        find = probe if self._requires_tls else find_server
        try:
            found = await find(self.ensemble, self._config, _CONNECT_S + self._allowance_s())
        finally:
            self._has_probed.set()
        is_proven = self._route.state is RouteState.READABLE and self._route.is_saved
        if isinstance(found, DialFailure):
            self._record(found, is_known_up)
        elif is_proven:
            is_enough = found[0].is_serving and not self._needs_session
            self._record(None if is_enough else await self._open(found), is_known_up, had_session=True)
        elif self._route.state.lacks_access and not any(query.response for query in found):
            self._record(CLOSED, is_known_up)
        else:
            await self._open_in_turn(found, is_known_up)

    async def _open_in_turn(self, servers: Sequence[SrvrQuery], is_known_up: bool) -> None:
        """Open a session on a route that may reject it, unless that has just happened to any process."""
        lock = self._route.session_lock
        async for _ in Attempts(RESPONSE_TIMEOUT_S, _LOCK_POLL_S):
            if is_locked := lock.try_acquire():
                break
        self._is_opening = True
        try:
            recent = self._route.recent_failed_session()
            self._record(recent or await self._open(servers), is_known_up, had_session=recent is None)
        finally:
            self._is_opening = False
            if is_locked:
                lock.release()

    async def _open(self, servers: Sequence[SrvrQuery]) -> DialFailure | None:
        addresses = tuple(query.address for query in servers)
        version = parse_version(servers[0].response) if len(servers) == 1 else None
        session = KazooSession(Ensemble(addresses, self.ensemble.chroot), self._config, version=version)
        session.start()
        try:
            async with asyncio.timeout(RESPONSE_TIMEOUT_S + 2 * self._allowance_s()):
                found = (await read_registrations(session)).cluster_id
            if found is None or found != self._cluster_id:
                reason = f"it belongs to cluster {found}" if found else "its cluster ID is hidden or missing"
                return DialFailure(Cause.UNUSABLE, reason)
            self._session = session
            self._has_had_session = True
        except (AdapterError, TimeoutError) as error:
            return _session_failure(error) if any(query.response for query in servers) else CLOSED
        finally:
            if session is not self._session:
                await session.close()
        return None

    def _record(self, failure: DialFailure | None, is_known_up: bool, *, had_session: bool = False) -> None:
        self._route.update(failure, is_known_up=is_known_up)
        if failure is not None and had_session:
            self._route.save_failed_session(failure)
        self.failure = failure
        self._expects_access = failure is None
        self._attempted_at = time.monotonic()
        self._is_first_session_owed = False


def _session_failure(error: Exception) -> DialFailure:
    if isinstance(error, ConnectError):
        return DialFailure(
            Cause.AUTHENTICATION if error.step is ConnectStep.SASL else Cause.REFUSED, error.reason
        )
    return (
        DialFailure(Cause.HUNG, "the session got no response") if isinstance(error, TimeoutError) else CLOSED
    )
