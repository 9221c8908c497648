"""SASL, digest ACLs and TLS against a real ZooKeeper that hides Kafka's nodes: who reads, and what others are told."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import pytest

from tests.integration.secured_zookeeper import (
    DIGEST,
    MODULE,
    PASSWORD,
    TLS,
    Server,
    fill,
    told,
)

pytestmark = [pytest.mark.integration, pytest.mark.matrix, pytest.mark.zookeeper]

LOGIN: Final = f'zookeeper.sasl.jaas.config={MODULE} username="ops" password="{PASSWORD}";\n'


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    server = Server(tmp_path_factory.mktemp("zk"))
    process = server.start()
    try:
        fill(server.port)
        yield server
    finally:
        process.kill()
        process.wait()


@pytest.mark.parametrize(
    ("config", "tls"), [(LOGIN, False), (DIGEST, False), (LOGIN + TLS, True), (DIGEST + TLS, True)],
    ids=["sasl", "digest", "sasl over tls", "digest over tls"],
)  # fmt: skip
async def test_who_logs_in_reads_what_is_hidden(server: Server, config: str, *, tls: bool) -> None:
    found = await told(server, config, tls=tls)
    assert not found.faults
    assert list(found.tables) == ["orders"]


@pytest.mark.parametrize(
    "config",
    ["", "zookeeper.auth=digest:ann:wrong\n", LOGIN.replace("ops", "stranger")],
    ids=["nobody", "wrong digest", "a name that the server does not know, whom it lets in as nobody"],
)
async def test_what_is_hidden_is_named(server: Server, config: str) -> None:
    found = await told(server, config, wants="hidden by a ZooKeeper ACL")
    assert any("/brokers/" in reason for reason in found.faults.values())
    assert not found.tables


async def test_a_login_that_is_refused_says_so(server: Server) -> None:
    found = await told(server, LOGIN.replace(PASSWORD, "mistaken"), wants="authentication failed")
    assert all("mistaken" not in reason for reason in found.faults.values())


async def test_tls_without_a_certificate_and_tls_on_the_plain_port(server: Server) -> None:
    alone = "".join(line for line in TLS.splitlines(keepends=True) if "keystore" not in line)
    await told(server, alone, tls=True, wants="client certificate")
    await told(server, TLS, wants="perhaps the port does not use TLS")
