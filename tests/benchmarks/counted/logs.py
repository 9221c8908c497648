"""The contents of the simulated partitions."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from math import floor, sqrt
from random import Random
from typing import Final

from aiokafka.partitioner import murmur2

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from tests.adapters.records.decoding.avro_samples import avro
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.benchmarks.counted.inside.lockstep import EPOCH

BATCH: Final = 100
"""The records in a batch, which then has about 16 kB, the default of Java's producer."""
_RECORD_INTERVAL_MS: Final = 7
CREATED_AT: Final = EPOCH - 86_400
ORDER_SCHEMA: Final = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "amount", "type": "int"},
        {"name": "holder", "type": "string"},
    ],
}
ORDER_PROTO: Final = 'syntax = "proto3"; message Order { int32 id = 1; int32 amount = 2; string holder = 3; }'
_RECORD_COUNT: Final = slice(57, 61)
"""The field's position in a batch."""


def text_key(number: int) -> bytes:
    return b"order-%07d" % number


def order(number: int) -> bytes:
    """Return a JSON value. One order in a hundred has failed."""
    status = b"paid" if number % 100 else b"failed"
    return b'{"id":%d,"status":"%s","amount":%d,"card":{"number":"4111-%04d","holder":"A. Customer"}}' % (
        number, status, number % 997, number % 10_000,
    )  # fmt: skip


def avro_order(number: int) -> bytes:
    return avro(ORDER_SCHEMA, {"id": number, "amount": number % 997, "holder": "A. Customer"})


def protobuf_order(number: int) -> bytes:
    return b"\x08%b\x10%b\x1a\x0bA. Customer" % (uvarint_bytes(number), uvarint_bytes(number % 997))


def flattened_order(number: int) -> bytes:
    return (
        b'{"order.id":%d,"order.status":"paid","card.number":"4111-0000","card.holder":"A. Customer"}'
        % number
    )


@cache
def _written(rate: int, seconds: int) -> float:
    """Return the number of records after whole seconds. It always grows if the rate is at least five."""
    return rate * seconds + sqrt(rate) * Random(1_000 * seconds + rate).uniform(-1, 1) if seconds > 0 else 0


@dataclass(frozen=True)
class GrowingLog:
    """A partition that has received records at a mean rate for a day. With a rate of zero, it is empty.

    The count varies from second to second, as on a real cluster. A constant one would favour caches and shortcuts.
    """

    rate: int

    def end(self, at: float) -> int:
        second = floor(at - CREATED_AT)
        first = _written(self.rate, second)
        last = _written(self.rate, second + 1)
        return int(first + (last - first) * (at - CREATED_AT - second))

    def timestamp(self, offset: int) -> int:
        second = (offset + 1) // self.rate + 1
        while (first := _written(self.rate, second)) > offset + 1:
            second -= 1
        part = (offset + 1 - first) / (_written(self.rate, second + 1) - first)
        return int(1_000 * (CREATED_AT + second + part))

    def read(self, offset: int, max_bytes: int, at: float) -> bytes:
        offsets = range(offset, min(self.end(at), offset + 1 + max_bytes // 150, offset + 5 * BATCH))
        records = [
            SampleRecord(each, self.timestamp(each), text_key(each), order(each), []) for each in offsets
        ]
        return batch(records) if records else b""


@dataclass(frozen=True)
class StoredLog:
    """A partition that no longer grows."""

    batches: list[bytes]
    batch_records: int = BATCH

    def end(self, at: float) -> int:
        return self.batch_records * len(self.batches) if at > CREATED_AT else 0

    def timestamp(self, offset: int) -> int:
        return int(1_000 * CREATED_AT)

    def read(self, offset: int, max_bytes: int, at: float) -> bytes:
        first = offset // self.batch_records
        chosen = self.batches[first : first + max(1, max_bytes // len(self.batches[0]))]
        # The checksum does not cover the base offset.
        return b"".join(
            (self.batch_records * index).to_bytes(8) + data[8:] for index, data in enumerate(chosen, first)
        )


@dataclass
class WrittenLog:
    """A partition of a new topic. It counts the records that it receives, and cannot be read."""

    records: int = 0

    def end(self, at: float) -> int:
        return self.records

    def append(self, data: bytes) -> int:
        """Return the base offset of a batch."""
        base = self.records
        self.records += int.from_bytes(data[_RECORD_COUNT])
        return base


@cache
def stored_topic(
    key: Callable[[int], bytes],
    records: int,
    copies: int = 1,
    value: Callable[[int], bytes] = order,
    *,
    headers: tuple[tuple[str, bytes], ...] = (),
    batch_records: int = BATCH,
    partition_count: int = 3,
) -> list[StoredLog]:
    """Return partitions that Java's partitioner has filled with orders.

    All batches are repeated, except that with the lowest numbers, which comes last if there are copies.
    """
    partitions: list[list[SampleRecord]] = [[] for _ in range(partition_count)]
    number = 0
    each = records // partition_count
    while min(map(len, partitions)) < each:
        chosen = partitions[(murmur2(key(number)) & 0x7FFFFFFF) % partition_count]
        at_ms = int(1_000 * CREATED_AT) + _RECORD_INTERVAL_MS * number
        chosen.append(SampleRecord(len(chosen), at_ms, key(number), value(number), list(headers)))
        number += 1
    starts = range(0, each, batch_records)
    batches = ([batch(one[at : at + batch_records]) for at in starts] for one in partitions)
    return [
        StoredLog([*rest * copies, first] if copies > 1 else [first, *rest], batch_records)
        for first, *rest in batches
    ]
