"""TLS between the connection and a stub: trust, names, client certificates, and ports of the wrong kind."""

import asyncio
import socket
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.client.authentication.certificate_validity import CertificateValidity
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.frame_reader import FrameReader
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.connections.resolve import Resolver
from ktui.adapters.client.connections.transport import Transport
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectError, ConnectionLostError, ConnectStep
from tests.adapters.client.connections.stub import METADATA, Stub, running, tcp_server
from tests.adapters.client.connections.tls_stubs import CA_FILE, CERTIFICATES, TRUST, server
from tests.support.patience import PATIENCE_S

IDENTITY = f"ssl.keystore.type=PEM\nssl.keystore.location={CERTIFICATES / 'client.pem'}\n"


def connector(properties: str) -> ConnectionOpener:
    return ConnectionOpener(parse_security(f"security.protocol=SSL\n{properties}", "client.properties"))


async def failure(address: Address, properties: str, timeout_s: float = 5) -> ConnectError:
    with pytest.raises(ConnectError) as caught:
        await connector(properties).open(address, timeout_s=timeout_s)
    assert caught.value.step is ConnectStep.TLS
    return caught.value


async def test_tls_connects_to_a_server_with_a_trusted_certificate() -> None:
    stub = Stub(tls=server(), responses={METADATA: b"\0answer"})
    async with running(stub):
        connection = await connector(TRUST).open(stub.address, timeout_s=5)
        assert await connection.exchange(RawRequest(METADATA, 12, b"", is_flexible=True)) == b"answer"
        connection.abort()
        await connection.wait_closed()


async def test_tls_connects_if_the_truststore_holds_the_server_certificate_instead_of_its_ca() -> None:
    stub = Stub(tls=server())
    async with running(stub):
        trust = f"ssl.truststore.location={CERTIFICATES / 'server.pem'}\n"
        connection = await connector(trust).open(stub.address, timeout_s=5)
        connection.abort()


@pytest.mark.slow
async def test_untrusted_server_certificate_is_rejected() -> None:
    stub = Stub(tls=server())
    async with running(stub):
        error = await failure(stub.address, "")
    assert error.reason.startswith("the server's certificate was rejected: ")


async def test_hostname_mismatch_is_rejected_unless_verification_is_disabled() -> None:
    stub = Stub(tls=server("elsewhere.pem"))
    async with running(stub):
        error = await failure(stub.address, TRUST)
        assert "mismatch" in error.reason
        no_check = f"{TRUST}ssl.endpoint.identification.algorithm=\n"
        connection = await connector(no_check).open(stub.address, timeout_s=5)
        connection.abort()


async def test_hostname_with_a_trailing_dot_matches_the_certificate(monkeypatch: pytest.MonkeyPatch) -> None:
    stub = Stub(tls=server())
    async with running(stub):
        found = [(socket.AF_INET, ("127.0.0.1", stub.address.port))]
        monkeypatch.setattr(Resolver, "resolve", lambda self, address: asyncio.sleep(0, found))
        connection = await connector(TRUST).open(Address("localhost.", 9093), timeout_s=5)
        connection.abort()


@pytest.mark.parametrize("file", ["client.pem", "client-encrypted.pem"])
async def test_mtls_connects_with_an_encrypted_or_unencrypted_private_key(file: str) -> None:
    stub = Stub(tls=server(wants_client=True))
    identity = f"ssl.keystore.location={CERTIFICATES / file}\nssl.key.password=secret\n"
    async with running(stub):
        connection = await connector(TRUST + identity).open(stub.address, timeout_s=5)
        connection.abort()


