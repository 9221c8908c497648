"""A copy between registries keeps the meaning of its records, or stops."""

import json
from collections.abc import Iterator
from unittest.mock import Mock
from uuid import UUID

import pytest

from ktui.adapters.changes.harms import Harm
from ktui.adapters.common.errors import GuardError
from ktui.adapters.common.schema_file import SchemaFile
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

    def __init__(self, source: StatefulRegistry, target: StatefulRegistry, files=(), **options) -> None:
        self._decoder = Decoder(SchemaRegistry(source.url, files=files))
        self.notes: set[str] = set()

        def warn(_: int, text: str) -> None:
            self.notes.add(text)

        ids = CopiedIds(SubjectRegistry(target.url, 10), "copy", warn)
        self._parser = JsonLineParser(copied_ids=ids, warn=warn, **options)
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


def optional(kind: object) -> object:
    return {"type": "record", "name": "Payment", "fields": [{"name": "amount", "type": ["null", kind]}]}


@pytest.mark.parametrize(
    ("written", "registered", "payload"),
    [
        (price(2), price(4), b"\x02\x04\x04\xd2"),
        (price(2), {"type": "bytes"}, b"\x02\x04\x04\xd2"),
        (
            *({"type": "long", "logicalType": f"timestamp-{unit}"} for unit in ("millis", "micros")),
            b"\x02\x54",
        ),
    ],
    ids=["scale", "no logical type", "unit"],
)
async def test_null_in_the_first_record_does_not_hide_another_logical_type(
    source, target, written, registered, payload
) -> None:
    number = source.add("orders-value", optional(written))
    assert target.add("other-value", optional(registered)) == number
    records = (NewRecord(framed(number, b"\0")), NewRecord(framed(number, payload)))
    with pytest.raises(GuardError, match=r"^line 2: "):
        await Copy(source, target).run(*records)
    new = target.add("copy-value", optional(written))
    target.add("copy-value", optional(registered))
    assert (await Copy(source, target).run(*records))[1] == (framed(new, payload), None, ())


async def test_floats_that_are_no_json_numbers_read_alike(source) -> None:
    number = source.add("orders-value", optional("double"))
    payloads = (
        b"\0",
        *(b"\2" + bytes(6) + end for end in (b"\xf8\x7f", b"\xf0\x7f", b"\0\x80", b"\xf1\x3f")),
    )
    records = [NewRecord(framed(number, payload)) for payload in payloads]
    assert await Copy(source, source).run(*records) == [record[:3] for record in records]


@pytest.mark.parametrize("has_framed", [False, True])
async def test_payload_of_a_schema_file_is_not_taken_for_an_id(source, target, tmp_path, has_framed) -> None:
    fields = [{"name": "count", "type": "int"}, {"name": "text", "type": "string"}]
    schema = {"type": "record", "name": "Raw", "fields": fields}
    (path := tmp_path / "raw.avsc").write_text(json.dumps(schema))
    new = target.add("copy-value", schema)
    raw = [b"\2\x0ahello", b"\0\x0ahello"]
    records = map(NewRecord, raw + [framed(7, raw[0])] * has_framed)
    written = await Copy(source, target, [SchemaFile("orders", str(path))]).run(*records)
    assert [value for value, *_ in written] == raw + [framed(new, raw[0])] * has_framed


async def test_windowed_key_gets_the_target_id(source, target) -> None:
    old = source.add("orders-key", PAYMENT)
    target.add("other-value", SWAPPED)
    new = target.add("copy-key", PAYMENT)
    payload = PAYLOAD + (1_700_000_000_000).to_bytes(8)
    assert await Copy(source, target).run(NewRecord(b"v", framed(old, payload))) == [
        (b"v", framed(new, payload), ())
    ]


@pytest.mark.parametrize("kind", ["JSON", "AVRO", None])
async def test_id_of_a_json_schema_must_be_a_json_schema_in_the_target(source, target, kind) -> None:
    number = source.add("orders-value", {"type": "object"}, "JSON")
    if kind is not None:
        target.add("other-value", {"type": "object"} if kind == "JSON" else PAYMENT, kind)
    records = [NewRecord(framed(number, b'{"a":1}'))] * 2
    copy = Copy(source, target)
    assert await copy.run(*records) == [record[:3] for record in records]
    assert (len(copy.harms), len(copy.notes)) == ((0, 1) if kind == "JSON" else (1, 0))


@pytest.mark.parametrize("kind", ["AVRO", "PROTOBUF"])
async def test_unusable_schema_under_the_same_id_does_not_end_the_search(source, target, kind) -> None:
    old = source.add("orders-value", PAYMENT)
    assert target.add("other-value", '"no such type"', kind) == old
    unmatched = Copy(source, target)
    await unmatched.run(NewRecord(framed(old)))
    assert "ktui could not read the schemas" in unmatched.harms[0].message
    new = target.add("copy-value", PAYMENT)
    copy = Copy(source, target)
    assert (await copy.run(NewRecord(framed(old))), copy.harms) == ([(framed(new), None, ())], [])


@pytest.mark.parametrize("keeps_partition", [False, True])
async def test_translated_key_in_a_kept_partition_gets_a_warning(source, target, keeps_partition) -> None:
    old = source.add("orders-key", PAYMENT)
    target.add("other-value", SWAPPED)
    target.add("copy-key", PAYMENT)
    copy = Copy(source, target, keeps_partition=keeps_partition)
    await copy.run(NewRecord(b"v", framed(old)))
    assert len(copy.notes) == keeps_partition
