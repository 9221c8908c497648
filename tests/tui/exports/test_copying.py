"""`ktui tail --json | ktui produce --json`: a copy has the bytes of the original."""

import io
import json
import random
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any
from uuid import UUID

import fastavro
import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.encoding.topic_encoders import fetch_latest_encoders, load_file_encoders
from ktui.adapters.records.record import Headers
from ktui.adapters.records.writing.lines import JsonLineParser
from tests.adapters.records.decoding.stub_registry import CONFLUENT_8, StubRegistry
from tests.adapters.records.writing.singly import parse_line
from tests.support.random_schemas import GeneratedSchema, schemas, text, without_logical
from tests.support.record_lines import json_line
from tests.support.records import record

READ = 7
WRITTEN = 9
"""Ids of the same schema where it is read, and where it is written."""
GUIDS = {number: UUID(int=number) for number in (READ, WRITTEN)}


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry(CONFLUENT_8) as registry:
        yield registry


def headers(chance: random.Random) -> Headers:
    """Return repeated, nameless, empty, null and binary headers."""
    return tuple(
        (chance.choice(("a", "a", "", "ü")), chance.choice((None, b"", b"\xff", text(chance).encode())))
        for _ in range(chance.randrange(4))
    )


def add(stub: StubRegistry, topic: str, number: int, made: GeneratedSchema) -> None:
    stub.add_subject(f"{topic}-value", made.schema, kind=made.kind)
    stub.responses[f"/subjects/{topic}-value/versions/latest"] |= {"id": number, "guid": str(GUIDS[number])}
    stub.add(number, made.schema, made.kind)
    stub.add(str(GUIDS[number]), made.schema, made.kind)


def framed(made: GeneratedSchema, payload: bytes, number: int, *, in_headers: bool) -> tuple[bytes, Headers]:
    """Return the framed value and the headers that identify its schema."""
    if not in_headers:
        return b"\0\0\0\0" + bytes((number,)) + payload, ()
    start = (1 if payload[0] == 0 else 2) if made.kind == "PROTOBUF" else 0
    return payload[start:], (("__value_schema_id", b"\1" + GUIDS[number].bytes + payload[:start]),)


@pytest.mark.slow
@pytest.mark.parametrize("count", [30, pytest.param(600, marks=pytest.mark.extended)])
async def test_copying_schema_encoded_records_keeps_the_payload_bytes_and_replaces_the_schema_id(
    stub: StubRegistry, count: int
) -> None:
    chance = random.Random(4711)
    for at, made in enumerate(islice(schemas(chance), count)):
        add(stub, "old", READ, made)
        add(stub, "new", WRITTEN, made)
        was_named = chance.random() < 0.3
        is_named = chance.random() < 0.3
        decoder = Decoder(SchemaRegistry(stub.url))
        encoders = fetch_latest_encoders(RegistryClient(stub.url, 5), "new", in_headers=is_named)
        payloads = [made.payload(chance) for _ in range(20)]
        records = []
        for payload in payloads:
            value, named = framed(made, payload, READ, in_headers=was_named)
            given = (*headers(chance), *named)
            records.append(record(topic="old", value=value, key=text(chance).encode(), headers=given))
        await decoder.prepare(records)
        for one, payload in zip(records, payloads, strict=True):
            line = json_line(one, decoder)
            copy = parse_line(JsonLineParser(encoders=encoders), line.encode(), 1)
            assert copy is not None
            value, named = framed(made, payload, WRITTEN, in_headers=is_named)
            others = tuple(header for header in one.headers if header[0] != "__value_schema_id")
            assert (copy.value, copy.key, copy.headers) == (value, one.key, (*others, *named)), (
                at,
                made,
                line,
            )


def reordered(chance: random.Random, schema: Any) -> Any:
    """Return the schema with its union branches and fields reordered, and some new fields."""
    if isinstance(schema, list):
        return chance.sample([reordered(chance, branch) for branch in schema], len(schema))
    if not isinstance(schema, dict):
        return schema
    made = {
        name: reordered(chance, part) if name in ("type", "items", "values") else part
        for name, part in schema.items()
    }
    if "fields" in schema:
        made["fields"] = [reordered(chance, field) for field in schema["fields"]]
        made["fields"] += [{"name": "new", "type": "int", "default": 3}] * (chance.random() < 0.3)
    return made


def types_in(schema: Any, payload: bytes) -> object:
    """Decode a payload with named union branches, sorted fields and no new fields."""
    parsed = fastavro.parse_schema(without_logical(schema))
    return sorted_fields(
        fastavro.schemaless_reader(
            io.BytesIO(payload), parsed, None, return_record_name=True, return_named_type=True
        )
    )


