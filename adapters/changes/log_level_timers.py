"""Restores log levels that were set for a limited time. Kafka has no such timer, so ktui must keep running."""

import asyncio
import logging
import threading
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.set_log_level import SetLogLevel, describe_level
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.common.errors import AdapterError, NothingToDoError, UnknownOutcomeError

log = logging.getLogger(__name__)

RESTORE_TIMEOUT_S: Final = 15.0
"""The time limit for one attempt to restore a level, and therefore the longest delay on exit."""
RETRY_INTERVAL_S: Final = 15.0
_CLOCK_CHECK_S: Final = 1.0
"""The interval for checking the wall clock, which unlike the event loop's clock runs while a laptop sleeps."""


@dataclass(eq=False)
class LevelTimer:
    """A temporary log level that has not been restored yet."""

    plan: ChangePlan
    change: SetLogLevel
    ends_at: float
    """The time at which the level is due to be restored, in seconds since the epoch."""
    failure: str | None = None
    """The reason why the last attempt to restore the level failed."""
    task: asyncio.Task[None] | None = field(default=None, repr=False)

    @property
    def failure_message(self) -> str:
        """Return the message that says that the level was not restored, and how to restore it."""
        change = self.change
        reason = (self.failure or "ktui is exiting").rstrip(".")
        return (
            f"Could not restore the log level of {change.logger} on broker {change.broker}, which may still be "
            f"{change.level}: {reason}. To restore it, run: {self.plan.undo}"
        )


class LogLevelTimers:
    """The temporary log levels of one cluster. Use it on the cluster's event loop, except where noted."""

    def __init__(self, executor: ChangeExecutor) -> None:
        self.pending: Mapping[tuple[int, str], LevelTimer] = {}
        """The timers by broker and logger. The mapping is replaced on each change, so any thread may read it."""
        self.report: Callable[[str, bool], None] = lambda message, is_failure: None
        """The callback for the result of a restore. Of repeated failures, only the first is reported."""
        self._executor = executor
        self._loop: asyncio.AbstractEventLoop | None = None
        self._turns: defaultdict[tuple[int, str], asyncio.Lock] = defaultdict(asyncio.Lock)
        """The lock of each logger, which keeps a restore from overtaking the request that sets the level."""
        self._is_finishing = asyncio.Event()
        self._is_finished = threading.Event()
        self._final_messages: list[str] = []
        """The results of the restores that succeeded during `finish`."""
        self._exit_lock = threading.Lock()
        self._has_exited = False

    @contextmanager
    def _scheduled(self, plan: ChangePlan, change: SetLogLevel) -> Iterator[None]:
        """Replace the logger's timer while a change is sent, and put the old timer back if the change fails."""
        key = change.key
        earlier = self.pending.get(key)
        if change.duration_ms is not None:
            self._start(LevelTimer(plan, change, time.time() + change.duration_ms / 1000))
        try:
            yield
        except UnknownOutcomeError:
            raise
        except AdapterError:
            self._stop(key)
            if earlier is not None:
                self._start(earlier)
            raise
        if change.duration_ms is None:
            self._stop(key)

    @asynccontextmanager
    async def tracking(self, plan: ChangePlan, change: SetLogLevel) -> AsyncIterator[None]:
        """Wrap the sending of a change. Its timer starts first, so that a lost response or an exit cannot skip it."""
        if change.only_from is not None:  # This is a restore, which already holds the lock.
            yield
            return
        async with self._turns[change.key]:
            with self._scheduled(plan, change):
                yield

    def _start(self, timer: LevelTimer) -> None:
        key = timer.change.key
        self._stop(key)
        self._loop = asyncio.get_running_loop()
        self.pending = {**self.pending, key: timer}
        timer.task = asyncio.create_task(self._run(key, timer), name="restore log level")

    def _stop(self, key: tuple[int, str]) -> None:
        timer = self.pending.get(key)
        self.pending = {other: value for other, value in self.pending.items() if other != key}
        if timer is not None and timer.task is not None and timer.task is not asyncio.current_task():
            timer.task.cancel()

    async def _run(self, key: tuple[int, str], timer: LevelTimer) -> None:
        """Restore a level when it is due, and retry until that succeeds or ktui exits."""
        await self._sleep_until(timer.ends_at)
        while True:
            has_failed_before = timer.failure is not None
            if (message := await self._try_restore(timer)) is not None:
                if self._is_finishing.is_set():
                    self._final_messages.append(message)
                self._stop(key)
                self.report(message, False)
                return
            log.warning("%s", timer.failure_message)
            if not has_failed_before:
                self.report(timer.failure_message, True)
            if self._is_finishing.is_set():
                return
            await self._sleep_until(time.time() + RETRY_INTERVAL_S)

    async def _sleep_until(self, at: float) -> None:
        """Sleep until either clock says that this wall-clock time has come, or until `finish` is called."""
        deadline = time.monotonic() + at - time.time()
        while not self._is_finishing.is_set():
            remaining_s = min(at - time.time(), deadline - time.monotonic())
            if remaining_s <= 0:
                return
            with suppress(TimeoutError):
                await asyncio.wait_for(self._is_finishing.wait(), min(remaining_s, _CLOCK_CHECK_S))

    async def _try_restore(self, timer: LevelTimer) -> str | None:
        """Try once to restore a level. Return the success message, or None after storing the reason in the timer."""
        change = timer.change
        try:
            async with self._turns[change.key], asyncio.timeout(RESTORE_TIMEOUT_S):
                outcome = await self._executor.revert(timer.plan, change.undo)
        except NothingToDoError as nothing:
            return str(nothing)
        except AdapterError as error:
            timer.failure = str(error)
        except TimeoutError:
            timer.failure = f"the cluster did not respond within {RESTORE_TIMEOUT_S:g} s"
        else:
            if outcome.is_done:
                return f"Restored {change.logger} on broker {change.broker} to {describe_level(change.undo.level)}."
            timer.failure = outcome.message
        return None

    async def finish(self) -> None:
        """Restore all levels now. The timers that fail, or that are cut short by a cancellation, stay in `pending`."""
        self._is_finishing.set()
        tasks = [timer.task for timer in self.pending.values() if timer.task and not timer.task.done()]
        try:
            if tasks:
                await asyncio.wait(tasks, timeout=RESTORE_TIMEOUT_S + _CLOCK_CHECK_S)
        finally:
            for task in tasks:
                task.cancel()
            self._is_finished.set()

    def finish_from_thread(self, write: Callable[[str], None]) -> None:
        """Run `finish` on the cluster's event loop, wait for it, and pass each level's result to `write`.

        Any other thread may call this. Later calls wait for the first and write nothing.
        """
        with self._exit_lock:
            if self._has_exited or self._loop is None:
                return
            self._has_exited = True
            if self.pending and not self._is_finished.is_set() and not self._loop.is_closed():
                write("Restoring log levels.")
                with suppress(RuntimeError):  # The loop has just closed, after running `finish` itself.
                    asyncio.run_coroutine_threadsafe(self.finish(), self._loop)
                self._is_finished.wait(RESTORE_TIMEOUT_S + 2 * _CLOCK_CHECK_S)
            for message in (
                *self._final_messages,
                *(timer.failure_message for timer in self.pending.values()),
            ):
                write(message)
