"""Sends a change's requests in turn, waits for the controller mutation quota, and resends what Kafka has throttled.

Any wait outdates the checks that allowed a request, so they are repeated just before it leaves.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import ceil
from typing import Final

from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.client.connections.muting import LONGEST_MUTED_WAIT_S
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import AdapterError, ConnectionLostError, NoResponseError, ProtocolError
from ktui.adapters.common.request_errors import MutedError

DEFAULT_LIMIT_S: Final = 60.0
_SHORTEST_WAIT_S: Final = 1.0
_NO_LONGER_THROTTLED: Final = "The wait for the quota is over."


class QuotaWait:
    """The sender of one change's requests that count toward the quota. Each request is for one topic."""

    def __init__(
        self,
        limit_s: float = 0.0,
        recheck: Callable[[str], Awaitable[None]] | None = None,
        report: Callable[[ChangeProgress], None] = lambda progress: None,
    ) -> None:
        """`limit_s` is how long each topic may wait. `recheck` raises AdapterError if it must no longer be sent."""
        self._limit_s = limit_s
        self._recheck = recheck
        self._report = report
        self.last_checks: dict[str, Callable[[], Awaitable[object]]] = {}
        """By topic, the check that an operation made just before sending, which a wait outdates too."""
        self._turn = asyncio.Lock()
        self._cancelled = asyncio.Event()
        self._has_waited = self._has_sent = False
        self.is_stalled = False
        """Whether a request has timed out, so that the later ones are likely to as well."""
        self._unreachable: AdapterError | None = None

    async def send(
        self, topic: str, request: Callable[[], Awaitable[ChangeResult]], *, is_queued: bool = False
    ) -> ChangeResult:
        """Return the request's result, which is still throttled if the wait was too long or was cancelled.

        A request `is_queued` if the checks or requests of other topics come between its own checks and its turn.
        """
        # One at a time, so that no request waits unchecked on a connection behind another one.
        async with self._turn:
            if is_queued and not self._has_waited:
                await self.check_again(topic)
            return await self._send_in_turn(topic, request)

    async def _send_in_turn(self, topic: str, request: Callable[[], Awaitable[ChangeResult]]) -> ChangeResult:
        now = asyncio.get_running_loop().time
        deadline = now() + self._limit_s
        while True:
            if self._has_waited and not self._cancelled.is_set():
                await self.check_again(topic)
            if self._cancelled.is_set():
                return ChangeResult(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
            if self._has_waited:
                self._report(ChangeProgress(ChangeStage.SENT, _NO_LONGER_THROTTLED))
            result = await self.attempt(request)
            wait_s = max(result.throttled_s, _SHORTEST_WAIT_S)
            if result.code != ErrorCode.THROTTLING_QUOTA_EXCEEDED or now() + wait_s > deadline:
                return result
            await self._wait(topic, wait_s)

    async def check_again(self, topic: str) -> None:
        """Raise AdapterError if the topic's request must no longer be sent."""
        if self._unreachable is not None:  # Otherwise, the timeouts of all topics would add up.
            raise self._unreachable
        try:
            if self._recheck is not None:
                await self._recheck(topic)
            if check := self.last_checks.get(topic):
                await check()
        except (ConnectionLostError, ProtocolError) as error:
            # The caller would take these errors for a lost response to the change, which was never applied.
            message = f"the checks before its request failed: {error}"
            raise NoResponseError(message).with_cause(error.cause) from error
        except NoResponseError as error:
            if self.is_stalled:
                self._unreachable = error
            raise

    async def attempt(self, request: Callable[[], Awaitable[ChangeResult]]) -> ChangeResult:
        """Send a request once. A connection that the quota has muted counts as a throttled result."""
        token = LONGEST_MUTED_WAIT_S.set(_SHORTEST_WAIT_S)
        try:
            result = await request()
        except MutedError as error:
            return ChangeResult(error.code, throttled_s=error.left_s)
        except AdapterError:
            self._has_sent = self.is_stalled = True
            raise
        finally:
            LONGEST_MUTED_WAIT_S.reset(token)
        self._has_sent |= result.code != ErrorCode.THROTTLING_QUOTA_EXCEEDED
        self.is_stalled |= result.code == ErrorCode.REQUEST_TIMED_OUT
        return result

    async def _wait(self, topic: str, wait_s: float) -> None:
        loop = asyncio.get_running_loop()
        self._has_waited = True
        text = f"Your controller mutation quota is exceeded. Waiting {ceil(wait_s)}s to resend the request for {topic}."
        # An interruption reports the stage, and CHECKING means that nothing was changed.
        stage = ChangeStage.SENT if self._has_sent else ChangeStage.CHECKING
        self._report(
            ChangeProgress(stage, text, cancel_wait=lambda: loop.call_soon_threadsafe(self._cancelled.set))
        )
        with suppress(TimeoutError):
            await asyncio.wait_for(self._cancelled.wait(), wait_s)