def sorted_fields(content: Any) -> Any:
    match content:
        case dict():
            return [(name, sorted_fields(content[name])) for name in sorted(content) if name != "new"]
        case list() | tuple():
            return [sorted_fields(one) for one in content]
        case bytes():
            return int.from_bytes(content, "big", signed=True)  # A decimal may begin with zeros.
    return repr(content)


@pytest.mark.extended
@pytest.mark.parametrize("count", [15, pytest.param(200, marks=pytest.mark.extended)])
async def test_copying_to_a_reordered_avro_schema_keeps_the_value_types_or_is_refused(
    stub: StubRegistry, count: int
) -> None:
    """A union value that is ambiguous in the new schema is refused."""
    chance = random.Random(4711)
    outcomes = Counter[str]()
    for made in islice((one for one in schemas(chance) if one.kind == "AVRO"), count):
        schema = json.loads(made.schema)
        other = reordered(chance, schema)
        for payload in (made.payload(chance) for _ in range(5)):
            try:
                copy = await copied(stub, made, made._replace(schema=json.dumps(other)), payload)
            except ConfigError as refusal:
                outcomes["refused" if "ambiguous union value" in str(refusal) else str(refusal)] += 1
                continue
            assert copy is not None
            assert types_in(other, copy) == types_in(schema, payload), (schema, other)
            outcomes["same"] += 1
    assert outcomes.keys() == {"same", "refused"}
    assert outcomes["same"] > 3 * outcomes["refused"]


@pytest.mark.slow
@pytest.mark.parametrize("count", [500, pytest.param(50_000, marks=pytest.mark.extended)])
def test_random_raw_records_are_copied_byte_for_byte(count: int) -> None:
    chance = random.Random(4711)
    for _ in range(count):
        parts = [chance.choice((None, b"", text(chance).encode(), chance.randbytes(9))) for _ in range(2)]
        one = record(key=parts[0], value=parts[1], headers=headers(chance))
        copy = parse_line(JsonLineParser(), json_line(one, Decoder()).encode(), 1)
        assert copy is not None
        assert (copy.key, copy.value, copy.headers) == (one.key, one.value, one.headers)


Edit = Callable[[Any], object]


async def copied(
    stub: StubRegistry,
    old: GeneratedSchema,
    new: GeneratedSchema,
    payload: bytes,
    edit: Edit = lambda _: None,
    **given: Any,
) -> bytes | None:
    """Return the copied value without its schema ID, after `edit` changes the line. Raises ConfigError."""
    add(stub, "old", READ, old)
    add(stub, "new", WRITTEN, new)
    decoder = Decoder(SchemaRegistry(stub.url))
    one = record(topic="old", value=b"\0\0\0\0\7" + payload)
    await decoder.prepare([one])
    line = json.loads(json_line(one, decoder))
    edit(line)
    lines = JsonLineParser(encoders=fetch_latest_encoders(RegistryClient(stub.url, 5), "new", **given))
    copy = parse_line(lines, json.dumps(line).encode(), 2)
    assert copy is not None
    assert copy.value is None or copy.value.startswith(b"\0\0\0\0\x09")
    return copy.value and copy.value[5:]


def avro(schema: object) -> GeneratedSchema:
    return GeneratedSchema("AVRO", json.dumps(schema), random.Random.randbytes)  # type: ignore[arg-type]


def event(name: str, kind: object = "long") -> dict[str, Any]:
    return {"type": "record", "name": f"shop.{name}", "fields": [{"name": "cents", "type": kind}]}


CHARGE = event("Charge")
REFUND = event("Refund")
PROTO = 'syntax = "proto3"; package shop; message {} {{ int64 cents = 1; }} message {} {{ int64 cents = 1; }}'


def proto(*names: str) -> GeneratedSchema:
    return GeneratedSchema("PROTOBUF", PROTO.format(*names), random.Random.randbytes)  # type: ignore[arg-type]


async def test_copying_does_not_turn_an_avro_or_json_null_into_a_tombstone(stub: StubRegistry) -> None:
    """A tombstone would delete the key from a compacted topic."""
    assert await copied(stub, avro(["null", "string"]), avro(["null", "string"]), b"\0") == b"\0"
    by_json = GeneratedSchema("JSON", "{}", random.Random.randbytes)  # type: ignore[arg-type]
    assert await copied(stub, by_json, by_json, b"null") == b"null"


@pytest.mark.slow
async def test_copied_record_keeps_its_avro_union_branch_or_protobuf_message_type(stub: StubRegistry) -> None:
    """This holds even if the target schema orders its types differently."""
    events = avro([CHARGE, REFUND])
    assert await copied(stub, events, events, b"\x02\x0e") == b"\x02\x0e"
    assert await copied(stub, events, avro([REFUND, CHARGE]), b"\x02\x0e") == b"\0\x0e"
    assert await copied(stub, avro(REFUND), avro([CHARGE, REFUND]), b"\x0e") == b"\x02\x0e"
    messages = proto("Charge", "Refund")
    assert await copied(stub, messages, messages, b"\x02\x02\x08\x07") == b"\x02\x02\x08\x07"
    assert await copied(stub, messages, proto("Refund", "Charge"), b"\x02\x02\x08\x07") == b"\0\x08\x07"


