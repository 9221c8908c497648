"""SASL authentication against a stub: what is sent, and the reason given for each failure."""

import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from aiokafka.conn import AIOKafkaConnection
from aiokafka.errors import SaslAuthenticationFailed

from ktui.adapters.client.authentication import token_source
from ktui.adapters.client.authentication.client_properties import parse_security, read_security
from ktui.adapters.client.authentication.security import Mechanism, PasswordLogin, Security, SecurityProtocol
from ktui.adapters.client.connections.connection import Connection, ConnectionOpener
from ktui.adapters.client.connections.reasons import describe_sasl_error
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.common.errors import AuthenticationError, ConnectError, ConnectionLostError, ConnectStep
from ktui.adapters.common.secret import Secret
from tests.adapters.client.connections.sasl_stubs import (
    AUTHENTICATE,
    HANDSHAKE,
    PLAIN,
    TokenEndpoint,
    another_endpoint,
    handshake_response,
    oauth,
    stub,
    verdict,
)
from tests.adapters.client.connections.stub import METADATA, ReceivedRequest, Stub, running


async def login(node: Stub, properties: str = PLAIN) -> Connection:
    return await ConnectionOpener(parse_security(properties, "client.properties")).open(
        node.address, timeout_s=5
    )


async def refusal(node: Stub, properties: str = PLAIN) -> str:
    async with running(node):
        with pytest.raises(ConnectError) as caught:
            await login(node, properties)
    assert caught.value.step is ConnectStep.SASL
    assert "s3cret" not in str(caught.value)
    return caught.value.reason


async def test_sasl_plain_sends_the_handshake_and_the_credentials() -> None:
    node = stub(verdict())
    async with running(node):
        connection = await login(node)
        connection.abort()
    assert node.keys() == [HANDSHAKE, AUTHENTICATE]
    assert node.received[-1].tail.endswith(b"alice\0alice\0s3cret")
    assert connection.renew_at is None


async def test_sasl_session_with_a_lifetime_is_scheduled_for_renewal() -> None:
    node = stub(verdict(lifetime_ms=60_000))
    async with running(node):
        connection = await login(node)
        connection.abort()
    assert connection.renew_at is not None


async def test_error_for_a_wrong_password_shows_the_brokers_message() -> None:
    message = "Authentication failed: Invalid username or password"
    assert await refusal(stub(verdict(58, message))) == message


