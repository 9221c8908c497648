"""Tracks background requests to brokers.

Each broker has at most one job of each kind in flight, so a hung broker delays only its own jobs.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Coroutine
from enum import StrEnum
from typing import Any, Final, NamedTuple

from ktui.adapters.common.errors import AdapterError, FailureKind

log = logging.getLogger(__name__)

NEVER: Final = float("inf")


class JobKind(StrEnum):
    """The kind of data that a job requests. The values appear in failure messages."""

    LIST = "list of groups"
    GROUPS = "groups"
    ENDS = "end offsets"
    RECORDS = "first unread records"
    ROUND = "groups out of sight"
    ROUND_RECORDS = "first unread records of off-screen groups"
    READERS = "readers of the topic"
    HABITS = "earlier commits"


class CoordinatorJob(NamedTuple):
    """The key of a job: one kind of request to one broker."""

    kind: JobKind
    broker: int


class Jobs:
    """A set of running background jobs. The `failed` or `done` callback is called when a job ends."""

    def __init__(
        self, failed: Callable[[CoordinatorJob, str], None], done: Callable[[CoordinatorJob], None]
    ) -> None:
        self._failed = failed
        self._done = done
        self._tasks: dict[CoordinatorJob, asyncio.Task[None]] = {}
        self._started_at: dict[CoordinatorJob, float] = {}
        self.failure_kinds: dict[CoordinatorJob, FailureKind] = {}
        """The kind of each job's failure, for as long as the `failed` callback runs."""

    @property
    def are_running(self) -> bool:
        return bool(self._tasks)

    def has_recent(self, within_s: float, *kinds: JobKind) -> bool:
        """Return whether a job of one of these kinds is running, and has been for less than `within_s`."""
        return any(job.kind in kinds and self.age_s(job) < within_s for job in self._tasks)

    def is_running(self, job: CoordinatorJob) -> bool:
        return job in self._tasks

    def age_s(self, job: CoordinatorJob) -> float:
        """Return the seconds since the job was last started, or infinity if it never was."""
        started_at = self._started_at.get(job)
        return NEVER if started_at is None else time.monotonic() - started_at

    def forget(self, *kinds: JobKind) -> None:
        """Clear the start times of jobs of these kinds, so that they are due immediately."""
        self._started_at = {job: at for job, at in self._started_at.items() if job.kind not in kinds}

    def forget_broker(self, broker: int) -> None:
        """Clear the start times of a departed broker's jobs. Running jobs are left to finish."""
        self._started_at = {job: at for job, at in self._started_at.items() if job.broker != broker}

    def start(self, job: CoordinatorJob, asking: Coroutine[Any, Any, None]) -> None:
        """Run the coroutine `asking` as a task for this job, which must not be running already."""
        self._started_at[job] = time.monotonic()
        task = self._tasks[job] = asyncio.create_task(asking, name=f"{job.kind}, {job.broker}")
        task.add_done_callback(lambda task: self._handle_task_done(job, task))

    def stop(self) -> None:
        """Cancel all running jobs."""
        for task in self._tasks.values():
            task.cancel()

    def _handle_task_done(self, job: CoordinatorJob, task: asyncio.Task[None]) -> None:
        """Remove a finished task and call the `done` or `failed` callback, unless it was cancelled."""
        del self._tasks[job]
        if task.cancelled():
            return
        error = task.exception()
        if error is None:
            self._done(job)
        elif isinstance(error, AdapterError):
            self.failure_kinds[job] = error.kind
            self._failed(job, str(error))
            del self.failure_kinds[job]
        else:
            log.error(
                "Unexpected error while reading %s from broker %d", job.kind, job.broker, exc_info=error
            )
            self._failed(job, f"unexpected {type(error).__name__}; see the log")
