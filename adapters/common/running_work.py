"""The changes, backups and exports that this process is running, and those that were interrupted.

Work declares itself with `track`. That is all it takes for the console to ask before it quits or switches clusters,
and for an interruption to be reported. Any thread may call these functions.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple
lazy import asyncio

if TYPE_CHECKING:
    from ktui.adapters.common.last_attempt import LastAttempt

_GRACE_S: Final = 4.0
"""The time that cancelled work has to end an open transaction and to write its audit line."""
_MAX_UNREPORTED: Final = 100


class Interruption(NamedTuple):
    """The report of work that was cut short."""

    title: str
    progress: str
    message: str


@dataclass(eq=False)
class RunningWork:
    """A change, backup or export in progress."""

    title: str
    """The action and its object, such as `Restore topic: orders`."""
    message: Callable[[], str]
    """Returns what an interruption would leave behind at this point, starting with "Interrupted"."""
    last_attempt: LastAttempt | None = None
    progress: str = ""
    cancel: Callable[[], object] = lambda: None
    thread: threading.Thread = field(default_factory=threading.current_thread)

    def interruption(self) -> Interruption:
        """Return the report that an interruption would cause now."""
        return Interruption(self.title, self.progress, self.message())


_CHANGED: Final = threading.Condition()
_RUNNING: Final[list[RunningWork]] = []
_UNREPORTED: Final[deque[Interruption]] = deque(maxlen=_MAX_UNREPORTED)


@contextmanager
def track(
    title: str, message: Callable[[], str], last_attempt: LastAttempt | None = None
) -> Iterator[RunningWork]:
    """List the block as running work. If its task is cancelled, keep the report for `take_interruptions`.

    `last_attempt` keeps the report beyond this process, until a later attempt finishes.
    """
    work = RunningWork(title, message, last_attempt)
    is_cancelled = False
    with suppress(RuntimeError):  # A plain thread has no task to cancel.
        if (task := asyncio.current_task()) is not None:
            # A second cancellation would interrupt the cleanup.
            work.cancel = lambda: task.get_loop().call_soon_threadsafe(
                lambda: work not in _RUNNING or task.cancelling() or task.cancel()
            )
    with _CHANGED:
        _RUNNING.append(work)
    try:
        yield work
    except asyncio.CancelledError:
        is_cancelled = True
        raise
    else:
        if last_attempt is not None:
            last_attempt.forget()
    finally:
        _remove(work, is_interrupted=is_cancelled)


def running_work() -> tuple[RunningWork, ...]:
    """Return the work in progress, oldest first."""
    with _CHANGED:
        return tuple(_RUNNING)


def interrupt_running_work() -> None:
    """Cancel all work and block until it has ended. Work that does not end in time is reported as it stands."""
    cancelled = running_work()
    for work in cancelled:
        with suppress(RuntimeError):  # Its event loop is closed.
            work.cancel()
    # Work on the calling thread cannot end while that thread waits.
    awaited = {work for work in cancelled if work.thread is not threading.current_thread()}
    with _CHANGED:
        _CHANGED.wait_for(lambda: awaited.isdisjoint(_RUNNING), _GRACE_S)
    for work in reversed(cancelled):
        _remove(work, is_interrupted=True)


def take_interruptions() -> tuple[Interruption, ...]:
    """Return the interruptions that nobody has reported yet. The caller must show them to the user."""
    with _CHANGED:
        taken = tuple(_UNREPORTED)
        _UNREPORTED.clear()
    return taken


def _remove(work: RunningWork, *, is_interrupted: bool) -> None:
    with _CHANGED:
        if work in _RUNNING:
            _RUNNING.remove(work)
            _CHANGED.notify_all()
            if is_interrupted:
                _UNREPORTED.append(interruption := work.interruption())
                if work.last_attempt is not None:
                    work.last_attempt.save(interruption.message)
