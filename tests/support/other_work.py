"""Finds the threads and child processes that an idle event loop may be waiting for. This needs Linux's /proc."""

import sys
import threading
from collections.abc import Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures.thread import _worker
from os import O_RDONLY, close, listdir, read  # Tests replace these in `os`.
from os import open as open_file
from pathlib import Path
from subprocess import Popen
from typing import Any, Final
from weakref import WeakSet

IS_SUPPORTED: Final = Path("/proc/self/task").exists()
_SUBMIT: Final = ThreadPoolExecutor.submit
children: Final[WeakSet[Popen[Any]]] = WeakSet()
_jobs: Final[set[Future[Any]]] = set()
_ignored: Final[set[str]] = set()


def tracked_submit(executor: ThreadPoolExecutor, /, *arguments: Any, **options: Any) -> Future[Any]:
    """Replace `ThreadPoolExecutor.submit`, because a thread still looks idle just after it was given a job."""
    _jobs.add(job := _SUBMIT(executor, *arguments, **options))
    job.add_done_callback(_jobs.discard)
    return job


def ignore_existing() -> None:
    """Disregard all that runs now, such as pytest's own threads and what earlier test files left behind."""
    children.clear()
    _jobs.clear()
    _ignored.clear()
    _ignored.update(_threads())


def has_children() -> bool:
    return any(child.pid and child.returncode is None for child in children)


def working_threads() -> set[str]:
    """Return the IDs of the other threads, including native ones, except for executor threads without a job."""
    threads = _threads() - _ignored
    if threads and not _jobs:
        idle = {ident for ident, frame in sys._current_frames().items() if frame.f_code is _worker.__code__}
        threads -= {str(thread.native_id) for thread in threading.enumerate() if thread.ident in idle}
    return threads


def is_any_runnable(threads: Iterable[str]) -> bool:
    """Return whether a thread computes, or waits only for a core or the disk."""
    return any(
        _read(f"/proc/self/task/{each}/stat").rpartition(") ")[2][:1] in ("R", "D") for each in threads
    )


def _threads() -> set[str]:
    try:
        return set(listdir("/proc/self/task"))  # noqa: PTH208 - this runs whenever a loop is idle
    except OSError:  # The test has used up the file descriptors.
        return {str(thread.native_id) for thread in threading.enumerate()}


def _read(path: str) -> str:
    try:
        descriptor = open_file(path, O_RDONLY)
        try:
            return read(descriptor, 4096).decode("latin-1")
        finally:
            close(descriptor)
    except OSError:  # The thread has ended.
        return ""
