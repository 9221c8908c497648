"""Turns Kafka error codes into messages that say what was refused, why, and which permission or setting is needed."""

from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import AuthorizationError, RequestError

AUTHORIZATION_ERROR_CODES: Final = frozenset(
    {
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    }
)


def refusal_error(
    result: ChangeResult, not_done: str, own: str | None = None, *, needs: str = ""
) -> RequestError:
    """Return the exception for a result with a non-zero error code.

    `not_done` is a phrase such as `orders was not created`, without a period. `own` is the operation's own
    message for this code, if it has one. `needs` names the required permissions, for authorization errors.
    """
    error_class = AuthorizationError if result.code in AUTHORIZATION_ERROR_CODES else RequestError
    error = error_class(result.code, result.code_name, own or _refusal_message(result, not_done, needs))
    error.is_retriable = result.code in (ErrorCode.THROTTLING_QUOTA_EXCEEDED, ErrorCode.NOT_CONTROLLER)
    return error


def _refusal_message(result: ChangeResult, not_done: str, needs: str) -> str:
    """Return the default message for a refused change, based on its error code."""
    match result.code:
        case c if c in AUTHORIZATION_ERROR_CODES:
            return f"Not authorized: {not_done}. Requires {needs or result.code_name.lower()}."
        case c if c == ErrorCode.POLICY_VIOLATION:
            return f"{not_done}: the request violates a cluster policy{broker_message_suffix(result)}"
        case c if c == ErrorCode.THROTTLING_QUOTA_EXCEEDED:
            wait = (
                f". Try again in {result.throttled_s:.0f}s"
                if result.throttled_s >= 1
                else ". Try again shortly"
            )
            return f"{not_done}: your controller mutation quota (controller_mutation_rate) is exceeded{wait}."
        case c if c == ErrorCode.NOT_CONTROLLER:
            return f"{not_done}: the active controller is changing. Try again."
    name = result.code_name.replace("_", " ").lower()
    return (
        f"{not_done}: {name}{broker_message_suffix(result)}"
        if result.message
        else f"{not_done}: {result.reason}."
    )


def broker_message_suffix(result: ChangeResult) -> str:
    """Return the broker's error message as the end of a sentence (`: message.`), or just a period if there is none."""
    message = " ".join((result.message or "").split()).rstrip(".")
    return f": {message}." if message else "."
