"""Type names and Connect's logical types are displayed, searched, masked and written back."""

import io
import json
from base64 import b64encode
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

import fastavro
import pytest
from google.protobuf import descriptor_pb2

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import AUTO_FORMATS, TEXT_FORMATS, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import parse_json
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.encoding import avro as avro_encoding
from ktui.adapters.records.encoding import json_schema, protobuf
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.record_lines import fields_line, text_line
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record


def named(type_name: str, **fields: Any) -> dict[str, Any]:
    return {
        "type": "record",
        "name": type_name,
        "fields": [{"name": k, "type": v} for k, v in fields.items()],
    }


NUMBER: Final = "io.debezium.data.VariableScaleDecimal"
MONEY: Final = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
ROW: Final = named(
    "shop.Row",
    event=[named("Opened", id="string"), named("Closed", id="string")],
    address=["null", named("Address", street="string")],
    born=["null", {"type": "int", "connect.name": "io.debezium.time.Date"}],
    at={"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"},
    total=["null", {**named(NUMBER, scale="int", value="bytes"), "connect.name": NUMBER}],
)
PAYLOAD: Final = avro(ROW, {
    "event": ("shop.Closed", {"id": "a1"}), "address": {"street": "Elm"}, "born": 20_000, "at": 1,
    "total": {"scale": 2, "value": b"09"},
})  # fmt: skip
RECORD: Final = record(0, value=framed(1, PAYLOAD))


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with StubRegistry() as stub:
        stub.add(1, ROW)
        stub.add(2, {"type": "string"})
        yield stub.url


def test_avro_shows_union_branches_and_connect_types_and_writes_them_back() -> None:
    encoder = avro_encoding.create_encoder(Schema("AVRO", json.dumps(ROW)))
    assert encoder.reader is not None
    assert encoder.encode_read is not None
    shown = json.loads(encoder.reader(PAYLOAD))
    assert shown == {
        "event": {"@type": "shop.Closed", "id": "a1"}, "address": {"street": "Elm"}, "born": "2024-10-04",
        "at": "1970-01-01T00:00:00.000001Z", "total": "123.45",
    }  # fmt: skip
    assert encoder.encode(shown) == encoder.encode_read(shown) == PAYLOAD
    assert encoder.encode(shown | {"born": 20_000, "total": {"scale": 2, "value": "09"}}) == PAYLOAD


def test_json_schema_and_protobuf_show_connect_types_and_write_them_back() -> None:
    day = {"oneOf": [{"type": "null"}, {"type": "integer", "title": "io.debezium.time.Date"}]}
    file = parse_proto(
        'syntax = "proto3"; message Row { VariableScaleDecimal n = 1; }'
        "message VariableScaleDecimal { int32 scale = 1; bytes value = 2; }"
    )
    by_json = json_schema.create_encoder(Schema("JSON", json.dumps({"properties": {"n": day}})))
    by_protobuf = protobuf.create_encoder(Schema("PROTOBUF", b64encode(file.SerializeToString()).decode()))
    for encoder, payload, shown in (
        (by_json, b'{"n":20000}', '{"n":"2024-10-04"}'),
        (by_protobuf, b"\n\x06\x08\x02\x12\x0209", '{"n":123.45}'),
    ):
        assert encoder.reader is not None
        assert (encoder.reader(encoder.path + payload), encoder.encode(parse_json(shown))) == (shown, payload)


@pytest.mark.parametrize(
    "text",
    ["Closed", "Row", ".@type=Row", ".event.@type=shop.Closed", ".event.id=a1", ".born<2025-01-01", ".total>100",
     ".born=20000", "20000", ".total.scale=2", "!Opened", "!.born>2025-01-01"],
)  # fmt: skip
async def test_filter_matches_the_displayed_value_and_the_underlying_one(text: str, url: str) -> None:
    run = await search(text, [RECORD], TEXT_FORMATS, ConnectionConfig(schema_registry=url))
    assert (offsets(run), run.view().hints) == ([0], ())


@pytest.mark.parametrize(
    ("path", "hidden"),
    [(".event.id", "a1"), ('.event["shop.Closed"].id', "a1"), (".address.shop.Address.street", "Elm"),
     (".address.Address", "Elm"), (".born.int", "2024"), (".total.value", "123"), ("..value", "123")],
)  # fmt: skip
async def test_mask_applies_with_or_without_branch_names(path: str, hidden: str, url: str) -> None:
    decoder = Decoder(SchemaRegistry(url), Masks([MaskRule("orders", path)]))
    await decoder.prepare([RECORD])
    shown = fields_line(RECORD, "value,.total.value", decoder)
    assert (hidden in shown, "09" in shown, '"***"' in shown) == (False, hidden != "123", True)


