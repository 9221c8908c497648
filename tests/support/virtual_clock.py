"""The clock of tests without servers, on which a result does not depend on the machine's speed.

While an event loop runs on the main thread, computing takes almost no time, and an idle loop skips to its next timer.
If other threads are at work, the loop really waits, but their wait for a core does not count. A child process has its
own clock, so a test that starts one continues at real speed. `time.perf_counter`, which slices long work, stays real.

Importing this module replaces the functions in `time`. Libraries such as looptime replace only the loop's clock,
whereas ktui and Textual also read `time.monotonic` and `time.time`.
"""

import asyncio
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from selectors import DefaultSelector
from threading import get_ident
from time import monotonic as real_monotonic
from time import process_time
from time import sleep as real_sleep
from time import time as real_time
from time import time_ns as real_time_ns
from typing import Any, Final

from tests.support import other_work

READ_S: Final = 1e-6
"""The time that a reading takes, so that no two are equal."""
ITERATION_S: Final = 2e-5
"""The time that an iteration of a loop takes, so that timers also fire in a loop that is never idle."""
THREAD_POLL_S: Final = 0.01
LONG_SKIP_S: Final = 2.0
KERNEL_DELAY_S: Final = 0.05
"""The real wait before a long skip, which is often to a timeout. TCP can hold data back for a delayed ACK."""

Select = Callable[[float | None], list[Any]]


class VirtualClock:
    """The replacement for the `time` module's clocks. Outside `virtual` and `exact`, it tells the real time."""

    def __init__(self) -> None:
        self._thread: int | None = None
        self._now = self.epoch = self._read_at = 0.0
        self._is_held = self._is_exact = self._has_children = False

    def monotonic(self) -> float:
        if self._thread is None:
            return real_monotonic()
        if self._is_exact:
            return self._now
        if not self._is_held:
            if (real := real_monotonic()) > self._read_at:
                self._now = self._now + real - self._read_at
                self._read_at = real
        elif get_ident() != self._thread:  # The loop may be blocked until this thread reaches a deadline.
            self.release()
        self._now += READ_S
        return self._now

    def time(self) -> float:
        if self._thread is None:
            return real_time()
        if self._is_exact:
            self.epoch += READ_S
        return self.epoch + self.monotonic()

    def time_ns(self) -> int:
        return real_time_ns() if self._thread is None else int(self.time() * 1e9)

    def sleep(self, seconds: float) -> None:
        """Sleep until both the real clock and this one have advanced by `seconds`."""
        epoch = self.epoch
        ends_at = self.monotonic() + seconds
        real_sleep(seconds)
        if get_ident() == self._thread:
            self._now = max(self._now, ends_at) if self._is_held else self._now
            return
        while self._thread and not self._is_exact and self.epoch == epoch and self.monotonic() < ends_at:
            real_sleep(min(seconds, THREAD_POLL_S))

    @contextmanager
    def virtual(self) -> Iterator[None]:
        """Run this thread's event loops on virtual time, which starts at the real time."""
        self._now = self._read_at = real_monotonic()
        self.epoch = real_time() - self._now
        self._has_children = other_work.has_children()
        self._is_held = False
        self._thread = get_ident()
        try:
            yield
        finally:
            self._thread = None

    @contextmanager
    def exact(self) -> Iterator[None]:
        """Count monotonic time from zero, and advance it only by skipping. Threads are not waited for."""
        thread = self._thread
        began = self.monotonic()
        self._thread, self._is_exact, self.epoch, self._now = get_ident(), True, self.time(), 0.0
        try:
            yield
        finally:
            self._read_at, self._now, self.epoch = real_monotonic(), began + self._now, self.epoch - began
            self._thread = thread
            self._is_exact = False

    def governs_this_thread(self) -> bool:
        return get_ident() == self._thread and (self._is_exact or not self._has_children)

    def release(self) -> None:
        """Run at real speed until the next iteration of the loop."""
        if self._is_held:
            self._read_at = real_monotonic()
            self._is_held = False

    def note_child(self) -> None:
        """Run at real speed for the rest of the test, which depends on another process."""
        self._has_children = True
        self.release()

    def wait(self, select: Select, timeout: float | None) -> list[Any]:
        """Wait for a loop's I/O, and advance by at most the time until its next timer."""
        if self._is_exact:
            if not (ready := select(0)):
                assert timeout is not None, "nothing would ever happen"
                self._now += timeout
            return ready
        self._now = self.monotonic() + ITERATION_S
        self._is_held = True
        if (ready := select(0)) or timeout == 0:
            return ready
        if (threads := other_work.working_threads()) or timeout is None:
            return self._wait_for_threads(select, timeout or LONG_SKIP_S, threads)
        # Poll again, because a thread may have delivered its result and ended since the first poll.
        if not (ready := select(KERNEL_DELAY_S if timeout > LONG_SKIP_S else 0)):
            self._now += timeout
        return ready

    def _wait_for_threads(self, select: Select, timeout: float, threads: set[str]) -> list[Any]:
        now = self._now
        began = real_monotonic()
        cpu_s = process_time()
        ready = select(min(timeout, THREAD_POLL_S))
        is_computing = not ready and other_work.is_any_runnable(threads)
        ready = ready or select(0)
        passed_s = process_time() - cpu_s if is_computing or ready else real_monotonic() - began
        self._now = max(self.monotonic(), now + min(passed_s, timeout))
        self._is_held = not self._has_children
        return ready


CLOCK: Final = VirtualClock()


def _replace_clocks() -> None:
    importers = [module for name, module in sys.modules.items() if name.startswith(("ktui.", "textual."))]
    clocks = {
        id(getattr(time, name)): getattr(CLOCK, name) for name in ("monotonic", "time", "time_ns", "sleep")
    }
    for names in map(vars, (time, *importers)):
        names.update({name: clocks[id(value)] for name, value in names.items() if id(value) in clocks})


def _observe_waits() -> None:
    select = DefaultSelector.select
    run_forever = asyncio.BaseEventLoop.run_forever
    execute_child = subprocess.Popen._execute_child

    def select_on_clock(selector: DefaultSelector, timeout: float | None = None) -> list[Any]:
        if (
            CLOCK.governs_this_thread()
            and getattr(asyncio._get_running_loop(), "_selector", None) is selector
        ):
            return CLOCK.wait(partial(select, selector), timeout)
        return select(selector, timeout)

    def run_and_release(loop: asyncio.BaseEventLoop) -> None:
        try:
            run_forever(loop)
        finally:
            CLOCK.release()

    def note_and_execute(child: subprocess.Popen[Any], *arguments: Any) -> None:
        other_work.children.add(child)
        CLOCK.note_child()
        execute_child(child, *arguments)

    DefaultSelector.select = select_on_clock
    asyncio.BaseEventLoop.run_forever = run_and_release
    subprocess.Popen._execute_child = note_and_execute
    os.register_at_fork(before=CLOCK.note_child)
    ThreadPoolExecutor.submit = other_work.tracked_submit


_replace_clocks()
_observe_waits()
