"""Converts the error codes of responses to exceptions with readable messages."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.protocol.error_code_list import AUTHORIZATION_ERRORS, RETRIABLE, ErrorCode
from ktui.adapters.common.errors import AuthorizationError, FailureKind, NotSupportedError, RequestError

__all__ = [
    "ErrorCode",
    "ThrottledError",
    "describe_error_code",
    "error_code_name",
    "error_for_code",
    "is_retriable",
    "raise_for_code",
]

_MESSAGES: Final[Mapping[int, str]] = {
    ErrorCode.UNKNOWN_SERVER_ERROR: "the server hit an unexpected error; see its log",
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: "no such topic or partition, or not authorized to describe it",
    ErrorCode.LEADER_NOT_AVAILABLE: "the partition has no leader",
    ErrorCode.NOT_LEADER_OR_FOLLOWER: "the node is no longer the leader",
    ErrorCode.REQUEST_TIMED_OUT: "the request timed out on the cluster",
    ErrorCode.BROKER_NOT_AVAILABLE: "the broker is not available",
    ErrorCode.INVALID_TOPIC_EXCEPTION: "the topic name is invalid",
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS: "the coordinator is still loading its groups",
    ErrorCode.COORDINATOR_NOT_AVAILABLE: "no coordinator is available",
    ErrorCode.NOT_COORDINATOR: "another broker now coordinates the group",
    ErrorCode.UNKNOWN_MEMBER_ID: "the group has active members",
    ErrorCode.NON_EMPTY_GROUP: "the group has active members",
    ErrorCode.GROUP_ID_NOT_FOUND: "the group does not exist",
    ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC: "a member of the group is subscribed to this topic",
    ErrorCode.TOPIC_AUTHORIZATION_FAILED: "not authorized for this operation on the topic",
    ErrorCode.GROUP_AUTHORIZATION_FAILED: "not authorized for this operation on the group",
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED: "not authorized for this operation on the cluster",
    ErrorCode.UNSUPPORTED_VERSION: "the server does not support this request",
    ErrorCode.TOPIC_ALREADY_EXISTS: "a topic with this name already exists",
    ErrorCode.INVALID_PARTITIONS: "the number of partitions is invalid",
    ErrorCode.INVALID_REPLICATION_FACTOR: "the replication factor is below 1 or above the number of available brokers",
    ErrorCode.INVALID_REPLICA_ASSIGNMENT: "the replica assignment is invalid",
    ErrorCode.INVALID_CONFIG: "a config value is invalid",
    ErrorCode.NOT_CONTROLLER: "the node is not the controller",
    ErrorCode.INVALID_REQUEST: "the server rejected the request as invalid",
    ErrorCode.POLICY_VIOLATION: "the request violates a cluster policy",
    ErrorCode.SECURITY_DISABLED: "the cluster has no authorizer",
    ErrorCode.OPERATION_NOT_ATTEMPTED: "not attempted, because another part of the request failed",
    ErrorCode.KAFKA_STORAGE_ERROR: "the log directory had a disk error",
    ErrorCode.LISTENER_NOT_FOUND: "the leader has no matching listener",
    ErrorCode.TOPIC_DELETION_DISABLED: "topic deletion is disabled on this cluster",
    ErrorCode.FENCED_LEADER_EPOCH: "the leader has changed",
    ErrorCode.UNKNOWN_LEADER_EPOCH: "the broker has not learned of the new leader yet",
    ErrorCode.OFFSET_NOT_AVAILABLE: "the new leader's offsets are not available yet",
    ErrorCode.THROTTLING_QUOTA_EXCEEDED: "the controller mutation quota is exceeded",
    ErrorCode.UNKNOWN_TOPIC_ID: "no topic has this ID",
    ErrorCode.MISMATCHED_ENDPOINT_TYPE: "a broker request was sent to a controller, or the reverse",
    ErrorCode.UNSUPPORTED_ENDPOINT_TYPE: "the server does not support this endpoint type",
    ErrorCode.REBOOTSTRAP_REQUIRED: "the broker requires the client to reconnect through the bootstrap servers",
}


_UNSUPPORTED_CODES: Final = frozenset({ErrorCode.UNSUPPORTED_VERSION, ErrorCode.INVALID_REQUEST})
"""The codes that servers other than Apache Kafka return for a request that they advertise but do not implement."""


class ThrottledError(RequestError):
    """A fetch was not served because the client is over its quota."""

    is_retriable = False  # Only `PartitionReader` retries it, because it waits out the throttle time first.

    def __init__(self, throttle_s: float) -> None:
        code = ErrorCode.THROTTLING_QUOTA_EXCEEDED
        message = (
            "the broker is throttling fetches because this client is over its quota (see `ktui quota list`)"
        )
        super().__init__(code, code.name, message)
        self.throttle_s = throttle_s


def error_code_name(code: int) -> str:
    """Return Kafka's name for an error code, or "ERROR_n" for an unknown code."""
    try:
        return ErrorCode(code).name
    except ValueError:
        return f"ERROR_{code}"


def describe_error_code(code: int) -> str:
    """Return a readable description of an error code, without a full stop."""
    return _MESSAGES.get(code) or error_code_name(code).replace("_", " ").lower()


def is_retriable(code: int) -> bool:
    """Return whether Kafka's own clients retry after this error code."""
    return code in RETRIABLE


def error_for_code(code: int, message: str | None = None, *, needs: str | None = None) -> RequestError:
    """Return the exception for a non-zero error code.

    An authorization failure becomes an AuthorizationError, which names the permission in `needs` if that is
    given.
    """
    if code in AUTHORIZATION_ERRORS:
        text = f"needs {needs}" if needs else message or describe_error_code(code)
        return AuthorizationError(code, error_code_name(code), text)
    error = RequestError(code, error_code_name(code), message or describe_error_code(code))
    error.is_retriable = is_retriable(code)
    if code in (ErrorCode.UNSUPPORTED_VERSION, ErrorCode.UNSUPPORTED_ENDPOINT_TYPE):
        error.kind = FailureKind.UNSUPPORTED
    return error


def raise_for_code(
    code: int, message: str | None = None, *, needs: str | None = None, api_name: str | None = None
) -> None:
    """Raise the exception for an error code, unless the code is 0.

    `needs` names the required permission. `api_name` names the request, and turns a code that means that the
    server does not implement it into NotSupportedError.
    """
    if not code:
        return
    if api_name is not None and code in _UNSUPPORTED_CODES:
        raise NotSupportedError(f"the server does not support {api_name} ({error_code_name(code)})")
    raise error_for_code(code, message, needs=needs)
