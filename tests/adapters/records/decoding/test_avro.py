"""Avro logical types: valid values are converted, and invalid ones are shown as the underlying type."""

import io
import json
import struct
from typing import Any

import fastavro
import pytest

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.avro import create_reader
from ktui.adapters.records.decoding.registry_client import Schema

FAR = 253_402_300_800_000
"""The first millisecond of the year 10,000."""


def logical(kind: str, logical_type: str, **more: object) -> dict[str, object]:
    return {"type": kind, "logicalType": logical_type, **more}


def fixed(size: int, logical_type: str, **more: object) -> dict[str, object]:
    return logical("fixed", logical_type, name="F", size=size, **more)


def bare(schema: Any) -> Any:
    """Return the underlying type, which can encode any value."""
    return {name: part for name, part in schema.items() if name != "logicalType"}


def shown(schema: Any, value: object) -> object:
    """Return the value as it is decoded next to a valid field."""
    before = {"name": "id", "type": "int"}
    record = {"type": "record", "name": "R", "fields": [before, {"name": "x", "type": ["null", schema]}]}
    plain = {**record, "fields": [before, {"name": "x", "type": ["null", bare(schema)]}]}
    buffer = io.BytesIO()
    fastavro.schemaless_writer(buffer, fastavro.parse_schema(plain), {"id": 7, "x": value})
    found = json.loads(create_reader(Schema("AVRO", json.dumps(record)))(buffer.getvalue()))
    assert found["id"] == 7
    return found["x"]


@pytest.mark.parametrize(
    ("schema", "value", "text"),
    [
        (logical("int", "date"), 20_455, "2026-01-02"),
        (logical("int", "date"), 2_932_896, "9999-12-31"),
        (logical("int", "date"), 2_932_897, 2_932_897),
        (logical("int", "date"), -(2**31), -(2**31)),
        (logical("int", "time-millis"), 86_399_999, "23:59:59.999000"),
        (logical("int", "time-millis"), 86_400_000, 86_400_000),
        (logical("int", "time-millis"), -1, -1),
        (logical("long", "time-micros"), 3_600_000_001, "01:00:00.000001"),
        (logical("long", "time-micros"), 1 << 62, 1 << 62),
        (logical("long", "timestamp-millis"), FAR - 1, "9999-12-31 23:59:59.999000+00:00"),
        (logical("long", "timestamp-millis"), FAR, FAR),
        (logical("long", "timestamp-millis"), 9_223_372_036_825_200_000, 9_223_372_036_825_200_000),
        (logical("long", "timestamp-micros"), -1, "1969-12-31 23:59:59.999999+00:00"),
        (logical("long", "timestamp-micros"), -(2**63), -(2**63)),
        (logical("long", "local-timestamp-millis"), 0, "1970-01-01 00:00:00"),
        (logical("long", "local-timestamp-micros"), FAR * 1000, FAR * 1000),
        (logical("long", "timestamp-nanos"), -1, "1969-12-31 23:59:59.999999999+00:00"),
        (logical("long", "timestamp-nanos"), 2**63 - 1, "2262-04-11 23:47:16.854775807+00:00"),
        (logical("long", "local-timestamp-nanos"), 1_000, "1970-01-01 00:00:00.000001000"),
        (logical("string", "uuid"), "", ""),
        (logical("string", "uuid"), "not one", "not one"),
        (logical("string", "uuid"), "89791762-2336-4186-9674-299b90a802e2", "89791762-2336-4186-9674-299b90a802e2"),
        (fixed(16, "uuid"), bytes(15) + b"\x07", "00000000-0000-0000-0000-000000000007"),
        (fixed(12, "duration"), b"\1\0\0\0\2\0\0\0\xff\xff\xff\xff",
         {"months": 1, "days": 2, "milliseconds": 4_294_967_295}),
        (logical("string", "of-the-future"), "as it is", "as it is"),
    ],
)  # fmt: skip
def test_avro_logical_values_are_formatted_if_valid_and_shown_raw_if_not(
    schema: object, value: object, text: object
) -> None:
    assert shown(schema, value) == text


@pytest.mark.parametrize("payload", [b"\x06abc", b"abc"])
def test_avro_decoder_reads_top_level_bytes_with_or_without_a_length_prefix(payload: bytes) -> None:
    """Confluent's Java client omits the length, and other clients write it."""
    assert create_reader(Schema("AVRO", '"bytes"'))(payload) == '"abc"'


@pytest.mark.parametrize(
    ("precision", "scale", "unscaled", "text"),
    [
        (9, 2, 310, "3.10"),
        (4, 2, 123_456_789, "1234567.89"),
        (20, 10, 0, "0.0000000000"),
        (4, 4, -5, "-0.0005"),
        (38, 0, -(10**37), f"-{10**37}"),
        (38, 18, 12_345_678_901_234_567_890_123_456_789, "12345678901.234567890123456789"),
    ],
)
def test_avro_decimals_keep_all_their_digits(precision: int, scale: int, unscaled: int, text: str) -> None:
    data = unscaled.to_bytes(16, "big", signed=True)
    for schema in (logical("bytes", "decimal"), fixed(16, "decimal")):
        assert shown({**schema, "precision": precision, "scale": scale}, data) == text


