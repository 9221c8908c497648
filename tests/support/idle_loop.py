"""Detects that an app is idle by inspecting its event loop. Textual would sleep and measure CPU time instead."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

import pytest
from textual.message_pump import MessagePump
from textual.pilot import Pilot

SOON_S: Final = 0.04
"""A timer that is due within this time counts as pending work, such as a frame or an animation step."""
FRAME_S: Final = 0.004
"""Replaces Textual's frame time of 1/60 s, because each key waits for two or three frames."""
POLL_S: Final = 0.004
PASSES: Final = 2
"""The number of consecutive idle passes required, because another thread may just have posted a message."""
_WAIT_FOR_SCREEN: Final = Pilot._wait_for_screen


async def until_idle(min_sleep: float = 0.0, max_sleep: float = 1.0) -> None:
    """Wait until no callback is ready, no timer is due soon, and no executor thread is busy."""
    loop: Any = asyncio.get_running_loop()
    ends_at = loop.time() + max_sleep
    passes = 0
    while passes < PASSES and loop.time() < ends_at:
        await asyncio.sleep(0)
        due_at = min((timer.when() for timer in loop._scheduled if not timer.cancelled()), default=ends_at)
        if loop._ready:
            passes = 0
        elif due_at < loop.time() + SOON_S:
            passes = 0
            await asyncio.sleep(max(0.0, due_at - loop.time()))
        elif _is_busy(loop._default_executor):
            passes = 0
            await asyncio.sleep(POLL_S)
        else:
            passes += 1
            await asyncio.sleep(POLL_S if passes < PASSES else 0)


def _is_busy(executor: ThreadPoolExecutor | None) -> bool:
    return executor is not None and executor._idle_semaphore._value < len(executor._threads)


async def _wait_for_busy_screen(pilot: Pilot[Any], *arguments: float) -> bool:
    """Skip the message that Textual sends to every widget, unless one is still handling an earlier message."""
    await asyncio.sleep(0)
    widgets = (
        each for screen in pilot.app.screen_stack[-1:] for each in screen.walk_children(with_self=True)
    )
    return all(map(_awaits_message, (pilot.app, *widgets))) or await _WAIT_FOR_SCREEN(pilot, *arguments)


def _awaits_message(pump: MessagePump) -> bool:
    return pump._message_queue.empty() and bool(pump._message_queue.ready_event._waiters)


def use_idle_detection(patch: pytest.MonkeyPatch) -> None:
    """Make Textual's pilot use `until_idle` for all its waits, and shorten the frame time."""
    patch.setattr(Pilot, "_wait_for_screen", _wait_for_busy_screen)
    patch.setattr("textual.pilot.wait_for_idle", until_idle)
    patch.setattr("textual.app.wait_for_idle", until_idle)
    patch.setattr("textual.screen.UPDATE_PERIOD", FRAME_S)
