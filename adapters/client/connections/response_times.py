"""When an answer was true: after its request was sent and before it came, however late the program gets round to it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from time import monotonic


@dataclass(slots=True)
class Timing:
    """Of one request, by `time.monotonic()`."""

    sent_at: float
    came_at: float | None = None
    """When the first bytes of the response were taken from the socket."""

    @property
    def at(self) -> float:
        """The middle of the time in which the response was given."""
        return (self.sent_at + self._end) / 2

    @property
    def margin_s(self) -> float:
        """How far `at` can be from the moment at which the response was given."""
        return (self._end - self.sent_at) / 2

    @property
    def _end(self) -> float:
        return monotonic() if self.came_at is None else self.came_at


_WATCHED: ContextVar[Timing | None] = ContextVar("_WATCHED", default=None)


@contextmanager
def timed() -> Iterator[Timing]:
    """Around a request: the timing of the last exchange inside, or of the whole block where no connection tells one."""
    timing = Timing(monotonic())
    token = _WATCHED.set(timing)
    try:
        yield timing
    finally:
        _WATCHED.reset(token)
        if timing.came_at is None:
            timing.came_at = monotonic()


def note(sent_at: float, came_at: float) -> None:
    """A connection tells of an exchange."""
    timing = _WATCHED.get()
    if timing is not None:
        timing.sent_at, timing.came_at = sent_at, came_at
