"""Clients that run during a rolling restart, and record rejected writes and offline partitions."""

import threading
import time
from collections import Counter
from collections.abc import Collection
from types import TracebackType
from typing import Final, Self

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer
from confluent_kafka.admin import AdminClient

from tests.support.clients.client_impact import REFUSED
from tests.support.patience import SERVER_PATIENCE_S

_PAUSE_S: Final = 0.1
_POLL_S: Final = 0.2


class ActiveClients:
    """An acks=all producer without retries, a consumer, and a poller of partition leaders.

    Use it as a context manager. The results are complete on exit.
    """

    def __init__(self, servers: str, topic: str, partitions: int, *, record_bytes: int) -> None:
        self._servers = servers
        self._topic = topic
        self._partitions = range(partitions)
        self._value = b"x" * record_bytes
        self._is_over = threading.Event()
        self._threads = [
            threading.Thread(target=work, daemon=True) for work in (self._write, self._read, self._poll)
        ]
        self._has_written = threading.Event()
        self.written: set[tuple[int, int]] = set()
        """The partition and offset of each acknowledged record."""
        self.read: set[tuple[int, int]] = set()
        self.refused = 0
        """Writes that were rejected because too few replicas were in sync."""
        self.failed: Counter[str] = Counter()
        """Other failed writes, by error. They hit a leader change, which clients normally retry."""
        self.leaderless: set[str] = set()

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._is_over.set()
        for thread in self._threads:
            thread.join(2 * SERVER_PATIENCE_S)

    def _write(self) -> None:
        producer = Producer({
            "bootstrap.servers": self._servers, "acks": "all", "retries": 0, "linger.ms": 0, "log_level": 0,
            "topic.metadata.refresh.interval.ms": 1_000,
        })  # fmt: skip
        while not self._is_over.wait(_PAUSE_S):
            for partition in self._partitions:
                producer.produce(self._topic, self._value, partition=partition, on_delivery=self._note)
            producer.poll(0)
        producer.flush(SERVER_PATIENCE_S)
        self._has_written.set()

    def _note(self, error: KafkaError | None, message: Message) -> None:
        if error is None:
            self.written.add((int(message.partition() or 0), int(message.offset() or 0)))
        elif error.code() in REFUSED:
            self.refused += 1
        else:
            self.failed[error.name()] += 1

    def _read(self) -> None:
        """Consume until every written record has been read."""
        consumer = Consumer({
            "bootstrap.servers": self._servers, "group.id": f"reads-{self._topic}", "log_level": 0,
            "auto.offset.reset": "earliest",
        })  # fmt: skip
        consumer.subscribe([self._topic])
        until: float | None = None
        while until is None or (time.monotonic() < until and not self.written <= self.read):
            message = consumer.poll(_PAUSE_S)
            if message is not None and message.error() is None:
                self.read.add((int(message.partition() or 0), int(message.offset() or 0)))
            if until is None and self._has_written.is_set():
                until = time.monotonic() + SERVER_PATIENCE_S
        consumer.close()

    def _poll(self) -> None:
        client = AdminClient({"bootstrap.servers": self._servers, "log_level": 0})
        while not self._is_over.wait(_POLL_S):
            try:
                topics = client.list_topics(timeout=5).topics
            except KafkaException:
                continue
            self.leaderless |= _leaderless(topics.values())


def _leaderless(topics: Collection[object]) -> set[str]:
    return {
        f"{topic.topic}-{part.id}"  # type: ignore[attr-defined]
        for topic in topics
        for part in topic.partitions.values()  # type: ignore[attr-defined]
        if part.leader < 0
    }
