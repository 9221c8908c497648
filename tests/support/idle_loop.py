"""Whether a program has anything left to do: looked up on its loop, where Textual sleeps and measures the processor."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

import pytest

SOON_S: Final = 0.04
"""A timer that is due by then belongs to what is under way: a frame, or a step of an animation."""
FRAME_S: Final = 0.004
"""Instead of a sixtieth of a second, of which each key would wait for two or three."""
LOOK_S: Final = 0.004
PASSES: Final = 2
"""Rounds in which there was nothing to do, one after the other: another thread may just have said something."""


async def until_quiet(min_sleep: float = 0.0, max_sleep: float = 1.0) -> None:
    """Nothing is ready, no timer is due soon, and no thread is at work."""
    loop: Any = asyncio.get_running_loop()
    ends_at, passes = loop.time() + max_sleep, 0
    while passes < PASSES and loop.time() < ends_at:
        await asyncio.sleep(0)
        due_at = min((timer.when() for timer in loop._scheduled if not timer.cancelled()), default=ends_at)
        if loop._ready:
            passes = 0
        elif due_at < loop.time() + SOON_S:
            passes = 0
            await asyncio.sleep(max(0.0, due_at - loop.time()))
        elif _is_at_work(loop._default_executor):
            passes = 0
            await asyncio.sleep(LOOK_S)
        else:
            passes += 1
            await asyncio.sleep(LOOK_S if passes < PASSES else 0)


def _is_at_work(executor: ThreadPoolExecutor | None) -> bool:
    return executor is not None and executor._idle_semaphore._value < len(executor._threads)


def look_instead_of_sleeping(patch: pytest.MonkeyPatch) -> None:
    """For all that Textual's pilot waits for."""
    patch.setattr("textual.pilot.wait_for_idle", until_quiet)
    patch.setattr("textual.app.wait_for_idle", until_quiet)
    patch.setattr("textual.screen.UPDATE_PERIOD", FRAME_S)
