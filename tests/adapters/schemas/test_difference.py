"""The fields of each kind of schema, and what differs between two."""

import json
import re
from base64 import b64encode

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.schemas.difference import diff_fields, parse_schema_fields, version_fields
from ktui.adapters.schemas.subjects import SchemaReference, SchemaVersion


def changes(kind: str, old: object, new: object) -> list[str]:
    texts = [schema if isinstance(schema, str) else json.dumps(schema) for schema in (old, new)]
    return list(map(str, diff_fields(*(parse_schema_fields(kind, text) for text in texts))))


def record(*fields: object) -> object:
    return {"type": "record", "name": "Order", "fields": fields}


def test_avro_diff_shows_every_field_that_differs() -> None:
    item = {"type": "record", "name": "Item", "fields": [{"name": "sku", "type": "string"}]}
    colour = {"type": "enum", "name": "Colour", "symbols": ["RED"]}
    old = record(
        {"name": "id", "type": "int"},
        {"name": "note", "type": ["null", "string"], "default": None},
        {"name": "items", "type": {"type": "array", "items": item}},
        {"name": "colour", "type": colour},
    )
    sized = {**item, "fields": [*item["fields"], {"name": "size", "type": "long", "default": 1}]}  # type: ignore[misc]
    new = record(
        {"name": "id", "type": "long"},
        {"name": "currency", "type": "string", "default": "EUR"},
        {"name": "items", "type": {"type": "array", "items": sized}},
        {"name": "colour", "type": {**colour, "symbols": ["RED", "BLUE"]}},
        {"name": "until", "type": {"type": "int", "logicalType": "date"}},
    )
    assert changes("AVRO", old, new) == [
        "~ id: int → long",
        "+ currency: string, default EUR",
        "+ items[].size: long, default 1",
        "~ colour: enum Colour (RED) → enum Colour (RED, BLUE)",
        "+ until: int (date)",
        "- note: null | string, default null",
    ]
    assert changes("AVRO", old, old) == []
    card, iban = ({**item, "name": name} for name in ("Card", "Iban"))  # type: ignore[misc]
    paid = record({"name": "paid_by", "type": ["null", {**sized, "name": "Card"}, iban]})
    expected = ["+ paid_by(Card).size: long, default 1"]
    assert changes("AVRO", record({"name": "paid_by", "type": ["null", card, iban]}), paid) == expected
    assert changes("AVRO", '"string"', '"bytes"') == ["~ (whole): string → bytes"]


def test_json_schema_diff_shows_every_field_that_differs() -> None:
    old = {"type": "object", "properties": {"id": {"type": "integer"}, "note": {}}}
    new = {
        "type": "object",
        "required": ["id"],
        "properties": {"id": {"type": "integer"}, "currency": {"type": "string", "default": "EUR"}},
        "$defs": {"Item": {"properties": {"sku": {"type": ["null", "string"], "maxLength": 9}}}},
    }
    assert changes("JSON", old, new) == [
        "~ id: integer → integer, required",
        "+ currency: string, default EUR",
        "+ #Item: object",
        "+ #Item.sku: null | string, maxLength 9",
        "- note: anything",
    ]


def test_protobuf_diff_shows_every_field_that_differs() -> None:
    old = 'syntax = "proto3"; message Order { string id = 1; string note = 2; }'
    new = """syntax = "proto3";
    message Order {
      int64 id = 1; optional string currency = 3; map<string, Item> items = 4;
      message Item { repeated string sku = 1; }
    }"""
    assert changes("PROTOBUF", old, new) == [
        "~ Order.id: string = 1 → int64 = 1",
        "+ Order.currency: optional string = 3",
        "+ Order.items: map<string, Item> = 4",
        "+ Order.Item.sku: repeated string = 1",
        "- Order.note: string = 2",
    ]
    chosen = old.replace("string note = 2;", "oneof more { string note = 2; }")
    entries = """syntax = "proto3"; message Order { string id = 1; string note = 2; repeated Order.TagsEntry tags = 3;
      message TagsEntry { option map_entry = true; string key = 1; int32 value = 2; } }"""
    assert changes("PROTOBUF", old, entries) == ["+ Order.tags: map<string, int32> = 3"]
    assert changes("PROTOBUF", old, chosen) == ["~ Order.note: string = 2 → string = 2 in oneof more"]
    assert changes(
        "PROTOBUF", "", 'syntax = "proto2"; message O { optional string c = 1 [default = "EUR"]; }'
    ) == ["+ O.c: string = 1, default EUR"]


def test_schema_diff_includes_changed_references() -> None:
    old, new = (
        SchemaVersion("order", number, None, "AVRO", '"Item"', (SchemaReference("Item", "item", number),))
        for number in (1, 2)
    )
    found = diff_fields(version_fields(old), version_fields(new))
    assert list(map(str, found)) == ["~ reference Item: item version 1 → item version 2"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "text", "reason"),
    [
        ("AVRO", "{", "is not valid AVRO: Expecting"),
        ("AVRO", '{"type": "record", "name": "R", "fields": 3}', "not a valid AVRO schema"),
        ("AVRO", '{"type":"array","items":' * 100_000, "nested too deeply"),
        ("JSON", "7", "not a valid JSON schema"),
        ("PROTOBUF", "message {", "is not valid PROTOBUF: not a valid .proto file: line 1"),
    ],
)
def test_an_invalid_schema_is_rejected_with_the_reason(kind: str, text: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=re.escape(reason)):
        parse_schema_fields(kind, text)


def test_avro_diff_ignores_comments_in_a_schema() -> None:
    old = '{ // an order\n"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}'
    assert changes("AVRO", old, record({"name": "id", "type": "int"})) == ["~ id: long → int"]


def test_binary_protobuf_descriptor_is_converted_to_proto_source_for_diff_and_display() -> None:
    text = """syntax = "proto3";
package shop;
import "item.proto";
message Order {
  optional int64 id = 1;
  repeated Item items = 2;
  map<string, double> prices = 3;
  oneof paid {
    string card = 4;
    bool cash = 5;
  }
  enum State {
    NEW = 0;
  }
}"""
    kept = b64encode(parse_proto(text).SerializeToString()).decode()
    assert changes("PROTOBUF", kept, text.replace("bool", "int32")) == [
        "~ Order.cash: bool = 5 in oneof paid → int32 = 5 in oneof paid"
    ]
    assert SchemaVersion("orders-value", 1, 1, "PROTOBUF", kept).formatted_text.partition("\n")[2] == text
    assert SchemaVersion("orders-value", 1, 1, "PROTOBUF", "none").formatted_text == "none"
