"""When to try again: growing delays, time limits, and the state for reconnects and for rejected credentials."""

import math
import random
import time
from collections.abc import Callable, Iterator
from typing import Final, Self
lazy import asyncio

from ktui.adapters.common.errors import ConnectError
from ktui.frozen import frozen

Clock = Callable[[], float]

_MAX_EXPONENT: Final = 64
"""This keeps a failure that lasts for weeks from overflowing the delay."""


@frozen
class Backoff:
    """An exponential backoff. Its owner counts the retries, or keeps the previous delay."""

    first_s: float
    max_s: float = math.inf
    factor: float = 2.0
    jitter: float = 0.0
    """The fraction by which `delay_s` varies at random, so that clients do not retry together."""

    def delay_s(self, retries: int) -> float:
        """Return the delay that follows this many earlier retries."""
        delay_s = min(self.first_s * self.factor ** min(retries, _MAX_EXPONENT), self.max_s)
        return delay_s * random.uniform(1 - self.jitter, 1 + self.jitter) if self.jitter else delay_s

    def after(self, previous_s: float) -> float:
        """Return the delay that follows the previous one, or the first delay for 0."""
        return min(max(self.first_s, previous_s * self.factor), self.max_s)


class Attempts:
    """The attempts at something within a time limit, which starts now and is on the monotonic clock.

    `async for`, or `for` in a thread, yields the number of earlier attempts. The first attempt always runs. Another
    follows a pause if the limit has not passed when the previous one ends. No attempt is interrupted.
    """

    def __init__(
        self, within_s: float, pause_s: float | Callable[[int], float], *, ends_on_time: bool = False
    ) -> None:
        """Start the time limit. A function as `pause_s` gets the number of earlier pauses.

        `ends_on_time` shortens the last pause, so that the last attempt starts at the limit.
        """
        self._within_s = within_s
        self._pause_s = pause_s
        self._ends_on_time = ends_on_time
        self._deadline = time.monotonic() + within_s
        self.retries = 0
        """The number of pauses so far."""
        self._has_started = False

    @property
    def has_time(self) -> bool:
        return time.monotonic() < self._deadline

    def restart(self) -> None:
        """Start the time limit again, as after progress."""
        self._deadline = time.monotonic() + self._within_s

    async def pause(self) -> bool:
        """Sleep until the next attempt and return True, or return False if the limit has passed."""
        if (pause_s := self._next_pause_s()) is None:
            return False
        await asyncio.sleep(pause_s)
        return True

    def _next_pause_s(self) -> float | None:
        remaining_s = self._deadline - time.monotonic()
        if remaining_s <= 0:
            return None
        pause_s = self._pause_s(self.retries) if callable(self._pause_s) else self._pause_s
        self.retries += 1
        return min(pause_s, remaining_s) if self._ends_on_time else pause_s

    def __aiter__(self) -> Self:
        # An asynchronous generator that is left early would cost a task to close it.
        return self

    async def __anext__(self) -> int:
        if self._has_started and not await self.pause():
            raise StopAsyncIteration
        self._has_started = True
        return self.retries

    def __iter__(self) -> Iterator[int]:
        yield 0
        while (pause_s := self._next_pause_s()) is not None:
            time.sleep(pause_s)
            yield self.retries


_RECONNECT: Final = Backoff(0.1, 5.0, jitter=0.2)
_RECONNECT_AFTER_REFUSAL: Final = Backoff(0.1, 1.0, jitter=0.2)
"""Retrying a refused connection is cheap, and a restarted broker should be seen soon."""


class ReconnectBackoff:
    """The consecutive connection failures of one address, and the delay that they cause."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._failures = 0
        self._until = 0.0
        self.error: ConnectError | None = None
        """The last failure, or None after a success."""

    def active_error(self) -> ConnectError | None:
        """Return the last failure if it is too early to try again, and otherwise None."""
        return self.error if self._clock() < self._until else None

    def record_failure(self, error: ConnectError) -> None:
        """Record a failed connection attempt and start the next, longer delay."""
        self.error = error
        backoff = _RECONNECT_AFTER_REFUSAL if error.is_refused else _RECONNECT
        self._until = self._clock() + backoff.delay_s(self._failures)
        self._failures += 1

    def reset(self) -> None:
        """Clear the failures, so that the next attempt may start immediately."""
        self._failures = 0
        self._until = 0.0
        self.error = None


LOGIN_BACKOFFS_S: Final = (30.0, 600.0)
"""The delays after the first and the second rejection. Many accounts are locked after a few wrong passwords."""
MAX_LOGIN_ATTEMPTS: Final = len(LOGIN_BACKOFFS_S) + 1
"""The maximum number of automatic attempts. Further attempts need a request from the user or new credentials."""


def login_delay_s(earlier_rejections: int) -> float:
    """Return the delay after a rejection of credentials, or infinity if no automatic attempts are left."""
    return LOGIN_BACKOFFS_S[earlier_rejections] if earlier_rejections < len(LOGIN_BACKOFFS_S) else math.inf


class LoginBackoff:
    """The rejection count and retry delay for one account on one server."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._next_at = 0.0
        self.refusals = 0
        """The number of rejections since the last success."""

    @property
    def wait_s(self) -> float:
        """Return the seconds until the next attempt is allowed: 0 for now, or infinity until `retry_now` is called."""
        return max(self._next_at - self._clock(), 0.0)

    def record_rejection(self, more_s: float = 0.0) -> None:
        """Count a rejection and start the next delay, extended by `more_s` seconds."""
        wait_s = more_s + login_delay_s(self.refusals)
        self.refusals += 1
        self._next_at = self._clock() + wait_s

    def restore(self, refusals: int, wait_s: float) -> None:
        """Restore the rejection count and remaining delay that an earlier process saved."""
        self.refusals = refusals
        self._next_at = self._clock() + wait_s

    def record_success(self) -> None:
        """Reset the rejection count and the delay."""
        self.refusals = 0
        self._next_at = 0.0

    def retry_now(self) -> None:
        """End the current delay, so that the next attempt is allowed immediately."""
        self._next_at = 0.0
