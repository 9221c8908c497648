"""SASL, digest ACLs and TLS on a real ZooKeeper that hides Kafka's znodes from anonymous clients."""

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
    run_source,
)

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.zookeeper]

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
async def test_authenticated_client_reads_protected_znodes(server: Server, config: str, *, tls: bool) -> None:
    found = await run_source(server, config, tls=tls)
    assert not found.faults
    assert list(found.tables) == ["orders"]


@pytest.mark.parametrize(
    "config",
    ["", "zookeeper.auth=digest:ann:wrong\n", LOGIN.replace("ops", "stranger")],
    ids=["nobody", "wrong digest", "a name that the server does not know, whom it lets in as nobody"],
)
async def test_znodes_hidden_by_an_acl_are_listed_in_the_error(server: Server, config: str) -> None:
    found = await run_source(server, config, wants="hidden by a ZooKeeper ACL")
    assert any("/brokers/" in reason for reason in found.faults.values())
    assert not found.tables


async def test_rejected_authentication_is_reported_without_the_password(server: Server) -> None:
    found = await run_source(server, LOGIN.replace(PASSWORD, "mistaken"), wants="authentication failed")
    assert all("mistaken" not in reason for reason in found.faults.values())


async def test_zookeeper_tls_error_points_to_a_missing_client_certificate_or_a_plaintext_port(
    server: Server,
) -> None:
    alone = "".join(line for line in TLS.splitlines(keepends=True) if "keystore" not in line)
    await run_source(server, alone, tls=True, wants="client certificate")
    await run_source(server, TLS, wants="perhaps the port does not use TLS")
