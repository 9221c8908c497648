"""The virtual clock skips idle time and ignores pauses, but never skips past a thread or a process."""

import asyncio
import inspect
import sys
import threading
import time
from time import monotonic

import pytest
from textual._time import get_time

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.backoff import LoginBackoff
from tests.support import other_work
from tests.support.patience import PATIENCE_S, PROCESS_PATIENCE_S
from tests.support.virtual_clock import real_monotonic, real_sleep
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.skipif(not other_work.IS_SUPPORTED, reason="this platform uses real time")
HOUR_S = 3_600


async def test_idle_loop_advances_every_clock_also_after_an_executor_job():
    default = inspect.signature(LoginBackoff).parameters["clock"].default
    clocks = (time.monotonic, time.time, lambda: time.time_ns() / 1e9, monotonic, get_time, default)
    await asyncio.to_thread(int)
    before = [clock() for clock in clocks]
    await asyncio.sleep(HOUR_S)
    assert [round(clock() - began) for clock, began in zip(clocks, before, strict=True)] == [HOUR_S] * 6


async def test_paused_process_reaches_no_timeout():
    async with asyncio.timeout(0.02):
        real_sleep(0.05)
        await asyncio.sleep(0.01)


async def test_timer_fires_in_a_loop_that_is_never_idle():
    timer = asyncio.create_task(asyncio.sleep(0.01))
    for _ in range(1_000):
        await asyncio.sleep(0)
    assert timer.done()


@pytest.mark.parametrize("start", [asyncio.to_thread, lambda work: daemon_thread.start(work, "test")])
async def test_thread_finishes_before_the_timeout(start):
    for _ in range(100):
        assert await asyncio.wait_for(start(int), 1) == 0
    await asyncio.wait_for(start(lambda: real_sleep(0.1)), PATIENCE_S)


@pytest.mark.parametrize("poll_s", [0, None], ids=["computing", "blocked"])
async def test_timer_fires_beside_a_thread(poll_s):
    done = threading.Event()

    def work():
        while not done.wait(poll_s):
            pass

    asyncio.get_running_loop().call_later(0.02, done.set)
    await asyncio.to_thread(work)


async def test_thread_reaches_its_deadline_while_it_blocks_the_loop():
    thread = threading.Thread(target=asyncio.run, args=(asyncio.sleep(0.02),), daemon=True)
    thread.start()
    thread.join(PATIENCE_S)
    assert not thread.is_alive()


async def test_child_process_finishes_before_the_timeout():
    child = await asyncio.create_subprocess_exec(sys.executable, "-Sc", "import time; time.sleep(0.1)")
    assert await asyncio.wait_for(child.wait(), PROCESS_PATIENCE_S) == 0


def test_clock_runs_on_after_the_loop_ends():
    began = time.monotonic()
    asyncio.run(asyncio.sleep(HOUR_S))
    real_sleep(0.05)
    assert time.monotonic() - began >= HOUR_S + 0.05


def test_simulation_counts_exactly_from_zero(monkeypatch):
    async def simulate():
        await asyncio.sleep(HOUR_S)
        return monotonic()

    assert run_virtual(simulate(), monkeypatch) == HOUR_S


@pytest.mark.real_time
async def test_marked_test_reads_the_real_clock():
    await asyncio.sleep(0.02)
    assert real_monotonic() <= time.monotonic() <= real_monotonic()
