"""The connection of one lane to one address. It opens on demand and serves one request at a time."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from typing import Final

from ktui.adapters.client.connections.backoff import Backoff
from ktui.adapters.client.connections.blocking.guard import BlockingGuard, Permit
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    ConnectError,
    ConnectionLostError,
    NoResponseError,
    NotSupportedError,
    ProtocolError,
    RequestWithheldError,
)
from ktui.frozen import frozen

OpenConnection = Callable[[Address, float], Awaitable[Connection]]

log = logging.getLogger(__name__)

_MIN_ATTEMPT_S: Final = 0.2
"""A connection attempt that had less time than this says nothing about the node."""

_ABANDONED_TIMEOUT_S: Final = 600.0
"""How long to keep waiting for a response whose caller has given up."""

_REQUEST_FRAME_BYTES: Final = 18
"""The size of a request's length, API key, version, correlation ID and length-prefixed client ID `ktui`."""
_RESPONSE_FRAME_BYTES: Final = 8
"""The size of a response's length and correlation ID."""


@dataclass(slots=True)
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
    """The deadline, in event loop time."""
    is_urgent: bool = False
    has_alternatives: bool = False
    """Whether the caller can turn to another broker if the request is withheld from this one."""


class LaneConnection:
    """The connection of one lane to one address, which is opened, renewed and closed automatically."""

    def __init__(
        self,
        address: Address,
        lane: Lane,
        open_: OpenConnection,
        back_off: Backoff,
        *,
        traffic: LaneTraffic,
        idle_s: float,
        guard: BlockingGuard | None = None,
    ) -> None:
        self._address = address
        self._lane = lane
        self._open = open_
        self._back_off = back_off
        self._traffic = traffic
        self._idle_s = idle_s
        self._guard = guard or BlockingGuard()
        self._lock = asyncio.Lock()
        self._connection: Connection | None = None
        self._bulk_request: asyncio.Future[bytes] | None = None
        """The most recent bulk request."""
        self._muted_until = 0.0
        """Loop time until which the broker reads nothing from this connection."""
        self._last_used = 0.0
        self._idle_timer: asyncio.TimerHandle | None = None

    @property
    def is_connected(self) -> bool:
        connection = self._connection
        return connection is not None and connection.is_open and not _needs_renewal(connection)

    async def connect(self, deadline: float, *, is_urgent: bool = False) -> Mapping[int, VersionRange]:
        """Return a live connection's API versions. Raises ConnectError, or NoResponseError if the lane is busy."""
        if self.is_connected and not self._has_abandoned_request and self._connection is not None:
            return self._connection.versions
        if not self._lock.locked() and not self.is_connected:
            self._check_backoff(is_urgent=is_urgent)
        async with self._lock_lane(deadline):
            return (await self._ensure_connected(deadline, is_urgent=is_urgent)).versions

    @property
    def _has_abandoned_request(self) -> bool:
        """Whether the node is still working on a bulk request. Only meaningful while no caller awaits a response."""
        return self._bulk_request is not None and not self._bulk_request.done()

    async def request(self, call: LaneRequest) -> bytes:
        """Send a request and return the response body.

        A read is retried once if a previously open connection turns out to be closed.
        """
        async with self._lock_lane(call.deadline):
            was_open = self.is_connected
            try:
                return await self._exchange(call)
            except ConnectionLostError:
                is_late = asyncio.get_running_loop().time() >= call.deadline
                if is_late or not was_open or self._lane.carries_changes:
                    raise
            return await self._exchange(call)

    def close(self) -> list[Connection]:
        """Close the connection immediately, and return it in a list that is empty if none was open."""
        connection = self._detach()
        if connection is None:
            return []
        connection.abort()
        return [connection]

    def _detach(self) -> Connection | None:
        """Stop using the connection, and return it without closing it."""
        connection, self._connection = self._connection, None
        if self._idle_timer is not None:
            self._idle_timer.cancel()
            self._idle_timer = None
        return connection

    @asynccontextmanager
    async def _lock_lane(self, deadline: float) -> AsyncIterator[None]:
        """Hold the lane's lock for the block. Raises NoResponseError if it is not free by the deadline."""
        try:
            async with asyncio.timeout_at(deadline):
                await self._lock.acquire()
        except TimeoutError:
            raise NoResponseError(f"{self._address}: still busy with an earlier request") from None
        try:
            yield
        finally:
            self._lock.release()

    async def _exchange(self, call: LaneRequest) -> bytes:
        """Connect if necessary, send the request once, and return the response body. The caller holds the lock."""
        connection = await self._ensure_connected(call.deadline, is_urgent=call.is_urgent)
        _check_version(connection, call)
        started = asyncio.get_running_loop().time()
        if started < self._muted_until:
            raise ThrottledError(self._muted_until - started)  # It would time out, and hide the reason.
        request = RawRequest(
            call.api_key,
            call.version,
            call.body,
            is_flexible=call.is_flexible,
            takes_memory=self._lane in (Lane.TAIL, Lane.LOG),
        )
        permit = await self._admit(connection, request, call)
        has_response = False
        try:
            async with asyncio.timeout_at(call.deadline):
                response = await self._send_and_receive(connection, request, permit)
            has_response = True
        except TimeoutError:
            waited = asyncio.get_running_loop().time() - started
            raise ConnectionLostError(f"{self._address}: no response within {waited:.3g} s") from None
        finally:
            self._last_used = asyncio.get_running_loop().time()
            if not has_response and not self._has_abandoned_request:
                self.close()
        if self._lane is Lane.FETCH:  # A Fetch response begins with its throttle time.
            self._muted_until = self._last_used + int.from_bytes(response[:4], signed=True) / 1000
        self._traffic.requests += 1
        self._traffic.bytes_sent += len(call.body) + _REQUEST_FRAME_BYTES
        self._traffic.bytes_received += len(response) + _RESPONSE_FRAME_BYTES
        return response

    async def _admit(self, connection: Connection, request: RawRequest, call: LaneRequest) -> Permit | None:
        """Return the guard's permit for a request that can block a request handler, and None for any other."""
        try:
            return await self._guard.admit(
                connection, request, call.deadline, has_alternatives=call.has_alternatives
            )
        except RequestWithheldError:
            raise
        except BaseException as error:
            self.close()
            if self._lane.carries_changes and isinstance(error, ConnectionLostError | ProtocolError):
                raise NoResponseError(str(error)) from None  # the change itself was not sent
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
                return await asyncio.shield(sent)
            except asyncio.CancelledError:
                self._detach()
                sent.add_done_callback(partial(_discard_connection, connection))
                raise
        if self._lane is not Lane.BULK:
            return await connection.exchange(request)
        self._bulk_request = asyncio.ensure_future(connection.exchange(request))
        try:
            return await asyncio.shield(self._bulk_request)
        except asyncio.CancelledError:
            self._bulk_request.add_done_callback(partial(_discard_connection, connection))
            raise

    async def _ensure_connected(self, deadline: float, *, is_urgent: bool) -> Connection:
        """Return the open connection, or open a new one subject to the reconnect backoff."""
        if self._connection is not None and self.is_connected:
            if self._has_abandoned_request:
                raise NoResponseError(f"{self._address}: still busy with an earlier request")
            return self._connection
        self.close()
        self._check_backoff(is_urgent=is_urgent)
        loop = asyncio.get_running_loop()
        remaining_s = deadline - loop.time()
        if remaining_s <= 0:
            raise NoResponseError(f"{self._address}: timed out before a connection could be opened")
        try:
            connection = await self._open(self._address, remaining_s)
        except ConnectError as error:
            if remaining_s >= _MIN_ATTEMPT_S:
                self._back_off.record_failure(error)
            log.info("%s", error)
            raise
        log.debug("connected to %s", self._address)
        self._back_off.reset()
        if self._lane.carries_changes:
            connection.require_changes()
        self._traffic.connections += 1
        self._connection, self._muted_until = connection, 0.0
        self._last_used = loop.time()
        self._idle_timer = loop.call_later(self._idle_s, self._close_if_idle)
        return connection

    def _check_backoff(self, *, is_urgent: bool) -> None:
        """Raise the last connection error if the address is in reconnect backoff, unless the request is urgent."""
        if not is_urgent and (error := self._back_off.active_error()) is not None:
            raise error.with_traceback(None) from None

    def _close_if_idle(self) -> None:
        """Close the connection if it has been idle long enough, and otherwise schedule the next check."""
        loop = asyncio.get_running_loop()
        idle_s = loop.time() - self._last_used
        longest_s = _ABANDONED_TIMEOUT_S if self._has_abandoned_request else self._idle_s
        if self._lock.locked() or idle_s < longest_s:
            left = self._idle_s if self._lock.locked() else longest_s - idle_s
            self._idle_timer = loop.call_later(left, self._close_if_idle)
        else:
            self.close()


def _discard_connection(connection: Connection, request: asyncio.Future[bytes]) -> None:
    """Abort a connection whose late response or failure is no longer needed."""
    connection.abort()
    if not request.cancelled():
        request.exception()


def _needs_renewal(connection: Connection) -> bool:
    """Return whether the connection's SASL session is about to expire."""
    return connection.renew_at is not None and asyncio.get_running_loop().time() > connection.renew_at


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
