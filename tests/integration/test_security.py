"""SASL and TLS on one real combined node, with a listener for each security protocol."""

import asyncio
from collections.abc import Iterator

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.common.errors import ConnectionLostError, ConnectStep
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.security_node import (
    ALICE,
    CERTIFICATES,
    PLAIN,
    SCRAM,
    SESSION_MS,
    Node,
    format_with_users,
    login,
    refusal,
    request_metadata,
    running,
    server_properties,
    wait_until_responding,
)
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.kraft]

TRUST = f"ssl.truststore.type=PEM\nssl.truststore.location={CERTIFICATES / 'authority.pem'}"
IDENTITY = f"ssl.keystore.type=PEM\nssl.keystore.location={CERTIFICATES / 'client.pem'}"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("node")
    listeners = ("PLAINTEXT", "SASL_PLAINTEXT", "SSL", "CONTROLLER")
    ports = dict(zip(listeners, claim_ports(folder, len(listeners)), strict=True))
    config = folder / "server.properties"
    config.write_text(properties_text(server_properties(folder, ports)), encoding="ascii")
    runtime = Runtime(
        find_java(), SandboxMode.KRAFT, class_path(RELEASES[SandboxMode.KRAFT], lambda line: None)
    )
    format_with_users(runtime, config)
    with running(runtime, config, folder / "server.log") as server:
        asyncio.run(wait_until_responding(Node(ports), server))
        yield Node(ports)


@pytest.mark.parametrize(
    "properties",
    [
        ALICE,
        login("SCRAM-SHA-256", SCRAM, "bob", "bobs-256"),
        login("SCRAM-SHA-512", SCRAM, "bob", "bobs-512"),
    ],
    ids=["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"],
)
async def test_client_authenticates_with_sasl_plain_and_both_scram_mechanisms(
    node: Node, properties: str
) -> None:
    pool = node.pool("SASL_PLAINTEXT", properties)
    await request_metadata(pool)
    await pool.close()


@pytest.mark.parametrize(
    "properties",
    [
        login("PLAIN", PLAIN, "alice", "wrong"),
        login("PLAIN", PLAIN, "nobody", "wrong"),
        login("SCRAM-SHA-256", SCRAM, "bob", "wrong"),
        login("SCRAM-SHA-512", SCRAM, "bob", "wrong"),
        login("SCRAM-SHA-512", SCRAM, "nobody", "wrong"),
    ],
)
async def test_wrong_credentials_cause_a_sasl_error_that_does_not_contain_the_password(
    node: Node, properties: str
) -> None:
    error = await refusal(node.pool("SASL_PLAINTEXT", properties))
    assert error.step is ConnectStep.SASL
    assert error.reason.startswith("Authentication failed")
    assert "wrong" not in str(error)


async def test_requests_keep_succeeding_while_expiring_sasl_sessions_are_renewed(node: Node) -> None:
    """KIP-368: requests succeed on every lane across several sessions."""
    pool = node.pool("SASL_PLAINTEXT", ALICE)
    try:
        async with asyncio.timeout(SERVER_PATIENCE_S):
            while pool.traffic()[Lane.ADMIN].connections < 3:
                for lane in (Lane.READ, Lane.ADMIN):
                    await fetch_metadata(pool.bootstrap_link(lane, timeout_s=30), ())
                await asyncio.sleep(0.05)
    finally:
        await pool.close()


async def test_request_succeeds_after_the_sasl_session_expired_while_idle(node: Node) -> None:
    pool = node.pool("SASL_PLAINTEXT", ALICE)
    await request_metadata(pool)
    await asyncio.sleep(SESSION_MS / 1000 + 0.5)
    await request_metadata(pool)
    await pool.close()


async def test_client_connects_with_mutual_tls(node: Node) -> None:
    pool = node.pool("SSL", f"security.protocol=SSL\n{TRUST}\n{IDENTITY}")
    await request_metadata(pool)
    await pool.close()


async def test_tls_error_mentions_the_client_certificate_if_none_is_sent_to_an_mtls_listener(
    node: Node,
) -> None:
    error = await refusal(node.pool("SSL", f"security.protocol=SSL\n{TRUST}"))
    assert error.step is ConnectStep.TLS
    assert "client certificate" in error.reason


async def test_server_certificate_from_an_unknown_ca_is_rejected(node: Node) -> None:
    error = await refusal(node.pool("SSL", "security.protocol=SSL"))
    assert error.step is ConnectStep.TLS
    assert error.reason.startswith("the server's certificate was rejected")


async def test_tls_client_reports_that_the_listener_does_not_use_tls_if_the_listener_is_plaintext(
    node: Node,
) -> None:
    error = await refusal(node.pool("PLAINTEXT", f"security.protocol=SSL\n{TRUST}"))
    assert error.step is ConnectStep.TLS
    assert "does not use TLS" in error.reason


async def test_connection_error_mentions_tls_if_a_plaintext_client_connects_to_a_tls_listener(
    node: Node,
) -> None:
    error = await refusal(node.pool("SSL", ""))
    assert "TLS" in str(error)


async def test_sasl_client_reports_that_the_listener_does_not_use_sasl_if_the_listener_is_plaintext(
    node: Node,
) -> None:
    error = await refusal(node.pool("PLAINTEXT", ALICE))
    assert error.step is ConnectStep.SASL
    assert error.reason == "this listener does not use SASL, but security.protocol is SASL_PLAINTEXT"


async def test_connection_error_suggests_authenticating_if_a_sasl_listener_gets_no_credentials(
    node: Node,
) -> None:
    pool = node.pool("SASL_PLAINTEXT", "")
    with pytest.raises(ConnectionLostError, match="the listener may require authentication"):
        await request_metadata(pool)
    await pool.close()
