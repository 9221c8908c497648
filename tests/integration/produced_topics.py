"""Creates topics and reads them back with librdkafka."""

import os
import random
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

ROOT: Final = Path(__file__).resolve().parents[2]
PARTITIONS: Final = 4


@dataclass(frozen=True)
class Stored:
    """A record as librdkafka reads it."""

    partition: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    timestamp: int


@dataclass(frozen=True)
class OwnTopic:
    cluster: Sandbox
    topic: str
    state: Path

    def command(self, *words: str) -> tuple[list[str], dict[str, str]]:
        command = [sys.executable, "-m", "ktui", *words, "-b", self.cluster.bootstrap_servers]
        return command, {**os.environ, "PYTHONPATH": str(ROOT / "src"), "XDG_STATE_HOME": str(self.state)}

    def produce(self, data: bytes, *words: str, topic: str | None = None) -> subprocess.CompletedProcess[str]:
        command, env = self.command("produce", topic or self.topic, *words)
        return run_command(command, input=data, env=env, timeout=120)

    def read(self) -> list[Stored]:
        """Read all records, one partition at a time."""
        return read_topic(self.cluster.bootstrap_servers, self.topic)


def read_topic(servers: str, topic: str) -> list[Stored]:
    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": "never-joined", "enable.partition.eof": True,
        "auto.offset.reset": "earliest", "allow.auto.create.topics": False, "log_level": 0,
    })  # fmt: skip
    try:
        partitions = consumer.list_topics(timeout=SERVER_PATIENCE_S).topics[topic].partitions
        consumer.assign([TopicPartition(topic, index, 0) for index in partitions])
        found: list[Stored] = []
        ended: set[int] = set()
        until = time.monotonic() + SERVER_PATIENCE_S
        while len(ended) < len(partitions) and time.monotonic() < until:
            message = consumer.poll(1.0)
            if message is None:
                continue
            error = message.error()
            if error is not None:
                if error.name() == "_PARTITION_EOF":
                    ended.add(message.partition() or 0)
                continue
            headers = tuple((pair[0], pair[1]) for pair in message.headers() or ())
            index = message.partition() or 0
            found.append(
                Stored(index, message.key(), message.value(), headers, message.timestamp()[1])  # type: ignore[arg-type]
            )
        assert len(ended) == len(partitions)
    finally:
        consumer.close()
    return sorted(found, key=lambda stored: stored.partition)


def make_topic(cluster: Sandbox, name: str, **config: str) -> None:
    """Create a topic with unlimited retention, so that records with a timestamp in 1970 are not deleted."""
    settings = {"min.insync.replicas": "2", "retention.ms": "-1", **config}
    Librdkafka(cluster.bootstrap_servers).create(name, PARTITIONS, 3, settings=settings)


def new_topic(cluster: Sandbox, tmp_path: Path) -> OwnTopic:
    topic = f"written-{random.randrange(10**9)}"
    make_topic(cluster, topic)
    return OwnTopic(cluster, topic, tmp_path)


def compacted_by_librdkafka(cluster: Sandbox, state: Path) -> OwnTopic:
    """Create a compacted topic with the keys k0 to k39, placed by librdkafka's default partitioner."""
    topic = OwnTopic(cluster, f"compacted-{random.randrange(10**9)}", state)
    make_topic(cluster, topic.topic, **{"cleanup.policy": "compact"})
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    for number in range(40):
        producer.produce(topic.topic, b"v", b"k%d" % number)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    return topic
