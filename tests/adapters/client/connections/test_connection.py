"""Each way in which connecting can fail, with its step and reason, and requests over an open
connection.
"""

import asyncio
import errno
import logging
import os
import socket
import subprocess
import sys
import textwrap
import threading
import tracemalloc
from collections.abc import Callable, Iterator

import pytest

from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections import connection, dial
from ktui.adapters.client.connections.connection import MAX_RESPONSE_BYTES, Connection, ConnectionOpener
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.request_frames import API_VERSIONS, RawRequest
from ktui.adapters.client.connections.resolve import Resolver
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConnectError, ConnectionLostError, ConnectStep, ProtocolError
from tests.adapters.client.connections.stub import (
    METADATA,
    ReceivedRequest,
    Stub,
    running,
    tcp_server,
    versions_body,
)
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S

REQUEST = RawRequest(METADATA, 12, b"question", is_flexible=True)


async def failure(address: Address, timeout_s: float = 5) -> ConnectError:
    """Try to connect and return the error."""
    with pytest.raises(ConnectError) as caught:
        await ConnectionOpener(PLAINTEXT).open(address, timeout_s=timeout_s)
    assert str(address) in str(caught.value)
    assert "\n" not in str(caught.value)
    return caught.value


async def opened(stub: Stub) -> Connection:
    return await ConnectionOpener(PLAINTEXT).open(stub.address, timeout_s=5)


def respond_with(data: bytes) -> Callable[[asyncio.StreamReader, asyncio.StreamWriter], None]:
    return lambda reader, writer: writer.write(data)


