"""Encodes a metadata log of any size, and the burst of records that a broker failure causes."""

import random
import struct
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from tests.adapters.kraft.reference_log import Record, batch_bytes, value_of

BROKERS: Final = range(1001, 1031)
DEAD: Final = BROKERS[0]
RECORDS_PER_BATCH: Final = 10_000
"""The most records that a controller writes in one batch (`QuorumController`, maxRecordsPerBatch)."""
_HEAD: Final = struct.Struct(">i16s")


class LogStorm:
    """`topics` topics of `each` partitions on thirty brokers, with three in-sync replicas per partition."""

    def __init__(self, topics: int, each: int, *, down: int | None = None) -> None:
        """`down` is a broker that is in no ISR."""
        self._down = down
        self._random = random.Random(5)
        self._topics = topics
        self._each = each
        self._offset = 0
        pool = [tuple(self._random.sample(BROKERS, 3)) for _ in range(4_000)]
        self._sets = [
            [pool[self._random.randrange(len(pool))] for _ in range(each)] for _ in range(min(topics, 2_000))
        ]

    @property
    def changes(self) -> int:
        """The number of partitions that the failure affects."""
        return sum(DEAD in replicas for topic in range(self._topics) for replicas in self._replicas(topic))

    def state(self) -> Iterator[bytes]:
        """Yield the batches that create the cluster."""
        yield self._batch(value_of(_broker(broker)) for broker in BROKERS)
        topics = iter(range(self._topics))
        per_batch = max(1, 1_000 // self._each)
        while some := list(islice(topics, per_batch)):
            yield self._batch(value for topic in some for value in self._topic(topic))

    def storm(self) -> Iterator[bytes]:
        """Yield the batches of a broker failure: its partition changes, and finally its fencing."""
        order = list(range(self._topics))
        self._random.shuffle(order)
        values = (value for topic in order for value in self._struck(topic))
        while some := list(islice(values, RECORDS_PER_BATCH)):
            yield self._batch(some)
        yield self._batch([value_of(Record(17, {"broker": DEAD, "epoch": 1, "fenced": 1}, version=3))])

    def _replicas(self, topic: int) -> list[tuple[int, ...]]:
        return self._sets[topic % len(self._sets)]

    def _topic(self, topic: int) -> Iterator[bytes]:
        topic_id = _id(topic)
        yield value_of(Record(2, {"name": f"topic-{topic:06}", "id": topic_id}))
        nowhere = b"".join(bytes(15) + b"\1" for _ in range(3))
        for index, replicas in enumerate(self._replicas(topic)):
            isr = [broker for broker in replicas if broker != self._down]
            yield b"".join((
                b"\1\3\2", _HEAD.pack(index, topic_id), b"\4", struct.pack(">3i", *replicas), bytes((len(isr) + 1,)),
                struct.pack(f">{len(isr)}i", *isr), b"\1\1", struct.pack(">3i", isr[0], 0, 0), b"\4", nowhere, b"\0",
            ))  # fmt: skip

    def _struck(self, topic: int) -> Iterator[bytes]:
        for index, replicas in enumerate(self._replicas(topic)):
            if DEAD in replicas:
                left = [broker for broker in replicas if broker != DEAD]
                head = b"\1\5\2" + _HEAD.pack(index, _id(topic))
                isr = b"\0\x09\3" + struct.pack(">2i", *left)
                if replicas[0] == DEAD:
                    yield head + b"\2" + isr + b"\1\4" + struct.pack(">i", left[0])
                else:
                    yield head + b"\1" + isr

    def _batch(self, values: Iterable[bytes]) -> bytes:
        values = list(values)
        base = self._offset
        self._offset = self._offset + len(values)
        return batch_bytes(values, base, at_ms=1_700_000_000_000)


def _id(topic: int) -> bytes:
    return random.Random(topic).randbytes(16)


def _broker(broker: int) -> Record:
    fields = {
        "broker": broker, "migrating": False, "incarnation": bytes(16), "epoch": 1, "features": [],
        "endpoints": [{"name": "PLAINTEXT", "host": "127.0.0.1", "port": 1, "protocol": 0}],
        "rack": None, "fenced": False, "shutting_down": False,
    }  # fmt: skip
    return Record(0, fields, version=4)
