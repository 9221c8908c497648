"""Schema IDs in headers and in payload prefixes."""

import json
from collections.abc import Iterator

import pytest

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import SubjectSchemaId
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.decoding.writer_schema import Headers, WriterSchema, detect_writer_schema
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.start import make_filter_adapter
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.tail_spec import TailSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.registry_samples import GUID, WRITTEN
from tests.adapters.records.decoding.stub_registry import CONFLUENT_8, StubRegistry

IN_HEADER = b"\x01" + GUID.bytes


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry(CONFLUENT_8) as registry:
        yield registry


async def read(
    stub: StubRegistry,
    data: bytes,
    headers: tuple[tuple[str, bytes | None], ...] = (),
    masks: Masks | None = None,
) -> DecodedText:
    """Read a value as `ktui tail` does."""
    decoder = Decoder(SchemaRegistry(stub.url), masks or Masks())
    await decoder.prepare([Record("t", 0, 0, 0, TimestampType.CREATE, None, data, headers)])
    return decoder.read(data, "t", RecordPart.VALUE, headers=headers)


def test_schema_id_is_read_from_a_valid_header_and_otherwise_from_the_payload_prefix() -> None:
    value = framed(7, b"x")
    assert detect_writer_schema(value, RecordPart.VALUE) == WriterSchema(7, 5)
    for no_message in (b"x", bytes(7) + b"\x07", b"\0\x80\0\0\0x"):
        assert detect_writer_schema(no_message, RecordPart.VALUE) is None
    assert detect_writer_schema(value, RecordPart.VALUE, [("__value_schema_id", IN_HEADER)]) == WriterSchema(
        GUID, 0, b"\0"
    )
    assert detect_writer_schema(value, RecordPart.VALUE, [("__key_schema_id", IN_HEADER)]) == WriterSchema(
        7, 5
    )
    assert detect_writer_schema(
        value, RecordPart.KEY, [("__key_schema_id", IN_HEADER + b"\x02\x04")]
    ) == WriterSchema(GUID, 0, b"\x02\x04")
    assert detect_writer_schema(
        b"x", RecordPart.VALUE, [("__value_schema_id", framed(3, b""))]
    ) == WriterSchema(3, 0, b"\0")
    twice = [("__value_schema_id", framed(3, b"")), ("__value_schema_id", IN_HEADER)]
    assert detect_writer_schema(b"x", RecordPart.VALUE, twice) == WriterSchema(GUID, 0, b"\0")
    for no_id in (None, b"", b"\x01short", b"\x02" + GUID.bytes):
        assert detect_writer_schema(value, RecordPart.VALUE, [("__value_schema_id", no_id)]) == WriterSchema(
            7, 5
        )


@pytest.mark.parametrize("kind", sorted(WRITTEN))
async def test_a_schema_guid_in_the_headers_is_used_for_decoding(stub: StubRegistry, kind: str) -> None:
    schema, payload = WRITTEN[kind]
    stub.add(str(GUID), schema, kind)
    header = IN_HEADER + (b"\0" if kind == "PROTOBUF" else b"")
    bare = payload[1:] if kind == "PROTOBUF" else payload
    reading = await read(stub, bare, (("__value_schema_id", header),))
    assert (reading.text, reading.schema) == ('{"shop":"c2"}', f"schema {GUID}")


async def test_schema_id_header_wins_if_the_value_also_seems_to_start_with_a_schema_id(
    stub: StubRegistry,
) -> None:
    schema = {"type": "record", "name": "O", "fields": [{"name": "a", "type": ["null", "string"]},
                                                        {"name": "b", "type": "string"}]}  # fmt: skip
    stub.add(str(GUID), schema)
    data = avro(schema, {"a": None, "b": "four and more"})
    assert detect_writer_schema(data, RecordPart.VALUE) is not None
    assert (
        await read(stub, data, (("__value_schema_id", IN_HEADER),))
    ).text == '{"a":null,"b":"four and more"}'


async def test_field_mask_hides_the_whole_value_if_the_schema_named_in_the_header_is_missing(
    stub: StubRegistry,
) -> None:
    schema = {"type": "record", "name": "O", "fields": [{"name": "card", "type": "string"}]}
    masks = Masks([MaskRule("t", ".card")])
    headers = (("__value_schema_id", IN_HEADER),)
    looks_like_json = avro(schema, {"card": '{"number":47110}'})
    assert json.loads(looks_like_json) == {"number": 47110}
    assert (await read(stub, looks_like_json, headers, masks)).text == "***"
    stub.add(str(GUID), schema)
    assert (await read(stub, looks_like_json, headers, masks)).text == '{"card":"***"}'


async def test_keys_and_values_are_decoded_with_their_registry_schemas_for_filtering(
    stub: StubRegistry,
) -> None:
    stub.add(1, '"string"')
    stub.add(str(GUID), {"type": "record", "name": "K", "fields": [{"name": "id", "type": "int"}]})
    registry = SchemaRegistry(stub.url)
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    adapt = make_filter_adapter(registry, run)

    def matches(text: str, key: bytes | None, value: bytes | None = None, headers: Headers = ()) -> bool:
        record = Record("t", 0, 0, 0, TimestampType.CREATE, key, value, tuple(headers))
        return adapt(parse_filter(text, 0)).matches(record)

    plain = framed(1, b"\x06c42")
    by_header = [("__key_schema_id", IN_HEADER), ("__value_schema_id", IN_HEADER)]
    with pytest.raises(EvaluationPendingError) as missing:
        matches("key=c42", plain)
    await missing.value.over()
    await registry.ready([GUID, SubjectSchemaId(2, "t-key"), SubjectSchemaId(2, "t-value")])
    assert [matches("key=c42", key) for key in (plain, b"c42", None)] == [True, True, False]
    assert matches("""key='{"id":7}'""", b"\x0e", None, by_header)
    assert matches(".id == 7", None, b"\x0e", by_header)
    assert run.view().notes == ()
    assert not matches("key=c42", framed(2, b"x"))
    assert not matches(".id == 7", None, framed(2, b"x"))
    assert run.view().notes == tuple(
        f"Some {part} could not be decoded and are compared as bytes: schema 2 is not in the registry."
        for part in ("keys", "values")
    )


async def test_field_filter_matches_a_record_whose_schema_id_is_in_a_header(stub: StubRegistry) -> None:
    stub.add(str(GUID), {"type": "record", "name": "O", "fields": [{"name": "id", "type": "int"}]})
    registry = SchemaRegistry(stub.url)
    await registry.ready([GUID])
    run = TailContext(TailSpec("t"), RecordBuffer(1 << 20, None))
    wanted = make_filter_adapter(registry, run)(parse_filter(".id == 7", 0))
    headers = (("__value_schema_id", IN_HEADER),)
    values = (b"\x0e", b"\x10")
    found = [
        wanted.matches(Record("t", 0, 0, 0, TimestampType.CREATE, None, value, headers)) for value in values
    ]
    assert found == [True, False]


def test_a_schema_id_header_is_ignored_without_a_registry() -> None:
    headers = (("__value_schema_id", IN_HEADER),)
    assert Decoder().read(b"x", "t", RecordPart.VALUE, headers=headers) == DecodedText("x", TextForm.TEXT)
    assert not Decoder().has_schema(b"x", RecordPart.VALUE, headers)
