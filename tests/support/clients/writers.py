"""Writes records to individual partitions at steady rates, from a background thread."""

import threading
import time
from collections import Counter
from collections.abc import Mapping
from types import TracebackType
from typing import Any, Final, Self

from confluent_kafka import Producer

from tests.support.patience import SERVER_PATIENCE_S

_STEP_S: Final = 0.05
HOT_KEY: Final = b"customer-1"
_HOT_PER_S: Final = 20.0
"""On a partition with a higher rate than this, three out of four records have the same key."""


class Writers:
    """A context manager that runs the writing thread."""

    def __init__(self, servers: str) -> None:
        self._producer = Producer({"bootstrap.servers": servers, "linger.ms": 250, "log_level": 0})
        self._lines: list[tuple[str, int, float, float]] = []
        """The topic, partition, records per second and start time of each stream."""
        self.sent: Counter[str] = Counter()
        """The number of records sent, by topic."""
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._is_over.set()
        self._thread.join(SERVER_PATIENCE_S)
        self._producer.flush(SERVER_PATIENCE_S)

    def write(self, topic: str, rates: Mapping[int, float]) -> None:
        """Start writing at these rates, by partition."""
        now = time.monotonic()
        self._lines += [(topic, partition, rate, now) for partition, rate in rates.items()]

    def stop(self, topic: str) -> None:
        """Stop writing to the topic."""
        self._lines = [line for line in self._lines if line[0] != topic]

    def _run(self) -> None:
        sent: dict[tuple[str, int], int] = {}
        while not self._is_over.wait(_STEP_S):
            now = time.monotonic()
            for topic, partition, rate, since in list(self._lines):
                place = topic, partition
                for number in range(sent.get(place, 0), int((now - since) * rate)):
                    is_hot = rate > _HOT_PER_S and number % 4 > 0
                    key = HOT_KEY if is_hot else b"customer-%d" % (number + 2)
                    self._producer.produce(topic, b"v", key=key, partition=partition)
                    sent[place] = number + 1
                    self.sent[topic] += 1
            self._producer.poll(0)


def fill(servers: str, topic: str, counts: Mapping[int, int], value: bytes = b"v", **settings: Any) -> None:
    """Write these numbers of records at once, by partition."""
    producer = Producer({"bootstrap.servers": servers, "log_level": 0, **settings})
    for partition, count in counts.items():
        for number in range(count):
            producer.produce(topic, value, key=b"k-%d" % number, partition=partition)
    assert producer.flush(SERVER_PATIENCE_S) == 0
