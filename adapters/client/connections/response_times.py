"""Records when a request was sent and its response arrived, however late the program processes it.

The broker produced the response between those two times.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from time import monotonic

from ktui.frozen import mutable


@mutable
class Timing:
    """The send and arrival times of one request, by `time.monotonic()`."""

    sent_at: float
    came_at: float | None = None
    """The time at which the first bytes of the response were read from the socket."""

    @property
    def at(self) -> float:
        """The estimated time at which the broker responded: the midpoint between sending and arrival."""
        return (self.sent_at + self._end) / 2

    @property
    def margin_s(self) -> float:
        """The maximum error of `at`, which is half the round-trip time."""
        return (self._end - self.sent_at) / 2

    @property
    def _end(self) -> float:
        """The arrival time, or the current time if the response is still pending."""
        return monotonic() if self.came_at is None else self.came_at


_CURRENT_TIMING: ContextVar[Timing | None] = ContextVar("_CURRENT_TIMING", default=None)


@contextmanager
def timed() -> Iterator[Timing]:
    """Measure the last request made inside the block, or the whole block if no connection reports one."""
    timing = Timing(monotonic())
    token = _CURRENT_TIMING.set(timing)
    try:
        yield timing
    finally:
        _CURRENT_TIMING.reset(token)
        if timing.came_at is None:
            timing.came_at = monotonic()


def record_timing(sent_at: float, came_at: float) -> None:
    """Store a request's send and arrival times in the enclosing `timed` block, if there is one."""
    timing = _CURRENT_TIMING.get()
    if timing is not None:
        timing.sent_at = sent_at
        timing.came_at = came_at
