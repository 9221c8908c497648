"""Timeouts that measure a node's silence, and not distance, logins, downloads or ktui's own pauses.

A request's timeout, plus four round trips, counts from when it is sent, and then from the last bytes received.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from contextvars import ContextVar
from typing import Final

from ktui.adapters.client.connections.gate.activity import working_time
lazy from ktui.adapters.client.connections.connection import Connection
lazy from ktui.adapters.client.connections.network_meter import NetworkMeter

RECHECK_S: Final = 0.1
"""How often to check a deadline that is on hold."""
_PAUSE_S: Final = 0.5
"""A timer that fires this late shows that the process was stopped or the event loop was blocked."""
_MAX_EXTENSION: Final = 12
"""The factor by which progress may extend a timeout."""
_MIN_BYTES_PER_S: Final = 2_000
"""A response that arrives at least this fast may exceed `_MAX_EXTENSION`."""
_MAX_TRANSFER_S: Final = 600.0
_UPLOAD_BYTES_PER_ROUND_TRIP: Final = 16_000
"""TCP's initial window. Socket buffers and tunnels hide the real progress of an upload."""


@asynccontextmanager
async def sliding_timeout(deadline: Callable[[], float]) -> AsyncIterator[None]:
    """Like `asyncio.timeout_at`, but call `deadline` again when the time is up, because it may have moved."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def check(may_defer: bool = True) -> None:
        nonlocal timer
        now = loop.time()
        if (due := deadline()) > now:
            timer = loop.call_at(due, check)  # noqa: F821
        elif may_defer and now - timer.when() > _PAUSE_S:
            timer = loop.call_later(_PAUSE_S, check, False)  # The response may be waiting in the socket.  # noqa: F821
        else:
            limit.reschedule(now)

    async with asyncio.timeout(None) as limit:
        timer = loop.call_at(max(deadline(), loop.time()), check)
        try:
            yield
        finally:
            timer.cancel()
            # `check` refers to itself, which would keep the task and its result alive until a garbage collection.
            del check


def working_timeout_at(deadline: float) -> AbstractAsyncContextManager[None]:
    """Like `asyncio.timeout_at` for a deadline in `working_time`, so that waiting at the gate does not count."""

    def due_at() -> float:
        left_s = deadline - working_time()
        return asyncio.get_running_loop().time() + max(left_s, RECHECK_S) if left_s > 0 else 0.0

    return sliding_timeout(due_at)


class ResponseDeadline:
    """The deadline of a request that is sent now. It moves while bytes arrive, up to an overall bound."""

    def __init__(self, connection: Connection, network: NetworkMeter, timeout_s: float, size: int) -> None:
        self._connection = connection
        self._node = network.node(connection.address)
        self._timeout_s = timeout_s
        upload_s = size / _UPLOAD_BYTES_PER_ROUND_TRIP * network.round_trip_s(connection.address)
        self._allowed_s = timeout_s + network.allowance_s(connection.address) + upload_s
        self._sent_at = asyncio.get_running_loop().time()

    def __call__(self) -> float:
        """Return the current deadline in event loop time."""
        own = self._connection
        start = max(self._sent_at, own.responded_at)  # Pipelined requests are served in order.
        # In a tunnel or on a full link, this response waits behind the node's other responses.
        arriving = [other.heard_at() for other in self._node.awaited if other.partial_bytes]
        transfer_s = min(own.partial_bytes / _MIN_BYTES_PER_S, _MAX_TRANSFER_S)
        return min(
            max((start, *arriving)) + self._allowed_s, start + _MAX_EXTENSION * self._allowed_s + transfer_s
        )

    @property
    def reason(self) -> str:
        """The reason to report after the deadline has passed."""
        if self._connection.partial_bytes:
            return "the response stalled or arrived too slowly"
        return f"no response within {self._timeout_s:.3g} s"


class _Budget:
    """The time limit of a `network_timeout` block. It samples whether the network is busy."""

    def __init__(self, seconds: float, network: NetworkMeter | None) -> None:
        self.network = network
        self._seconds = seconds
        self._started_at = self._checked_at = working_time()
        self._spent_s = 0.0

    def next_check(self) -> float:
        """Charge the time since the last call, and return when to call again, or a past time if none is left."""
        now = working_time()
        network = self.network
        if network is None or not network.is_busy:
            self._spent_s += min(now - self._checked_at, _PAUSE_S)
        self._checked_at = now
        allowed_s = self._seconds + (0.0 if network is None else network.connect_allowance_s())
        left_s = min(allowed_s - self._spent_s, self._started_at + _MAX_EXTENSION * allowed_s - now)
        return (
            asyncio.get_running_loop().time() + min(left_s, RECHECK_S) if left_s > 0.001 else self._started_at
        )


_BUDGETS: ContextVar[tuple[_Budget, ...]] = ContextVar("_BUDGETS", default=())


@asynccontextmanager
async def network_timeout(seconds: float, network: NetworkMeter | None = None) -> AsyncIterator[None]:
    """Like `asyncio.timeout`, but allow for distance, and stop the clock for logins, downloads and the gate.

    Pass `network` if the block waits for requests that other tasks send. Otherwise its first request supplies it.
    """
    budget = _Budget(seconds, network)
    token = _BUDGETS.set((*_BUDGETS.get(), budget))
    try:
        async with sliding_timeout(budget.next_check):
            yield
    finally:
        _BUDGETS.reset(token)


def bind_timeouts(network: NetworkMeter) -> None:
    """Make the enclosing `network_timeout` blocks follow this network, unless they have one."""
    for budget in _BUDGETS.get():
        budget.network = budget.network or network