@pytest.mark.slow
async def test_copying_a_record_fails_if_the_target_schema_describes_a_different_type(
    stub: StubRegistry,
) -> None:
    message = "line 2: the value has type shop.Refund, but the latest schema of new-value encodes shop.Charge; to use"
    with pytest.raises(ConfigError, match=message):
        await copied(stub, avro(REFUND), avro(CHARGE), b"\x0e")
    with pytest.raises(ConfigError, match=message):
        await copied(
            stub, proto("Charge", "Refund"), proto("Charge", "Refund"), b"\x02\x02\x08\x07", message="Charge"
        )

    def without_type(line: Any) -> None:
        del line["decoded"]["value_type"]

    assert await copied(stub, avro(REFUND), avro(CHARGE), b"\x0e", without_type) == b"\x0e"


async def test_large_integer_keeps_its_precision_when_an_exported_record_is_edited_with_jq(
    stub: StubRegistry,
) -> None:
    """jq before 1.7 rounds a large ID to the precision of a float."""
    fields = [{"name": "id", "type": "long"}, {"name": "name", "type": "string"}]
    order = avro({"type": "record", "name": "Order", "fields": fields})
    payload = b"\xaa\x84\xcc\xde\x8f\xbd\x88\xa2\x22\x02a"

    def through_jq(line: Any) -> None:
        assert line["decoded"]["value"] == {"id": 1234567890123456789, "name": "a"}
        line["decoded"]["value"]["id"] = 1234567890123456800

    def renamed(line: Any) -> None:
        through_jq(line)
        line["decoded"]["value"]["name"] = "b"

    assert await copied(stub, order, order, payload, through_jq) == payload
    assert await copied(stub, order, order, payload, renamed) == payload[:-1] + b"b"


@pytest.mark.slow
async def test_reencoded_union_keeps_its_branch_and_is_refused_if_that_is_unknown(stub: StubRegistry) -> None:
    def doubled(line: Any) -> None:
        line["decoded"]["value"]["cents"]["cents"] *= 2

    payment = avro(event("Payment", [CHARGE, REFUND]))
    assert await copied(stub, payment, payment, b"\x02\x0e") == b"\x02\x0e"
    reordered = avro(event("Payment", [REFUND, CHARGE]))
    assert await copied(stub, payment, payment, b"\x02\x0e", doubled) == b"\x02\x1c"
    assert await copied(stub, payment, reordered, b"\x02\x0e") == b"\x00\x0e"

    def untyped(line: Any) -> None:
        doubled(line)
        del line["decoded"]["value"]["cents"]["@type"]

    with pytest.raises(ConfigError, match="line 2: invalid value: cents: ambiguous union value"):
        await copied(stub, payment, payment, b"\x02\x0e", untyped)

    def as_exported_by_0_4(line: Any) -> None:
        del line["decoded"]["value_digest"]
        del line["decoded"]["value"]["cents"]["@type"]

    assert await copied(stub, payment, payment, b"\x02\x0e", as_exported_by_0_4) == b"\x02\x0e"
    day = avro(event("Day", ["string", {"type": "int", "logicalType": "date"}]))
    assert await copied(stub, day, day, b"\x02\x0e") == b"\x02\x0e"


@pytest.mark.slow
async def test_produce_refuses_an_exported_avro_record_whose_value_was_not_decoded_or_was_edited_without_a_digest(
    stub: StubRegistry,
) -> None:
    def by_no_registry(line: Any) -> None:
        del line["decoded"]

    def deleted(line: Any) -> None:
        del line["decoded"]["value_digest"]
        line["value"] = None

    with pytest.raises(
        ConfigError,
        match="line 2: invalid value: the data uses a schema but was not decoded; export the record",
    ):
        await copied(stub, avro(CHARGE), avro(CHARGE), b"\x0e", by_no_registry)

    def other(line: Any) -> None:
        del line["decoded"]["value_digest"]
        line["value"] = {"cents": 8}

    with pytest.raises(ConfigError, match='line 2: "value" is null, but "decoded" also has a value; remove'):
        await copied(stub, avro(CHARGE), avro(CHARGE), b"\x0e", deleted)
    with pytest.raises(
        ConfigError,
        match='line 2: "value" is no longer the original bytes, but "decoded" also has a value; remove',
    ):
        await copied(stub, avro(CHARGE), avro(CHARGE), b"\x0e", other)


