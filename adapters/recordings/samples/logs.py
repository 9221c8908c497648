"""Generates the records of a small shop. An order has the same key and trace ID in every topic."""

import json
import struct
from bisect import bisect_left
from collections.abc import Mapping
from random import Random
from typing import Final, NamedTuple

from ktui.adapters.client.batches.builder import NO_PRODUCER_ID, BatchBuilder
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.record import Headers

_ORDER_INTERVAL_MS: Final = 200
_DELAYS_MS: Final = {"clicks": 0, "orders": 40, "stock": 65, "payments": 180, "invoices": 420, "audit": 450}
"""The time after which an order reaches each topic."""
_CUSTOMERS: Final = 50


class _Sample(NamedTuple):
    timestamp: int
    key: bytes
    value: bytes
    headers: Headers


class SampleLog:
    """The records of one partition, in the order of their timestamps."""

    def __init__(self) -> None:
        self.records: list[_Sample] = []

    def offset_at(self, timestamp_ms: int) -> int:
        """Return the first offset at or after a time, which was the end offset at that time."""
        return bisect_left(self.records, timestamp_ms, key=lambda record: record.timestamp)

    def batch(self, start: int, end: int, max_bytes: int) -> bytes:
        """Encode the records between two offsets as one batch, as far as they fit."""
        builder = BatchBuilder(max_bytes)
        for timestamp, key, value, headers in self.records[start:end]:
            if not builder.append(key, value, headers, timestamp):
                break
        if not builder.count:
            return b""
        base_offset = struct.pack(">q", start)
        return base_offset + builder.build(NO_PRODUCER_ID, -1, is_transactional=False)[len(base_offset) :]


def generate_logs(topic: str, partitions: int, start_ms: int, end_ms: int) -> list[SampleLog]:
    """Return a topic's partitions, which are the same in every run. They are empty unless the shop uses the topic."""
    logs = [SampleLog() for _ in range(partitions)]
    if topic not in _DELAYS_MS:
        return logs
    random = Random(0)
    for order, at in enumerate(range(start_ms, end_ms, _ORDER_INTERVAL_MS), 10_000):
        at_ms = at + random.randrange(_ORDER_INTERVAL_MS) + _DELAYS_MS[topic]
        key = f"c{random.randint(1, _CUSTOMERS)}".encode()
        headers = (("trace-id", random.randbytes(8).hex().encode()),)
        if (fields := _order_fields(random).get(topic)) is not None:
            sample = _Sample(at_ms, key, json.dumps({"order": order, **fields}).encode(), headers)
            logs[partition_for_key("murmur2", key, partitions)].records.append(sample)
    return logs


def _order_fields(random: Random) -> Mapping[str, Mapping[str, object] | None]:
    """Return one order's value in each topic. An order whose payment fails gets no invoice."""
    item = random.choice(("kettle", "lamp", "mug", "chair", "rug"))
    quantity = random.randint(1, 4)
    amount = quantity * random.randrange(500, 9_000) / 100
    status = "failed" if random.random() < 0.1 else "paid"
    return {
        "clicks": {"page": f"/shop/{item}", "device": random.choice(("phone", "laptop"))},
        "orders": {"item": item, "quantity": quantity, "amount": amount},
        "stock": {"item": item, "reserved": quantity},
        "payments": {"status": status, "amount": amount, "method": random.choice(("card", "wallet"))},
        "invoices": {"amount": amount, "currency": "EUR"} if status == "paid" else None,
        "audit": {"action": "checkout", "result": status},
    }
