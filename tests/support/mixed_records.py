"""Batches in which ordinary records of several schemas alternate with odd ones."""

import gzip
import json
from random import Random

from ktui.adapters.records.record import Record
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.scripted_tail import record

_TEXTS = ("paid", "failed", "", " x", "=1", "a;b", '"q', "(missing)", "é\n", "\x7f", "42")
_DAY = {"type": "int", "connect.name": "io.debezium.time.Date"}
_FIELDS = {"status": "string", "amount": "int"}


def _schema(name: str, fields: dict[str, object]) -> dict[str, object]:
    return {
        "type": "record",
        "name": name,
        "fields": [{"name": n, "type": kind} for n, kind in fields.items()],
    }


_SCHEMAS = {
    1: _schema("Order", {**_FIELDS}),
    2: _schema("Order", {**_FIELDS, "price": "double", "day": _DAY}),
    3: [_schema("Paid", {"amount": "int"}), _schema("Failed", {"status": "string"})],
}
_ODD = (
    None,
    b"",
    b"\xff\x01",
    b'{"status":"K\xf6ln am Rhein","amount":7}',
    b'[{"amount":9}]',
    b'{"amount":"9","status":["paid"]}',
    b'{"amount":{},"status":"\\u0070aid"}',
    b'{"schema":null,"payload":{"amount":9}}',
    gzip.compress(b'{"amount":9}'),
    framed(77, b"unknown"),
)


def register_mixed_schemas(registry: StubRegistry) -> None:
    for number, schema in _SCHEMAS.items():
        registry.add(number, schema)


def mixed_records(count: int) -> list[Record]:
    """Return JSON and Avro orders. The schema ID of some is in a header."""
    chance = Random(count)
    records = []
    for offset in range(count):
        order = {
            "status": chance.choice(_TEXTS),
            "amount": chance.randrange(-2, 10),
            "price": 1e16,
            "day": offset,
        }
        number = chance.randrange(4)
        headers = chance.choice(((), (("trace", b"t\x1b"),), (("trace", None), ("trace", b"\0\0\0\7"))))
        value: bytes | None = json.dumps(order, ensure_ascii=False).encode()
        if offset % 5 == 4:
            value = _ODD[offset // 5 % len(_ODD)]
        elif number:
            payload = avro(
                _SCHEMAS[number], (chance.choice(("Paid", "Failed")), order) if number == 3 else order
            )
            value = framed(number, payload) if offset % 7 else payload
            headers = headers if offset % 7 else (("__value_schema_id", framed(number, b"")),)
        records.append(record(offset, chance.choice((None, b"", b"k", b"\xfe")), value, headers=headers))
    return records