async def respond_with_http(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    await reader.read(4)
    writer.write(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")


@pytest.fixture
def silent_name_server(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """Lookups of names under `.silent` hang until the test ends."""
    real = socket.getaddrinfo
    release = threading.Event()
    lookups = list[str]()

    def getaddrinfo(host: str, *args: object, **options: int) -> object:
        if host.endswith(".silent") and not options.get("flags"):
            lookups.append(host)
            release.wait()
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        return real(host, *args, **options)  # type: ignore[arg-type]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    yield lookups
    release.set()


@pytest.mark.parametrize("name", ["no-such-name.invalid", "two..dots", "x" * 300])
async def test_connection_to_an_unresolvable_host_fails_at_the_name_resolution_step(name: str) -> None:
    error = await failure(Address(name, 9092))
    assert (error.step, error.reason.split(" (")[0]) == (ConnectStep.NAME, "does not resolve")


async def test_connection_fails_with_a_dns_timeout_if_the_dns_server_does_not_respond(
    silent_name_server: list[str],
) -> None:
    error = await failure(Address("a.silent", 9092), timeout_s=0.2)
    assert error.step is ConnectStep.NAME
    assert error.reason == "does not resolve (no response within 0.2 s from the DNS server)"


@pytest.mark.slow
async def test_hung_dns_lookup_does_not_block_connections_to_other_hosts(
    silent_name_server: list[str],
) -> None:
    stub = Stub()
    connector = ConnectionOpener(PLAINTEXT)
    async with running(stub):
        slow = [
            asyncio.ensure_future(connector.open(Address("b.silent", 9092), timeout_s=0.3)) for _ in range(50)
        ]
        while not silent_name_server:  # noqa: ASYNC110 - a thread fills it
            await asyncio.sleep(0.001)
        local = Address("localhost", stub.address.port)
        connection = await connector.open(local, timeout_s=5)
        connection.abort()
        outcomes = await asyncio.gather(*slow, return_exceptions=True)
    assert {type(outcome) for outcome in outcomes} == {ConnectError}
    assert silent_name_server == ["b.silent"]


@pytest.mark.parametrize("trouble", [Stub(is_hung=True), Stub(closes_at=API_VERSIONS)])
async def test_next_resolved_address_is_tried_if_the_first_does_not_respond(
    trouble: Stub, monkeypatch: pytest.MonkeyPatch
) -> None:
    healthy = Stub()
    async with running(trouble, healthy):
        found = [(socket.AF_INET, (each.address.host, each.address.port)) for each in (trouble, healthy)]
        monkeypatch.setattr(Resolver, "resolve", lambda self, address: asyncio.sleep(0, found))
        monkeypatch.setattr(connection, "_STAGGER_S", 0.01)
        ready = await ConnectionOpener(PLAINTEXT).open(Address("brokers", 9092), timeout_s=5)
        assert (trouble.connections, healthy.connections, ready.is_open) == (1, 1, True)
        ready.abort()


async def test_each_resolved_address_is_tried_once_if_all_refuse_the_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    tried: list[object] = []

    async def connect(family: socket.AddressFamily, sockaddr: object) -> None:
        tried.append(sockaddr)
        raise ConnectionRefusedError

    found = [(socket.AF_INET, ("127.0.0.1", port)) for port in (1, 2, 3)]
    monkeypatch.setattr(Resolver, "resolve", lambda self, address: asyncio.sleep(0, found))
    monkeypatch.setattr(dial, "_connect", connect)
    assert (await failure(Address("brokers", 9092))).reason == "connection refused"
    assert tried == [sockaddr for _, sockaddr in found]


@pytest.mark.slow
def test_hung_dns_lookup_does_not_delay_process_exit() -> None:
    program = """
        import asyncio, socket, threading
        from ktui.adapters.common.addresses import Address
        from ktui.adapters.common.errors import ConnectError
        from ktui.adapters.client.connections.connection import ConnectionOpener
        from ktui.adapters.client.authentication.security import PLAINTEXT
        socket.getaddrinfo = lambda *args, flags=0, **options: (
            (_ for _ in ()).throw(socket.gaierror(-2, "")) if flags else threading.Event().wait())
        async def main():
            asyncio.get_running_loop().slow_callback_duration = 60  # a busy machine is not a fault
            try:
                await ConnectionOpener(PLAINTEXT).open(Address("black.hole", 1), timeout_s=0.1)
            except ConnectError as error:
                print(error)
        asyncio.run(main())
    """
    command = [sys.executable, "-X", "dev", "-c", textwrap.dedent(program)]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    run = subprocess.run(
        command, env=environment, capture_output=True, text=True, timeout=PROCESS_PATIENCE_S, check=False
    )
    assert run.stdout.startswith("black.hole:1: name: does not resolve")
    assert (run.returncode, run.stderr) == (0, "")


async def test_connecting_to_a_closed_port_fails_with_connection_refused() -> None:
    error = await failure(parse_addresses(closed_port(), "closed")[0])
    assert (error.step, error.reason) == (ConnectStep.CONNECT, "connection refused")


@pytest.mark.parametrize(
    ("by_ipv4", "reason"),
    [(errno.ECONNREFUSED, "connection refused"), (errno.EHOSTUNREACH, "no route to host")],
)
@pytest.mark.parametrize("by_ipv6", [errno.EADDRNOTAVAIL, errno.ENETUNREACH, errno.ECONNREFUSED])
async def test_ipv4_error_is_reported_if_both_the_ipv6_and_the_ipv4_connection_fail(
    by_ipv6: int, by_ipv4: int, reason: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    codes = {socket.AF_INET6: by_ipv6, socket.AF_INET: by_ipv4}

    async def connect(family: socket.AddressFamily, sockaddr: object) -> None:
        raise OSError(codes[family], os.strerror(codes[family]))

    found = [(family, ("", 0)) for family in codes]
    monkeypatch.setattr(Resolver, "resolve", lambda self, address: asyncio.sleep(0, found))
    monkeypatch.setattr(dial, "_connect", connect)
    error = await failure(Address("broker", 9092))
    assert (error.step, error.reason) == (ConnectStep.CONNECT, reason)


async def test_tcp_connect_timeout_is_reported_as_no_response_within_the_timeout() -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        server.listen(0)
        address = Address(*server.getsockname())
        with socket.create_connection((address.host, address.port)):
            error = await failure(address, timeout_s=0.2)
    assert error.step is ConnectStep.CONNECT
    assert error.reason == "no response within 0.2 s"


@pytest.mark.parametrize(
    ("data", "step", "reason"),
    [
        (b"SSH-2.0-OpenSSH_9.6\r\n", ConnectStep.PROTOCOL, "this is an SSH server, not Kafka"),
        (
            b"-ERR unknown\r\n",
            ConnectStep.PROTOCOL,
            "this is not a Kafka server; it sent '-ERR unknown'",
        ),
        (b"\xff\xff\xff\xff\x1b[2J", ConnectStep.PROTOCOL, "this is not a Kafka server"),
        (b"\0\0\0\2ab", ConnectStep.PROTOCOL, "this is not a Kafka server"),
        (
            bytes.fromhex("15030300020246"),
            ConnectStep.TLS,
            "the port uses TLS, but security.protocol is PLAINTEXT",
        ),
        (b"\0\0\0\x08\0\0\0\x63abcd", ConnectStep.PROTOCOL, "the response does not match the request"),
        (b"\0\0\0\x08\0\0\0\x01abcd", ConnectStep.PROTOCOL, "truncated ApiVersions response"),
        (b"", ConnectStep.PROTOCOL, None),
    ],
)
async def test_connection_error_explains_an_unexpected_response_from_a_non_kafka_server(
    data: bytes, step: ConnectStep, reason: str | None
) -> None:
    async with tcp_server(respond_with(data)) as address:
        error = await failure(address)
    assert error.step is step
    assert reason is None or error.reason == reason


async def test_http_server_is_identified_as_not_kafka() -> None:
    async with tcp_server(respond_with_http) as address:
        error = await failure(address)
    assert (error.step, error.reason) == (ConnectStep.PROTOCOL, "this is an HTTP server, not Kafka")


async def test_error_for_a_port_that_closes_the_connection_lists_the_likely_causes() -> None:
    async with tcp_server(respond_with(b"")) as address:
        error = await failure(address)
    assert (
        "limit, this port is not Kafka, or it requires TLS (security.protocol is PLAINTEXT)" in error.reason
    )


async def test_connecting_times_out_if_the_server_never_answers_api_versions() -> None:
    stub = Stub(is_hung=True)
    async with running(stub):
        error = await failure(stub.address, timeout_s=1)
    assert (error.step, error.reason) == (ConnectStep.PROTOCOL, "no response within 1 s")


async def test_connecting_fails_with_the_error_code_if_api_versions_returns_an_error() -> None:
    stub = Stub(responses={18: versions_body({}, error=35)})
    async with running(stub):
        error = await failure(stub.address)
    assert (error.step, error.reason) == (ConnectStep.PROTOCOL, "ApiVersions failed with error 35")


async def test_new_connection_fetches_the_api_versions_and_can_send_a_request() -> None:
    def echo(request: ReceivedRequest) -> bytes:
        return b"\0" + request.tail

    stub = Stub(responses={METADATA: echo})
    async with running(stub):
        connection = await opened(stub)
        assert connection.versions[METADATA] == VersionRange(0, 13)
        assert await connection.exchange(REQUEST) == b"\0\x04ktui\0question"
        assert connection.is_open
        connection.abort()
        assert not connection.is_open
        await connection.wait_closed()


@pytest.mark.slow
async def test_large_response_is_received_intact() -> None:
    payload = bytes(range(256)) * 40_000
    stub = Stub(responses={METADATA: b"\0" + payload})
    async with running(stub):
        connection = await opened(stub)
        assert await connection.exchange(REQUEST) == payload
        connection.abort()


async def test_error_suggests_missing_authentication_if_the_broker_closes_before_its_first_response() -> None:
    stub = Stub(closes_at=METADATA)
    async with running(stub):
        connection = await opened(stub)
        with pytest.raises(ConnectionLostError, match="the listener may require authentication") as caught:
            await connection.exchange(REQUEST)
        assert str(stub.address) in str(caught.value)
        assert not connection.is_open


@pytest.mark.parametrize("size", [MAX_RESPONSE_BYTES + 1, 0x7FFFFFFF, -5, 0])
async def test_response_with_an_invalid_size_prefix_is_rejected_without_allocating_a_large_buffer(
    size: int,
) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        body = versions_body({METADATA: (0, 13)})
        writer.write((len(body) + 4).to_bytes(4, "big") + b"\0\0\0\1" + body)
        await reader.readuntil(b"question")
        writer.write(size.to_bytes(4, "big", signed=True) + b"abc")
        await reader.read()

    async with tcp_server(serve) as address:
        connection = await ConnectionOpener(PLAINTEXT).open(address, timeout_s=5)
        tracemalloc.start()
        try:
            with pytest.raises(ProtocolError, match="this is not a Kafka server"):
                await connection.exchange(REQUEST)
            assert tracemalloc.get_traced_memory()[1] < 8 << 20
        finally:
            tracemalloc.stop()
        assert not connection.is_open


async def test_mismatched_correlation_id_closes_the_connection() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(4)
        body = versions_body({METADATA: (0, 13)})
        writer.write((len(body) + 4).to_bytes(4, "big") + b"\0\0\0\1" + body)
        await reader.readuntil(b"question")
        writer.write(b"\0\0\0\x08\0\0\0\x63\0bcd")
        await reader.read()

    async with tcp_server(serve) as address:
        connection = await ConnectionOpener(PLAINTEXT).open(address, timeout_s=5)
        with pytest.raises(ProtocolError, match="the response does not match the request"):
            await connection.exchange(REQUEST)
        assert not connection.is_open


def test_log_messages_from_aiokafka_are_suppressed(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.DEBUG):
        for name in ("aiokafka", "aiokafka.conn"):
            logger = logging.getLogger(name)
            logger.debug("Request: %s", "password")
            logger.error("Unexpected exception", exc_info=ValueError())
    assert caplog.records == []


async def test_disconnect_error_has_no_tls_or_sasl_hint_if_the_broker_has_responded_before() -> None:
    """The broker is shutting down or restarting, and the connection settings were correct."""
    stub = Stub(responses={METADATA: b"\0answer"})
    async with running(stub):
        opener = ConnectionOpener(PLAINTEXT)
        first = await opener.open(stub.address, timeout_s=5)
        await first.exchange(REQUEST)
        second = await opener.open(stub.address, timeout_s=5)
        stub.closes_at = METADATA
        with pytest.raises(ConnectionLostError) as caught:
            await second.exchange(REQUEST)
        assert str(caught.value) == f"{stub.address}: the connection was closed before the response arrived"
        stub.closes_at = API_VERSIONS
        with pytest.raises(ConnectError) as failed:
            await opener.open(stub.address, timeout_s=5)
        assert (
            failed.value.reason == "the connection was closed; perhaps a proxy has no live broker behind it"
        )
        first.abort()
