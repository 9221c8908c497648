"""Runs the upgrade check during a migration that is configured as in Kafka 3.9's guide.

Unlike the sandbox's own migration, the guide uses `controller.quorum.bootstrap.servers` and a standalone controller.
Only the addresses, the node IDs, the log directories and the settings under test differ from its samples.
"""

import asyncio
import json
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, patch

import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kazoo.client import KazooClient

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.errors import NodeFailedError
from ktui.adapters.sandbox.launch import Runtime, java_command
from ktui.adapters.sandbox.layout import config_file, controller_servers, node_data_dir, role_addresses
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import HOST, FaultAction, Role, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import Node, SandboxState
from ktui.adapters.upgrades.check import UpgradeCheck
from ktui.adapters.upgrades.levels import BRIDGE
from ktui.adapters.upgrades.nodes import NodeReader
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import Upgrading, findings, running
from tests.support.clients.independent import wait_until
from tests.support.clusters.migration import finalize_migration, migrate, migrate_broker
from tests.support.clusters.reconfiguration import set_broker_properties
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.zookeeper,
    pytest.mark.timeout(1_500),
]

LEFTOVER = {
    "version": 0, "kraft_controller_id": 3000, "kraft_controller_epoch": 9, "kraft_metadata_offset": 500_000,
    "kraft_metadata_epoch": 9,
}  # fmt: skip


