"""The advice for each way in which a connection fails, starting from the library's exception."""

import errno
import socket
import ssl
from pathlib import Path

import pytest
from aiokafka import errors as kafka_errors

from ktui.adapters.client.authentication.oauth import TokenError
from ktui.adapters.client.authentication.security import Security, SecurityProtocol, TlsSettings
from ktui.adapters.client.authentication.tls_restrictions import TlsRestrictions
from ktui.adapters.client.connections import reasons
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.reasons import UnexpectedBytesError
from ktui.adapters.client.tunnels.command import CommandTunnel
from ktui.adapters.client.tunnels.proxies import SocksProxy
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdvertisedAddressError,
    AllAddressesFailedError,
    ConnectError,
    ConnectStep,
    FailureKind,
)
from ktui.adapters.common.secret import Secret
from ktui.adapters.live.advice import with_advice
from ktui.adapters.zookeeper.connection.attempts import ConnectAttempts

CLIENT = Path(__file__).parents[2] / "support" / "certificates" / "client.pem"
ADDRESS = Address("b", 9093)
PLAIN = Security()
TLS = Security(SecurityProtocol.SSL)
SASL = Security(SecurityProtocol.SASL_PLAINTEXT)
MUTUAL_TLS = Security(SecurityProtocol.SSL, tls=TlsSettings(identity=Secret(CLIENT.read_text())))
FEW_CIPHERS = Security(
    SecurityProtocol.SSL, tls=TlsSettings(restrictions=TlsRestrictions(frozenset(), "AES128-SHA", None, ()))
)
NAME, CONNECT, HANDSHAKE, LOGIN, PROTOCOL, _ = ConnectStep


def untrusted(code: int, message: str) -> ssl.SSLError:
    error = ssl.SSLCertVerificationError()
    error.verify_code, error.verify_message = code, message
    return error


def tls_error(reason: str) -> ssl.SSLError:
    error = ssl.SSLError()
    error.reason = reason
    return error


def broker_failure(error: Exception, step: ConnectStep, security: Security) -> ConnectError:
    opener = ConnectionOpener(PLAIN)
    opener.security = security  # The settings only have to describe the failure, so they need not load.
    return opener._connect_error(ADDRESS, error, step, None)


def advice_for(error: ConnectError) -> str:
    return with_advice(error).partition(f"{error}; ")[2]


BROKER_FAILURES = [
    (untrusted(18, "self-signed certificate"), HANDSHAKE, TLS, "server-certificate", "add the server's CA"),
    (untrusted(10, "certificate has expired"), HANDSHAKE, TLS, "server-certificate", "renew the server's"),
    (untrusted(9, "certificate is not yet valid"), HANDSHAKE, TLS, "server-certificate", "check this machine's clock"),
    (untrusted(23, "certificate revoked"), HANDSHAKE, TLS, "server-certificate", "replace the server's"),
    (untrusted(12, "CRL has expired"), HANDSHAKE, TLS, "server-certificate", "use a current revocation list"),
    (untrusted(62, "Hostname mismatch, certificate is not valid for 'b'."), HANDSHAKE, TLS, "server-certificate",
     "connect with a host name"),
    (untrusted(64, "IP address mismatch, certificate is not valid for '::1'."), HANDSHAKE, TLS, "server-certificate",
     "connect with a host name"),
    (tls_error("WRONG_VERSION_NUMBER"), HANDSHAKE, TLS, "not-tls", "use a TLS port"),
    (tls_error("TLSV1_ALERT_PROTOCOL_VERSION"), HANDSHAKE, TLS, "other", "compare ssl.enabled.protocols"),
    (tls_error("SSLV3_ALERT_HANDSHAKE_FAILURE"), HANDSHAKE, FEW_CIPHERS, "client-certificate",
     "compare ssl.enabled.protocols"),
    (tls_error("SSLV3_ALERT_HANDSHAKE_FAILURE"), HANDSHAKE, TLS, "client-certificate", "set a client certificate"),
    (tls_error("TLSV1_ALERT_UNKNOWN_CA"), PROTOCOL, MUTUAL_TLS, "client-certificate", "renew the certificate"),
    (tls_error("BAD_RECORD_TYPE"), HANDSHAKE, TLS, "other", "check security.protocol and the CA"),
    (EOFError(), PROTOCOL, TLS, "other", "set a client certificate"),
    (EOFError(), PROTOCOL, MUTUAL_TLS, "other", "renew the certificate"),
    (OSError(errno.EIO, "I/O error"), HANDSHAKE, TLS, "other", "use a TLS port"),
    (UnexpectedBytesError(b"\x15\x03\x03\x00"), PROTOCOL, PLAIN, "tls-required",
     "set security.protocol to SSL or SASL_SSL"),
    (UnexpectedBytesError(b"HTTP/1.1"), PROTOCOL, PLAIN, "other", "check security.protocol, and that this port"),
    (OSError(errno.EMFILE, "Too many open files"), CONNECT, PLAIN, "open-files", "raise this machine's limit"),
    (kafka_errors.UnsupportedSaslMechanismError(), LOGIN, SASL, "sasl", "set sasl.mechanism to one of"),
    (kafka_errors.IllegalSaslStateError(), LOGIN, SASL, "sasl", "set security.protocol to SSL or PLAINTEXT"),
    (kafka_errors.IncompatibleBrokerVersion(), LOGIN, SASL, "sasl", "set security.protocol to SSL or PLAINTEXT"),
    (kafka_errors.SaslAuthenticationFailed("failed"), LOGIN, SASL, "sasl", "check sasl.mechanism, the username"),
    (TokenError("cannot get a token from x: HTTP 500"), LOGIN, SASL, "token-endpoint", "check the token endpoint"),
]  # fmt: skip


