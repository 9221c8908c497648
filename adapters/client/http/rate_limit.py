"""Waits for a server that responds with HTTP 429."""

import itertools
import re
import threading
import time
from collections.abc import Callable
from functools import cache
from typing import Final
lazy import email.utils

from ktui.adapters.client.http.errors import HttpError, Outcome
from ktui.adapters.common.backoff import Backoff

MAX_RETRY_AFTER_S: Final = 300.0
_BACKOFF: Final = Backoff(0.25)
"""The shortest wait after a 429. It doubles with each attempt, because `Retry-After` may be absent or zero."""


def parse_retry_after(header: str) -> float:
    """Return the wait that `Retry-After` requests as seconds or a date, up to a limit, or 0 if there is none."""
    value = header.strip()
    try:
        is_seconds = re.fullmatch(r"[0-9]+(\.[0-9]+)?", value)
        wait_s = float(value) if is_seconds else _seconds_until(value)
    except ValueError, OverflowError:
        return 0.0
    return min(max(wait_s, 0.0), MAX_RETRY_AFTER_S)


def _seconds_until(date: str) -> float:
    """Return the seconds until an HTTP date. Raises ValueError if the text is not a date."""
    if (parsed := email.utils.parsedate_tz(date)) is None:
        raise ValueError(date)
    return email.utils.mktime_tz(parsed) - time.time()


class RateLimit:
    """The pause that one server has requested. It holds back all threads, since other clients share the limit."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pause: tuple[float, HttpError] | None = None
        """The end of the last pause, and the response that caused it."""

    def run[T](self, send: Callable[[], T], limit_s: float) -> T:
        """Call `send` after any pause, and again while it is throttled.

        Raises the HttpError with the 429 if the pause would end more than `limit_s` seconds after the call.
        """
        deadline = time.monotonic() + limit_s
        for attempt in itertools.count():
            self._wait(deadline)
            try:
                return send()
            except HttpError as error:
                if error.outcome is not Outcome.THROTTLED:
                    raise
                self._pause_for(max(error.retry_after_s, _BACKOFF.delay_s(attempt)), error.copy())
        raise AssertionError("the loop is endless")

    def _wait(self, deadline: float) -> None:
        while (pause := self._pause) is not None and (remaining_s := pause[0] - time.monotonic()) > 0:
            ends_at, error = pause
            if ends_at > deadline:
                raise error.copy()
            time.sleep(remaining_s)

    def _pause_for(self, wait_s: float, error: HttpError) -> None:
        ends_at = time.monotonic() + wait_s
        with self._lock:
            if self._pause is None or self._pause[0] < ends_at:
                self._pause = (ends_at, error)


@cache
def rate_limit_for(url: str) -> RateLimit:
    """Return the rate limit that all clients of this base URL share."""
    return RateLimit()
