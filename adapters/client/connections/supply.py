"""Provides the lanes of one address with connections, and keeps those that no lane is using."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import field
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.client.authentication.login_limiter import HAS_LOGIN_PRIORITY
from ktui.adapters.client.connections.attempt import MIN_ATTEMPT_S, ConnectAttempt
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.pipeline import READ_LANES
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import ReconnectBackoff
from ktui.adapters.common.errors import ConnectError, ConnectStep, NoResponseError
from ktui.frozen import mutable

type OpenConnection = Callable[[Address, float], Awaitable[Connection]]

_SHARE_WAIT_ROUND_TRIPS: Final = 2.5
"""How long to wait for a busy connection before opening another, which takes three to seven round trips."""
_MIN_SHARE_WAIT_S: Final = 0.005


@mutable
class ConnectPolicy:
    """The settings and measurements that all addresses of a pool share."""

    network: NetworkMeter = field(default_factory=NetworkMeter)
    timeout_s: float = 0.0
    """The least time that each stage of a connection attempt gets, however short the request's timeout."""
    shares_connections: bool = False
    borrow: Callable[[Address], Connection | None] = lambda _: None
    """A function that takes an idle connection from another pool."""
    is_starting: bool = False
    """Whether a pool that shares nothing else still waits for its first Metadata response for all topics."""

    def may_join_reads(self, lane: Lane) -> bool:
        """Return whether a lane may use the READ lane's connection."""
        if self.shares_connections:
            return lane in READ_LANES
        return self.is_starting and lane in (Lane.READ, Lane.WHOLE)


