"""Encoded Avro round-trips through ktui's decoder and fastavro."""

import io
import json
from decimal import Decimal
from typing import Any

import fastavro
import pytest

from ktui.adapters.common.exact_json import parse_json
from ktui.adapters.records.decoding.avro import create_reader
from ktui.adapters.records.decoding.registry_client import ReferencedSchema, Schema
from ktui.adapters.records.encoding.avro import create_encoder
from ktui.adapters.records.encoding.errors import SchemaMismatchError


def record(**fields: object) -> dict[str, Any]:
    return {
        "type": "record", "name": "Order", "namespace": "shop",
        "fields": [{"name": name, "type": kind} for name, kind in fields.items()],
    }  # fmt: skip


def logical(kind: str, called: str, **more: object) -> dict[str, object]:
    return {"type": kind, "logicalType": called, **more}


def written(schema: object, text: str, *references: ReferencedSchema) -> str:
    """Encode the JSON and return it decoded again."""
    made = Schema("AVRO", json.dumps(schema), references)
    return create_reader(made)(create_encoder(made).encode(parse_json(text)))


COLOUR = {"type": "enum", "name": "Colour", "symbols": ["RED", "GREEN"]}
WHOLE = record(
    id="long", small="int", ratio="double", short="float", name="string", paid="boolean", nothing="null",
    customer=["null", "string"], colour=COLOUR, other=["null", "Colour"], raw="bytes",
    mark={"type": "fixed", "name": "Mark", "size": 2}, tags={"type": "array", "items": "string"},
    more={"type": "map", "values": ["null", "long", {"type": "array", "items": "shop.Order"}]},
    price=logical("bytes", "decimal", precision=20, scale=2),
    fine=logical("fixed", "decimal", name="Fine", size=4, precision=5),
    day=logical("int", "date"), at=logical("long", "timestamp-millis"),
    exact=logical("long", "timestamp-micros"), local=logical("long", "local-timestamp-millis"),
    hour=logical("int", "time-millis"), until=["null", logical("long", "timestamp-millis")],
    uuid=logical("fixed", "uuid", name="Id", size=16), text_id=logical("string", "uuid"),
    span=logical("fixed", "duration", name="Span", size=12), finest=logical("long", "timestamp-nanos"),
)  # fmt: skip
CONTENT = {
    "id": 9223372036854775807, "small": -2147483648, "ratio": 0.1, "short": 0.5, "name": "Zürich \U0001f680",
    "paid": True, "nothing": None, "customer": "c42", "colour": "GREEN", "other": None,
    "raw": {"base64": "/w=="}, "mark": "ab", "tags": ["a", ""], "more": {"a": 5, "b": None, "c": []},
    "price": "-123456789012345678.90", "fine": "99999", "day": "1969-12-31", "at": "2026-01-02 03:04:05.678000+00:00",
    "exact": "2026-01-02 03:04:05.678901+00:00", "local": "2026-01-02 03:04:05", "hour": "23:59:59.999000",
    "until": "2026-01-02 00:00:00+00:00", "uuid": "6ba7b810-9dad-11d1-80b4-00c04fd430c8",
    "text_id": "6ba7b810-9dad-11d1-80b4-00c04fd430c8", "span": {"months": 1, "days": 2, "milliseconds": 3},
    "finest": "2026-01-02 03:04:05.678901234+00:00",
}  # fmt: skip


def test_decoded_avro_round_trips_through_the_encoder() -> None:
    assert json.loads(written(WHOLE, json.dumps(CONTENT))) == CONTENT


