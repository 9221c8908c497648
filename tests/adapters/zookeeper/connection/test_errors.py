import pytest
from kazoo.exceptions import (
    EXCEPTIONS,
    ConnectionClosedError,
    ConnectionLoss,
    KazooException,
    MarshallingError,
    NoAuthError,
    SessionExpiredError,
    UnimplementedError,
)

from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NoResponseError,
    NotSupportedError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.zookeeper.connection.errors import translate_zookeeper_error


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (NoAuthError(), AuthorizationError),
        (UnimplementedError(), NotSupportedError),
        (ConnectionLoss(), NoResponseError),
        (SessionExpiredError(), NoResponseError),
        (ConnectionClosedError(), NoResponseError),
        (KazooException("its own"), NoResponseError),
        (MarshallingError(), RequestError),
        (RuntimeError("xids do not match"), ProtocolError),
    ],
)
def test_kazoo_errors_are_translated_to_adapter_errors(
    error: Exception, expected: type[AdapterError]
) -> None:
    ours = translate_zookeeper_error(error, "/brokers/ids", is_zookeepers=isinstance(error, KazooException))
    assert type(ours) is expected
    assert "\n" not in str(ours)


def test_every_zookeeper_error_code_has_a_message() -> None:
    for error in EXCEPTIONS.values():
        assert str(translate_zookeeper_error(error(), "/a", is_zookeepers=True))
