"""Steady `acks=all` traffic from librdkafka, which shows which partitions accept writes and how fast."""

import threading
import time
from collections.abc import Callable
from itertools import count, islice
from typing import Final

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition

from tests.support.clients.independent import becomes_true
from tests.support.patience import SERVER_PATIENCE_S

RECORDS_PER_S: Final = 20
BATCH_PERIOD_S: Final = 0.5
WRITE_TIMEOUT_MS: Final = 2_500
RATE_WINDOW_S: Final = 4.0


class PartitionWriter(threading.Thread):
    """A producer for one partition. On a shared connection, a stalled partition would hold up the others."""

    def __init__(self, topic: str, index: int, servers: Callable[[], str]) -> None:
        super().__init__(name=f"{topic}-{index}", daemon=True)
        self._topic = topic
        self._index = index
        self._servers = servers
        self.is_paused = False
        self._closed = threading.Event()
        self._numbers = count()
        self._acknowledged: list[tuple[float, bytes | None]] = []
        self._last_attempt = (0.0, False)

    def accepts_writes(self, since: float) -> bool | None:
        """Return whether the latest write succeeded, or None if it began before the monotonic time `since`."""
        began, succeeded = self._last_attempt
        return succeeded if began >= since else None

    def rate(self) -> float:
        """Return the recent number of acknowledged records per second."""
        start = time.monotonic() - RATE_WINDOW_S
        return sum(at > start for at, _ in self._acknowledged) / RATE_WINDOW_S

    def close(self) -> None:
        self._closed.set()
        self.join()

    def count_lost(self) -> int:
        """Read the partition back, and return the number of acknowledged records that it lacks."""
        unread = {value for _, value in self._acknowledged}
        settings = {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        consumer = Consumer({"bootstrap.servers": self._servers(), "log_level": 0, **settings})

        def has_read_all() -> bool:
            unread.difference_update(record.value() for record in consumer.consume(10_000, 0.1))
            return not unread

        try:
            consumer.assign([TopicPartition(self._topic, self._index, OFFSET_BEGINNING)])
            becomes_true(has_read_all, SERVER_PATIENCE_S)
        finally:
            consumer.close()
        return len(unread)

    def run(self) -> None:
        producer = None
        began = 0.0
        while not self._closed.wait(began + BATCH_PERIOD_S - time.monotonic()):
            previous = began
            began = time.monotonic()
            if self.is_paused:
                continue
            if producer is None:
                producer = self._connect()
                previous = began - BATCH_PERIOD_S
            succeeded = self._write(producer, round(RECORDS_PER_S * (began - previous)))
            self._last_attempt = began, succeeded
            if not succeeded:
                producer = None  # its metadata may be stale

    def _connect(self) -> Producer:
        timeouts = dict.fromkeys(("message.timeout.ms", "request.timeout.ms"), WRITE_TIMEOUT_MS)
        settings = {"acks": "all", "retry.backoff.ms": 1_000, "log_level": 0, **timeouts}
        return Producer({"bootstrap.servers": self._servers(), **settings})

    def _write(self, producer: Producer, records: int) -> bool:
        def on_delivery(error: KafkaError | None, message: Message) -> None:
            if error is None:
                self._acknowledged.append((time.monotonic(), message.value()))

        before = len(self._acknowledged)
        for number in islice(self._numbers, records):
            producer.produce(self._topic, b"%d" % number, partition=self._index, on_delivery=on_delivery)
        if producer.flush(WRITE_TIMEOUT_MS / 1000):
            producer.purge(blocking=False)
        return len(self._acknowledged) - before == records
