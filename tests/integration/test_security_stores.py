"""Stores from a real keytool, against a real broker, controller and ZooKeeper that require mutual TLS."""

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep
from ktui.adapters.live.diagnostics import CONTROLLER, check_connection
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, SandboxMode
from tests.integration import secured_zookeeper as zookeeper
from tests.integration.security_node import (
    Node,
    format_with_users,
    refusal,
    request_metadata,
    running,
    server_properties,
    wait_until_responding,
)
from tests.support.keytool_stores import PASSWORD, VARIANTS, create_stores
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]


@pytest.fixture(scope="module")
def stores(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("stores")
    create_stores(directory)
    return directory


@pytest.fixture(scope="module")
def node(stores: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    directory = tmp_path_factory.mktemp("node")
    listeners = ("PLAINTEXT", "SSL", "CONTROLLER")
    ports = dict(zip(listeners, claim_ports(directory, len(listeners)), strict=True))
    properties = server_properties(directory, ports) | {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL",
        "ssl.client.auth": "required",
    }
    for store, name in (("keystore", "server.jks"), ("truststore", "trust.jks")):
        values = {"type": "JKS", "location": str(stores / name), "password": PASSWORD}
        properties |= {f"ssl.{store}.{key}": value for key, value in values.items()}
    config = directory / "server.properties"
    config.write_text(properties_text(properties), encoding="ascii")
    runtime = Runtime(find_java(), SandboxMode.KRAFT, class_path(RELEASES[SandboxMode.KRAFT], lambda _: None))
    format_with_users(runtime, config)
    with running(runtime, config, directory / "server.log") as server:
        asyncio.run(wait_until_responding(Node(ports), server))
        yield Node(ports)


@pytest.mark.parametrize("name", VARIANTS)
async def test_client_connects_over_mtls_with_every_supported_kind_of_keystore(
    node: Node, stores: Path, name: str
) -> None:
    if not (stores / VARIANTS[name].keystore).exists():
        pytest.skip("creating this store needs a JDK")
    pool = node.pool("SSL", VARIANTS[name].properties(stores))
    await request_metadata(pool)
    await pool.close()


@pytest.mark.parametrize("alias", ["a-expired", "b-foreign", "c-server-only"])
async def test_tls_handshake_fails_if_the_keystore_alias_selects_an_unusable_client_certificate(
    node: Node, stores: Path, alias: str
) -> None:
    properties = f"{VARIANTS['jks-several-entries'].properties(stores)}ssl.keystore.alias={alias}"
    assert (await refusal(node.pool("SSL", properties))).step is ConnectStep.TLS


def test_ktui_connects_to_the_broker_and_the_controller_using_a_separate_keystore_for_each(
    node: Node, stores: Path, tmp_path: Path
) -> None:
    for name, variant in (("broker", "jks-several-entries"), ("controller", "pkcs12-java8-rsa")):
        (tmp_path / name).write_text(VARIANTS[variant].properties(stores))
    broker = ("-b", f"{HOST}:{node.ports['SSL']}", "-c", str(tmp_path / "broker"), "--timeout", "30")
    doctor = ktui("doctor", *broker)
    assert (doctor.returncode, "using key 'ec' of" in doctor.stdout) == (0, True), doctor.stdout
    assert json.loads(ktui("status", "--json", *broker).stdout)["brokers"][0]["state"] == "up"
    target = ConnectionConfig(controller_command_config=str(tmp_path / "controller"))
    security = target.security_for_controllers()
    assert security is not None
    address = Address(HOST, node.ports["CONTROLLER"])
    check = asyncio.run(check_connection(CONTROLLER, address, security, timeout_s=30))
    assert check.is_ok, check.reason
    assert ConnectStep.TLS in check.steps


async def test_ktui_connects_to_zookeeper_over_mtls_with_a_jks_or_pkcs12_keystore(
    stores: Path, tmp_path: Path
) -> None:
    overrides = {
        f"ssl.{store}.{key}": value
        for store, name in (("keyStore", "server.jks"), ("trustStore", "trust.jks"))
        for key, value in {"type": "JKS", "location": str(stores / name), "password": PASSWORD}.items()
    }
    # ZooKeeper would otherwise require the client's certificate to name the client's host.
    server = zookeeper.Server(tmp_path, overrides | {"ssl.hostnameVerification": "false"})
    process = server.start()
    try:
        zookeeper.fill(server.port)
        for name in ("jks-rsa", "pkcs12-java8-ec"):
            lines = VARIANTS[name].properties(stores).replace("\nssl.", "\nzookeeper.ssl.")
            assert list((await zookeeper.run_source(server, zookeeper.DIGEST + lines, tls=True)).tables) == [
                "orders"
            ]
    finally:
        process.kill()
        process.wait()