@pytest.mark.parametrize(
    ("kind", "text", "again"),
    [
        ("double", "5", "5.0"),
        ("double", '"-Infinity"', '"-Infinity"'),
        (logical("bytes", "decimal", precision=30, scale=10), "12345678901234567890.0123456789",
         '"12345678901234567890.0123456789"'),
        (logical("bytes", "decimal", precision=9, scale=2), "3.1", '"3.10"'),
        (logical("bytes", "decimal", precision=9, scale=2), "1.5e3", '"1500.00"'),
        (logical("bytes", "decimal", precision=9, scale=2), "-0.00", '"0.00"'),
        (logical("long", "timestamp-millis"), '"2026-01-02T01:00:00+01:00"', '"2026-01-02 00:00:00+00:00"'),
        (logical("long", "timestamp-millis"), "0", '"1970-01-01 00:00:00+00:00"'),
        (["null", "string"], '{"string": "c42"}', '"c42"'),
        (["null", "shop.Item", {"type": "map", "values": "long"}], '{"shop.Item": {"sku": "a"}}', '{"sku":"a"}'),
        (["null", "shop.Item", {"type": "map", "values": "long"}], '{"sku": 5}', '{"sku":5}'),
        (["bytes", "string"], '"a"', '"a"'),
        (["float", "double"], "0.1", "0.1"),
        ([logical("int", "date"), "string"], '"2026-01-02"', '"2026-01-02"'),
    ],
)  # fmt: skip
def test_avro_encoder_accepts_equivalent_json_forms_such_as_a_number_for_a_decimal(
    kind: object, text: str, again: str
) -> None:
    item = Schema(
        "AVRO",
        json.dumps({"type": "record", "name": "shop.Item", "fields": [{"name": "sku", "type": "string"}]}),
    )
    assert (
        written(record(a=kind), f'{{"a": {text}}}', ReferencedSchema("shop.Item", item)) == f'{{"a":{again}}}'
    )


def test_avro_encoder_picks_the_best_matching_union_branch() -> None:
    made = Schema("AVRO", json.dumps(["null", "bytes", logical("int", "date"), "string", "double", "long"]))
    encode = create_encoder(made).encode
    branches = [
        encode(parse_json(text))[0] // 2 for text in ("null", '"2026-01-02"', "1.5", "7", '{"base64": ""}')
    ]
    assert branches == [0, 3, 4, 5, 1]


def test_avro_encoder_fills_missing_fields_with_defaults() -> None:
    schema = record(id="int")
    schema["fields"] += [
        {"name": "currency", "type": "string", "default": "EUR"},
        {"name": "note", "type": ["null", "string"], "default": None},
        {"name": "raw", "type": "bytes", "default": "\u00ff"},
        {"name": "price", "type": logical("bytes", "decimal", precision=4, scale=2), "default": "\u0001"},
        {"name": "item", "type": record(a="int") | {"name": "Item"}, "default": {"a": 3}},
    ]
    made = Schema("AVRO", json.dumps(schema))
    data = create_encoder(made).encode({"id": 1})
    assert fastavro.schemaless_reader(io.BytesIO(data), fastavro.parse_schema(schema), None) == {
        "id": 1, "currency": "EUR", "note": None, "raw": b"\xff", "price": Decimal("0.01"), "item": {"a": 3},
    }  # fmt: skip


MONEY = logical("bytes", "decimal", precision=4, scale=2)
MILLIS = logical("long", "timestamp-millis")


