"""The loop of every poller, and the list of running loops that a refresh uses."""

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final


class PollLoop(ABC):
    """The loop of every poller: it polls, and then sleeps until the next poll is due or it is hurried."""

    _min_hurried_pause_s = 0.0
    """The part of each pause that hurrying cannot skip, so that a held refresh key does not poll continuously."""

    def __init__(self) -> None:
        self._hurry = asyncio.Event()

    @abstractmethod
    async def _step(self) -> float:
        """Poll once, and return the seconds to sleep."""

    def hurry(self) -> None:
        """Poll again now instead of waiting for the interval."""
        self._hurry.set()

    def refresh(self) -> None:
        """Poll now at the user's request. A poller that skips data which is not due overrides this."""
        self.hurry()

    async def _poll_forever(self, delay_s: float = 0.0) -> None:
        """Poll until cancelled, starting after `delay_s`."""
        running = _RUNNING_LOOPS.get([])
        running.append(self)
        try:
            if delay_s:
                await self._sleep_unless_hurried(delay_s)
            while True:
                self._hurry.clear()
                await self._pause(await self._step())
        finally:
            running.remove(self)

    async def _pause(self, seconds: float) -> None:
        earliest = time.monotonic() + min(seconds, self._min_hurried_pause_s)
        await self._sleep_unless_hurried(seconds)
        if (remaining_s := earliest - time.monotonic()) > 0:
            await asyncio.sleep(remaining_s)

    async def _sleep_unless_hurried(self, seconds: float) -> None:
        try:
            async with asyncio.timeout(seconds):
                await self._hurry.wait()
        except TimeoutError:
            return


_RUNNING_LOOPS: Final[ContextVar[list[PollLoop]]] = ContextVar("running_loops")


@contextmanager
def listing_loops(running: list[PollLoop]) -> Iterator[None]:
    """Keep each loop that the block's tasks run in `running`, so that a refresh cannot miss a poller."""
    token = _RUNNING_LOOPS.set(running)
    try:
        yield
    finally:
        _RUNNING_LOOPS.reset(token)
