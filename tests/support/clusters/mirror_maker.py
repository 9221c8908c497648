"""A real MirrorMaker 2 between two one-broker sandboxes, whose aliases are `a` (source) and `b` (target)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.properties import properties_text
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.kafka_java import java

MIRROR_CONFIG: Final = {
    "clusters": "a,b",
    "a->b.enabled": "true",
    "replication.factor": "1",
    **{f"{name}.topic.replication.factor": "1" for name in ("checkpoints", "heartbeats", "offset-syncs")},
    **{f"{name}.storage.replication.factor": "1" for name in ("offset", "status", "config")},
    **{f"{name}.storage.partitions": "1" for name in ("offset", "status")},
    **{f"{alias}.offset.flush.interval.ms": "1000" for alias in "ab"},
    **{
        f"{name}.interval.seconds": "1"
        for name in ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")
    },
    "sync.group.offsets.enabled": "true",
    "plugin.discovery": "service_load",
}


@contextmanager
def one_broker(
    factory: pytest.TempPathFactory,
    mode: SandboxMode = SandboxMode.KRAFT,
    properties: Mapping[str, str] | None = None,
) -> Iterator[Real]:
    """Run a cluster of one broker, which is not fenced when the machine is busy."""
    is_kraft = mode is SandboxMode.KRAFT
    timeout = {"broker.session.timeout.ms" if is_kraft else "zookeeper.session.timeout.ms": "30000"}
    spec = SandboxSpec(
        mode, factory.mktemp("kafka"), 1, 1, {**timeout, **(properties or {})}, is_combined=is_kraft
    )
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        yield Real.of(sandbox, factory.mktemp("state"))
    finally:
        sandbox.down(deletes_data=True, at_once=True)


@contextmanager
def mirror_maker(
    source: Real, target: Real, directory: Path, topics: str, overrides: Mapping[str, str] | None = None
) -> Iterator[None]:
    """Run MirrorMaker in dedicated mode for a comma-separated list of topics, and kill it at the end."""
    flow = {
        "a.bootstrap.servers": source.cluster.bootstrap_servers,
        "b.bootstrap.servers": target.cluster.bootstrap_servers,
        "a->b.topics": topics,
    }
    config = directory / "mm2.properties"
    config.write_text(properties_text({**MIRROR_CONFIG, **flow, **(overrides or {})}))
    with java(directory, "org.apache.kafka.connect.mirror.MirrorMaker", str(config)):
        yield


def consumer_of(real: Real, group: str) -> closing[Consumer]:
    return closing(Consumer({"bootstrap.servers": real.cluster.bootstrap_servers, "group.id": group}))


def committed(real: Real, group: str, topic: str) -> int | None:
    """Return the group's offset on partition 0, or None while its coordinator is not ready."""
    with consumer_of(real, group) as consumer, suppress(KafkaException):
        return int(consumer.committed([TopicPartition(topic, 0)], SERVER_PATIENCE_S)[0].offset)
    return None


def try_commit(real: Real, group: str, topic: str, offset: int) -> bool:
    with consumer_of(real, group) as consumer, suppress(KafkaException):
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    return committed(real, group, topic) == offset


def wait_for_offset(real: Real, group: str, topic: str, offset: int) -> None:
    wait_until(lambda: committed(real, group, topic) == offset, SERVER_PATIENCE_S, f"{group} is at {offset}")
