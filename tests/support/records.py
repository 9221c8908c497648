"""Builds a record with default values, which a test can override."""

from typing import Any

from ktui.adapters.records.record import Record, TimestampType


def record(**given: Any) -> Record:
    whole: dict[str, Any] = {
        "topic": "orders",
        "partition": 4,
        "offset": 182_711,
        "timestamp": 1_700_000_000_123,
        "timestamp_type": TimestampType.CREATE,
        "key": b"c42",
        "value": b'{"id": 1}',
        "headers": (("trace", b"abc"), ("none", None)),
        **given,
    }
    return Record(**whole)
