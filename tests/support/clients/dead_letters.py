"""The headers that frameworks put on dead-letter records, spelled out so that tests do not rely on ktui's table."""

import struct
import time
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from tests.support.patience import SERVER_PATIENCE_S

Headers = Sequence[tuple[str, bytes | None]]


def _trace(exception: str, message: str) -> bytes:
    frames = "".join(f"\tat com.shop.Billing.step{n}(Billing.java:{40 + n})\n" for n in range(12))
    return f"{exception}: {message}\n{frames}Caused by: java.sql.SQLException: no rows\n{frames}".encode()


def connect_headers(topic: str, partition: int, offset: int, exception: str, message: str) -> Headers:
    fields = {
        "topic": topic, "partition": partition, "offset": offset, "connector.name": "to-s3", "task.id": 0,
        "stage": "VALUE_CONVERTER", "class.name": "org.apache.kafka.connect.json.JsonConverter",
        "exception.class.name": exception, "exception.message": message,
        "exception.stacktrace": _trace(exception, message).decode(),
    }  # fmt: skip
    return [(f"__connect.errors.{name}", str(value).encode()) for name, value in fields.items()]


def spring_headers(
    topic: str, partition: int, offset: int, exception: str, message: str, prefix: str = "kafka_dlt-"
) -> Headers:
    """Return Spring's headers, in which the partition, offset and timestamp are big-endian integers."""
    fields = {
        "exception-fqcn": b"org.springframework.kafka.listener.ListenerExecutionFailedException",
        "exception-cause-fqcn": exception.encode(),
        "exception-message": message.encode(),
        "exception-stacktrace": _trace(exception, message),
        "original-topic": topic.encode(),
        "original-partition": struct.pack(">i", partition),
        "original-offset": struct.pack(">q", offset),
        "original-timestamp": struct.pack(">q", 1_798_000_000_000),
        "original-timestamp-type": b"CreateTime",
    }
    return [
        *((prefix + name, value) for name, value in fields.items()),
        ("kafka_dlt-original-consumer-group", b"billing"),
    ]


def quarkus_headers(topic: str, partition: int, offset: int, exception: str, message: str) -> Headers:
    fields = {
        "exception-class-name": exception, "reason": message, "cause-class-name": "java.sql.SQLException",
        "cause": "no rows", "topic": topic, "partition": partition, "offset": offset,
    }  # fmt: skip
    return [(f"dead-letter-{name}", str(value).encode()) for name, value in fields.items()]


def streams_headers(topic: str, partition: int, offset: int, exception: str, message: str) -> Headers:
    fields = {
        "exception": exception, "message": message, "stacktrace": _trace(exception, message).decode(),
        "topic": topic, "partition": partition, "offset": offset,
    }  # fmt: skip
    return [(f"__streams.errors.{name}", str(value).encode()) for name, value in fields.items()]


class Written(NamedTuple):
    """A record that librdkafka writes or reads."""

    topic: str
    partition: int
    key: bytes | None
    value: bytes | None
    headers: Headers = ()


def write(servers: str, records: Iterable[Written], **settings: str) -> None:
    """Produce the records. Partition -1 selects the partition by key, as Java's producer does."""
    producer = Producer({"bootstrap.servers": servers, "partitioner": "murmur2_random", **settings})
    for topic, partition, key, value, headers in records:
        producer.produce(topic, value, key, partition, headers=list(headers))
    assert producer.flush(SERVER_PATIENCE_S) == 0


def read_all(servers: str, topic: str, isolation: str = "read_committed") -> list[Written]:
    """Read a topic with librdkafka, keeping the order within each partition."""
    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": "never-joined", "enable.auto.commit": False, "check.crcs": True,
        "enable.partition.eof": True, "isolation.level": isolation, "fetch.wait.max.ms": 10,
    })  # fmt: skip
    unread = set(consumer.list_topics(topic, SERVER_PATIENCE_S).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in unread])
    found = []
    until = time.monotonic() + SERVER_PATIENCE_S
    try:
        while unread:
            assert time.monotonic() < until, f"partitions {unread} of {topic} were not read to their ends"
            message: Any = consumer.poll(0.1)
            if message is not None and message.error() is None:
                headers = tuple(message.headers() or ())
                found.append(Written(topic, message.partition(), message.key(), message.value(), headers))
            elif message is not None and message.error().code() == KafkaError._PARTITION_EOF:
                unread.discard(message.partition())
    finally:
        consumer.close()
    return sorted(found, key=lambda each: each.partition)
