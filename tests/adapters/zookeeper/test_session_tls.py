"""TLS between a session and a small ZooKeeper: trust, names, client certificates, and ports of the wrong kind."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConnectError, ConnectStep
from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from tests.adapters.zookeeper.server import FakeServer
from tests.adapters.zookeeper.tree import Tree
from tests.support.zk_config_files import read_zk_text

CERTIFICATES = Path(__file__).parents[2] / "support" / "certificates"
CA_FILE = CERTIFICATES / "authority.pem"
NEXT_PING_S = 50
"""Shorter than the ping interval of a five-minute session, which a stalled read would wait for."""


def config(*, trusts: bool = True, identity: str | None = None) -> ZkConfig:
    lines = ["zookeeper.ssl.client.enable=true"]
    if trusts:
        lines.append(f"zookeeper.ssl.truststore.location={CA_FILE}")
    if identity:
        lines.append(f"zookeeper.ssl.keystore.location={CERTIFICATES / identity}")
    return read_zk_text("\n".join(lines))


@asynccontextmanager
async def serving(
    certificate: str | None = "server.pem", *, wants_client: bool = False
) -> AsyncIterator[FakeServer]:
    context: ssl.SSLContext | None = None
    if certificate is not None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(CERTIFICATES / certificate)
    if context is not None and wants_client:
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(CA_FILE)
    tree = Tree()
    tree.cluster()
    async with FakeServer(tree, context) as server:
        yield server


async def failure(server: FakeServer, config: ZkConfig, timeout_s: float = 5) -> ConnectError:
    with pytest.raises(ConnectError) as caught:
        await look_up_cluster(server.ensemble, config, timeout_s=timeout_s)
    return caught.value


@pytest.mark.slow
@pytest.mark.parametrize("wants_client", [False, True])
async def test_zookeeper_tls_connects_to_a_trusted_server_with_or_without_a_client_certificate(
    wants_client: bool,
) -> None:
    async with serving(wants_client=wants_client) as server:
        found = await look_up_cluster(
            server.ensemble, config(identity="client.pem" if wants_client else None)
        )
    assert len(found.brokers) == 3


@pytest.mark.slow
async def test_concurrent_zookeeper_reads_over_tls_complete_without_waiting_for_the_next_ping() -> None:
    async with serving() as server:
        session = KazooSession(server.ensemble, replace(config(), session_timeout_s=300))
        session.start()
        while session.state is not SessionState.CONNECTED:  # noqa: ASYNC110 - kazoo's threads set it
            await asyncio.sleep(0.01)
        async with asyncio.timeout(NEXT_PING_S):
            await asyncio.gather(*(session.get("/controller_epoch") for _ in range(200)))
        await session.close()


@pytest.mark.slow
async def test_untrusted_zookeeper_server_certificate_is_rejected() -> None:
    async with serving() as server:
        error = await failure(server, config(trusts=False))
    assert error.step is ConnectStep.TLS
    assert error.reason.startswith("the server's certificate was rejected: ")


@pytest.mark.slow
async def test_zookeeper_server_certificate_for_another_hostname_is_rejected() -> None:
    async with serving("elsewhere.pem") as server:
        error = await failure(server, config())
    assert error.step is ConnectStep.TLS
    assert "certificate was rejected" in error.reason


@pytest.mark.slow
async def test_tls_connection_to_a_plaintext_zookeeper_port_reports_that_the_port_does_not_use_tls() -> None:
    async with serving(None) as server:
        error = await failure(server, config(), timeout_s=1)
    assert error.step is ConnectStep.TLS
    assert "does not use TLS" in error.reason


@pytest.mark.slow
async def test_plaintext_connection_to_a_zookeeper_tls_port_suggests_tls() -> None:
    async with serving() as server:
        error = await failure(server, NO_ZK_CONFIG)
    assert error.step is ConnectStep.PROTOCOL
    assert "TLS" in error.reason
