"""Runs a simulation on the virtual clock, without threads and from time zero, so that its durations are exact."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from ktui.adapters.common import daemon_thread
from tests.support.virtual_clock import CLOCK


class _InlineLoop(asyncio.SelectorEventLoop):
    """A loop whose executor jobs run inline instead of in threads."""

    def run_in_executor[T](self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:
        future: asyncio.Future[T] = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:  # noqa: BLE001 - it is carried to whoever waits
            future.set_exception(error)
        return future


def _run_inline[T](work: Callable[[], T], name: str) -> asyncio.Future[T | Exception]:
    del name
    future: asyncio.Future[T | Exception] = asyncio.get_running_loop().create_future()
    try:
        future.set_result(work())
    except Exception as error:  # noqa: BLE001 - it is carried to whoever waits
        future.set_result(error)
    return future


async def _run_and_clean_up[T](work: Coroutine[Any, Any, T]) -> T:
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


def run_virtual[T](work: Coroutine[Any, Any, T], monkeypatch: pytest.MonkeyPatch) -> T:
    """Run `work` on simulated time and return its result."""
    loop = _InlineLoop()
    try:
        with monkeypatch.context() as patch, CLOCK.exact():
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
