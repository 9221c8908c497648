"""The kind of a failure decides how it is treated. Its text does so only in recordings that have no kinds."""

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.cluster.model import ReadFailure, broker_location
from ktui.adapters.common.errors import AllAddressesFailedError, ConnectError, ConnectStep, FailureKind
from ktui.adapters.recordings.json_codec import from_plain, to_plain


def recorded(code: ErrorCode, message: str) -> ReadFailure:
    failure = ReadFailure.from_error("log dirs", broker_location(7), error_for_code(code, message), 0)
    return from_plain(to_plain(failure), ReadFailure)


def test_failure_classification_prefers_the_error_code_to_the_server_message() -> None:
    assert recorded(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, "Forbidden").is_denied
    assert recorded(ErrorCode.UNSUPPORTED_VERSION, "Not implemented").is_unsupported
    violation = recorded(ErrorCode.POLICY_VIOLATION, "requires three replicas")
    assert (violation.is_denied, violation.broker) == (False, 7)


def test_recorded_failure_without_an_error_category_is_classified_by_its_message() -> None:
    stored = {"what": "log dirs", "where": "broker 2", "reason": "needs Describe on Cluster", "since": 0}
    failure = from_plain(stored, ReadFailure)
    assert (failure.is_denied, failure.is_authentication, failure.broker) == (True, False, 2)


def test_authentication_failure_on_one_broker_takes_precedence_over_a_refused_connection() -> None:
    dead = ConnectError("a:1", ConnectStep.CONNECT, "nothing listens", FailureKind.REFUSED)
    rejecting = ConnectError("b:1", ConnectStep.SASL, "Ticket expired", FailureKind.TICKET)
    assert AllAddressesFailedError([dead, dead]).is_refused
    assert AllAddressesFailedError([dead, rejecting]).kind is FailureKind.TICKET


def test_authentication_failure_is_among_the_few_failures_that_the_message_lists() -> None:
    silent = [
        ConnectError(f"a:{port}", ConnectStep.CONNECT, "timed out", FailureKind.OTHER) for port in range(5)
    ]
    rejecting = ConnectError("b:1", ConnectStep.SASL, "wrong password", FailureKind.SASL)
    assert "wrong password" in str(AllAddressesFailedError([*silent, rejecting]))
