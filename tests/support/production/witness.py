"""What independent clients see on a sandbox, to compare the console with."""

import time
from contextlib import closing

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from confluent_kafka.admin import OffsetSpec

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka, PlainZooKeeper, quorum_leader, retry_transient
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import TopicSpec


class Witness(Librdkafka):
    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(sandbox.bootstrap_servers)
        self._sandbox = sandbox
        self._first_samples: dict[TopicSpec, tuple[int, float]] = {}

    def controller(self) -> int | None:
        if not self._sandbox.zookeeper:
            return quorum_leader(self._sandbox.bootstrap_servers).id
        with PlainZooKeeper(self._sandbox.zookeeper) as zookeeper:
            found = zookeeper.controller()
        return found and found[0]

    def rate(self, topic: TopicSpec) -> float:
        """Return a topic's messages per second since the first call. On a busy machine, one second proves little."""
        if topic not in self._first_samples:
            self._first_samples[topic] = self._end_offset_sum(topic), time.monotonic()
            time.sleep(1)
        before, began = self._first_samples[topic]
        return (self._end_offset_sum(topic) - before) / (time.monotonic() - began)

    def positions(self, topic: TopicSpec, key: str) -> list[tuple[int, int]]:
        """Read a whole topic, and return the partition and offset of each record with this key."""
        settings = {"group.id": "witness", "enable.auto.commit": False, "enable.partition.eof": True}
        settings |= {"bootstrap.servers": self._sandbox.bootstrap_servers, "fetch.wait.max.ms": 20}
        found = []
        unread = set(range(topic.partitions))
        with closing(Consumer(settings)) as consumer:
            consumer.assign([TopicPartition(topic.name, index, OFFSET_BEGINNING) for index in unread])
            while unread:
                record = consumer.poll(SERVER_PATIENCE_S)
                assert record is not None, f"partitions {unread} of {topic.name} could not be read"
                if record.error() == KafkaError._PARTITION_EOF:
                    unread.discard(record.partition())
                elif record.key() == key.encode():
                    found.append((record.partition(), record.offset()))
        return found

    def _end_offset_sum(self, topic: TopicSpec) -> int:
        wanted = {TopicPartition(topic.name, index): OffsetSpec.latest() for index in range(topic.partitions)}
        return retry_transient(
            lambda: sum(each.result().offset for each in self._admin.list_offsets(wanted).values())
        )