@pytest.mark.parametrize(("error", "step", "security", "kind", "advice"), BROKER_FAILURES)
def test_broker_failure_has_its_public_kind_and_its_own_advice(
    error: Exception, step: ConnectStep, security: Security, kind: str, advice: str
) -> None:
    failure = broker_failure(error, step, security)
    assert failure.kind == kind
    assert advice_for(failure).startswith(advice)
    assert advice_for(AllAddressesFailedError([failure, failure])).startswith(advice)
    assert advice_for(AdvertisedAddressError(failure, broker=1, bootstrap="a:9093")).startswith(advice)


@pytest.mark.parametrize("error", [EOFError(), tls_error("SSLV3_ALERT_CERTIFICATE_UNKNOWN")])
@pytest.mark.parametrize(("now", "advice"), [(0.0, "check this machine's clock"), (2.0**36, "renew the")])
def test_advice_for_a_client_certificate_depends_on_its_validity_period(
    error: Exception, now: float, advice: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(reasons.time, "time", lambda: now)
        failure = broker_failure(error, PROTOCOL, MUTUAL_TLS)
    assert failure.kind is FailureKind.CLIENT_CERTIFICATE
    assert advice_for(failure).startswith(advice)


@pytest.mark.parametrize(
    ("step", "security", "advice"),
    [(HANDSHAKE, TLS, "use a TLS port"), (PROTOCOL, PLAIN, "check security.protocol, and that this port")],
)
def test_connection_that_closes_at_once_gets_advice_for_its_settings(
    step: ConnectStep, security: Security, advice: str
) -> None:
    failure = broker_failure(EOFError(), step, security)
    assert failure.kind is FailureKind.CLOSED
    assert f"Otherwise, {advice}" in advice_for(failure)


def test_refusal_behind_a_command_gets_advice_for_the_command() -> None:
    tunnel = CommandTunnel("nc {host} {port}")
    tunnel._record_exit(ADDRESS, 1, "nc: connect to b port 9093 (tcp) failed: Connection refused")
    failure = broker_failure(tunnel.explain_error(ADDRESS, EOFError()), PROTOCOL, PLAIN)
    assert failure.kind is FailureKind.REFUSED
    assert advice_for(failure).startswith("check the --via command")


def test_refusal_behind_a_proxy_gets_advice_for_the_proxy() -> None:
    proxy = SocksProxy("the proxy", Address("p", 1080), None)
    ours, theirs = socket.socketpair()
    with ours, theirs, pytest.raises(TunnelError) as raised:  # noqa: PT012 - the proxy's part comes first
        theirs.sendall(b"\x05\x00" + b"\x05\x05\x00\x01")
        proxy._handshake(ours, ADDRESS)
    failure = broker_failure(raised.value, CONNECT, PLAIN)
    assert failure.kind is FailureKind.REFUSED
    assert advice_for(failure).startswith("check the --via proxy")


@pytest.mark.parametrize(
    ("error", "step", "is_tls", "advice"),
    [
        (untrusted(18, "self-signed certificate"), HANDSHAKE, True, "add the server's CA certificate to zookeeper"),
        (untrusted(10, "certificate has expired"), HANDSHAKE, True, "add the server's CA certificate to zookeeper"),
        (tls_error("SSLV3_ALERT_BAD_CERTIFICATE"), HANDSHAKE, True, "set zookeeper.ssl.keystore.location"),
        (tls_error("WRONG_VERSION_NUMBER"), HANDSHAKE, True, "use the secureClientPort"),
        (TimeoutError(), HANDSHAKE, True, "use the secureClientPort"),
        (TimeoutError(), PROTOCOL, False, "check the port, and that a majority"),
        (EOFError(), PROTOCOL, True, "set zookeeper.ssl.keystore.location"),
        (EOFError(), PROTOCOL, False, "check that a majority of the ZooKeeper servers are running, or set"),
        (EOFError(), LOGIN, False, "check zookeeper.sasl.jaas.config"),
        (OSError(), NAME, False, "check the host name"),
    ],
)  # fmt: skip
def test_zookeeper_failure_keeps_the_kind_other_and_has_its_own_advice(
    error: Exception, step: ConnectStep, is_tls: bool, advice: str
) -> None:
    attempts = ConnectAttempts(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if is_tls else None)
    attempts.begin(ADDRESS, step)
    attempts.failed(error)
    assert attempts.failure is not None
    assert attempts.failure.kind is FailureKind.OTHER
    assert advice_for(attempts.failure).startswith(advice)


def test_zookeeper_handshake_that_is_still_waiting_suggests_a_plaintext_port() -> None:
    attempts = ConnectAttempts(None)
    attempts.begin(ADDRESS, HANDSHAKE)
    assert (error := attempts.timeout_error()) is not None
    assert advice_for(error).startswith("use the secureClientPort")
