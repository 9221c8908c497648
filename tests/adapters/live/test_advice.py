"""What to try when a connection fails."""

from __future__ import annotations

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode, refusal
from ktui.adapters.common.errors import (
    ConnectFailed,
    ConnectionBroke,
    ConnectStep,
    NobodyReached,
    ProtocolError,
    ZooKeeperFailed,
)
from ktui.adapters.live.advice import advice, with_advice


@pytest.mark.parametrize("step", list(ConnectStep))
def test_every_step_has_something_to_try(step: ConnectStep) -> None:
    assert advice(step, "some reason")


@pytest.mark.parametrize(
    ("step", "reason", "words"),
    [
        (ConnectStep.TLS, "the server's certificate is refused: certificate has expired", "clock"),
        (ConnectStep.TLS, "the server's certificate is refused: self-signed certificate", "ssl.truststore"),
        (
            ConnectStep.TLS,
            "the server seems to want a client certificate (ssl.keystore.location)",
            "ssl.keystore",
        ),
        (ConnectStep.TLS, "the port speaks TLS, but security.protocol is PLAINTEXT", "SASL_SSL"),
        (ConnectStep.SASL, "PLAIN is not offered there; offered: SCRAM-SHA-512", "offered as sasl.mechanism"),
        (ConnectStep.SASL, "Authentication failed", "password"),
        (ConnectStep.NAME, "its address is not known", "that this broker runs"),
    ],
)
def test_the_reason_decides(step: ConnectStep, reason: str, words: str) -> None:
    assert words in advice(step, reason)


def test_advice_to_turn_off_tls_says_what_that_costs() -> None:
    reason = "the port does not speak TLS"
    assert "would connect unencrypted" in advice(ConnectStep.TLS, reason)
    assert "would connect unencrypted" in with_advice(ZooKeeperFailed("z:2181", ConnectStep.TLS, reason))


def test_a_sentence_ends_with_it() -> None:
    refused = ConnectFailed("b:9092", ConnectStep.CONNECT, "connection refused")
    assert with_advice(refused).startswith("b:9092: connect: connection refused; try: check the port")
    assert with_advice(NobodyReached([refused, refused])).count("; try: ") == 1
    closed = ConnectionBroke("b:9092: SASL: closed; perhaps a login is wanted")
    assert "; try: SASL_SSL" in with_advice(closed)
    assert "wanted; try: " in with_advice(ConnectionBroke(f"{closed}."))
    assert with_advice(ConnectionBroke("b:9092: no answer within 5 s")) == "b:9092: no answer within 5 s"
    assert with_advice(ProtocolError("does not speak TLS")) == "does not speak TLS"
    assert "try: a broker's address with -b" in with_advice(refusal(ErrorCode.MISMATCHED_ENDPOINT_TYPE))


@pytest.mark.parametrize(
    ("step", "reason", "words"),
    [
        *((step, "some reason", "") for step in ConnectStep),
        (ConnectStep.CONNECT, "connection refused", "that ZooKeeper runs"),
        (
            ConnectStep.PROTOCOL,
            "the folder (chroot) /kafka does not exist in this ZooKeeper",
            "zookeeper.connect",
        ),
        (
            ConnectStep.TLS,
            "the server's certificate is refused: self-signed",
            "zookeeper.ssl.truststore.location",
        ),
        (ConnectStep.SASL, "the login is refused: user or password is wrong", "--zk-config"),
    ],
)
def test_zookeeper_has_settings_of_its_own(step: ConnectStep, reason: str, words: str) -> None:
    sentence = with_advice(ZooKeeperFailed("zk:2181", step, reason))
    assert sentence.startswith(f"ZooKeeper zk:2181: {step}: {reason}; try: ")
    assert words in sentence
    assert "security.protocol" not in sentence
