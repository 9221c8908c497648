"""`--via` reaches every kind of server, and errors name the hop that failed."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.common.addresses import Address
from tests.adapters.client.connections.stub import METADATA, Stub, running
from tests.adapters.client.requests.metadata.responses import metadata_response, topic
from tests.adapters.connectors.stub_worker import StubWorker
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.network.non_kafka_servers import closed_port
from tests.support.network.proxies import RELAY, Socks
from tests.tui.cli.ktui_runner import ktui

HANDSHAKE = 17
AUTHENTICATE = 36
OFFERS_TOKENS = b"\0\0\0\0\0\1\0\x0bOAUTHBEARER"
LOGIN = """
security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.oauthbearer.token.endpoint.url=http://login.invalid:{port}/token
sasl.oauthbearer.client.credentials.client.id=me
sasl.oauthbearer.client.credentials.client.secret=hunter2
"""


class Tokens(QuietHandler):
    def do_POST(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"access_token": "the-token"}')


@pytest.fixture
def tokens() -> Iterator[int]:
    """Run an OAuth token endpoint and return its port."""
    with HttpServer(Tokens) as server:
        yield server.port


@pytest.mark.slow
def test_schema_registry_and_connect_worker_are_reached_through_the_proxy() -> None:
    with Socks() as proxy, StubRegistry() as registry, StubWorker() as worker:
        registry.add_subject("orders-value", "int")
        worker.put("to-s3", "RUNNING")
        via = ("--via", f"socks5://{proxy.address}")
        at = registry.url.replace("127.0.0.1", "registry.invalid")
        assert "orders-value" in ktui("schema", "list", "--schema-registry", at, *via).stdout
        at = worker.url.replace("127.0.0.1", "connect.invalid")
        assert "to-s3" in ktui("connector", "list", "--kafka-connect", at, *via).stdout
        assert {host for host, _ in proxy.received} == {"registry.invalid", "connect.invalid"}


@pytest.mark.slow
async def test_oauth_token_endpoint_is_reached_through_the_proxy(tokens: int, tmp_path: Path) -> None:
    config = tmp_path / "client.properties"
    config.write_text(LOGIN.format(port=tokens))
    broker = Stub(responses={HANDSHAKE: OFFERS_TOKENS}, closes_at=AUTHENTICATE)
    async with running(broker):
        with Socks() as proxy:
            at = f"b1.invalid:{broker.address.port}"
            words = ("doctor", "-b", at, "-c", str(config), "--via", f"socks5://{proxy.address}")
            done = await asyncio.to_thread(ktui, *words)
            assert set(proxy.received) == {("login.invalid", tokens), ("b1.invalid", broker.address.port)}
        assert any(b"the-token" in request.tail for request in broker.received), done.stdout


@pytest.mark.slow
def test_doctor_distinguishes_an_unreachable_proxy_from_an_unreachable_broker_behind_it() -> None:
    nowhere = closed_port()
    broker = Address("b1.invalid", int(nowhere.partition(":")[2]))
    with Socks() as socks:
        for via, reason in (
            (f"socks5://{nowhere}", f"cannot connect to the proxy {nowhere}: connection refused"),
            (
                f"socks5://{socks.address}",
                f"the proxy {socks.address} cannot reach {broker}: connection refused",
            ),
            (RELAY, "exited with status 1: relay: b1.invalid: Connection refused"),
        ):
            done = ktui("doctor", "-b", str(broker), "--via", via)
            assert done.returncode == 2
            (failure,) = [line for line in done.stdout.splitlines() if "failed" in line]
            assert failure.startswith(f"  bootstrap  {broker}: connect failed: ")
            assert failure.endswith(reason)


@pytest.mark.extended
async def test_advertised_host_cannot_inject_options_into_the_via_command(tmp_path: Path) -> None:
    """The broker advertises a host name that looks like an option."""
    heard = tmp_path / "heard"
    note = tmp_path / "note"
    note.write_text(f'#!/bin/sh\necho "$@" >> {heard}\nexec "$@"\n')
    note.chmod(0o700)
    host = "-oProxyCommand=id"
    known = metadata_response(9, [topic("t", 1, replicas=(1,), isr=(1,))], brokers=((1, host, 9092, None),))
    broker = Stub(versions={METADATA: (9, 9), 1: (4, 11), 2: (1, 5)}, responses={METADATA: b"\0" + known})
    async with running(broker):
        words = ("tail", "t", "-b", f"b1.invalid:{broker.address.port}", "--via", f"{note} {RELAY}")
        done = await asyncio.to_thread(ktui, *words, "--timeout", "4")
    assert f"{host!r} is not a valid host name, so it was not passed to note" in done.stderr
    assert "b1.invalid" in heard.read_text()
    assert host not in heard.read_text()


@pytest.mark.slow
def test_proxy_password_is_neither_printed_nor_logged(tmp_path: Path) -> None:
    log = tmp_path / "log"
    broker = f"b1.invalid:{closed_port().partition(':')[2]}"
    with Socks(wants_login=True) as proxy:
        for login in ("ann:hunter%202", "ann:hunter3"):
            via = f"socks5://{login}@{proxy.address}"
            words = ("doctor", "-b", broker, "--log-file", str(log), "--log-level", "debug")
            done = ktui(*words, KTUI_VIA=via)
            assert f"socks5://***@{proxy.address}" in done.stdout
            assert "hunter" not in done.stdout + done.stderr + log.read_text()
