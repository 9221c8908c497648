"""librdkafka clients that remember every record, to show that none that was acknowledged gets lost."""

import itertools
import random
import threading
import time
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from confluent_kafka import Consumer, KafkaError, Message, Producer

from tests.support.patience import SERVER_PATIENCE_S

RECORD_BYTES: Final = 20_000
Records = dict[tuple[str, int, int], tuple[bytes, int]]
"""The key and the checksum of the value, by topic, partition and offset."""


def _add_record(records: Records, message: Message) -> None:
    place = str(message.topic()), int(message.partition() or 0), int(message.offset() or 0)
    records[place] = message.key() or b"", zlib.crc32(message.value() or b"")


class Ledger:
    """An idempotent producer of incompressible records, with the records that the cluster has acknowledged."""

    def __init__(self, servers: str) -> None:
        self.acknowledged: Records = {}
        self.failures: list[KafkaError] = []
        self._servers = servers
        self._numbers = itertools.count()
        self._noise = random.Random(1).randbytes(2 * RECORD_BYTES)
        self._producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "log_level": 0})

    def fill(self, topic: str, partition: int, size: int) -> None:
        """Write about this many bytes to a partition, and wait for the acknowledgements."""
        for _ in range(size // RECORD_BYTES):
            self._produce(topic, partition, RECORD_BYTES)
        assert self._producer.flush(SERVER_PATIENCE_S) == 0

    @contextmanager
    def producing(
        self, partitions: Sequence[tuple[str, int]], per_second: int, size: int = 200
    ) -> Iterator[None]:
        """Write records of `size` bytes to the partitions in turn while the context is active."""

        def run(stop: threading.Event) -> None:
            for topic, partition in itertools.cycle(partitions):
                if stop.wait(1 / per_second):
                    return
                self._produce(topic, partition, size)

        with _in_background(run):
            yield
        assert self._producer.flush(SERVER_PATIENCE_S) == 0

    @contextmanager
    def consuming(self, group: str, topics: Sequence[str]) -> Iterator[Records]:
        """Read the topics from the start in a consumer group. On exit, wait for all acknowledged records."""
        consumed: Records = {}
        settings = {"group.id": group, "auto.offset.reset": "earliest", "log_level": 0}
        consumer = Consumer({"bootstrap.servers": self._servers, **settings})
        consumer.subscribe(list(topics))

        def run(stop: threading.Event) -> None:
            while not stop.is_set():
                for message in consumer.consume(500, 0.2):
                    if message.error() is None:
                        _add_record(consumed, message)

        try:
            with _in_background(run):
                yield consumed
                deadline = time.monotonic() + SERVER_PATIENCE_S
                while not all(map(consumed.__contains__, self.acknowledged)) and time.monotonic() < deadline:
                    time.sleep(0.5)
        finally:
            consumer.close()

    def missing_from(self, consumed: Records) -> list[tuple[str, int, int]]:
        """Return the acknowledged records that were not read, or were read with another key or value."""
        return [place for place, record in self.acknowledged.items() if consumed.get(place) != record]

    def _produce(self, topic: str, partition: int, size: int) -> None:
        number = next(self._numbers)
        value = self._noise[number % RECORD_BYTES :][:size]
        self._producer.produce(
            topic, value, b"%d" % number, partition=partition, on_delivery=self._on_delivery
        )
        self._producer.poll(0)

    def _on_delivery(self, error: KafkaError | None, message: Message) -> None:
        if error is None:
            _add_record(self.acknowledged, message)
        else:
            self.failures.append(error)


@contextmanager
def _in_background(run: Callable[[threading.Event], None]) -> Iterator[None]:
    stop = threading.Event()
    thread = threading.Thread(target=run, args=(stop,), daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join(SERVER_PATIENCE_S)
