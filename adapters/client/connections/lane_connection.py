"""The connection of one lane to one address. It queues requests, and times each from when it is sent."""

import asyncio
import logging
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, nullcontext
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.client.connections.blocking.classify import may_block
from ktui.adapters.client.connections.blocking.guard import BlockingGuard, Permit
from ktui.adapters.client.connections.bursts import is_in_burst
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.frame_sizes import REQUEST_FRAME_BYTES, RESPONSE_FRAME_BYTES
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.muting import throttle_s, wait_until_unmuted
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.connections.supply import ConnectionSupply, ConnectPolicy, OpenConnection
from ktui.adapters.client.connections.timeouts import ResponseDeadline, bind_timeouts, sliding_timeout
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import ReconnectBackoff
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import (
    ConnectionLostError,
    NoResponseError,
    NotSupportedError,
    ProtocolError,
    RequestWithheldError,
)
from ktui.frozen import frozen, mutable

__all__ = ["LaneConnection", "LaneRequest", "LaneTraffic", "OpenConnection"]

log = logging.getLogger(__name__)

QUICK_LANES: Final = frozenset({Lane.READ, Lane.OFFSETS})
"""The lanes that a node serves from memory, so that they measure its round-trip time and its silence."""
_PIPELINED_LANES: Final = QUICK_LANES | {Lane.GROUPS}
_BULK_LANES: Final = frozenset({Lane.BULK, Lane.LOG_DIRS})
_STREAMING_LANES: Final = frozenset({Lane.TAIL, Lane.LOG, Lane.PRODUCE})
"""The lanes that never hand over their connection. Their callers track whether a quota has muted it."""
_MAX_IN_FLIGHT: Final = 16

_ABANDONED_TIMEOUT_S: Final = 600.0
"""How long to keep waiting for a response whose caller has given up."""
_BULK_GRACE_S: Final = 1.0
"""The age up to which the next caller waits for an abandoned bulk request, plus an allowance for the round trip.

Leaving a screen abandons healthy requests.
"""


@mutable
class LaneTraffic:
    """The traffic counters of one lane, summed over all nodes."""

    connections: int = 0
    requests: int = 0
    bytes_sent: int = 0
    """The bytes sent, including frame headers, as in `bytes_received`. Authentication is not counted."""
    bytes_received: int = 0


@frozen
class LaneRequest:
    """An encoded request with its deadline and delivery options."""

    api_key: int
    version: int
    body: bytes
    is_flexible: bool
    deadline: float
    """The deadline in event loop time, if the node stays silent."""
    is_urgent: bool = False
    has_alternatives: bool = False
    """Whether the caller can turn to another broker if the request is withheld from this one."""
    timeout_s: float | None = None
    """How long the node may be silent after the request is sent. By default, the time left until `deadline`."""
    may_be_slow: bool = False
    """Whether the request comes from a slower lane than the one that sends it, and says nothing about the network."""


class _SilenceError(Exception):
    """The request timed out, so it is not sent again."""


class _StaleConnectionError(Exception):
    """A read failed on a connection that the node may have closed while it was idle."""


