"""Faults other than a dead or hung node: replication throttles, a reassignment and a topic's deletion."""

import re
import subprocess
from collections.abc import Iterable

from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from tests.benchmarks.peers.tools import kafka_tools
from tests.support.clients.independent import retry_on_controller
from tests.support.outages.ground_truth import ClusterTruth
from tests.support.patience import SERVER_PATIENCE_S


def set_throttle(truth: ClusterTruth, topics: Iterable[str], *, is_on: bool) -> None:
    """Make the leaders of these topics send almost nothing to out-of-sync replicas, or lift that limit."""
    admin = AdminClient({"bootstrap.servers": truth.servers(), "log_level": 0})
    operation = AlterConfigOpType.SET if is_on else AlterConfigOpType.DELETE
    changes = [(ResourceType.BROKER, str(node.id), "rate", "1") for node in truth.brokers]
    changes += [(ResourceType.TOPIC, topic, "replicas", "*") for topic in topics]
    for kind, name, key, value in changes:
        entry = ConfigEntry(f"leader.replication.throttled.{key}", value, incremental_operation=operation)
        resource = ConfigResource(kind, name, incremental_configs=[entry])
        retry_on_controller(lambda resource=resource: admin.incremental_alter_configs([resource])[resource])


def start_deletion(truth: ClusterTruth, topic: str) -> None:
    """Request a topic's deletion without waiting for it. In ZooKeeper mode, it waits for a dead broker."""
    admin = AdminClient({"bootstrap.servers": truth.servers(), "log_level": 0})
    timeout_s = (
        SERVER_PATIENCE_S if truth.voters else 0
    )  # A KRaft controller drops a request that has no time.
    retry_on_controller(lambda: admin.delete_topics([topic], operation_timeout=timeout_s)[topic])
    truth.deleted.add(topic)


def under_replicated_by_kafka_topics(truth: ClusterTruth) -> set[str]:
    """Return the partitions that `kafka-topics.sh --under-replicated-partitions` lists."""
    command = [*kafka_tools(lambda _: None).words, "org.apache.kafka.tools.TopicCommand"]
    command += ["--bootstrap-server", truth.servers(), "--describe", "--under-replicated-partitions"]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=True)
    return {f"{topic}-{index}" for topic, index in re.findall(r"Topic: (\S+)\s+Partition: (\d+)", ran.stdout)}
