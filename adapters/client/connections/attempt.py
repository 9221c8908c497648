"""A connection attempt with its own task and time budget. A caller that gives up does not cancel it."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.dial import CURRENT_DIAL, DialProgress
from ktui.adapters.client.connections.gate.activity import activity_context
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.timeouts import RECHECK_S, sliding_timeout
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep, NoResponseError

log = logging.getLogger(__name__)

MIN_ATTEMPT_S: Final = 0.2
"""A connection attempt that had less time than this says nothing about the node."""
_REDIAL_S: Final = 10.0
"""After this long, TCP retransmits so rarely that a new attempt notices a restored network sooner."""


class ConnectAttempt:
    """One attempt to connect, authenticate and verify, which any number of callers can wait for."""

    def __init__(
        self, address: Address, network: NetworkMeter, connect: Callable[[], Awaitable[Connection]]
    ) -> None:
        self.address = address
        self._network = network
        self._loop = asyncio.get_running_loop()
        self.started_at = self._loop.time()
        self._waiters = 0
        self.timeout: ConnectError | None = None
        self._progress = network.attempts[self] = DialProgress(waiting_since=self.started_at)
        self._has_restarted = False
        self._is_restarting = False
        """Whether one of the task's cancellations only interrupts the current handshake."""
        self._task = self._loop.create_task(self._run(connect), context=activity_context())
        self._task.add_done_callback(self._finish)

    @property
    def is_running(self) -> bool:
        return not self._task.done() and self._task.cancelling() <= self._is_restarting

    @property
    def is_logging_in(self) -> bool:
        return self.is_running and self._progress.waiting_since is None

    @property
    def is_on_schedule(self) -> bool:
        """Whether the attempt is no slower than usual, so that trying another node would only add a login."""
        network = self._network
        handshake_s = self._progress.handshake_s
        usual_s = max(network.setup_s, 2 * handshake_s) if handshake_s else network.handshake_s
        return self._loop.time() - self.started_at < 2 * usual_s

    @property
    def is_stale(self) -> bool:
        """Whether a new attempt has a better chance than this one."""
        return self._progress.step is ConnectStep.CONNECT and self._loop.time() - self.started_at > _REDIAL_S

    def deadline(self, earliest: float, timeout_s: float) -> float:
        """Return the time at which a caller stops waiting. A login is limited only by the attempt's own budget."""
        since = self._progress.waiting_since
        if since is None:
            return self._loop.time() + RECHECK_S
        # The margin lets an attempt whose budget ends at the same time report its own, more specific error.
        return max(earliest, since + timeout_s) + self._network.connect_allowance_s(self.address) + RECHECK_S

    async def wait(self, deadline: float, unless: asyncio.Future[None] | None = None) -> None:
        """Wait for the attempt or for `unless`. Raises the attempt's error, or ConnectError if the node is silent."""
        timeout_s = deadline - self._loop.time()
        if timeout_s < MIN_ATTEMPT_S and self.timeout is not None and not self.is_logging_in:
            raise self.timeout.with_traceback(None)
        self._waiters += 1
        try:
            async with sliding_timeout(lambda: self.deadline(deadline, timeout_s)):
                await asyncio.wait({self._task, unless or self._task}, return_when=asyncio.FIRST_COMPLETED)
        except TimeoutError:
            self._network.node(self.address).record_timeout(max(timeout_s, 0.0))
            self.timeout = self.timeout_error(timeout_s)
            raise self.timeout from None
        finally:
            self._waiters -= 1
        if self._task.cancelled():
            raise NoResponseError(f"{self.address}: the connections were closed")
        if self._task.done():
            self._task.result()

    def timeout_error(self, timeout_s: float) -> ConnectError:
        """Record and return the error for a caller that has waited this long. It names the unfinished step."""
        error = self._progress.timeout_error(self.address, max(round(timeout_s, 1), RECHECK_S))
        self._network.node(self.address).record_connect_error(error)
        return error

    def cancel(self) -> None:
        self._task.cancel()

    def cancel_if_unused(self) -> None:
        """Cancel the attempt unless a caller waits for it or the credentials may have been sent."""
        if not self._waiters and not self._progress.has_started_login:
            self.cancel()

    def restart_if_overdue(self) -> None:
        """Start over if the handshake is taking much longer than usual. The callers keep waiting.

        This renews their timeouts, so it happens only once.
        """
        since = self._progress.waiting_since
        is_in_handshake = self._progress.step is not ConnectStep.NAME and not self._progress.handshake_s
        if since is None or not is_in_handshake or self._has_restarted or not self.is_running:
            return
        if self._loop.time() - since >= max(2 * self._network.handshake_s, MIN_ATTEMPT_S):
            self._has_restarted = self._is_restarting = True
            self._task.cancel()  # At once, because authentication may begin in the loop's next iteration.

    async def _run(self, connect: Callable[[], Awaitable[Connection]]) -> None:
        CURRENT_DIAL.set(self._progress)
        while (connection := await self._connect_unless_restarted(connect)) is None:
            self.started_at = self._loop.time()
            self._progress.step = ConnectStep.NAME
            self.timeout = None
        self._network.record_connection(connection, self._progress, self._loop.time() - self.started_at)
        log.debug("connected to %s", self.address)
        # An earlier attempt that is still waiting has probably lost its packets.
        for other in self._network.attempts:
            if other.address == self.address and other.started_at < self.started_at:
                other.restart_if_overdue()

    async def _connect_unless_restarted(
        self, connect: Callable[[], Awaitable[Connection]]
    ) -> Connection | None:
        try:
            return await connect()
        except asyncio.CancelledError:
            if self._is_restarting and not self._task.uncancel():
                return None
            raise
        finally:
            self._is_restarting = False

    def _finish(self, task: asyncio.Task[None]) -> None:
        del self._network.attempts[self]
        if not task.cancelled():
            self._log_change(task.exception())

    def _log_change(self, error: BaseException | None) -> None:
        """Log only an outcome that differs from the last one, so that retries do not rotate an outage's start away."""
        node = self._network.node(self.address)
        cause = (error.step, error.kind) if isinstance(error, ConnectError) else error and type(error)
        if cause != node.logged_failure:
            node.logged_failure = cause
            log.info("%s", error or f"{self.address} is reachable again")
