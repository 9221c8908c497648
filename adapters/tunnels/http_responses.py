"""What an HTTP error response says about its request, for webhooks, Schema Registry, Connect and token endpoints."""

from __future__ import annotations

import email.utils
import io
import itertools
import re
import threading
import time
from collections.abc import Callable
from enum import Enum, auto
from functools import cache
from http import HTTPStatus
from typing import Final, TypeVar
from urllib.error import HTTPError

T = TypeVar("T")

MAX_RETRY_AFTER_S: Final = 300.0
_FIRST_PAUSE_S: Final = 0.25
"""The shortest wait after a 429. It doubles with each attempt, because `Retry-After` may be absent or zero."""
_MAX_BODY_BYTES: Final = 1 << 20
_UNFINISHED_WRITE: Final = re.compile(rb'timed out|forward|"error_code"\s*:\s*5000[123]\b')
"""Matches an HTTP 500 with which Connect or Schema Registry stops waiting for its leader or for Kafka."""


class HttpFailure(Enum):
    """The meaning of an error response."""

    THROTTLED = auto()
    """The request was not processed, and can be resent after a wait."""
    OUTCOME_UNKNOWN = auto()
    """The server or a gateway gave up waiting. A change may still be applied, so it must not be resent."""
    REJECTED = auto()
    """The request was not applied."""


def classify_failure(status: int, body: bytes = b"") -> HttpFailure:
    """Return what an error response with this status and body means."""
    if status == HTTPStatus.TOO_MANY_REQUESTS:
        return HttpFailure.THROTTLED
    # Envoy also responds with 503 if its connection to the server breaks during the request.
    if status == HTTPStatus.REQUEST_TIMEOUT or status >= HTTPStatus.BAD_GATEWAY:
        return HttpFailure.OUTCOME_UNKNOWN
    if status == HTTPStatus.INTERNAL_SERVER_ERROR and _UNFINISHED_WRITE.search(body):
        return HttpFailure.OUTCOME_UNKNOWN
    return HttpFailure.REJECTED


def retry_after_s(error: HTTPError) -> float:
    """Return the wait that `Retry-After` requests as seconds or a date, up to a limit, or 0 if there is none."""
    value = error.headers.get("Retry-After", "").strip()
    try:
        is_seconds = re.fullmatch(r"[0-9]+(\.[0-9]+)?", value)
        wait_s = float(value) if is_seconds else _seconds_until(value)
    except (ValueError, OverflowError):
        return 0.0
    return min(max(wait_s, 0.0), MAX_RETRY_AFTER_S)


def describe_wait(error: HTTPError) -> str:
    """Return a clause with the wait that a rate limit requests, to append to a message, or "" if there is none."""
    wait_s = retry_after_s(error) if classify_failure(error.code) is HttpFailure.THROTTLED else 0
    return f" (retry after {wait_s:.0f} s)" if wait_s >= 1 else ""


def _seconds_until(date: str) -> float:
    """Return the seconds until an HTTP date. Raises ValueError if the text is not a date."""
    if (parsed := email.utils.parsedate_tz(date)) is None:
        raise ValueError(date)
    return email.utils.mktime_tz(parsed) - time.time()


def repeatable(error: HTTPError) -> Callable[[], HTTPError]:
    """Close an error response, and return a factory of copies, since each caller reads the body."""
    with error:
        arguments = (error.url, error.code, error.reason, error.headers)
        body = error.read(_MAX_BODY_BYTES)
    return lambda: HTTPError(*arguments, io.BytesIO(body))


class RateLimit:
    """The pause that one server has requested. It holds back all threads, since other clients share the limit."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pause: tuple[float, Callable[[], HTTPError]] | None = None
        """The end of the last pause, and the response that caused it."""

    def run(self, send: Callable[[], T], limit_s: float) -> T:
        """Call `send` after any pause, and again while it is throttled.

        Raises the HTTPError with the 429 if the pause would end more than `limit_s` seconds after the call.
        """
        deadline = time.monotonic() + limit_s
        for attempt in itertools.count():
            self._wait(deadline)
            try:
                return send()
            except HTTPError as error:
                if classify_failure(error.code) is not HttpFailure.THROTTLED:
                    raise
                self._pause_for(max(retry_after_s(error), _FIRST_PAUSE_S * 2**attempt), repeatable(error))
        raise AssertionError("the loop is endless")

    def _wait(self, deadline: float) -> None:
        while (pause := self._pause) is not None and (remaining_s := pause[0] - time.monotonic()) > 0:
            ends_at, response = pause
            if ends_at > deadline:
                raise response()
            time.sleep(remaining_s)

    def _pause_for(self, wait_s: float, response: Callable[[], HTTPError]) -> None:
        ends_at = time.monotonic() + wait_s
        with self._lock:
            if self._pause is None or self._pause[0] < ends_at:
                self._pause = (ends_at, response)


@cache
def rate_limit_for(url: str) -> RateLimit:
    """Return the rate limit that all clients of this base URL share."""
    return RateLimit()
