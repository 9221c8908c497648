"""The rules for which failed requests may be sent again, and for how long.

A read is retried when a leader or coordinator moves, a coordinator is loading, or a broker throttles it. Changes to
a group are idempotent, so they also follow a moving coordinator. NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE can
follow an append, so if no later attempt succeeds, the response counts as lost.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationError,
    ConnectError,
    ConnectionLostError,
    NoResponseError,
    RequestError,
)
from ktui.frozen import frozen

CONTROLLER_MOVED: Final = frozenset({ErrorCode.NOT_CONTROLLER})
COORDINATOR_MOVED: Final = frozenset(
    {ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR}
)
MAY_FOLLOW_APPEND: Final = frozenset({ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR})
"""A coordinator also returns these for a change that it has appended but not replicated. It may still take effect."""
_BACKOFF: Final = Backoff(0.02, 0.3)


@frozen
class RetryPolicy:
    """A policy for how long to retry a request to a leader or a coordinator."""

    within_s: float
    """The time limit for retries, counted from the first attempt. 0 turns retries off."""
    waits_for_leader: bool = False
    """Whether to keep retrying a partition that has no leader, or whose leader does not respond.

    Otherwise such a partition is retried only if fresh metadata names another leader.
    """


NO_RETRY: Final = RetryPolicy(0.0)
BRIEF_RETRY: Final = RetryPolicy(2.0)
"""The default: long enough for a leader change to reach all brokers, and without a delay for offline partitions."""


def pause_s(attempt: int) -> float:
    """Return the time to wait after this many earlier retries. The first retry does not wait."""
    return _BACKOFF.delay_s(attempt - 1) if attempt else 0.0


def was_not_sent(error: AdapterError) -> bool:
    """Return whether the request failed for a temporary reason before it reached a broker."""
    if isinstance(error, ConnectionLostError | AuthenticationError) or not error.is_retriable:
        return False
    return isinstance(error, ConnectError | NoResponseError)


def may_repeat_read(error: AdapterError) -> bool:
    """Return whether a read that failed with this error may succeed when it is sent again."""
    return was_not_sent(error) or (
        isinstance(error, RequestError | ConnectionLostError) and error.is_retriable
    )


def was_rejected(response: object, codes: frozenset[int]) -> bool:
    """Return whether a response has one of these error codes and no part of it succeeded or timed out.

    The codes are in a `ChangeResult`, a `RequestError`, or a mapping, list or tuple of them. Any other value counts
    as a success.
    """
    found = set(error_codes_in(response))
    return found.isdisjoint((0, ErrorCode.REQUEST_TIMED_OUT)) and not found.isdisjoint(codes)


def error_codes_in(response: object) -> Iterator[int]:
    """Yield the error code of each part of a response, or 0 for a part that succeeded."""
    if isinstance(response, ChangeResult | RequestError):
        yield response.code
    elif isinstance(response, Mapping | list | tuple):
        for part in response.values() if isinstance(response, Mapping) else response:
            yield from error_codes_in(part)
    else:
        yield 0
