"""Builds metadata log records."""

from typing import Any

from tests.adapters.kraft.reference_log import Record

ORDERS = b"o" * 16
OTHER = b"p" * 16


def topic(name: str = "orders", topic_id: bytes = ORDERS) -> Record:
    return Record(2, {"name": name, "id": topic_id})


def partition(index: int = 0, topic_id: bytes = ORDERS, **more: Any) -> Record:
    fields = {
        "partition": index, "topic": topic_id, "replicas": [1, 2, 3], "isr": [1, 2, 3], "removing": [],
        "adding": [], "leader": 1, "leader_epoch": 0, "epoch": 0, "dirs": [bytes(16)] * 3,
    }  # fmt: skip
    return Record(3, fields | more, 2)


def change(index: int = 0, topic_id: bytes = ORDERS, **more: Any) -> Record:
    return Record(5, {"partition": index, "topic": topic_id, **more}, 2)


def broker(broker_id: int, **more: Any) -> Record:
    fields = {
        "broker": broker_id, "migrating": False, "incarnation": bytes(16), "epoch": 100 + broker_id,
        "endpoints": [
            {"name": "INTERNAL", "host": "inside", "port": 9091, "protocol": 3},
            {"name": "PLAIN", "host": "outside", "port": 40_001, "protocol": 0},
        ],
        "features": [], "rack": "r1", "fenced": False, "shutting_down": False,
    }  # fmt: skip
    return Record(0, fields | more, 3)
