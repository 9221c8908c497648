"""Passes responses and watch events from a session's threads to the event loop."""

import asyncio
import contextlib
from collections import deque
from collections.abc import Callable
from typing import Any, Final

DELIVERY_BATCH_SIZE: Final = 2_000
"""The number of changed paths delivered before yielding to the event loop. A burst can have tens of thousands."""


class LoopAsyncResult:
    """A stand-in for kazoo's AsyncResult that delivers the response on the event loop."""

    __slots__ = ("_deliver", "_loop")

    def __init__(
        self, loop: asyncio.AbstractEventLoop, deliver: Callable[[Any, Exception | None], None]
    ) -> None:
        self._loop = loop
        self._deliver = deliver

    def set(self, value: Any = None) -> None:
        """Deliver a successful result on the event loop."""
        self._schedule_delivery(value, None)

    def set_exception(self, error: Exception) -> None:
        """Deliver an error on the event loop."""
        self._schedule_delivery(None, error)

    def _schedule_delivery(self, value: Any, error: Exception | None) -> None:
        """Schedule the delivery callback on the event loop, from any thread."""
        with contextlib.suppress(RuntimeError):  # The loop is closed, so there is no waiter.
            self._loop.call_soon_threadsafe(self._deliver, value, error)


class ChangedPaths:
    """A queue that passes changed paths to the event loop in order, waking the loop once per batch."""

    def __init__(self, loop: asyncio.AbstractEventLoop, on_path: Callable[[str], None]) -> None:
        self._loop = loop
        self._on_path = on_path
        self._paths: deque[str] = deque()
        self._is_scheduled = False

    def put(self, path: str) -> None:
        """Queue a path and wake the event loop. The session's thread calls this."""
        self._paths.append(path)
        if not self._is_scheduled:
            self._is_scheduled = True
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._deliver)

    def _deliver(self) -> None:
        """Pass one batch of queued paths to the callback, and schedule another call if more remain."""
        # Clear the flag before draining, so that a path added afterwards wakes the loop again.
        self._is_scheduled = False
        for _ in range(DELIVERY_BATCH_SIZE):
            if not self._paths:
                return
            self._on_path(self._paths.popleft())
        self._is_scheduled = True
        self._loop.call_soon(self._deliver)


def resolve_future(future: asyncio.Future[Any], response: Any, error: Exception | None) -> None:
    """Set a future's result or exception, unless it is already done. Call this on the event loop."""
    if future.done():
        return
    if error is None:
        future.set_result(response)
    else:
        future.set_exception(error)
