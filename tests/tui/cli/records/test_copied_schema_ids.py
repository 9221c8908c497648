"""A copy between registries keeps the meaning of its records, or stops."""

from __future__ import annotations

from collections.abc import Iterator
from unittest.mock import Mock
from uuid import UUID

import pytest

from ktui.adapters.changes.harms import Harm
from ktui.adapters.common.errors import GuardError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.writing.lines import JsonLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.schemas.copied_ids import CopiedIds
from ktui.adapters.schemas.subjects import SubjectRegistry
from ktui.tui.cli.records.produce_runner import InputRecords
from ktui.tui.exports.record_json import json_lines
from tests.adapters.schemas.stateful_registry import StatefulRegistry

pytestmark = pytest.mark.slow
PAYLOAD = b"\x0a\x54"
GUID = UUID("6ba7b810-9dad-11d1-80b4-00c04fd430c8")
PROTO = 'syntax = "proto3"; message %s { int32 a = 1; } message %s { int32 a = 1; }'


def payment(*names: str) -> object:
    return {"type": "record", "name": "Payment", "fields": [{"name": name, "type": "int"} for name in names]}


def price(scale: int) -> object:
    return {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": scale}


PAYMENT = payment("amount", "account")
SWAPPED = payment("account", "amount")


def framed(number: int, payload: bytes = PAYLOAD) -> bytes:
    return b"\0" + number.to_bytes(4) + payload


@pytest.fixture
def source() -> Iterator[StatefulRegistry]:
    with StatefulRegistry() as registry:
        yield registry


@pytest.fixture
def target() -> Iterator[StatefulRegistry]:
    with StatefulRegistry() as registry:
        yield registry


class Copy:
    """The result of `ktui tail --json | ktui produce --json`."""

    def __init__(self, source: StatefulRegistry, target: StatefulRegistry) -> None:
        self._decoder = Decoder(SchemaRegistry(source.url))
        self._parser = JsonLineParser(copied_ids=CopiedIds(SubjectRegistry(target.url, 10), "copy"))
        self.written: list[tuple[object, ...]] = []
        self.harms: list[Harm] = []

    async def run(self, *records: NewRecord) -> list[tuple[object, ...]]:
        stored = [
            Record("orders", 0, offset, 0, TimestampType.CREATE, one.key, one.value, one.headers, 0)
            for offset, one in enumerate(records)
        ]
        await self._decoder.prepare(stored)
        text = "".join(lines.text for lines in json_lines(stored, self._decoder))
        async for item in InputRecords(self._parser, Mock(side_effect=[text.encode(), b""])):
            if isinstance(item, tuple):
                self.harms += item
            else:
                self.written += (record[:3] for record in item or ())
        return self.written


@pytest.mark.parametrize("subject", ["copy-{}", "copy-Payment", "Payment", "orders-{}"])
async def test_keys_and_values_get_the_target_id_of_the_same_schema(source, target, subject) -> None:
    old = source.add("orders-value", PAYMENT)
    assert target.add("other-value", SWAPPED) == old
    new = target.add(subject.format("value"), PAYMENT)
    target.add(subject.format("key"), PAYMENT)
    target.add(subject.format("value"), payment("amount"))
    unknown = framed(999)
    records = [
        NewRecord(b"text"),
        NewRecord(framed(old), framed(old)),
        NewRecord(None, framed(old)),
        NewRecord(unknown),
    ]
    assert await Copy(source, target).run(*records) == [
        (b"text", None, ()),
        (framed(new), framed(new), ()),
        (None, framed(new), ()),
        (unknown, None, ()),
    ]


async def test_id_in_a_header_is_translated(source, target) -> None:
    old = source.guids[str(GUID)] = source.add("orders-value", PAYMENT)
    target.add("other-value", SWAPPED)
    target.statuses["GET /schemas/guids"] = (404, {"error_code": 404})
    target.guids[str(GUID)] = old
    new = target.add("copy-value", PAYMENT)
    ids = (framed(old, b""), b"\1" + GUID.bytes)
    records = [NewRecord(PAYLOAD, None, (("__value_schema_id", each), ("a", b"1"))) for each in ids]
    expected = (PAYLOAD, None, (("__value_schema_id", framed(new, b"")), ("a", b"1")))
    assert await Copy(source, target).run(*records) == [expected] * 2


async def test_shared_registry_changes_nothing_and_gets_one_request_for_each_id(source, monkeypatch) -> None:
    ids = [source.add("orders-value", schema) for schema in (PAYMENT, SWAPPED)]
    monkeypatch.setattr(source, "answer", answer := Mock(wraps=source.answer))
    records = [NewRecord(framed(number)) for number in ids * 3]
    assert await Copy(source, source).run(*records) == [record[:3] for record in records]
    assert sum("copy-value" in call.args[1] for call in answer.mock_calls) == len(ids)


@pytest.mark.parametrize(
    ("kind", "written", "registered", "payload"),
    [
        ("AVRO", PAYMENT, SWAPPED, PAYLOAD),
        ("AVRO", price(2), price(4), b"\x02\x54"),
        ("PROTOBUF", PROTO % ("Paid", "Refunded"), PROTO % ("Refunded", "Paid"), b"\0\x08\x05"),
    ],
    ids=["field order", "decimal scale", "message order"],
)
async def test_copy_stops_before_a_schema_that_the_target_lacks(
    source, target, kind, written, registered, payload
) -> None:
    number = source.add("orders-value", written, kind)
    assert target.add("copy-value", registered, kind) == number
    records = (NewRecord(b"text"), NewRecord(framed(number, payload)), NewRecord(b"later"))
    copy = Copy(source, target)
    with pytest.raises(GuardError, match=r"^line 2: .*ktui schema register copy-value FILE"):
        await copy.run(*records)
    assert copy.written == [(b"text", None, ())]
    new = target.add("copy-value", written, kind)
    assert (await Copy(source, target).run(*records))[1] == (framed(new, payload), None, ())


async def test_registry_that_cannot_be_read_is_one_harm(source, target) -> None:
    ids = [source.add("orders-value", schema) for schema in (PAYMENT, SWAPPED)]
    target.statuses["GET /"] = (503, {})
    copy = Copy(source, target)
    await copy.run(*(NewRecord(framed(number)) for number in ids))
    (harm,) = copy.harms
    assert "HTTP 503" in harm.message