@pytest.mark.parametrize(
    ("by_now", "shown"),
    [("elsewhere.pem", "elsewhere"), ("client.pem", "client"), ("authority.pem", "client")],
)
async def test_renewed_client_certificate_is_reloaded_from_its_file(
    by_now: str, shown: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(CertificateValidity, "is_nearly_over", lambda self, now: True)
    file = tmp_path / "mine.pem"
    file.write_bytes((CERTIFICATES / "client.pem").read_bytes())
    ours = connector(f"{TRUST}ssl.keystore.location={file}\n")
    file.write_bytes((CERTIFICATES / by_now).read_bytes())
    stub = Stub(tls=server(wants_client=True))
    async with running(stub):
        connection = await ours.open(stub.address, timeout_s=5)
        (writer,) = stub._server.writers
        assert writer.get_extra_info("peercert")["subject"] == ((("commonName", shown),),)
        connection.abort()


async def test_missing_client_certificate_error_names_the_keystore_setting() -> None:
    stub = Stub(tls=server(wants_client=True))
    async with running(stub):
        error = await failure(stub.address, TRUST)
    assert "client certificate" in error.reason
    assert "(ssl.keystore.location)" in error.reason


async def test_error_points_to_security_protocol_if_tls_is_used_on_a_plaintext_port() -> None:
    async with tcp_server(lambda reader, writer: writer.write(b"\0\0\0\2no")) as address:
        error = await failure(address, TRUST)
    assert error.reason == "the port does not use TLS, but security.protocol is SSL"


async def test_error_says_that_the_port_may_not_use_tls_after_a_disconnect_during_the_handshake() -> None:
    async with tcp_server(lambda reader, writer: None) as address:
        error = await failure(address, TRUST)
    assert error.reason.startswith("the connection was closed during the handshake; perhaps a proxy")
    assert error.reason.endswith("the port does not use TLS")


async def test_tls_handshake_with_a_silent_port_times_out() -> None:
    received = asyncio.Queue[bytes]()

    async def listen(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        received.put_nowait(await reader.read())

    async with tcp_server(listen) as address:
        error = await failure(address, TRUST, timeout_s=1)
        sent = await asyncio.wait_for(received.get(), PATIENCE_S)
    assert error.reason == "no response within 1 s"
    assert sent.startswith(b"\x16\x03"), "a TLS handshake record"
    assert len(sent) == 5 + int.from_bytes(sent[3:5]), "nothing follows the ClientHello"


async def test_error_mentions_tls_if_plaintext_is_used_on_a_tls_port() -> None:
    stub = Stub(tls=server())
    async with running(stub):
        with pytest.raises(ConnectError) as caught:
            await ConnectionOpener(PLAINTEXT).open(stub.address, timeout_s=5)
    assert "TLS" in str(caught.value)


async def test_tls_connection_closed_during_a_request_is_a_lost_connection() -> None:
    stub = Stub(tls=server(), closes_at=METADATA)
    async with running(stub):
        connection = await connector(TRUST).open(stub.address, timeout_s=5)
        with pytest.raises(ConnectionLostError):
            await connection.exchange(RawRequest(METADATA, 12, b"", is_flexible=True))


@pytest.mark.parametrize(
    ("properties", "reason"),
    [
        (f"ssl.keystore.location={CERTIFICATES / 'client-encrypted.pem'}", "requires ssl.key.password"),
        (
            f"ssl.keystore.location={CERTIFICATES / 'client-encrypted.pem'}\nssl.key.password=wrong",
            "ssl.key.password does not decrypt the private key",
        ),
        (f"ssl.keystore.location={CA_FILE}", "a certificate but no private key"),
        (
            "ssl.truststore.certificates=-----BEGIN CERTIFICATE-----abcd-----END CERTIFICATE-----",
            "cannot read the CA certificates",
        ),
    ],
)
def test_unusable_keystore_or_truststore_is_a_config_error(properties: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason) as caught:
        connector(properties)
    assert "wrong" not in str(caught.value)
    assert str(caught.value).startswith("client.properties: ")


async def test_next_connection_succeeds_after_an_attempt_is_cancelled_at_the_end_of_its_tls_handshake(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A socket that is closed under its transport makes every later connection with that descriptor fail."""
    stub = Stub(tls=server())
    connection_made = FrameReader.connection_made
    async with running(stub):
        opening = asyncio.ensure_future(connector(TRUST).open(stub.address, timeout_s=5))
        handshakes: list[asyncio.Task[Any] | None] = []
        handshake = Transport.handshake

        async def remember_task(self: Transport, *arguments: Any) -> None:
            handshakes.append(asyncio.current_task())
            await handshake(self, *arguments)

        def cancel_when_made(self: FrameReader, transport: asyncio.BaseTransport) -> None:
            connection_made(self, transport)
            assert handshakes[0] is not None
            handshakes[0].cancel()

        with monkeypatch.context() as patch:
            patch.setattr(Transport, "handshake", remember_task)
            patch.setattr(FrameReader, "connection_made", cancel_when_made)
            await asyncio.wait([opening])
        assert opening.cancelled()
        (await connector(TRUST).open(stub.address, timeout_s=5)).abort()
