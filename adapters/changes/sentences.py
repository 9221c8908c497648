"""A refusal of the cluster as one sentence: what was refused, why, and which right or setting it needs."""

from __future__ import annotations

from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import AuthorizationError, RequestError

LACKS_RIGHT: Final = frozenset(
    {
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    }
)


def refusal_error(
    answer: ChangeResult, undone: str, own: str | None = None, *, needs: str = ""
) -> RequestError:
    """The error for an answer whose code is not 0.

    `undone`: `orders was not created`, without a full stop. `own`: what the kind of change says to this code.
    `needs`: the rights, where that is what is missing.
    """
    kind = AuthorizationError if answer.code in LACKS_RIGHT else RequestError
    error = kind(answer.code, answer.code_name, own or _sentence(answer, undone, needs))
    error.is_retriable = answer.code in (ErrorCode.THROTTLING_QUOTA_EXCEEDED, ErrorCode.NOT_CONTROLLER)
    return error


def _sentence(answer: ChangeResult, undone: str, needs: str) -> str:
    match answer.code:
        case c if c in LACKS_RIGHT:
            return f"Not authorized: {undone}. Requires {needs or answer.code_name.lower()}."
        case c if c == ErrorCode.POLICY_VIOLATION:
            return f"{undone}: the request violates a cluster policy{words_of(answer)}"
        case c if c == ErrorCode.THROTTLING_QUOTA_EXCEEDED:
            wait = (
                f". Try again in {answer.throttled_s:.0f}s"
                if answer.throttled_s >= 1
                else ". Try again shortly"
            )
            return f"{undone}: your controller mutation quota (controller_mutation_rate) is exceeded{wait}."
        case c if c == ErrorCode.NOT_CONTROLLER:
            return f"{undone}: the active controller is changing. Try again."
    name = answer.code_name.replace("_", " ").lower()
    return f"{undone}: {name}{words_of(answer)}" if answer.message else f"{undone}: {answer.sentence}."


def words_of(answer: ChangeResult) -> str:
    """The cluster's own words as the end of a sentence."""
    words = " ".join((answer.message or "").split()).rstrip(".")
    return f": {words}." if words else "."