@pytest.mark.slow
async def test_produce_accepts_records_exported_by_earlier_ktui_releases(
    stub: StubRegistry,
) -> None:
    """The original bytes identify the message type, and the schema if it is unchanged."""

    def as_of_old(line: Any) -> None:
        line["decoded"] = {"value": line["decoded"]["value"]}

    messages = proto("Charge", "Refund")
    assert await copied(stub, messages, messages, b"\x02\x02\x08\x07", as_of_old) == b"\x02\x02\x08\x07"
    charge = await copied(stub, messages, messages, b"\x02\x02\x08\x07", as_of_old, message="Charge")
    assert charge == b"\0\x08\x07"
    add(stub, "new", WRITTEN, avro([CHARGE, REFUND]))
    lines = JsonLineParser(
        encoders=fetch_latest_encoders(RegistryClient(stub.url, 5), "new", in_headers=False)
    )
    copy = parse_line(
        lines, rb'{"value": "\u0000\u0000\u0000\u0000\t\u0002\u000e", "decoded": {"value": {"cents": 7}}}', 1
    )
    assert copy is not None
    assert copy.value == b"\0\0\0\0\x09\x02\x0e"


@pytest.mark.slow
async def test_copying_a_too_deeply_nested_json_value_gives_an_error_instead_of_a_crash(
    stub: StubRegistry,
) -> None:
    by_json = GeneratedSchema("JSON", "{}", random.Random.randbytes)  # type: ignore[arg-type]
    # Deep enough to parse but not to serialize.
    depth = 1_200
    deep = '{"a":' * depth + "1" + "}" * depth
    with pytest.raises(
        ConfigError, match="the value was not decoded when it was exported: the data is nested too deeply"
    ):
        await copied(stub, by_json, by_json, deep.encode())
    lines = JsonLineParser(
        encoders=fetch_latest_encoders(RegistryClient(stub.url, 5), "new", in_headers=False)
    )
    start = f'{{"value": {json.dumps(chr(0) * 4 + chr(7) + deep)}, "decoded": {{"value": '
    copy = parse_line(lines, f"{start}{deep}}}}}".encode(), 1)
    assert copy is not None
    assert copy.value == b"\0\0\0\0\x09" + deep.encode()
    with pytest.raises(ConfigError, match="line 1: the value is nested too deeply"):
        parse_line(lines, f"{start}{deep.replace('1', '2')}}}}}".encode(), 1)


async def test_record_export_escapes_non_ascii_characters_in_the_decoded_value(stub: StubRegistry) -> None:
    names = avro(["null", "string"])
    add(stub, "old", READ, names)
    decoder = Decoder(SchemaRegistry(stub.url))
    one = record(topic="old", value=b"\0\0\0\0\7\x02\x12" + "ü\u2028🚀".encode())
    await decoder.prepare([one])
    line = json_line(one, decoder)
    assert line.isascii()
    assert json.loads(line)["decoded"]["value"] == "ü\u2028🚀"


def test_produce_refuses_an_exported_record_whose_value_was_masked() -> None:
    decoder = Decoder(masks=Masks([MaskRule("orders", ".card.number")]))
    line = json_line(record(value=b'{"card": {"number": "4711"}, "sum": 1}'), decoder)
    assert json.loads(line)["value"] == '{"card":{"number":"***"},"sum":1}'
    with pytest.raises(
        ConfigError, match="line 1: the value was masked when it was read, so the hidden data would"
    ):
        parse_line(JsonLineParser(), line.encode(), 1)
    open_ = record(value=b'{"id": 1.10}')
    copy = parse_line(JsonLineParser(), json_line(open_, decoder).encode(), 1)
    assert copy is not None
    assert copy.value == open_.value


@pytest.mark.parametrize("before", [b"", b"\0\0\0\0\7"])
async def test_records_decoded_with_a_local_schema_file_are_copied_byte_for_byte(
    tmp_path: Path, before: bytes
) -> None:
    """No new schema ID is assigned, whether or not the value starts with one."""
    (tmp_path / "refund.avsc").write_text(json.dumps(REFUND))
    (tmp_path / "both.proto").write_text(PROTO.format("Charge", "Refund"))
    for name, message, payload in (("refund.avsc", None, b"\x0e"), ("both.proto", "Refund", b"\x08\x07")):
        file = SchemaFile("*", str(tmp_path / name), message)
        decoder = Decoder(SchemaRegistry(None, files=[file]))
        path = b"\x02\x02" if message and before else b""
        one = record(value=before + path + payload)
        await decoder.prepare([one])
        copy = parse_line(
            JsonLineParser(encoders=load_file_encoders([file], "new")), json_line(one, decoder).encode(), 1
        )
        assert copy is not None
        assert copy.value == one.value
