"""An event loop with a simulated clock, which jumps to the next timer whenever the loop is idle."""

from __future__ import annotations

import asyncio
import selectors
import time
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

import pytest

from ktui.adapters.common import daemon_thread

T = TypeVar("T")


class _Selector(selectors.SelectSelector):
    """A selector that reports its timeout instead of waiting."""

    def __init__(self) -> None:
        super().__init__()
        self.now = 0.0

    def select(self, timeout: float | None = None) -> Any:
        ready = super().select(0)
        if not ready:
            assert timeout is not None, "nothing would ever happen"
            self.now += timeout
        return ready


class VirtualLoop(asyncio.SelectorEventLoop):
    """A loop on simulated time. Executor jobs run inline instead of in threads."""

    def __init__(self) -> None:
        self._own = _Selector()
        super().__init__(self._own)

    def time(self) -> float:
        return self._own.now

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:
        future: asyncio.Future[T] = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:  # noqa: BLE001 - it is carried to whoever waits
            future.set_exception(error)
        return future


def _run_inline(work: Callable[[], T], name: str) -> asyncio.Future[T | Exception]:
    del name
    future: asyncio.Future[T | Exception] = asyncio.get_running_loop().create_future()
    try:
        future.set_result(work())
    except Exception as error:  # noqa: BLE001 - it is carried to whoever waits
        future.set_result(error)
    return future


async def _run_and_clean_up(work: Coroutine[Any, Any, T]) -> T:
    """Run `work`, and then clean up the tasks that it leaves behind."""
    try:
        return await work
    finally:
        await asyncio.sleep(0)  # abandoned generators are closed by separate tasks
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        await asyncio.get_running_loop().shutdown_asyncgens()


def run_virtual(work: Coroutine[Any, Any, T], monkeypatch: pytest.MonkeyPatch) -> T:
    """Run `work` on simulated time and return its result."""
    loop = VirtualLoop()
    try:
        with monkeypatch.context() as patch:
            patch.setattr(time, "monotonic", loop.time)
            patch.setattr(daemon_thread, "start", _run_inline)
            return loop.run_until_complete(_run_and_clean_up(work))
    finally:
        loop.close()


async def seconds_until(condition: Callable[[], bool], limit_s: float = 60) -> float:
    """Return the simulated seconds until the condition holds."""
    began = time.monotonic()
    async with asyncio.timeout(limit_s):
        while not condition():  # noqa: ASYNC110 - the clock is simulated
            await asyncio.sleep(0.1)
    return round(time.monotonic() - began, 1)
