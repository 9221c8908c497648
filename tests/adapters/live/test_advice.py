"""What to try when a connection fails."""

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.errors import (
    AllAddressesFailedError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureCause,
    FailureDetail,
    FailureKind,
    ProtocolError,
    ZooKeeperConnectError,
)
from ktui.adapters.live.advice import connection_advice, with_advice


@pytest.mark.parametrize("step", list(ConnectStep))
def test_every_connection_step_has_troubleshooting_advice(step: ConnectStep) -> None:
    assert connection_advice(step, FailureKind.OTHER, FailureKind.OTHER)


def test_advice_for_an_unknown_broker_is_to_check_that_it_runs() -> None:
    error = ConnectError("broker 7", ConnectStep.NAME, "its address is unknown", FailureKind.UNKNOWN_ADDRESS)
    assert "that the broker is running" in with_advice(error)


def test_words_in_a_message_do_not_select_advice() -> None:
    assert with_advice(ConnectionLostError("token-1:9092: no response")) == "token-1:9092: no response"
    error = ConnectError("b:9092", ConnectStep.SASL, "unknown user token-service", FailureKind.SASL)
    assert with_advice(error).endswith("the username and the password")


def test_every_detail_has_advice() -> None:
    for detail in FailureDetail:
        error_class = ZooKeeperConnectError if detail is FailureDetail.CHROOT else ConnectError
        error = error_class("b:9092", ConnectStep.TLS, "failed", FailureKind.OTHER)
        assert with_advice(error) != with_advice(error.with_cause(detail))


def test_advice_to_disable_tls_says_that_the_connection_would_be_unencrypted() -> None:
    reason = "the port does not use TLS"
    for error_class in (ConnectError, ZooKeeperConnectError):
        error = error_class("b:9093", ConnectStep.TLS, reason, FailureKind.NOT_TLS)
        assert "to connect without encryption" in with_advice(error)


def test_connection_advice_is_appended_to_the_error_message() -> None:
    refused = ConnectError("b:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    assert with_advice(refused).startswith("b:9092: connect: connection refused; check the port")
    assert with_advice(AllAddressesFailedError([refused, refused])).count("; check the port") == 1
    closed = ConnectionLostError("b:9092: SASL: closed; the listener may require authentication")
    closed.kind = FailureKind.SASL_REQUIRED
    assert "; set security.protocol to SASL_SSL" in with_advice(closed)
    assert "authentication; set " in with_advice(ConnectionLostError(f"{closed}.").with_cause(closed.cause))
    assert (
        with_advice(ConnectionLostError("b:9092: no response within 5 s")) == "b:9092: no response within 5 s"
    )
    assert with_advice(ProtocolError("does not use TLS")) == "does not use TLS"
    assert "use -b for a broker's address" in with_advice(error_for_code(ErrorCode.MISMATCHED_ENDPOINT_TYPE))


@pytest.mark.parametrize(
    ("step", "cause", "words"),
    [
        *((step, None, "") for step in ConnectStep),
        (ConnectStep.CONNECT, FailureKind.REFUSED, "that ZooKeeper is running"),
        (ConnectStep.PROTOCOL, FailureDetail.CHROOT, "zookeeper.connect"),
        (ConnectStep.TLS, FailureKind.SERVER_CERTIFICATE, "zookeeper.ssl.truststore.location"),
        (ConnectStep.SASL, None, "--zk-config"),
    ],
)
def test_zookeeper_connection_error_gets_zookeeper_specific_advice(
    step: ConnectStep, cause: FailureCause | None, words: str
) -> None:
    message = with_advice(
        ZooKeeperConnectError("zk:2181", step, "failed", FailureKind.OTHER).with_cause(cause)
    )
    assert message.startswith(f"ZooKeeper zk:2181: {step}: failed; ")
    assert words in message
    assert "security.protocol" not in message


@pytest.mark.parametrize("step", [ConnectStep.TLS, ConnectStep.SASL])
def test_advice_for_a_tls_or_sasl_timeout_points_to_the_network_rather_than_credentials(
    step: ConnectStep,
) -> None:
    message = with_advice(ConnectError("b:9093", step, "no response within 10 s", FailureKind.TIMEOUT))
    assert "network" in message
    assert "truststore" not in message
    assert "password" not in message


def test_plaintext_timeout_advice_mentions_the_network_before_the_security_protocol() -> None:
    error = ConnectError("b:9092", ConnectStep.PROTOCOL, "no response within 10 s", FailureKind.TIMEOUT)
    message = with_advice(error)
    assert message.index("network") < message.index("security.protocol")
