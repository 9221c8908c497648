import pytest
from kio.schema.errors import ErrorCode as KioErrorCode

from ktui.adapters.client.protocol.authorized_operations import (
    OPERATIONS_OMITTED,
    AclOperation,
    decode_authorized_operations,
)
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_code_name,
    error_for_code,
    is_retriable,
    raise_for_code,
)
from ktui.adapters.common.errors import AuthorizationError, RequestError


def test_error_codes_match_kio_and_kafka_4_4() -> None:
    newer = {
        "GROUP_DELETION_FAILED": 134,
        "STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED": 135,
        "CONTROLLER_ID_NOT_REGISTERED": 136,
    }
    of_kio = {code.name.upper(): int(code) for code in KioErrorCode}
    assert {code.name: int(code) for code in ErrorCode} == of_kio | newer
    assert {int(code) for code in ErrorCode if is_retriable(code)} == {
        int(code) for code in KioErrorCode if code.retriable
    }


def test_unknown_error_code_gets_a_name_and_a_description() -> None:
    assert (error_code_name(999), describe_error_code(999), is_retriable(999)) == (
        "ERROR_999",
        "error 999",
        False,
    )


def test_every_error_code_has_a_readable_description() -> None:
    assert all(describe_error_code(code) and "_" not in describe_error_code(code) for code in ErrorCode)


def test_request_error_keeps_the_broker_message_and_code() -> None:
    error = error_for_code(36, "Topic 'a' already exists.")
    assert (str(error), error.code, error.name) == ("Topic 'a' already exists.", 36, "TOPIC_ALREADY_EXISTS")
    assert not error.is_retriable
    assert error_for_code(41).is_retriable
    assert not isinstance(error, AuthorizationError)


def test_authorization_error_names_the_missing_permission() -> None:
    error = error_for_code(31, "Cluster authorization failed.", needs="Describe on Cluster")
    assert isinstance(error, AuthorizationError)
    assert str(error) == "needs Describe on Cluster"
    assert str(error_for_code(29)) == "not authorized for this operation on the topic"


def test_only_a_nonzero_error_code_raises_a_request_error() -> None:
    raise_for_code(0)
    with pytest.raises(RequestError, match="not the controller"):
        raise_for_code(41)


def test_authorized_operations_bitmask_is_decoded() -> None:
    assert decode_authorized_operations(OPERATIONS_OMITTED) is None
    assert decode_authorized_operations(0) == frozenset()
    assert decode_authorized_operations(1 << 3 | 1 << 15) == {
        AclOperation.READ,
        AclOperation.TWO_PHASE_COMMIT,
    }
