"""Schema files, written by hand or by protoc."""

import json
from pathlib import Path

import pytest
from google.protobuf import descriptor_pb2

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.schema_files import detect_schema_type, read_schema
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.encoding.topic_encoders import load_file_encoders
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.writing.lines import TextLineParser
from tests.adapters.records.writing.singly import parse_line

ITEM = {"type": "record", "name": "Item", "namespace": "shop", "fields": [{"name": "sku", "type": "string"}]}
ORDER = {
    "type": "record",
    "name": "Order",
    "namespace": "shop",
    "fields": [{"name": "first", "type": "Item"}],
}
ITEM_PROTO = 'syntax = "proto3"; package shared; message Item { string sku = 1; }'
ORDER_PROTO = """syntax = "proto3";
/* Bestellung
   im Geschäft */
package shop;
import "google/protobuf/timestamp.proto";
import "buf/validate/validate.proto";
import "shared/item.proto";
message Order { shared.Item first = 1; }
message Other { string a = 1; }
"""
LINE = b'{"first":{"sku":"a"}}'


async def read_again(file: SchemaFile, line: bytes = LINE, before: bytes = b"") -> DecodedText:
    """Encode the line with the file, prefix it with `before`, and decode it as a tail does."""
    record = parse_line(TextLineParser(encoders=load_file_encoders([file], "orders")), line, 1)
    assert record is not None
    assert record.value is not None
    decoder = Decoder(SchemaRegistry(None, files=[file]))
    value = before + record.value
    await decoder.prepare([Record("orders", 0, 0, 0, TimestampType.CREATE, None, value)])
    return decoder.read(value, "orders", RecordPart.VALUE)


@pytest.mark.parametrize("beside", ["Item.avsc", "shop.Item.avsc", "all.AVSC"])
async def test_an_avro_type_is_resolved_from_a_sibling_file(tmp_path: Path, beside: str) -> None:
    (tmp_path / "order.avsc").write_text(f"/* Ours: https://shop */\n{json.dumps(ORDER)} // the end")
    (tmp_path / beside).write_text(json.dumps(ITEM), "utf-8-sig")
    (tmp_path / "broken.avsc").write_text("{")
    file = SchemaFile("ord*", str(tmp_path / "order.avsc"))
    expected = DecodedText(LINE.decode(), TextForm.AVRO, schema="schema order.avsc", type_name="shop.Order")
    assert await read_again(file) == expected
    assert await read_again(file, before=b"\0\0\0\0\x07") == expected


@pytest.mark.slow
async def test_proto_imports_are_resolved_from_the_parent_directory(tmp_path: Path) -> None:
    for directory in ("shop", "shared"):
        (tmp_path / directory).mkdir()
    (tmp_path / "shop/order.proto").write_text(ORDER_PROTO.replace("\n", "\r\n"), "utf-8-sig", newline="")
    (tmp_path / "shared/item.proto").write_text(ITEM_PROTO)
    path = str(tmp_path / "shop/order.proto")
    expected = DecodedText(
        LINE.decode(), TextForm.PROTOBUF, schema="schema order.proto", type_name="shop.Order"
    )
    assert await read_again(SchemaFile("orders", path)) == expected
    assert await read_again(SchemaFile("orders", path), before=b"\0\0\0\0\x07\0") == expected
    assert (await read_again(SchemaFile("orders", path, "shop.Other"), b'{"a":"b"}')).text == '{"a":"b"}'


async def test_protobuf_descriptor_set_is_accepted_only_if_it_includes_its_imports(tmp_path: Path) -> None:
    item = parse_proto(ITEM_PROTO)
    order = parse_proto(ORDER_PROTO)
    item.name = "shared/item.proto"
    order.name = "shop/order.proto"
    file = tmp_path / "shop.desc"
    file.write_bytes(descriptor_pb2.FileDescriptorSet(file=[item, order]).SerializeToString())
    assert (await read_again(SchemaFile("orders", str(file)))).text == LINE.decode()
    assert (await read_again(SchemaFile("orders", str(file), "Item"), b'{"sku":"b"}')).text == '{"sku":"b"}'
    file.write_bytes(descriptor_pb2.FileDescriptorSet(file=[order]).SerializeToString())
    with pytest.raises(
        ConfigError,
        match=r"unknown type shared\.Item; run protoc with --include_imports to include .*, shared/item\.proto",
    ):
        read_schema(SchemaFile("orders", str(file)))


async def test_records_to_produce_are_validated_against_a_json_schema_file(tmp_path: Path) -> None:
    file = tmp_path / "order.json"
    file.write_text('{"type": "object", "required": ["first"]}')
    assert (await read_again(SchemaFile("orders", str(file)))).form is TextForm.JSON_SCHEMA
    with pytest.raises(ConfigError, match="line 1: 'first' is a required property"):
        await read_again(SchemaFile("orders", str(file)), b"{}")