@pytest.mark.parametrize(
    "schema",
    [
        logical("bytes", "decimal"),
        logical("bytes", "decimal", precision=0),
        logical("bytes", "decimal", precision=2, scale=3),
        logical("bytes", "decimal", precision=2, scale=-1),
        logical("bytes", "decimal", precision="4"),
        logical("bytes", "date"),
        fixed(2, "decimal", precision=5),
        fixed(2, "duration"),
        fixed(2, "uuid"),
    ],
)
def test_avro_decoder_ignores_an_invalid_logical_type(schema: object) -> None:
    assert shown(schema, b"ab") == "ab"


def test_oversized_avro_decimal_is_shown_as_bytes() -> None:
    schema = logical("bytes", "decimal", precision=9, scale=2)
    assert shown(schema, b"9" * 1_000_000) == "9" * 1_000_000
    assert shown(logical("bytes", "decimal", precision=1 << 30, scale=1 << 30), b"9") == "9"


def test_avro_decoder_shows_non_finite_floats_and_invalid_utf8_as_strings() -> None:
    values = [float("nan"), float("inf"), float("-inf"), 0.5]
    assert shown({"type": "array", "items": "double"}, values) == ["NaN", "Infinity", "-Infinity", 0.5]
    read = create_reader(Schema("AVRO", '"string"'))
    assert read(b"\x06a\xffb") == r'"a\\xffb"'


def test_avro_decoder_tolerates_a_default_that_does_not_match_its_field_type() -> None:
    fields = [{"name": "a", "type": ["null", "string"], "default": "none"}]
    read = create_reader(Schema("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields})))
    assert read(b"\x00") == '{"a":null}'


def test_avro_field_is_masked_even_if_it_cannot_be_decoded_as_its_logical_type() -> None:
    fields = [
        {"name": "born", "type": logical("int", "date")},
        {"name": "paid", "type": logical("bytes", "decimal", precision=2, scale=5)},
        {"name": "term", "type": fixed(12, "duration")},
        {"name": "id", "type": "int"},
    ]
    read = create_reader(Schema("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields})))
    text = read(b"\xfe\xff\xff\xff\x0f" + b"\x0447" + b"\1\0\0\0\2\0\0\0\3\0\0\0" + b"\x0e")
    assert json.loads(text)["born"] == (1 << 31) - 1
    masks = Masks([MaskRule("t", name) for name in (".born", ".paid", ".term")])
    masked = masks.apply(DecodedText(text, TextForm.AVRO, schema="schema 1"), "t", RecordPart.VALUE)
    assert json.loads(masked.text) == {"born": "***", "paid": "***", "term": "***", "id": 7}


def test_avro_float_is_shown_with_the_fewest_digits_that_round_trip() -> None:
    """Floats are printed as in Java, so a filter for 20.49 matches."""
    fields = [
        {"name": "a", "type": "float"},
        {"name": "b", "type": ["null", "float"]},
        {"name": "c", "type": {"type": "array", "items": {"type": "float"}}},
        {"name": "float", "type": {"type": "enum", "name": "E", "symbols": ["float"]}},
    ]
    read = create_reader(Schema("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields})))
    numbers = [struct.pack("<f", number) for number in (20.49, 0.1, 1 / 3, 3.4028235e38, 16777217, -2.5)]
    payload = numbers[0] + b"\x02" + numbers[1] + b"\x08" + b"".join(numbers[2:]) + b"\0\0"
    assert (
        read(payload) == '{"a":20.49,"b":0.1,"c":[0.33333334,3.4028235e+38,16777216.0,-2.5],"float":"float"}'
    )


@pytest.mark.parametrize(
    "items", ["null", {"type": "record", "name": "R", "fields": [{"name": "a", "type": "null"}]}, "R"]
)
def test_avro_decoder_rejects_an_array_of_zero_length_items(items: object) -> None:
    """Ten bytes could declare more elements than fit in memory."""
    empty = {"type": "record", "name": "R", "fields": []}
    fields = [
        {"name": "r", "type": empty if items == "R" else "int"},
        {"name": "a", "type": {"type": "array", "items": items}},
    ]
    with pytest.raises(ValueError, match="arrays of zero-length items"):
        create_reader(Schema("AVRO", json.dumps({"type": "record", "name": "O", "fields": fields})))


@pytest.mark.parametrize("payload", [b"", b"\x0e", b"\x0e\x0ac"])
def test_truncated_payload_has_the_same_reason_in_every_run(payload: bytes) -> None:
    fields = [{"name": "id", "type": "int"}, {"name": "name", "type": "string"}]
    read = create_reader(Schema("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields})))
    with pytest.raises(ValueError, match=r"^the data ends too early$"):
        read(payload)