@pytest.mark.parametrize(
    ("kind", "value", "advice"),
    [(MONEY, Decimal("123.45"), "123.45"), ("bytes", b"\xff\x01", '{"base64": "/wE="}')],
)
def test_ambiguous_text_in_a_union_wrapper_is_refused_with_a_form_that_works(
    kind: Any, value: Any, advice: str
) -> None:
    schema = named("Payment", n=["null", kind])
    standard = io.StringIO()
    fastavro.json_writer(standard, schema, [{"n": value}])
    encode = avro_encoding.create_encoder(Schema("AVRO", json.dumps(schema))).encode
    with pytest.raises(SchemaMismatchError) as refused:
        encode(parse_json(standard.getvalue()))
    assert advice in str(refused.value)
    assert (
        encode({"n": {"bytes": parse_json(advice)}})
        == encode({"n": parse_json(advice)})
        == avro(schema, {"n": value})
    )
    assert encode({"n": "09"}) == avro(schema, {"n": b"09" if kind == "bytes" else Decimal("9.00")})


@pytest.mark.parametrize("formats", [TEXT_FORMATS, AUTO_FORMATS])
async def test_one_invalid_byte_leaves_a_value_readable_and_searchable(formats: RecordFormats) -> None:
    one = record(0, value='{"city":"Köln","status":"FAILED"}'.encode("latin-1"))
    decoder = Decoder(formats=formats)
    assert text_line(one, None, decoder).endswith(decoder.read_part(one, RecordPart.VALUE).text + "\n")
    assert fields_line(one, ".city", decoder) == "K\\xf6ln\n"
    run = await search(".status=FAILED", [one], formats)
    assert (offsets(run), run.view().has_undecoded) == ([0], False)


async def test_protobuf_any_is_decoded_with_any_file_of_the_descriptor_set(tmp_path: Path) -> None:
    files = descriptor_pb2.FileDescriptorSet()
    for name, text in (
        ("event", 'import "google/protobuf/any.proto"; message Event { google.protobuf.Any payload = 1; }'),
        ("login", 'import "event.proto"; message Login { string device = 1; Event cause = 2; }'),
    ):
        files.file.append(parse_proto(f'syntax = "proto3"; {text}'))
        files.file[-1].name = f"{name}.proto"
    (tmp_path / "all.pb").write_bytes(files.SerializeToString())
    target = ConnectionConfig(schema_files=(SchemaFile("orders", str(tmp_path / "all.pb"), message="Event"),))
    one = record(0, value=b"\n\x0f\n\x07x/Login\x12\x04\n\x02t7")
    assert offsets(await search(".payload.device=t7", [one], TEXT_FORMATS, target)) == [0]


@pytest.mark.parametrize("paths", [(".*.value",), ("..value", ".event.*"), ("..value", ".born.day")])
async def test_mask_on_part_of_a_decimal_hides_the_number(paths: tuple[str, ...], url: str) -> None:
    decoder = Decoder(SchemaRegistry(url), Masks([MaskRule("orders", path) for path in paths]))
    await decoder.prepare([RECORD])
    shown = json.loads(decoder.read_part(RECORD, RecordPart.VALUE).text)
    assert (shown["total"], shown["at"]) == ("***", "1970-01-01T00:00:00.000001Z")


async def test_mask_on_another_field_leaves_the_parts_of_a_decimal_selectable(url: str) -> None:
    decoder = Decoder(SchemaRegistry(url), Masks([MaskRule("orders", ".address")]))
    await decoder.prepare([RECORD])
    assert fields_line(RECORD, ".total.scale,.address.street", decoder).split() == ["2", "***"]


@pytest.mark.parametrize("text", [".id=7", "key=7", "key~^7$", 'key={"id":7}'])
@pytest.mark.parametrize("template", ['{"id": %d}', '{"schema":null,"payload":{"id":%d}}'])
async def test_json_inside_an_avro_string_is_searched_as_json(template: str, text: str, url: str) -> None:
    stored = [framed(2, avro("string", template % n)) for n in range(9)]
    records = [record(n, data, data) for n, data in enumerate(stored)]
    assert offsets(await search(text, records, AUTO_FORMATS, ConnectionConfig(schema_registry=url))) == [7]