async def test_json_schema_references_are_resolved_across_files(tmp_path: Path) -> None:
    (tmp_path / "parts").mkdir()
    (tmp_path / "order.json").write_text('{"properties": {"first": {"$ref": "parts/item.json#/$defs/Item"}}}')
    (tmp_path / "parts/item.json").write_text(
        '{"$defs": {"Item": {"properties": {"sku": {"$ref": "sku.json"}}}}}'
    )
    (tmp_path / "parts/sku.json").write_text('{"type": "string", "$comment": "see item.json"}')
    file = SchemaFile("orders", str(tmp_path / "order.json"))
    assert (await read_again(file)).text == LINE.decode()
    with pytest.raises(ConfigError, match=r"line 1: first\.sku: expected string, got 5"):
        await read_again(file, b'{"first": {"sku": 5}}')


@pytest.mark.parametrize(
    ("name", "text", "complaint"),
    [
        ("a.avsc", '{\n"type": "record"\n"name": "A"}', "line 3: invalid JSON: Expecting ',' delimiter"),
        ("a.avsc", '{\n"type": “record”}', "line 2: invalid JSON: “ is a typographic quote"),
        ("a.avsc", json.dumps(ORDER, indent=1),
         "line 8: type shop.Item is not defined in any .avsc file in the same directory"),
        ("a.avsc", '{"type": "record", "name": "A"', "line 1: invalid JSON"),
        ("a.avsc", '{"type": "record"}', "invalid Avro schema: "),
        ("a.proto", 'syntax = "proto3";\n/* a\n b */ message A {\n  strin a = ;\n}', "line 4: "),
        ("a.proto", 'syntax = "proto3";\nmessage A {\n  Itm a = 1;\n}', "line 3: unknown type Itm"),
        ("a.proto", ORDER_PROTO, "line 8: unknown type shared.Item; cannot find "),
        ("a.avro", '{"type": "record", "name": "A"', "line 1: invalid JSON"),
        ("a.txt", json.dumps(ORDER), "type shop.Item is not defined in any .avsc or .txt file"),
        ("a.desc", "hello", "is not an Avro schema, a .json or .proto file, or a Protobuf descriptor set"),
    ],
)  # fmt: skip
def test_an_invalid_schema_file_is_reported_with_its_path_and_reason(
    tmp_path: Path, name: str, text: str, complaint: str
) -> None:
    (tmp_path / name).write_text(text)
    with pytest.raises(ConfigError) as raised:
        read_schema(SchemaFile("orders", str(tmp_path / name)))
    assert str(raised.value).startswith(f"{tmp_path / name}")
    assert complaint in str(raised.value)


def test_avro_schema_is_rejected_if_two_sibling_files_define_a_type_differently(tmp_path: Path) -> None:
    (tmp_path / "order.avsc").write_text(json.dumps(ORDER))
    (tmp_path / "item-1.avsc").write_text(json.dumps(ITEM))
    (tmp_path / "item-2.avsc").write_text(json.dumps({**ITEM, "fields": []}))
    with pytest.raises(
        ConfigError, match=r"type shop\.Item has conflicting definitions in item-1\.avsc and item-2\.avsc"
    ):
        read_schema(SchemaFile("orders", str(tmp_path / "order.avsc")))


async def test_record_is_shown_raw_with_a_notice_if_its_schema_file_is_missing(tmp_path: Path) -> None:
    path = tmp_path / "gone.avsc"
    decoder = Decoder(SchemaRegistry(None, files=[SchemaFile("orders", str(path))]))
    await decoder.prepare([Record("orders", 0, 0, 0, TimestampType.CREATE, None, b"x")])
    reading = decoder.read(b"x", "orders", RecordPart.VALUE)
    assert reading == DecodedText("x", TextForm.TEXT, f"{path} cannot be read: no such file or directory")
    assert decoder.read(b"x", "others", RecordPart.VALUE) == DecodedText("x", TextForm.TEXT)
    assert decoder.is_plain("others")


@pytest.mark.parametrize("name", ["order.avro", "order.json", "order.schema", "order", "order.proto"])
async def test_avro_schema_is_accepted_under_any_name(tmp_path: Path, name: str) -> None:
    path = tmp_path / name
    path.write_text(f"// Ours\n{json.dumps(ORDER)}")
    (tmp_path / f"item{path.suffix or '.avsc'}").write_text(json.dumps(ITEM))
    reading = await read_again(SchemaFile("orders", str(path)))
    assert (reading.text, reading.form) == (LINE.decode(), TextForm.AVRO)


@pytest.mark.parametrize(
    ("name", "text", "kind"),
    [
        ("key", '"string"', "AVRO"),
        ("key.json", '{"type": "long"}', "AVRO"),
        ("key.avro", '{"type": "string"}', "AVRO"),
        ("key.json", '{"type": "string"}', "JSON"),
        ("key", '{"type": "string"}', None),
        ("key.proto", ITEM_PROTO, "PROTOBUF"),
    ],
)
def test_extension_decides_the_schema_type_unless_the_content_can_only_be_avro(
    tmp_path: Path, name: str, text: str, kind: str | None
) -> None:
    (tmp_path / name).write_text(text)
    assert detect_schema_type(tmp_path / name) == kind
