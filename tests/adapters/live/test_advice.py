"""What to try when a connection fails."""

from __future__ import annotations

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.errors import (
    AllAddressesFailedError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
    ProtocolError,
    ZooKeeperConnectError,
)
from ktui.adapters.live.advice import connection_advice, with_advice


@pytest.mark.parametrize("step", list(ConnectStep))
def test_every_connection_step_has_troubleshooting_advice(step: ConnectStep) -> None:
    assert connection_advice(step, "some reason")


@pytest.mark.parametrize(
    ("step", "reason", "words"),
    [
        (ConnectStep.TLS, "the server's certificate was rejected: certificate has expired", "clock"),
        (ConnectStep.TLS, "the server's certificate was rejected: self-signed certificate", "ssl.truststore"),
        (
            ConnectStep.TLS,
            "the server appears to require a client certificate (ssl.keystore.location)",
            "ssl.keystore",
        ),
        (ConnectStep.TLS, "the port uses TLS, but security.protocol is PLAINTEXT", "SASL_SSL"),
        (
            ConnectStep.SASL,
            "PLAIN is not enabled on this listener; offered: SCRAM-SHA-512",
            "one of the enabled mechanisms",
        ),
        (ConnectStep.SASL, "Authentication failed", "password"),
        (ConnectStep.NAME, "its address is unknown", "that the broker is running"),
    ],
)
def test_connection_advice_names_what_to_check_for_each_known_failure(
    step: ConnectStep, reason: str, words: str
) -> None:
    assert words in connection_advice(step, reason)


def test_advice_to_disable_tls_says_that_the_connection_would_be_unencrypted() -> None:
    reason = "the port does not use TLS"
    assert "to connect without encryption" in connection_advice(ConnectStep.TLS, reason)
    assert "to connect without encryption" in with_advice(
        ZooKeeperConnectError("z:2181", ConnectStep.TLS, reason, FailureKind.OTHER)
    )


def test_connection_advice_is_appended_to_the_error_message() -> None:
    refused = ConnectError("b:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    assert with_advice(refused).startswith("b:9092: connect: connection refused; check the port")
    assert with_advice(AllAddressesFailedError([refused, refused])).count("; check the port") == 1
    closed = ConnectionLostError("b:9092: SASL: closed; the listener may require authentication")
    assert "; set security.protocol to SASL_SSL" in with_advice(closed)
    assert "authentication; set " in with_advice(ConnectionLostError(f"{closed}."))
    assert (
        with_advice(ConnectionLostError("b:9092: no response within 5 s")) == "b:9092: no response within 5 s"
    )
    assert with_advice(ProtocolError("does not use TLS")) == "does not use TLS"
    assert "use -b for a broker's address" in with_advice(error_for_code(ErrorCode.MISMATCHED_ENDPOINT_TYPE))


@pytest.mark.parametrize(
    ("step", "reason", "words"),
    [
        *((step, "some reason", "") for step in ConnectStep),
        (ConnectStep.CONNECT, "connection refused", "that ZooKeeper is running"),
        (
            ConnectStep.PROTOCOL,
            "the chroot /kafka does not exist in this ZooKeeper ensemble",
            "zookeeper.connect",
        ),
        (
            ConnectStep.TLS,
            "the server's certificate was rejected: self-signed",
            "zookeeper.ssl.truststore.location",
        ),
        (ConnectStep.SASL, "authentication failed: the username or password is wrong", "--zk-config"),
    ],
)
def test_zookeeper_connection_error_gets_zookeeper_specific_advice(
    step: ConnectStep, reason: str, words: str
) -> None:
    kind = FailureKind.REFUSED if reason == "connection refused" else FailureKind.OTHER
    message = with_advice(ZooKeeperConnectError("zk:2181", step, reason, kind))
    assert message.startswith(f"ZooKeeper zk:2181: {step}: {reason}; ")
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
