"""Marks the requests of a task, and of the tasks that it starts, as automatic."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar
from enum import Enum, auto
from math import inf


class Priority(Enum):
    """How the traffic limit applies to automatic requests."""

    NORMAL = auto()
    """Requests wait for their turn, and fetches use only the spare budget."""
    POLLED_RECORDS = auto()
    """Fetches count as polls, because a health check would stand still without them."""
    EXEMPT = auto()
    """Requests are counted, but never wait."""


class Activity:
    """The state of one poller, or of another source of automatic requests. Times are in event loop time."""

    def __init__(self, priority: Priority = Priority.NORMAL) -> None:
        self.priority = priority
        self.turn_ends_at = -inf
        """The end of the current turn, which is infinite until the turn's first request."""
        self._waiting = 0
        self._held_since = self.held_s = 0.0

    def grant_turn(self) -> None:
        """Let the next request start a turn without waiting."""
        self.turn_ends_at = inf

    @property
    def is_held(self) -> bool:
        """Whether a request is waiting at the gate. Thread-safe."""
        return self._waiting > 0

    @contextmanager
    def held(self) -> Iterator[None]:
        """Stop the activity's clock during the block."""
        loop = asyncio.get_running_loop()
        if not self._waiting:
            self._held_since = loop.time()
        self._waiting += 1
        try:
            yield
        finally:
            self._waiting -= 1
            if not self._waiting:
                self.held_s += loop.time() - self._held_since

    def time(self) -> float:
        """Return the current time, minus all the time spent waiting at the gate."""
        return (self._held_since if self._waiting else asyncio.get_running_loop().time()) - self.held_s


_CURRENT: ContextVar[Activity | None] = ContextVar("_CURRENT", default=None)


def current_activity() -> Activity | None:
    """Return the activity that the calling task belongs to, or None if it acts on the user's request."""
    return _CURRENT.get()


@contextmanager
def automatic(activity: Activity | None = None) -> Iterator[None]:
    """Attribute the requests in the block to this activity, or to a new one."""
    previous = _CURRENT.get()
    _CURRENT.set(activity or Activity())
    try:
        yield
    finally:
        _CURRENT.set(previous)


def activity_context() -> Context:
    """Return a context for a new task that inherits only the caller's activity."""
    context = Context()
    context.run(_CURRENT.set, _CURRENT.get())
    return context


def working_time() -> float:
    """Return a clock for time limits, which stands still while the caller's activity waits at the gate."""
    return (current_activity() or asyncio.get_running_loop()).time()