class ConnectionSupply:
    """The connection attempts and spare connections of one address.

    Each lane has at most one attempt. If the pool shares connections, a lane takes any idle one instead.
    """

    def __init__(
        self,
        address: Address,
        open_: OpenConnection,
        back_off: ReconnectBackoff,
        policy: ConnectPolicy,
        idle_s: float,
    ) -> None:
        self.policy = policy
        self.offered: dict[Lane, tuple[Connection, Callable[[], Connection | None]]] = {}
        """The connections that lanes may hand over, each with a function that does so if it is idle."""
        self.connected_at = -inf
        """The loop time at which an attempt of any lane last succeeded."""
        self._address = address
        self._open = open_
        self._back_off = back_off
        self._idle_s = idle_s
        self._attempts: dict[Lane, ConnectAttempt] = {}
        self._spares: dict[Lane, tuple[Connection, asyncio.TimerHandle]] = {}
        self._changed: asyncio.Future[None] | None = None

    def attempt(self, lane: Lane) -> ConnectAttempt | None:
        """Return the running attempt that a lane would wait for, if any."""
        lanes = (lane, *self._attempts) if self.policy.shares_connections else (lane,)
        return next((each for each in map(self._attempts.get, lanes) if each and each.is_running), None)

    def shared_versions(self) -> Mapping[int, VersionRange] | None:
        """Return the API versions of a connection that any lane could get, or None if there is none."""
        if self.policy.shares_connections:
            for connection, _ in (*self.offered.values(), *self._spares.values()):
                if self._is_current(connection):
                    return connection.versions
        return None

    @property
    def share_wait_s(self) -> float:
        """How long a lane waits for another lane's request before it opens its own connection."""
        round_trip_s = self.policy.network.round_trip_s(self._address)
        return max(_SHARE_WAIT_ROUND_TRIPS * round_trip_s, _MIN_SHARE_WAIT_S)

    async def acquire(self, lane: Lane, deadline: float, *, is_urgent: bool) -> Connection:
        """Return a verified connection for a lane to own. Raises ConnectError or NoResponseError."""
        loop = asyncio.get_running_loop()
        timeout_s = deadline - loop.time()
        share_until = None
        while (connection := self._take(lane)) is None:
            if self.shared_versions() is not None:
                share_until = share_until or loop.time() + self.share_wait_s
                if loop.time() < share_until:
                    await asyncio.wait([self._next_change()], timeout=share_until - loop.time())
                    continue
            if (attempt := self.attempt(lane)) is not None and attempt.is_stale:
                attempt.cancel_if_unused()
            attempt = self.attempt(lane) or self._start(lane, timeout_s, is_urgent=is_urgent)
            unless = self._next_change() if self.policy.shares_connections else None
            await attempt.wait(loop.time() + timeout_s, unless)
            if lane in self._spares:  # Even if it has closed already: reconnecting here could loop forever.
                return self._pop_spare(lane)
        return connection

    def prepare(self, lane: Lane, timeout_s: float) -> None:
        """Start opening the lane's next connection in the background, unless the last attempt failed."""
        if lane not in self._spares and self.attempt(lane) is None and self._back_off.error is None:
            self._start(lane, timeout_s, is_urgent=False)

    def notify(self) -> None:
        """Wake the lanes that wait for an idle connection."""
        if self._changed is not None:
            self._changed.set_result(None)
            self._changed = None

    def take_idle(self) -> Connection | None:
        """Take a spare connection, or an idle one from a lane."""
        for lane, (spare, _) in self._spares.items():
            if self._is_current(spare):
                return self._pop_spare(lane)
        return next(filter(None, (hand_over() for _, hand_over in list(self.offered.values()))), None)

    def close(self, lane: Lane) -> None:
        """Cancel a lane's attempt and close its spare connection."""
        if lane in self._attempts:
            self._attempts.pop(lane).cancel()
        self._close_spare(lane)

    def _is_current(self, connection: Connection) -> bool:
        return self.policy.network.node(self._address).is_current(connection)

    def _take(self, lane: Lane) -> Connection | None:
        """Take a connection that is ready now, if there is one."""
        if lane in self._spares and self._is_current(self._spares[lane][0]):
            return self._pop_spare(lane)
        self._close_spare(lane)
        if not self.policy.shares_connections:
            return None
        return self.take_idle() or self.policy.borrow(self._address)

    def _start(self, lane: Lane, timeout_s: float, *, is_urgent: bool) -> ConnectAttempt:
        """Start an attempt. Raises the last error during the reconnect backoff, unless the request is urgent."""
        if not is_urgent and (error := self._back_off.active_error()) is not None:
            raise error.with_traceback(None) from None
        if timeout_s <= 0:
            error = self._back_off.error
            if error is not None and (error.kind.is_authentication or error.is_silent or error.is_refused):
                # The caller spent its time waiting for that attempt, whose error names the step.
                raise error.with_traceback(None) from None
            raise NoResponseError(f"{self._address}: timed out before a connection could be opened")
        budget_s = max(timeout_s, self.policy.timeout_s)
        attempt = ConnectAttempt(self._address, self.policy.network, partial(self._connect, lane, budget_s))
        self._attempts[lane] = attempt
        return attempt

    async def _connect(self, lane: Lane, budget_s: float) -> Connection:
        """Open a connection and keep it as the lane's spare, whether or not a caller still waits for it."""
        HAS_LOGIN_PRIORITY.set(lane is Lane.READ)  # Without the broker poll, everything is shown as stale.
        try:
            connection = await self._open(self._address, budget_s)
        except ConnectError as error:
            if budget_s >= MIN_ATTEMPT_S:
                self._back_off.record_failure(error)
            node = self.policy.network.node(self._address)
            node.record_connect_error(error)
            if error.is_silent and error.step is ConnectStep.SASL:
                node.silence_s = 0.0  # It completed the handshake.
            elif error.is_silent:
                node.record_timeout(budget_s)
            raise
        self._back_off.reset()
        self.connected_at = asyncio.get_running_loop().time()
        timer = asyncio.get_running_loop().call_later(self._idle_s, self._close_spare, lane)
        self._spares[lane] = connection, timer
        return connection

    def _pop_spare(self, lane: Lane) -> Connection:
        connection, timer = self._spares.pop(lane)
        timer.cancel()
        return connection

    def _close_spare(self, lane: Lane) -> None:
        if lane in self._spares:
            self._pop_spare(lane).abort()

    def _next_change(self) -> asyncio.Future[None]:
        self._changed = self._changed or asyncio.get_running_loop().create_future()
        return self._changed
