"""The error of an HTTP request, and what it says about the request's outcome."""

import re
from enum import Enum, auto
from http import HTTPStatus
from typing import Final

from ktui.adapters.common.errors import FailureKind

_NOT_APPLIED: Final = re.compile(
    rb'"error_code"\s*:\s*50004\b|rebalance is expected|Failed to find any class'
)
"""Matches the HTTP 500 responses that precede any write: the registry knows no leader, or Connect expects a
rebalance or lacks the plugin.
"""
_PHRASES: Final = {status.value: status.phrase for status in HTTPStatus}


class Outcome(Enum):
    """What happened to a request that failed."""

    NOT_SENT = auto()
    """The server did not receive the request."""
    REJECTED = auto()
    """The server responded that it did not apply the request."""
    THROTTLED = auto()
    """The request was not processed, and can be resent after a wait."""
    UNKNOWN = auto()
    """A change may have been applied or may still be, so it must not be resent."""


class HttpError(Exception):
    """An HTTP request failed. The message is a short reason, without the URL's path or the response's body."""

    cause: FailureKind | None = None
    """The cause if the tunnel to the server has failed."""

    def __init__(
        self,
        reason: str,
        outcome: Outcome,
        status: int | None = None,
        body: bytes = b"",
        retry_after_s: float = 0.0,
    ) -> None:
        super().__init__(reason)
        self.outcome = outcome
        self.status = status
        """The status of the error response, or None if there was no such response."""
        self.body = body
        """The start of the error response. It may quote secrets of the request."""
        self.retry_after_s = retry_after_s
        """The wait that a throttled response requested, or 0."""

    def copy(self) -> HttpError:
        """Return an equal error without a traceback, for another caller to raise."""
        return HttpError(str(self), self.outcome, self.status, self.body, self.retry_after_s)

    @property
    def is_redirect(self) -> bool:
        """Whether the response is a redirect that was not followed. The message then says why."""
        return self.status is not None and HTTPStatus.MULTIPLE_CHOICES <= self.status < HTTPStatus.BAD_REQUEST

    @property
    def wait_clause(self) -> str:
        """The wait that a rate limit requests, to append to a message, or "" if there is none."""
        return f" (retry after {self.retry_after_s:.0f} s)" if self.retry_after_s >= 1 else ""


class ResponseTooLargeError(HttpError):
    """A successful response exceeded the client's size limit."""


def status_error(status: int, body: bytes = b"", retry_after_s: float = 0.0) -> HttpError:
    """Return the error for a response with this status and body."""
    outcome = classify_response(status, body)
    reason = f"HTTP {status} {_PHRASES.get(status, '')}".strip()
    return HttpError(reason, outcome, status, body, retry_after_s if outcome is Outcome.THROTTLED else 0.0)


def classify_response(status: int, body: bytes) -> Outcome:
    """Return what an error response means. Any 5xx leaves the outcome unknown, unless it proves otherwise."""
    if status == HTTPStatus.TOO_MANY_REQUESTS:
        return Outcome.THROTTLED
    if status == HTTPStatus.NOT_IMPLEMENTED:
        return Outcome.REJECTED
    if status == HTTPStatus.INTERNAL_SERVER_ERROR and _NOT_APPLIED.search(body):
        return Outcome.REJECTED
    # This includes 503, with which Envoy also responds if its connection to the server breaks during the request.
    if status == HTTPStatus.REQUEST_TIMEOUT or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        return Outcome.UNKNOWN
    return Outcome.REJECTED
