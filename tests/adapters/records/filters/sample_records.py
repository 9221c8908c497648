"""Builds records to match filters against."""

from typing import Any

from ktui.adapters.records.record import Record, TimestampType

NOW = 1_700_000_000_000


def record(**given: Any) -> Record:
    whole: dict[str, Any] = {
        "topic": "t",
        "partition": 4,
        "offset": 7,
        "timestamp": NOW - 60_000,
        "timestamp_type": TimestampType.CREATE,
        "key": b"c42",
        "value": b'{"customer": "c42", "amount": 120, "tags": ["a", "b"], "old": null, "total": "150.25"}',
        "headers": (("trace", b"abc-1"), ("empty", None)),
        **given,
    }
    return Record(**whole)