@pytest.mark.parametrize(
    ("fields", "text", "complaint"),
    [
        ({"id": "long"}, '{"id": "7"}', 'id: expected long, got "7"'),
        ({"at": logical("int", "time-millis")}, '{"at": "24:00:00"}',
         'at: expected int (time-millis) such as 12:00:00.250, got "24:00:00"'),
        ({"id": "long"}, '{"id": 1.5}', "id: expected long, got 1.5"),
        ({"id": "long"}, '{"id": true}', "id: expected long, got true"),
        ({"id": "int"}, '{"id": 2147483648}', "id: expected int, got 2147483648"),
        ({"id": "long"}, "{}", "id: missing field with no default; expected long"),
        ({"id": "long"}, '{"id": 1, "extra": 2}', "extra: shop.Order has no such field"),
        ({"id": "long"}, "[1]", "expected shop.Order, got [1]"),
        ({"a": {"type": "array", "items": record(b="double") | {"name": "Item"}}}, '{"a": [{"b": 1}, {"b": "x"}]}',
         'a[1].b: expected double, got "x"'),
        ({"a": ["null", "string"]}, '{"a": 5}', "a: expected null or string, got 5"),
        ({"a": ["null", record(b="int") | {"name": "Item"}]}, '{"a": {"b": "x"}}', 'a.b: expected int, got "x"'),
        ({"a": COLOUR}, '{"a": "BLUE"}', 'a: expected one of RED, GREEN, got "BLUE"'),
        ({"a": {"type": "fixed", "name": "M", "size": 2}}, '{"a": "abc"}', "a: expected shop.M of 2 bytes, got 3"),
        ({"a": "float"}, '{"a": 1e39}', "a: expected float, got 1e+39"),
        ({"a": MONEY}, '{"a": "100.00"}',
         "a: expected bytes (decimal) with precision 4 and scale 2, such as 3.10, got \"100.00\""),
        ({"a": MONEY}, '{"a": 1.001}', "a: expected bytes (decimal) with precision 4 and scale 2"),
        ({"a": MONEY}, '{"a": 1e999999999}',
         "a: expected bytes (decimal) with precision 4 and scale 2, such as 3.10, got Infinity"),
        ({"a": MILLIS}, '{"a": "yesterday"}',
         'a: expected long (timestamp-millis) such as 2026-01-31T12:00:00.250Z, got "yesterday"'),
        ({"a": MILLIS}, '{"a": "2026-01-02T00:00:00.000001Z"}', "a: expected long (timestamp-millis)"),
        ({"a": logical("long", "timestamp-micros")}, '{"a": "2026-01-02T00:00:00.1234567Z"}', "a: expected long (time"),
        ({"a": logical("long", "time-micros")}, '{"a": "00:00:00.1234567"}', "a: expected long (time-micros)"),
        ({"a": logical("long", "timestamp-nanos")}, '{"a": "2026-01-02T00:00:00.1234567891Z"}', "a: expected long"),
        ({"a": [record(b="int") | {"name": "Item"}, record(b="int") | {"name": "Part"}]}, '{"a": {"b": 1}}',
         'a: ambiguous union value, could be shop.Item or shop.Part; write {"shop.Item": …} to select the first'),
    ],
)  # fmt: skip
def test_avro_encoding_error_names_the_field_that_violates_the_schema(
    fields: dict[str, Any], text: str, complaint: str
) -> None:
    with pytest.raises(SchemaMismatchError) as raised:
        create_encoder(Schema("AVRO", json.dumps(record(**fields)))).encode(parse_json(text))
    assert str(raised.value).startswith(complaint)


def test_avro_encoder_writes_top_level_bytes_without_a_length_prefix() -> None:
    """Confluent's Java client would read a length as part of the data."""
    encode = create_encoder(Schema("AVRO", '"bytes"')).encode
    assert [encode("ab"), encode({"base64": "/w=="})] == [b"ab", b"\xff"]


@pytest.mark.parametrize(
    ("number", "data"),
    [
        ("3.10", b"\x04\x01\x36\x04"),
        ("-128", b"\x02\x80\x00"),
        ("1E+3", b"\x02\x01\x05"),
        ("0.00", b"\x02\0\x04"),
    ],
)
def test_avro_big_decimal_is_encoded_with_its_scale_after_its_digits(number: str, data: bytes) -> None:
    schema = Schema("AVRO", json.dumps(record(sum=logical("bytes", "big-decimal"))))
    encoded = create_encoder(schema).encode({"sum": number})
    assert encoded == bytes([2 * len(data)]) + data
    assert json.loads(create_reader(schema)(encoded)) == {"sum": number}
