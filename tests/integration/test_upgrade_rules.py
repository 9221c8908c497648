"""Proves the upgrade rules on real servers: the check predicts each failure, and ignoring it causes that failure."""

import asyncio
import json
import re
from collections.abc import Mapping
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.sandbox.errors import NodeFailedError
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import Upgrading, findings, running
from tests.support.clients.independent import Librdkafka, becomes_true, wait_until
from tests.support.clusters.migration import finalize_migration, migrate, migrate_broker
from tests.support.clusters.reconfiguration import set_broker_properties
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.zookeeper,
    pytest.mark.timeout(1_500),
]

MIN_ISR = {"min.insync.replicas": "2"}
UPGRADE = 1
SAFE_DOWNGRADE = 2
COPIED = "Completed migration of metadata from ZooKeeper to KRaft"
LATER = ("segment-bytes", "min-isr-lowered")
"""The blockers for the steps after the migration."""


def test_ignoring_an_upgrade_blocker_causes_the_failure_that_the_upgrade_check_predicted(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    """The five trials share one cluster, because each continues from the state that the previous one leaves."""
    sandboxes.stop()
    properties = {**MIN_ISR, "inter.broker.protocol.version": "3.5"}
    with running(
        SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "kafka", 2, broker_properties=properties)
    ) as cluster:
        cluster.client.create("small", 1, 2, settings={"segment.bytes": "10000"})
        ignore_the_protocol_version(cluster)
        ignore_the_dead_broker(cluster)
        finalize_the_migration_too_early(cluster)
        ignore_the_segment_size(cluster)
        try_to_undo_a_format_change(cluster)
        ignore_the_min_isr(cluster)


def ignore_the_protocol_version(cluster: Upgrading) -> None:
    cluster.expect("start-migration", "protocol-version", *LATER)
    cluster.sandbox.inject_fault(FaultAction.STOP, "broker-2")
    migrate(cluster.sandbox, skipping=["broker-2"])
    cluster.wait_for_log(
        "broker-1", "Unable to register broker 1 because the controller returned error UNSUPPORTED"
    )
    set_broker_properties(cluster.sandbox, MIN_ISR)
    cluster.sandbox.inject_fault(FaultAction.RESTART, "broker-1")


def ignore_the_dead_broker(cluster: Upgrading) -> None:
    cluster.wait_for_log("controller-101", "Still waiting for ZK brokers [2]")
    cluster.expect("copy-metadata", "dead-broker", "do-not-finalize", *LATER)
    assert not becomes_true(lambda: COPIED in cluster.log("controller-101"), 10)
    cluster.sandbox.inject_fault(FaultAction.RESTART, "broker-2")
    cluster.wait_for_log("controller-101", COPIED)


def finalize_the_migration_too_early(cluster: Upgrading) -> None:
    """Kafka accepts it. The broker in ZooKeeper mode stays active, but receives no more metadata updates."""
    cluster.wait_until_in_sync()
    migrate_broker(cluster.sandbox, "broker-1")
    cluster.expect("migrate-brokers", "do-not-finalize", *LATER)
    finalize_migration(cluster.sandbox)
    cluster.wait_for_log("controller-101", "from MIGRATION to POST_MIGRATION")
    cluster.expect("migrate-brokers", "do-not-finalize", "controller-not-migrating", *LATER)

    admin = AdminClient({"bootstrap.servers": cluster.address("broker-1"), "log_level": 0})
    admin.create_topics([NewTopic("after", 1, replica_assignment=[[2]])], request_timeout=30)[
        "after"
    ].result()

    def is_known_to(broker: str) -> bool:
        return "after" in Librdkafka(cluster.address(broker)).metadata().topics

    wait_until(partial(is_known_to, "broker-1"), SERVER_PATIENCE_S, "the KRaft broker knows the topic")
    replica = cluster.sandbox.status().data_dir / "data" / "broker-2" / "after-0"
    assert not becomes_true(replica.exists, 10)
    cluster.sandbox.inject_fault(FaultAction.RESTART, "broker-2")
    wait_until(replica.exists, SERVER_PATIENCE_S, "in KRaft mode, the broker creates its replica")


def ignore_the_segment_size(cluster: Upgrading) -> None:
    report = cluster.expect("upgrade-nodes", *LATER)
    with pytest.raises(NodeFailedError, match=r"Invalid value 10000 for configuration segment\.bytes"):
        cluster.sandbox.upgrade("4.4", ["controller-101", "broker-1"])
    cluster.run_fixes(report, "segment-bytes")
    cluster.sandbox.upgrade("4.4", ["broker-1", "broker-2"])


def try_to_undo_a_format_change(cluster: Upgrading) -> None:
    cluster.expect("finalize-features", "min-isr-lowered")
    options = ("--release-version", "4.0", "--json", "--execute", "--confirm", "4.0")
    assert json.loads(cluster.real.done("upgrade", "finalize", *options))["reversible"] is False
    assert "might delete metadata" in (
        update_features(cluster, {"metadata.version": 21}, SAFE_DOWNGRADE) or ""
    )


def ignore_the_min_isr(cluster: Upgrading) -> None:
    finalize = ("upgrade", "finalize", "--release-version", "4.1")
    assert "would lower it to 1" in cluster.real.refused(3, *finalize, "--execute", "--confirm", "4.1")
    plan = json.loads(cluster.real.ktui(*finalize, "--json").stdout)
    assert cluster.min_isr("small") == 2
    assert (
        update_features(cluster, {feature["name"]: feature["to"] for feature in plan["features"]}, UPGRADE)
        is None
    )
    wait_until(lambda: cluster.min_isr("small") == 1, SERVER_PATIENCE_S, "min ISR falls to 1")

    assert plan["reversible"] is True
    undo = {name: int(level) for name, level in re.findall(r"--feature (\S+)=(\d+)", plan["warnings"][-1])}
    assert update_features(cluster, undo, SAFE_DOWNGRADE) is None
    assert findings(cluster.expect("finalize-features"), "blocker") == {}
    assert cluster.min_isr("small") == 1


def update_features(cluster: Upgrading, levels: Mapping[str, int], upgrade_type: int) -> str | None:
    """Send UpdateFeatures without ktui's checks, and return the controller's error message, if any."""
    updates = [
        {"feature": feature, "max_version_level": level, "upgrade_type": upgrade_type}
        for feature, level in levels.items()
    ]
    request = {"timeout": timedelta(seconds=30), "feature_updates": updates, "validate_only": False}

    async def send() -> str | None:
        pool = BrokerPool(parse_addresses(cluster.sandbox.bootstrap_servers, "servers"))
        try:
            response = await KafkaClient(pool).on_controller(
                lambda link: exchange(link, ApiKey.UPDATE_FEATURES, request, lowest=2), 60
            )
        finally:
            await pool.close()
        return str(response.error_message) if response.error_code else None

    return asyncio.run(send())
