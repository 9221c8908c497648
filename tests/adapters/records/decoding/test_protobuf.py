"""A value with no JSON form leaves the rest of the message readable, and masks still apply."""

import base64
import json
from typing import Any

import pytest
from google.protobuf import descriptor_pool, json_format, message_factory

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf import create_reader
from ktui.adapters.records.decoding.registry_client import Schema

TEXT = """
syntax = "proto3";
import "google/protobuf/any.proto";
import "google/protobuf/duration.proto";
import "google/protobuf/field_mask.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
message Order {
  int64 id = 1;
  google.protobuf.Timestamp until = 2;
  repeated google.protobuf.Timestamp many = 3;
  map<bool, Order> by_state = 4;
  map<string, float> prices = 5;
  Order inner = 6;
  google.protobuf.Struct more = 7;
  google.protobuf.Any packed = 8;
  google.protobuf.Duration lasts = 9;
  google.protobuf.FieldMask mask = 10;
  string card = 11;
  repeated Order orders = 12;
}
"""
FAR = {"seconds": "253402300800", "nanos": 0}


@pytest.fixture(scope="module")
def order() -> Any:
    """Return the message class."""
    made = parse_proto(TEXT)
    made.name = "order.proto"
    pool = descriptor_pool.Default()
    pool.AddSerializedFile(made.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("Order"))


@pytest.fixture(scope="module")
def read() -> Any:
    text = base64.b64encode(parse_proto(TEXT).SerializeToString()).decode()
    return create_reader(Schema("PROTOBUF", text))


def shown(read: Any, message: Any) -> Any:
    found = json.loads(read(b"\0" + message.SerializeToString()))
    return {name: value for name, value in found.items() if value not in ([], {}, "", "0")}


@pytest.mark.slow
def test_out_of_range_protobuf_timestamps_are_shown_as_seconds_and_nanos(order: Any, read: Any) -> None:
    one = order(id=7, until={"seconds": 253_402_300_800}, many=[{"seconds": 0}, {"seconds": 253_402_300_800}])
    one.by_state[True].until.seconds = 253_402_300_800
    one.prices["a"] = 1.1
    one.inner.inner.until.seconds = 253_402_300_799
    one.inner.inner.until.nanos = 999_000_000
    one.lasts.seconds = 1 << 62
    found = shown(read, one)
    assert (found["id"], found["until"], found["many"]) == ("7", FAR, ["1970-01-01T00:00:00Z", FAR])
    assert found["by_state"]["true"]["until"] == FAR
    assert found["prices"] == {"a": 1.1}
    assert found["inner"]["inner"]["until"] == "9999-12-31T23:59:59.999Z"
    assert found["lasts"] == {"seconds": str(1 << 62), "nanos": 0}


def test_protobuf_json_output_matches_the_protobuf_library(order: Any, read: Any) -> None:
    one = order(id=7, until={"seconds": 5}, card="c", orders=[{"id": 8}])
    one.prices["a"] = 1.1
    one.more["n"] = 1
    whole = json_format.MessageToDict(
        one, preserving_proto_field_name=True, always_print_fields_with_no_presence=True
    )
    assert json.loads(read(b"\0" + one.SerializeToString())) == whole
    one.lasts.seconds = 1 << 62
    besides = json.loads(read(b"\0" + one.SerializeToString()))
    assert besides.pop("lasts") == {"seconds": str(1 << 62), "nanos": 0}
    assert besides == whole


def test_protobuf_is_shown_as_json_even_if_its_well_known_types_hold_invalid_values(
    order: Any, read: Any
) -> None:
    one = order(id=7, mask={"paths": ["aB", "c"]})
    one.more["n"] = float("nan")
    one.more["l"] = [1, float("-inf"), {"x": float("inf")}]
    one.packed.type_url = "type.googleapis.com/shop.Gone"
    one.packed.value = b"abc"
    assert shown(read, one) == {
        "id": "7",
        "mask": "aB,c",
        "more": {"n": "NaN", "l": [1.0, "-Infinity", {"x": "Infinity"}]},
        "packed": {"@type": "type.googleapis.com/shop.Gone", "value": "YWJj"},
    }
    one.packed.Pack(order(id=8, until={"seconds": 253_402_300_800}))
    inner = shown(read, one)["packed"]
    assert (inner["@type"], inner["id"], inner["until"]) == ("type.googleapis.com/Order", "8", FAR)


def test_protobuf_fields_are_masked_even_with_invalid_values_or_unknown_any_types(
    order: Any, read: Any
) -> None:
    one = order(card="4711", until={"seconds": 253_402_300_800}, orders=[{"card": "4712"}])
    one.inner.packed.value = order(card="4713").SerializeToString()
    one.inner.packed.type_url = "x/shop.Gone"
    rules = [MaskRule("t", field) for field in (".card", ".orders[].card", ".inner.packed.card", ".until")]
    text = read(b"\0" + one.SerializeToString())
    masked = Masks(rules).apply(
        DecodedText(text, TextForm.PROTOBUF, schema="schema 1"), "t", RecordPart.VALUE
    )
    found = json.loads(masked.text)
    assert (found["card"], found["orders"][0]["card"], found["until"]) == ("***", "***", "***")
    assert found["inner"]["packed"] == {"@type": "x/shop.Gone", "value": "***"}
