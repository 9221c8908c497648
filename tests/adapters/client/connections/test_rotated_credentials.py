"""When a connection reads certificates and tokens again, and when it does not."""

import shutil
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.authentication import kerberos
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.credential_reloader import RELOAD_INTERVAL_S
from ktui.adapters.client.authentication.security import KerberosLogin, Security, SecurityProtocol
from ktui.adapters.client.authentication.token_source import TokenSource
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.common.errors import ConnectError, FailureKind
from ktui.adapters.common.secret import Secret
from ktui.adapters.sandbox.security.secured_files import unsecured_token
from tests.adapters.client.connections.sasl_stubs import (
    AUTHENTICATE,
    another_endpoint,
    handshake_response,
    oauth,
    stub,
    verdict,
)
from tests.adapters.client.connections.stub import Stub, running
from tests.adapters.client.connections.tls_stubs import CA_FILE, CERTIFICATES, server
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PATIENCE_S


class Client:
    def __init__(self, properties: str) -> None:
        self.now = 0.0
        self.opener = ConnectionOpener(
            parse_security(properties, "client.properties"), clock=lambda: self.now
        )

    async def failure(self, node: Stub, *, is_broker: bool = True) -> FailureKind | None:
        try:
            (await self.opener.open(node.address, timeout_s=PATIENCE_S, is_broker=is_broker)).abort()
        except ConnectError as error:
            return error.kind
        return None


@pytest.mark.slow
@pytest.mark.parametrize("is_requested", [False, True])
async def test_corrected_truststore_is_picked_up_after_the_reload_interval_or_a_manual_retry(
    tmp_path: Path, is_requested: bool
) -> None:
    truststore = tmp_path / "ca.pem"
    node = Stub(tls=server())
    truststore.write_text(
        "-----BEGIN CERT" + (CERTIFICATES / "client.pem").read_text().split("-----BEGIN CERT")[1]
    )
    client = Client(f"security.protocol=SSL\nssl.truststore.location={truststore}")
    async with running(node):
        assert await client.failure(node) is FailureKind.SERVER_CERTIFICATE
        truststore.write_text("half written")
        assert await client.failure(node) is FailureKind.SERVER_CERTIFICATE
        shutil.copy(CA_FILE, truststore)
        assert await client.failure(node) is FailureKind.SERVER_CERTIFICATE
        if is_requested:
            client.opener.retry_now()
        else:
            client.now += RELOAD_INTERVAL_S
        assert await client.failure(node) is None


async def test_token_rejected_three_times_is_not_sent_again_until_the_token_file_changes(
    tmp_path: Path,
) -> None:
    token = tmp_path / "token"
    node = stub(lambda request: verdict(0 if b"renewed" in request.tail else 58))
    token.write_text("expired")
    client = Client(oauth(token.as_uri()))
    async with running(node):
        for _ in range(5):
            assert await client.failure(node) is FailureKind.TOKEN_FILE
            client.now += 3_600
        assert node.keys().count(AUTHENTICATE) == 3
        token.write_text("renewed")
        assert await client.failure(node) is None


@pytest.mark.parametrize(
    ("has_sasl", "is_broker", "fetches"),
    [(False, False, 1), (False, True, 1), (True, False, 1), (True, True, 2)],
)
async def test_rejected_oauth_token_is_refetched_only_if_the_rejection_came_from_a_broker(
    has_sasl: bool, is_broker: bool, fetches: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    broker = stub(verdict())
    other = stub(verdict(58), handshake=None if has_sasl else handshake_response(error=34))
    with another_endpoint() as issuer:
        client = Client(oauth(issuer.url))
        async with running(broker, other):
            failures = [
                await client.failure(broker),
                await client.failure(other, is_broker=is_broker),
                await client.failure(broker),
            ]
    assert failures == [None, FailureKind.TOKEN if has_sasl else FailureKind.SASL, None]
    assert len(issuer.received) == fetches


@pytest.mark.parametrize(
    ("lifetimes_s", "failure"),
    [((5, 3_600), None), ((5, 5), FailureKind.TOKEN), ((-5,), FailureKind.TOKEN)],
    ids=["renewed", "the next one expires too", "expired before the login"],
)
async def test_token_that_expires_during_the_login_is_renewed_once_without_a_backoff(
    lifetimes_s, failure, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = 1_800_000_000
    expiries = []

    def fetch(*_):
        lifetime_s = lifetimes_s[len(expiries)]
        expiries.append(now + lifetime_s)
        return Secret(unsecured_token("me", lifetime_s)), 3_600.0

    def respond_after_ten_seconds(_):
        nonlocal now
        now += 10
        return verdict(0 if now < expiries[-1] else 58)

    monkeypatch.setattr(time, "time", lambda: now)
    monkeypatch.setattr(TokenSource, "_fetch", fetch)
    node = stub(respond_after_ten_seconds)
    client = Client(oauth(f"http://{closed_port()}"))
    async with running(node):
        assert await client.failure(node) is failure
        assert node.keys().count(AUTHENTICATE) == len(lifetimes_s)
        assert await client.failure(node) is failure
    assert len(expiries) == len(lifetimes_s)


@pytest.mark.slow
async def test_timeout_waiting_for_the_kdc_is_reported_as_a_kerberos_failure(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    is_over = threading.Event()
    node = stub(verdict(), handshake=handshake_response("GSSAPI"))

    def wait_for_kdc(*_: object) -> Iterator[tuple[bytes, bool]]:
        yield b"", is_over.wait(PATIENCE_S)

    monkeypatch.setattr(kerberos, "_gssapi_exchange", wait_for_kdc)
    opener = ConnectionOpener(Security(SecurityProtocol.SASL_PLAINTEXT, KerberosLogin("kafka")))
    async with running(node):
        with pytest.raises(ConnectError) as caught:
            await opener.open(node.address, timeout_s=1)
    is_over.set()
    assert caught.value.kind is FailureKind.KERBEROS