async def test_rejected_non_ascii_password_costs_one_login_and_gets_a_hint(tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text(PLAIN.replace("s3cret", "Schlüssel"), encoding="utf-8")
    sent: list[str] = []

    def judge(request: ReceivedRequest) -> bytes:
        sent.append(request.tail.rpartition(b"\0")[2].decode())
        return verdict(58, "no such user")

    async with running(node := stub(judge)):
        with pytest.raises(AuthenticationError, match=r"ISO-8859-1.*\\u00c3\\u00bc"):
            await ConnectionOpener(read_security(file)).open(node.address, timeout_s=5)
    assert sent == ["Schlüssel"]


async def test_control_characters_in_a_brokers_sasl_error_are_replaced_with_question_marks() -> None:
    assert await refusal(stub(verdict(58, "no\x1b[2J"))) == "no?[2J"


async def test_authentication_error_mentions_trailing_whitespace_in_the_password() -> None:
    opener = ConnectionOpener(parse_security(PLAIN.replace("s3cret", "s3cret "), "client.properties"))
    async with running(node := stub(verdict(58))):
        with pytest.raises(ConnectError, match=r"authentication failed; the password ends with whitespace$"):
            await opener.open(node.address, timeout_s=5)


async def test_sasl_rejection_without_a_message_is_reported_as_authentication_failed() -> None:
    assert await refusal(stub(verdict(58))) == "authentication failed"


async def test_disabled_mechanism_error_lists_the_enabled_mechanisms() -> None:
    node = stub(verdict(), handshake=handshake_response("SCRAM-SHA-256", "SCRAM-SHA-512", error=33))
    assert (
        await refusal(node) == "PLAIN is not enabled on this listener (enabled: SCRAM-SHA-256, SCRAM-SHA-512)"
    )


async def test_error_points_to_security_protocol_if_the_listener_does_not_use_sasl() -> None:
    expected = "this listener does not use SASL, but security.protocol is SASL_PLAINTEXT"
    assert await refusal(stub(verdict(), handshake=handshake_response(error=34))) == expected


async def test_error_points_to_security_protocol_if_the_node_lacks_the_sasl_apis() -> None:
    node = stub(verdict())
    node.versions = {3: (0, 13)}
    assert await refusal(node) == "this node does not use SASL, but security.protocol is SASL_PLAINTEXT"


async def test_disconnect_during_authentication_gets_a_specific_error_message() -> None:
    node = stub(verdict())
    node.closes_at = AUTHENTICATE
    assert await refusal(node) == "the connection was closed during authentication"


async def test_disconnect_right_after_authentication_is_reported_as_a_lost_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def log_in(transport: AIOKafkaConnection) -> None:
        transport.close()

    monkeypatch.setattr(AIOKafkaConnection, "_do_sasl_handshake", log_in)
    async with running(node := stub(verdict())):
        connection = await login(node)
        with pytest.raises(
            ConnectionLostError, match="the connection was closed before the response arrived"
        ):
            await connection.exchange(RawRequest(METADATA, 12, b"", is_flexible=True))


async def test_connection_times_out_at_the_sasl_step_if_authentication_gets_no_response() -> None:
    node = stub(lambda request: None)
    async with running(node):
        with pytest.raises(ConnectError) as caught:
            await ConnectionOpener(parse_security(PLAIN, "x")).open(node.address, timeout_s=1)
    assert (caught.value.step, caught.value.reason) == (ConnectStep.SASL, "no response within 1 s")


async def test_malformed_scram_response_fails_authentication() -> None:
    scram = PLAIN.replace("=PLAIN", "=SCRAM-SHA-256").replace("plain.PlainLogin", "scram.ScramLogin")
    node = stub(verdict(data=b"hello"), handshake=handshake_response("SCRAM-SHA-256"))
    assert await refusal(node, scram) == "malformed authentication response"


@pytest.fixture
def endpoint() -> Iterator[type[TokenEndpoint]]:
    with another_endpoint() as running_one:
        yield running_one


@pytest.mark.parametrize("lifetime", [b"3600", b'"3599"'])
async def test_oauth_token_is_fetched_once_and_sent_with_extensions(
    endpoint: type[TokenEndpoint], lifetime: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    endpoint.reply = (200, b'{"access_token": "t1", "expires_in": %s}' % lifetime)
    node = stub(verdict())
    async with running(node):
        connector = ConnectionOpener(parse_security(oauth(endpoint.url), "x"))
        for _ in range(2):
            (await connector.open(node.address, timeout_s=5)).abort()
    assert endpoint.received == [("Basic bWU6cGFzc3BocmFzZQ==", b"grant_type=client_credentials&scope=kafka")]
    assert node.received[-1].tail.endswith(b"n,,\x01auth=Bearer t1\x01logicalCluster=lkc-1\x01\x01")


@pytest.mark.slow
async def test_oauth_token_that_arrives_after_a_connect_timeout_is_used_for_the_next_connection(
    endpoint: type[TokenEndpoint], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    is_due = threading.Event()
    handle_post = endpoint.do_POST
    monkeypatch.setattr(endpoint, "do_POST", lambda self: (is_due.wait(), handle_post(self)))
    node = stub(verdict())
    async with running(node):
        connector = ConnectionOpener(parse_security(oauth(endpoint.url), "x"))
        for _ in range(2):
            with pytest.raises(
                ConnectError,
                match=r"SASL: cannot get a token from http://127\S+/token: no response within 0.1 s",
            ):
                await connector.open(node.address, timeout_s=0.1)
        is_due.set()
        (await connector.open(node.address, timeout_s=5)).abort()
    assert len(endpoint.received) == 1


async def test_rejected_oauth_token_is_reported_with_the_broker_status(
    endpoint: type[TokenEndpoint], monkeypatch: pytest.MonkeyPatch
) -> None:
    """RFC 7628, 3.2.3: a rejection is first a challenge, and an error only after the client
    responds to it.
    """
    monkeypatch.setenv("no_proxy", "127.0.0.1")

    def authenticate(request: ReceivedRequest) -> bytes:
        if request.tail.endswith(b"\0\0\0\1\x01"):
            return verdict(58, '{"status":"invalid_token"}')
        return verdict(data=b'{"status":"invalid_token"}')

    node = stub(authenticate)
    assert (
        await refusal(node, oauth(endpoint.url))
        == f'the broker rejected the token from {endpoint.url}: {{"status":"invalid_token"}}'
    )


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        ((401, b"{}"), "HTTP 401 Unauthorized"),
        ((200, b"<html>"), "the response is not JSON"),
        ((200, b"[]"), "the response is not a JSON object"),
        ((200, b"{}"), "the response has no access_token"),
    ],
)
async def test_error_says_why_the_token_endpoints_response_contains_no_usable_token(
    endpoint: type[TokenEndpoint], reply: tuple[int, bytes], reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    endpoint.reply = reply
    url: str = endpoint.url
    assert await refusal(stub(verdict()), oauth(url)) == f"cannot get a token from {url}: {reason}"


async def test_token_file_with_a_byte_order_mark_and_crlf_is_accepted(tmp_path: Path) -> None:
    (tmp_path / "token").write_bytes("t1\r\n".encode("utf-8-sig"))
    async with running(node := stub(verdict())):
        (await login(node, oauth((tmp_path / "token").as_uri()))).abort()
    assert b"auth=Bearer t1\x01" in node.received[-1].tail


async def test_error_names_the_oauth_token_file_if_it_does_not_exist() -> None:
    reason = await refusal(stub(verdict()), oauth("file:///no/such/file"))
    assert (
        reason
        == "cannot get a token from file:///no/such/file: /no/such/file cannot be read: no such file or "
        "directory"
    )


async def test_client_secret_is_not_sent_to_a_redirect_target(
    endpoint: type[TokenEndpoint], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with another_endpoint() as other:
        endpoint.reply = (302, b"")
        endpoint.moved_to = other.url
        reason = await refusal(stub(verdict()), oauth(endpoint.url))
        assert "HTTP 302 Found; ktui does not follow redirects" in reason
        assert other.received == []


@pytest.mark.slow
async def test_rejected_client_secret_is_tried_only_three_times_in_half_an_hour(
    endpoint: type[TokenEndpoint], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setattr(token_source, "FAILURE_CACHE_S", 0.0)
    endpoint.reply = (401, b"{}")
    now = [0.0]
    nodes = [stub(verdict()) for _ in range(3)]
    async with running(*nodes):
        opener = ConnectionOpener(parse_security(oauth(endpoint.url), "x"), clock=lambda: now[0])
        for _ in range(60):
            now[0] += 30
            for node in nodes:
                with pytest.raises(AuthenticationError, match="HTTP 401"):
                    await opener.open(node.address, timeout_s=5)
    assert len(endpoint.received) == 3


def test_rejected_scram_login_names_a_non_ascii_user_name_as_the_cause() -> None:
    security = Security(
        SecurityProtocol.SASL_PLAINTEXT, PasswordLogin(Mechanism.SCRAM_SHA_512, "Jürgen", Secret("x"))
    )
    error = SaslAuthenticationFailed("invalid credentials")
    assert "rejects user names with non-ASCII" in describe_sasl_error(error, security, ()).reason
