"""A sample Avro schema, and records encoded with it."""

import io
import struct
from datetime import UTC, datetime
from decimal import Decimal

import fastavro

ORDER = {
    "type": "record", "name": "Order", "namespace": "shop",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "customer", "type": ["null", "string"]},
        {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {"name": "raw", "type": "bytes"},
    ],
}  # fmt: skip
CONTENT = {
    "id": 7, "customer": "c42", "amount": Decimal("3.10"), "at": datetime(2026, 1, 2, tzinfo=UTC), "raw": b"\xff",
}  # fmt: skip


def framed(number: int, payload: bytes) -> bytes:
    return b"\0" + struct.pack(">I", number) + payload


def avro(schema: object, content: object) -> bytes:
    buffer = io.BytesIO()
    fastavro.schemaless_writer(buffer, fastavro.parse_schema(schema), content)  # type: ignore[arg-type]
    return buffer.getvalue()