class LaneConnection:
    """The connection of one lane to one address, which is opened, renewed and closed automatically."""

    def __init__(
        self,
        address: Address,
        lane: Lane,
        open_: OpenConnection,
        back_off: ReconnectBackoff,
        *,
        traffic: LaneTraffic,
        idle_s: float,
        guard: BlockingGuard | None = None,
        supply: ConnectionSupply | None = None,
    ) -> None:
        self._address = address
        self._lane = lane
        self._supply = supply or ConnectionSupply(address, open_, back_off, ConnectPolicy(), idle_s)
        self._network = self._supply.policy.network
        self._node = self._network.node(address)
        self._traffic = traffic
        self._idle_s = idle_s
        self._guard = guard or BlockingGuard()
        self._lock = asyncio.Lock()
        self.connection: Connection | None = None
        self._bulk_overdue_at = 0.0
        self._bulk_request: asyncio.Future[bytes] | None = None
        """The most recent bulk request."""
        self._callers = 0
        self._request_ended = asyncio.Event()
        self._last_contact_at = -inf
        """The time of the lane's last response or new connection."""
        self._last_used = 0.0
        self._idle_timer: asyncio.TimerHandle | None = None

    @property
    def is_connected(self) -> bool:
        return self.connection is not None and self._node.is_current(self.connection)

    async def connect(self, deadline: float, *, is_urgent: bool = False) -> Mapping[int, VersionRange]:
        """Return a live connection's API versions. Raises ConnectError, or NoResponseError if the lane is busy."""
        if self.is_connected and not self._has_abandoned_request and self.connection is not None:
            return self.connection.versions
        if not self._has_abandoned_request and (versions := self._supply.shared_versions()) is not None:
            return versions
        timeout_s = deadline - asyncio.get_running_loop().time()
        with self._in_use():
            async with self._lock_lane(deadline, timeout_s):
                return (await self._ensure_connected(deadline, timeout_s, is_urgent=is_urgent)).versions

    @property
    def _has_abandoned_request(self) -> bool:
        """Whether the node is still working on a bulk request. Only meaningful while no caller awaits a response."""
        return self._bulk_request is not None and not self._bulk_request.done()

    async def request(self, call: LaneRequest) -> bytes:
        """Send a request and return the response body.

        A read is retried once if a previously open connection turns out to be closed.
        """
        timeout_s = call.timeout_s or call.deadline - asyncio.get_running_loop().time()
        request = RawRequest(
            call.api_key,
            call.version,
            call.body,
            is_flexible=call.is_flexible,
            takes_memory=self._lane in (Lane.TAIL, Lane.LOG),
        )
        with self._in_use():
            try:
                return await self._take_turn(
                    call, request, timeout_s, may_resend=not self._lane.carries_changes
                )
            except _StaleConnectionError:
                log.debug("%s closed the connection, so the read is sent again", self._address)
                return await self._take_turn(call, request, timeout_s, may_resend=False)

    def close(self) -> list[Connection]:
        """Close the connection immediately, and return it in a list that is empty if none was open."""
        self._supply.close(self._lane)
        connection = self._detach()
        if connection is None:
            return []
        connection.abort()
        return [connection]

    def retire(self, connection: Connection) -> None:
        """Send nothing more over a connection, and close it unless a pipelined request still waits on it."""
        if connection is self.connection:
            self._detach()
        if connection not in self._node.awaited:
            connection.abort()

    @property
    def is_idle(self) -> bool:
        """Whether the connection is open and could serve a request at once."""
        if self.connection is None or self._callers or self._has_abandoned_request or not self.is_connected:
            return False
        return self.connection.muted_until <= asyncio.get_running_loop().time()

    def _hand_over(self) -> Connection | None:
        """Give up the connection for another lane, or return None if it is not idle."""
        return self._detach() if self.is_idle else None

    def _detach(self) -> Connection | None:
        """Stop using the connection, and return it without closing it."""
        connection = self.connection
        self.connection = None
        self._supply.offered.pop(self._lane, None)
        if self._idle_timer is not None:
            self._idle_timer.cancel()
            self._idle_timer = None
        return connection

    @contextmanager
    def _in_use(self) -> Iterator[None]:
        """Keep the connection from being closed as idle or handed over during the block."""
        bind_timeouts(self._network)
        self._callers += 1
        try:
            yield
        finally:
            self._callers -= 1
            self._last_used = asyncio.get_running_loop().time()
            if not self._callers and self._lane in self._supply.offered:
                self._supply.notify()

    def _extended(self, deadline: float, timeout_s: float) -> float:
        """Return a waiting caller's deadline, which moves while the node responds to earlier requests."""
        heard_at = self._last_contact_at if self.connection is None else self.connection.heard_at()
        return max(deadline, max(heard_at, self._last_contact_at) + timeout_s)

    def _queue_deadline(self, deadline: float, timeout_s: float) -> float:
        """Return the time at which a caller stops waiting for its turn."""
        deadline = self._extended(deadline, timeout_s)
        if self.connection is None:
            if (attempt := self._supply.attempt(self._lane)) is not None:
                return attempt.deadline(deadline, timeout_s)
            # Another lane may have taken the connection that this one waited for.
            deadline = max(deadline, self._supply.connected_at + timeout_s)
        return deadline + self._network.allowance_s(self._address)

    @asynccontextmanager
    async def _lock_lane(self, deadline: float, timeout_s: float) -> AsyncIterator[None]:
        """Hold the lane's lock for the block. Raises NoResponseError or ConnectError if it does not become free."""
        is_alone = self._callers == 1
        try:
            async with (
                nullcontext()
                if is_alone
                else sliding_timeout(partial(self._queue_deadline, deadline, timeout_s))
            ):
                await self._lock.acquire()
        except TimeoutError:
            if self.connection is None and (attempt := self._supply.attempt(self._lane)) is not None:
                # The caller ahead is still connecting. This one may have spent most of its time in another queue.
                self._node.record_timeout(timeout_s)
                raise (attempt.timeout or attempt.timeout_error(timeout_s)).with_traceback(None) from None
            raise NoResponseError(f"{self._address}: not responding") from None
        try:
            yield
        finally:
            self._lock.release()

    async def _take_turn(
        self, call: LaneRequest, request: RawRequest, timeout_s: float, *, may_resend: bool
    ) -> bytes:
        """Wait for the lane, connect if necessary, and send the request once."""
        loop = asyncio.get_running_loop()
        was_open = False
        try:
            async with self._lock_lane(call.deadline, timeout_s):
                turn_at = loop.time()
                connection = await self._ready_connection(call, request, timeout_s)
                was_open = connection.responded_at <= turn_at
                if not self._may_pipeline(connection, request):
                    return await self._exchange(connection, call, request, timeout_s)
            return await self._exchange(connection, call, request, timeout_s)
        except _SilenceError as silence:
            raise ConnectionLostError(str(silence)) from None
        except ConnectionLostError:
            if may_resend and was_open and loop.time() < self._extended(call.deadline, timeout_s):
                raise _StaleConnectionError from None
            raise

    def _may_pipeline(self, connection: Connection, request: RawRequest) -> bool:
        """Return whether the request may be in flight together with others.

        The guard needs a connection to itself, because another request's timeout must not cost it a late response.
        """
        if self._lane in (Lane.TAIL, Lane.FETCH) and is_in_burst():
            return not may_block(connection.versions, request)
        return (
            self._supply.policy.may_join_reads(self._lane)
            and self._lane in _PIPELINED_LANES
            and not may_block(connection.versions, request)
        )

    async def _ready_connection(self, call: LaneRequest, request: RawRequest, timeout_s: float) -> Connection:
        """Return a connection that can take the request now. The caller holds the lock."""
        deadline = call.deadline
        if self.connection is not None and self.is_connected:
            deadline = max(deadline, self.connection.muted_until + timeout_s)
            await wait_until_unmuted(self.connection, self._lane, timeout_s)
        while True:
            connection = await self._ensure_connected(deadline, timeout_s, is_urgent=call.is_urgent)
            _check_version(connection, call)
            limit = _MAX_IN_FLIGHT if self._may_pipeline(connection, request) else 1
            if self._node.awaited.count(connection) < limit:
                return connection
            self._request_ended.clear()
            await self._request_ended.wait()

    async def _exchange(
        self, connection: Connection, call: LaneRequest, request: RawRequest, timeout_s: float
    ) -> bytes:
        """Send the request and return the response body. A connection that still owes a response is not reused."""
        permit = await self._admit(connection, request, call, timeout_s)
        deadline = ResponseDeadline(connection, self._network, timeout_s, len(call.body))
        self._node.awaited.append(connection)
        has_response = False
        is_quick = self._lane in QUICK_LANES and not call.may_be_slow
        try:
            async with sliding_timeout(deadline):
                response = await self._send_and_receive(connection, request, permit)
            has_response = True
        except TimeoutError:
            if is_quick and permit is None:
                self._node.record_timeout(timeout_s)
            raise _SilenceError(f"{self._address}: {deadline.reason}") from None
        finally:
            self._node.awaited.remove(connection)
            self._request_ended.set()
            is_current = connection is self.connection
            continues = self._has_abandoned_request if is_current else permit is not None
            if not (has_response and is_current) and not continues:
                self.retire(connection)
        self._last_contact_at = connection.responded_at
        self._node.record_response(connection.round_trip_s if is_quick else None)
        if self._lane in (Lane.FETCH, Lane.ADMIN):
            connection.muted_until = self._last_contact_at + throttle_s(request, response)
        self._traffic.requests += 1
        self._traffic.bytes_sent += len(call.body) + REQUEST_FRAME_BYTES
        self._traffic.bytes_received += len(response) + RESPONSE_FRAME_BYTES
        return response

    async def _admit(
        self, connection: Connection, request: RawRequest, call: LaneRequest, timeout_s: float
    ) -> Permit | None:
        """Return the guard's permit for a request that can block a request handler, and None for any other."""
        deadline = asyncio.get_running_loop().time() + timeout_s + self._network.allowance_s(self._address)
        try:
            return await self._guard.admit(
                connection, request, deadline, lane=self._lane, has_alternatives=call.has_alternatives
            )
        except RequestWithheldError:
            raise
        except BaseException as error:
            self.retire(connection)
            if self._lane.carries_changes and isinstance(error, ConnectionLostError | ProtocolError):
                # The change itself was not sent.
                raise NoResponseError(str(error)).with_cause(error.cause) from None
            raise

    async def _send_and_receive(
        self, connection: Connection, request: RawRequest, permit: Permit | None
    ) -> bytes:
        """Send the request and return the response. Two kinds of request continue when the caller gives up.

        A request with a permit takes its connection along, so that the guard sees a late response. A bulk
        request keeps the lane busy, so that a broker with a slow disk does not accumulate more of them.
        """
        if permit is not None:
            sent = self._guard.send(permit, connection, request)
            try:
                return await shielded(sent)
            except asyncio.CancelledError:
                self._detach()
                sent.add_done_callback(partial(_discard_connection, connection))
                raise
        if self._lane not in _BULK_LANES:
            return await connection.exchange(request)
        self._bulk_request = asyncio.ensure_future(connection.exchange(request))
        grace_s = _BULK_GRACE_S + self._network.allowance_s(self._address)
        self._bulk_overdue_at = asyncio.get_running_loop().time() + grace_s
        try:
            return await shielded(self._bulk_request)
        except asyncio.CancelledError:
            self._bulk_request.add_done_callback(partial(_discard_connection, connection))
            raise

    async def _settle_abandoned_request(self, deadline: float) -> None:
        """Free the lane of an abandoned bulk request, unless the node is still working on it after the grace period."""
        request = self._bulk_request
        connection = self.connection
        if request is None or request.done() or connection is None:
            return
        grace_s = min(deadline, self._bulk_overdue_at) - asyncio.get_running_loop().time()
        if grace_s > 0 and not connection.partial_bytes:
            await asyncio.wait((request,), timeout=grace_s)
        # The node has done its work, and the rest would only occupy a slow link.
        if connection.partial_bytes:
            self._last_contact_at = asyncio.get_running_loop().time()  # The caller's timeout starts over.
            self.retire(connection)

    async def _ensure_connected(self, deadline: float, timeout_s: float, *, is_urgent: bool) -> Connection:
        """Return the open connection, or acquire another one. The caller holds the lock."""
        loop = asyncio.get_running_loop()
        await self._settle_abandoned_request(deadline)
        if self.connection is not None and self.is_connected:
            if self._has_abandoned_request:
                raise NoResponseError(f"{self._address}: not responding")
            if self.connection.expires_soon(self._network.setup_s):
                self._supply.prepare(self._lane, timeout_s)
            return self.connection
        deadline = self._extended(deadline, timeout_s)
        if self.connection is not None:
            self.retire(self.connection)
        connection = await self._supply.acquire(self._lane, deadline, is_urgent=is_urgent)
        if self._lane.carries_changes:
            connection.require_changes()
        self._traffic.connections += 1
        self._last_contact_at = loop.time()
        self.connection = connection
        self._bulk_request = None
        if self._lane not in _STREAMING_LANES:
            self._supply.offered[self._lane] = connection, self._hand_over
        self._idle_timer = loop.call_later(self._idle_s, self._close_if_idle)
        return connection

    def _close_if_idle(self) -> None:
        """Close the connection if it has been idle long enough, and otherwise schedule the next check."""
        loop = asyncio.get_running_loop()
        longest_s = _ABANDONED_TIMEOUT_S if self._has_abandoned_request else self._idle_s
        check_at = loop.time() + self._idle_s if self._callers else self._last_used + longest_s
        if self._callers or loop.time() < check_at:
            self._idle_timer = loop.call_at(check_at, self._close_if_idle)
        else:
            self.close()


def _discard_connection(connection: Connection, request: asyncio.Future[bytes]) -> None:
    """Abort a connection whose late response or failure is no longer needed."""
    connection.abort()
    if not request.cancelled():
        request.exception()


def _check_version(connection: Connection, call: LaneRequest) -> None:
    """Raise NotSupportedError unless the node supports the request's API and version."""
    offered = connection.versions.get(call.api_key)
    if offered is None:
        raise NotSupportedError(f"{connection.address}: the server does not support API key {call.api_key}")
    if not offered.lowest <= call.version <= offered.highest:
        raise NotSupportedError(
            f"{connection.address}: the server supports versions {offered.lowest} to {offered.highest} of API "
            f"key {call.api_key}, not {call.version}"
        )
