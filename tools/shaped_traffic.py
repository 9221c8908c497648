"""Traffic that surges, drops and stops, so that the sparklines in the screenshots have something to show."""

import math
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event
from typing import Final

from confluent_kafka import Producer

from tests.support.clients.independent import Librdkafka

HISTORY_S: Final = 16 * 60
"""The time until the sparklines are full, and the start of the traffic has left them."""
_LIMIT_S: Final = 3_600
_RATES: Final[Mapping[str, Callable[[float], float]]] = {
    "page-views": lambda minute: 300 + 90 * math.sin(minute / 1.5),
    "logins": lambda minute: 40 if minute < 13 else 190,
    "shipments": lambda minute: 90 if minute < 11 else 25,
    "emails": lambda minute: 30 if minute < 9 else 0,
}
"""The messages per second of each topic."""


@contextmanager
def shaped_traffic(servers: str) -> Iterator[None]:
    for topic in _RATES:
        Librdkafka(servers).create(topic, 3, 3)
    is_over = Event()
    with ThreadPoolExecutor(1) as pool:
        producing = pool.submit(_produce, servers, is_over)
        try:
            yield
        finally:
            is_over.set()
            producing.result()


def _produce(servers: str, is_over: Event) -> None:
    producer = Producer({"bootstrap.servers": servers, "log_level": 0})
    start = time.monotonic()
    for second in range(_LIMIT_S):
        if is_over.wait(start + second - time.monotonic()):
            break
        for topic, rate in _RATES.items():
            for number in range(round(rate(second / 60))):
                producer.produce(topic, b'{"user": %d}' % number, b"u%d" % number)
        producer.poll(0)
    producer.flush(5)
