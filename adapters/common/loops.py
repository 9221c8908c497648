"""The two loops that repeat work: attempts until a deadline, and polling until cancelled."""

from __future__ import annotations

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, Self


class Attempts:
    """The attempts at something within a time limit, which starts now and is on the monotonic clock.

    `async for`, or `for` in a thread, yields the number of earlier attempts. The first attempt always runs. Another
    follows a pause if the limit has not passed when the previous one ends. No attempt is interrupted.
    """

    def __init__(
        self, within_s: float, pause_s: float | Callable[[int], float], *, ends_on_time: bool = False
    ) -> None:
        """Start the time limit. A function as `pause_s` gets the number of earlier pauses.

        `ends_on_time` shortens the last pause, so that the last attempt starts at the limit.
        """
        self._within_s = within_s
        self._pause_s = pause_s
        self._ends_on_time = ends_on_time
        self._deadline = time.monotonic() + within_s
        self.retries = 0
        """The number of pauses so far."""
        self._has_started = False

    @property
    def has_time(self) -> bool:
        return time.monotonic() < self._deadline

    def restart(self) -> None:
        """Start the time limit again, as after progress."""
        self._deadline = time.monotonic() + self._within_s

    async def pause(self) -> bool:
        """Sleep until the next attempt and return True, or return False if the limit has passed."""
        if (pause_s := self._next_pause_s()) is None:
            return False
        await asyncio.sleep(pause_s)
        return True

    def _next_pause_s(self) -> float | None:
        remaining_s = self._deadline - time.monotonic()
        if remaining_s <= 0:
            return None
        pause_s = self._pause_s(self.retries) if callable(self._pause_s) else self._pause_s
        self.retries += 1
        return min(pause_s, remaining_s) if self._ends_on_time else pause_s

    def __aiter__(self) -> Self:
        # An asynchronous generator that is left early would cost a task to close it.
        return self

    async def __anext__(self) -> int:
        if self._has_started and not await self.pause():
            raise StopAsyncIteration
        self._has_started = True
        return self.retries

    def __iter__(self) -> Iterator[int]:
        yield 0
        while (pause_s := self._next_pause_s()) is not None:
            time.sleep(pause_s)
            yield self.retries


class PollLoop(ABC):
    """The loop of every poller: it polls, and then sleeps until the next poll is due or it is hurried."""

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
                await self._sleep_unless_hurried(await self._step())
        finally:
            running.remove(self)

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