def guide_properties(data_dir: Path, state: SandboxState, node: Node, _: object) -> str:
    # The log cleaner's default buffer does not fit the sandbox's heap.
    file = {"log.dirs": str(node_data_dir(data_dir, node)), "log.cleaner.dedupe.buffer.size": "2097152"}
    if node.role is Role.BROKER:
        file |= dict.fromkeys(("listeners", "advertised.listeners"), f"PLAINTEXT://{HOST}:{node.port}")
        file["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    else:
        file["listeners"] = f"CONTROLLER://{HOST}:{node.port}"
        file |= {"inter.broker.listener.name": "PLAINTEXT"} if state.is_migrating else {}
    if state.uses_kraft(node):
        file |= {"process.roles": node.role.value, "node.id": str(node.id)}
    else:
        file |= {"broker.id": str(node.id), "inter.broker.protocol.version": "3.9"}
    if controllers := controller_servers(state):
        file |= {
            "controller.quorum.bootstrap.servers": controllers,
            "controller.listener.names": "CONTROLLER",
        }
    if (zookeeper := role_addresses(state, Role.ZOOKEEPER)) and not node.is_migrated:
        file["zookeeper.connect"] = zookeeper
        file |= {"zookeeper.metadata.migration.enable": "true"} if state.is_migrating else {}
    file |= state.overrides(node)
    del file[
        "zookeeper.session.timeout.ms"
    ]  # It is Kafka's default, and would be left over after the migration.
    return properties_text(file)


def format_standalone(runtime: Runtime, data_dir: Path, state: SandboxState) -> None:
    """Format the controller, and keep a copy of its new storage for a second attempt."""
    (node,) = state.nodes_with_role(Role.CONTROLLER)
    options = ("--standalone", f"--cluster-id={state.cluster_id}", "-c", str(config_file(data_dir, node)))
    subprocess.run(
        [*java_command(runtime), "kafka.tools.StorageTool", "format", *options], check=True, timeout=120
    )
    shutil.copytree(node_data_dir(data_dir, node), data_dir.parent / "formatted")


@pytest.fixture
def guided(
    sandboxes: SharedSandboxes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Upgrading]:
    sandboxes.stop()
    monkeypatch.setattr("ktui.adapters.sandbox.storage.server_properties", guide_properties)
    monkeypatch.setattr("tests.support.clusters.migration.format_migrating_controller", format_standalone)
    spec = SandboxSpec(
        SandboxMode.ZOOKEEPER, tmp_path / "kafka", 1, broker_properties={"num.partitions": "3"}
    )
    with running(spec) as cluster:
        cluster.client.create("orders")
        cluster.real.produce("orders", 10)
        yield cluster


@contextmanager
def zookeeper_client(cluster: Upgrading) -> Iterator[Any]:
    client = KazooClient(cluster.sandbox.zookeeper)
    client.start(SERVER_PATIENCE_S)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def check_behind_a_firewall(cluster: Upgrading) -> tuple[bool | None, list[str]]:
    """Return the readiness and the steps to Kafka 3.9 when ktui reaches neither the controller nor ZooKeeper."""

    async def check() -> tuple[bool | None, list[str]]:
        async with open_cluster(target(cluster.sandbox.bootstrap_servers), with_timeline=False) as live:
            refused = AsyncMock(side_effect=NoResponseError("connection refused"))
            report = await UpgradeCheck(live.target, live.pool, live.controllers, refused).run(
                await live.snapshot(), BRIDGE, " ".join
            )
        return report.is_ready, [*report.steps]

    with patch.object(NodeReader, "_read_controller", AsyncMock(return_value=None)):
        return asyncio.run(check())


def test_upgrade_check_names_the_next_step_at_each_stage_of_a_kraft_migration(guided: Upgrading) -> None:
    assert "controller-settings" in findings(guided.expect("start-migration"), "warning")
    migrate(guided.sandbox)
    report = guided.expect("migrate-brokers", "do-not-finalize")
    assert "num.partitions=3, but controller 101 has 1" in json.dumps(report)

    set_broker_properties(guided.sandbox, {"num.partitions": "3", "log.segment.bytes": "524288"})
    migrate_broker(guided.sandbox, "broker-1")
    admin = AdminClient({"bootstrap.servers": guided.sandbox.bootstrap_servers, "log_level": 0})
    admin.create_topics([NewTopic("defaults", -1, -1)])["defaults"].result(SERVER_PATIENCE_S)
    guided.client.wait_for_leaders("defaults", 1)
    assert len(guided.client.topic("defaults")) == 1
    assert check_behind_a_firewall(guided) == (True, ["finalize-migration"])
    finalize_migration(guided.sandbox)
    wait_until(lambda: check_behind_a_firewall(guided) == (True, []), SERVER_PATIENCE_S, "no step remains")
    assert guided.real.bounds("orders") == (0, 10)

    guided.real.done("config", "set", "--broker-defaults", "log.segment.bytes=67108864")
    guided.expect("upgrade-nodes", "log-segment-bytes")
    with pytest.raises(NodeFailedError, match="Invalid value 524288"):
        guided.sandbox.upgrade("4.4", ["broker-1"])


def test_upgrade_check_reports_a_leftover_migration_znode_until_the_znode_is_deleted(
    guided: Upgrading, tmp_path: Path
) -> None:
    with zookeeper_client(guided) as zookeeper:
        zookeeper.create("/migration", json.dumps(LEFTOVER).encode())
        migrate(guided.sandbox)
        wait_until(
            lambda: json.loads(zookeeper.get("/controller")[0])["brokerid"] == 101,
            SERVER_PATIENCE_S,
            "KRaft takes over",
        )
        report = guided.expect("copy-metadata", "migration-znode", "do-not-finalize")
        assert "has not reached its offset 500,000" in json.dumps(report)

        guided.sandbox.inject_fault(FaultAction.KILL, "controller-101")
        assert "quorum-unknown" in findings(guided.check(), "unknown")
        zookeeper.delete("/migration")
        zookeeper.delete("/controller")
    storage = tmp_path / "kafka" / "data" / "controller-101"
    shutil.rmtree(storage)
    shutil.copytree(tmp_path / "formatted", storage)
    for name in ("controller-101", "broker-1"):
        guided.sandbox.inject_fault(FaultAction.RESTART, name)
    guided.expect("migrate-brokers", "do-not-finalize")
    assert guided.real.bounds("orders") == (0, 10)
