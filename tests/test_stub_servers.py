"""A stub server that has stopped has no connections, threads or tasks left."""

import asyncio
import socket
import ssl
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, asynccontextmanager, contextmanager, suppress
from typing import Any

import pytest

from tests.adapters.client.connections.sasl_stubs import another_endpoint
from tests.adapters.client.connections.stub import Stub, running, tcp_server
from tests.adapters.client.http.http_stub import server_tls, serving
from tests.adapters.connectors.stub_worker import StubWorker
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.adapters.zookeeper.server import FakeServer
from tests.adapters.zookeeper.tree import Tree
from tests.support.clients.independent import wait_until
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.network.non_kafka_servers import CERTIFICATE, Forwarder, black_hole, tls_server
from tests.support.network.proxies import HttpConnect, Socks
from tests.support.network.slow_exporter import slow_exporter
from tests.support.network.slow_link import SlowLink
from tests.support.network.switchable_forward import SwitchableForward
from tests.support.patience import PATIENCE_S
from tests.support.programs.watch_process import Webhook

type Start = Callable[[], AbstractContextManager[Any]]


@contextmanager
def in_front_of_a_silent_server(make: Callable[[str], AbstractContextManager[Any]]) -> Iterator[Any]:
    with black_hole() as silent, make(silent.address) as proxy:
        yield proxy


PLAINTEXT: dict[str, Start] = {
    "http": serving,
    "read-only registry": StubRegistry,
    "stateful registry": StatefulRegistry,
    "worker": StubWorker,
    "webhook": Webhook,
    "token endpoint": another_endpoint,
    "socks": Socks,
    "http proxy": HttpConnect,
    "forwarder": lambda: in_front_of_a_silent_server(Forwarder),
    "switchable forward": lambda: in_front_of_a_silent_server(SwitchableForward),
    "cutting proxy": lambda: in_front_of_a_silent_server(lambda to: CuttingProxy(0, port_in(to))),
}
TLS: dict[str, Start] = {
    "tls": tls_server,
    "https": lambda: serving(server_tls()),
    "worker": lambda: StubWorker(CERTIFICATE),
}


def port_in(address: str) -> int:
    return int(address.rpartition(":")[2].partition("/")[0])


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), PATIENCE_S)


def is_disconnected(client: socket.socket) -> bool:
    """Return whether the server ends the connection without a response. Raises TimeoutError if it stays open."""
    with suppress(ConnectionResetError):
        return client.recv(1) == b""
    return True


def check_stop(start: Start, *, shakes_hands: bool = False) -> None:
    earlier = set(threading.enumerate())
    with ExitStack() as clients:
        with start() as server:
            listening = set(threading.enumerate())
            client = clients.enter_context(connect(port_in(getattr(server, "url", None) or server.address)))
            if shakes_hands:
                trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                trust.load_verify_locations(CERTIFICATE.with_name("authority.pem"))
                client = clients.enter_context(trust.wrap_socket(client, server_hostname="localhost"))
            wait_until(lambda: set(threading.enumerate()) - listening, PATIENCE_S, "the client is served")
        assert set(threading.enumerate()) <= earlier
        assert is_disconnected(client)


@pytest.mark.parametrize("name", PLAINTEXT)
def test_stopped_stub_disconnects_its_client_and_ends_its_threads(name: str) -> None:
    check_stop(PLAINTEXT[name])


@pytest.mark.parametrize("shakes_hands", [False, True])
@pytest.mark.parametrize("name", TLS)
def test_stopped_tls_stub_disconnects_its_client_before_and_after_the_handshake(name, shakes_hands) -> None:
    check_stop(TLS[name], shakes_hands=shakes_hands)


def test_stopped_stub_abandons_a_slow_response() -> None:
    earlier = set(threading.enumerate())
    with ExitStack() as clients:
        with slow_exporter(3 * PATIENCE_S, str) as (url, starts):
            client = clients.enter_context(connect(port_in(url)))
            client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            wait_until(lambda: starts, PATIENCE_S, "the scrape starts")
        assert set(threading.enumerate()) <= earlier
        assert is_disconnected(client)


def test_stopped_slow_link_disconnects_its_client() -> None:
    with black_hole() as silent, ExitStack() as clients:
        with SlowLink() as link:
            client = clients.enter_context(connect(port_in(link.route(silent.address))))
            wait_until(lambda: silent.connected_at, PATIENCE_S, "the link connects")
        assert is_disconnected(client)


@asynccontextmanager
async def broker(tls: ssl.SSLContext | None) -> AsyncIterator[int]:
    async with running(stub := Stub(tls=tls)):
        yield stub.address.port


@asynccontextmanager
async def zookeeper(tls: ssl.SSLContext | None) -> AsyncIterator[int]:
    async with FakeServer(Tree(), tls) as server:
        yield server.ensemble.addresses[0].port


@asynccontextmanager
async def hung_server(tls: ssl.SSLContext | None) -> AsyncIterator[int]:
    async with tcp_server(lambda *_: asyncio.Event().wait(), tls) as address:
        yield address.port


@pytest.mark.parametrize("iterations", range(7))
@pytest.mark.parametrize("has_tls", [False, True])
@pytest.mark.parametrize("start", [broker, zookeeper, hung_server])
async def test_stopped_asyncio_stub_disconnects_a_client_at_any_step_of_accepting_it(
    start, has_tls, iterations
) -> None:
    with ExitStack() as clients:
        async with start(server_tls() if has_tls else None) as port:
            client = clients.enter_context(connect(port))
            for _ in range(iterations):
                await asyncio.sleep(0)
        assert asyncio.all_tasks() == {asyncio.current_task()}
        assert is_disconnected(client)
