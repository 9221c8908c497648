"""A real consumer group for tests to change."""

import time
import uuid
from collections.abc import Mapping

from confluent_kafka import Consumer, ConsumerGroupState, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.integration.real import WITHIN_S, Real
from tests.support.clients.independent import wait_until

RECORDS = 10


class Group:
    """A group that has read three records of partition 0 and two of partition 1 of its topic."""

    def __init__(self, real: Real) -> None:
        self.real = real
        self.admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0})
        self.topic = f"read-{uuid.uuid4().hex[:8]}"
        self.name = f"group-of-{self.topic}"
        real.client.create(self.topic, 2, 1)
        for partition in (0, 1):
            real.produce(self.topic, RECORDS, partition)
        self.commit({(self.topic, 0): 3, (self.topic, 1): 2})

    def consumer(self) -> Consumer:
        return Consumer({
            "bootstrap.servers": self.real.cluster.bootstrap_servers, "group.id": self.name,
            "client.id": "reader", "enable.auto.commit": False, "auto.offset.reset": "earliest",
        })  # fmt: skip

    def commit(self, offsets: Mapping[tuple[str, int], int]) -> None:
        consumer = self.consumer()
        parts = [TopicPartition(topic, index, offset) for (topic, index), offset in offsets.items()]
        consumer.commit(offsets=parts, asynchronous=False)
        consumer.close()

    def offsets(self) -> dict[int, int]:
        """Return the committed offsets that librdkafka reads, omitting partitions without one."""
        request = [ConsumerGroupTopicPartitions(self.name)]
        response = self.admin.list_consumer_group_offsets(request)[self.name].result(WITHIN_S)
        return {
            part.partition: part.offset
            for part in response.topic_partitions
            if part.topic == self.topic and part.offset >= 0
        }

    def exists(self) -> bool:
        listed = self.admin.list_consumer_groups().result(WITHIN_S)
        return self.name in {group.group_id for group in listed.valid}

    def next_record(self, partition: int) -> int:
        """Return the offset at which a member of the group resumes."""
        consumer = self.consumer()
        try:
            consumer.subscribe([self.topic])
            until = time.monotonic() + WITHIN_S
            while time.monotonic() < until:
                message = consumer.poll(0.2)
                if message is not None and message.error() is None and message.partition() == partition:
                    return int(message.offset())
        finally:
            consumer.close()
            wait_until(self.is_empty, WITHIN_S, "the member has left")
        raise AssertionError(f"no records were consumed from partition {partition}")

    def is_empty(self) -> bool:
        described = self.admin.describe_consumer_groups([self.name])[self.name].result(WITHIN_S)
        return bool(described.state is ConsumerGroupState.EMPTY)
