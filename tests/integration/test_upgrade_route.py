"""Takes a cluster with data from Kafka 3.9 with ZooKeeper to Kafka 4.4, doing only what `ktui upgrade` advises."""

import json
import time
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import Upgrading, findings, running
from tests.support.clients.independent import wait_until
from tests.support.clusters.migration import finalize_migration, migrate, migrate_broker
from tests.support.clusters.reconfiguration import remove_property, set_broker_properties
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.zookeeper,
    pytest.mark.timeout(1_500),
]

MIN_ISR = {"min.insync.replicas": "2"}
FINALIZE = ("upgrade", "finalize", "--release-version", "4.4")
EXECUTE = (*FINALIZE, "--execute", "--confirm", "4.4")
TOPICS = {"orders": 2, "small": 1}


def test_following_the_upgrade_advice_takes_a_zookeeper_cluster_to_kafka_4_4_without_data_loss(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    properties = {**MIN_ISR, "inter.broker.protocol.version": "3.5"}
    with running(
        SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "kafka", 2, broker_properties=properties)
    ) as cluster:
        cluster.client.create("orders", 2, 2)
        cluster.client.create(
            "small", 1, 2, settings={"segment.bytes": "10000", "message.format.version": "2.8"}
        )
        written = write_records(cluster, "zookeeper", ahead_s=7_200)
        prepare(cluster)
        run_migration(cluster)
        written |= write_records(cluster, "kraft")
        upgrade(cluster)
        written |= write_records(cluster, "4.4", ahead_s=7_200)
        assert read_records(cluster, len(written)) == written
        assert cluster.min_isr("orders") == 2


def prepare(cluster: Upgrading) -> None:
    cluster.sandbox.inject_fault(FaultAction.KILL, "broker-2")
    wait_until(lambda: cluster.client.brokers() == {1}, SERVER_PATIENCE_S, "broker 2 is gone")
    wait_until(
        lambda: "dead-broker" in findings(cluster.check(), "blocker"), SERVER_PATIENCE_S, "it is reported"
    )
    assert findings(cluster.check(), "blocker")["dead-broker"] == [
        {"broker": 2, "topics": ["orders", "small"]}
    ]
    cluster.sandbox.inject_fault(FaultAction.RESTART, "broker-2")

    report = cluster.expect("start-migration", "protocol-version", "segment-bytes", "min-isr-lowered")
    assert len(report["steps"]) == 6
    assert findings(report, "blocker")["segment-bytes"] == [{"topic": "small"}]
    assert findings(report, "warning") == {
        "migration-is-final": [{}],
        "removed-topic-config": [{"topic": "small"}],
        "future-timestamps": [{"topic": "orders"}, {"topic": "small"}],
    }
    assert "migration from ZooKeeper is not finalized" in cluster.real.refused(3, *EXECUTE)
    cluster.run_fixes(report, "segment-bytes", "removed-topic-config", "future-timestamps", "min-isr-lowered")
    set_broker_properties(cluster.sandbox, {**MIN_ISR, "inter.broker.protocol.version": "3.9"})
    for broker in ("broker-1", "broker-2"):
        cluster.wait_until_in_sync()
        cluster.sandbox.inject_fault(FaultAction.RESTART, broker)
    assert [*findings(cluster.expect("start-migration"), "warning")] == ["migration-is-final"]


def run_migration(cluster: Upgrading) -> None:
    cluster.wait_until_in_sync()
    migrate(cluster.sandbox, skipping=["broker-2"])
    cluster.expect("start-migration", "do-not-finalize")
    cluster.wait_until_in_sync()
    cluster.sandbox.inject_fault(FaultAction.RESTART, "broker-2")
    for broker, remaining in (("broker-1", [1, 2]), ("broker-2", [2])):
        report = cluster.expect("migrate-brokers", "do-not-finalize")
        assert findings(report, "blocker")["do-not-finalize"] == [{"broker": each} for each in remaining]
        cluster.wait_until_in_sync()
        migrate_broker(cluster.sandbox, broker)
    cluster.expect("finalize-migration")
    finalize_migration(cluster.sandbox)


def upgrade(cluster: Upgrading) -> None:
    assert cluster.check("--to", "3.9")["steps"] == []
    report = cluster.expect("upgrade-nodes")
    assert [*findings(report, "warning")] == ["zookeeper-config"]
    assert "inter.broker.protocol.version" in json.dumps(report["findings"])
    set_broker_properties(cluster.sandbox, MIN_ISR)
    remove_property(cluster.sandbox, "zookeeper.session.timeout.ms")
    cluster.wait_until_in_sync()
    cluster.sandbox.upgrade("4.4", ["controller-101", "broker-1"])
    cluster.expect("upgrade-nodes")
    assert "broker 2 runs Kafka 3.9" in cluster.real.refused(3, *EXECUTE)
    cluster.wait_until_in_sync()
    cluster.sandbox.upgrade("4.4", ["broker-2"])
    cluster.wait_until_in_sync()

    cluster.expect("finalize-features")
    assert "upgrade-not-finalized" in cluster.real.ktui("status", "--json").stdout
    assert "This cannot be undone" in cluster.real.done(*FINALIZE)
    cluster.expect("finalize-features")
    cluster.real.done(*EXECUTE)
    assert cluster.expect(None)["findings"] == []
    assert (
        json.loads(cluster.real.done("upgrade", "features", "--json"))["finalized"]["metadata.version"] == 33
    )
    assert "upgrade-not-finalized" not in cluster.real.ktui("status", "--json").stdout
    assert (cluster.real.audit()[-2]["operation"], cluster.real.audit()[-1]["outcome"]) == (
        "finalize-upgrade",
        "done",
    )


def write_records(cluster: Upgrading, stage: str, *, ahead_s: int = 0) -> set[bytes]:
    """Write 200 records to each partition, and return their values once all are acknowledged."""
    cluster.wait_until_in_sync()
    producer = Producer(
        {"bootstrap.servers": cluster.sandbox.bootstrap_servers, "batch.size": 2_000, "log_level": 0}
    )
    errors: list[object] = []
    values = set()
    for topic, partitions in TOPICS.items():
        for number in range(200 * partitions):
            values.add(value := f"{stage} {topic} {number}".encode())
            producer.produce(
                topic,
                value,
                partition=number % partitions,
                timestamp=round(1000 * (time.time() + ahead_s)),
                on_delivery=lambda error, _: errors.append(error),
            )
    producer.flush(SERVER_PATIENCE_S)
    assert errors == [None] * len(values)
    return values


def read_records(cluster: Upgrading, count: int) -> set[bytes | None]:
    config = {
        "bootstrap.servers": cluster.sandbox.bootstrap_servers,
        "group.id": "-",
        "enable.auto.commit": False,
    }
    consumer = Consumer({**config, "log_level": 0})
    consumer.assign([TopicPartition(topic, index, 0) for topic in TOPICS for index in range(TOPICS[topic])])
    try:
        return {record.value() for record in consumer.consume(count, SERVER_PATIENCE_S)}
    finally:
        consumer.close()
