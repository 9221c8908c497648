"""The imports that registries have built in match their published definitions."""

import base64
import importlib
import json
import pkgutil
from collections.abc import Iterator
from typing import Any

import google.type
from google.protobuf import descriptor_pool, timestamp_pb2

from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf import create_reader
from ktui.adapters.records.decoding.protobuf_builtins import BUILTIN_DESCRIPTORS
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.protobuf import create_encoder


def published() -> Iterator[Any]:
    """Yield the descriptors of googleapis-common-protos and confluent-kafka."""
    for module in pkgutil.iter_modules(google.type.__path__):
        if module.name.endswith("_pb2"):
            yield importlib.import_module(f"google.type.{module.name}").DESCRIPTOR
    for name in ("decimal", "variant"):
        module = importlib.import_module(f"confluent_kafka.schema_registry.confluent.type.{name}_pb2")
        yield module.DESCRIPTOR


def described(kind: Any) -> object:
    """Return the properties that determine the bytes and the JSON of a message."""
    fields = [
        (one.name, one.number, one.type, one.is_repeated, one.json_name, one.containing_oneof is None,
         one.message_type and one.message_type.full_name)
        for one in kind.fields
    ]  # fmt: skip
    return kind.full_name, fields, [described(one) for one in kind.nested_types]


def test_builtin_protobuf_descriptors_match_the_published_ones() -> None:
    pool = descriptor_pool.DescriptorPool()
    for serialized in BUILTIN_DESCRIPTORS.values():
        pool.AddSerializedFile(serialized)
    files = list(published())
    assert len(files) > 15
    for theirs in files:
        ours = pool.FindFileByName(theirs.name)
        assert ours.package == theirs.package
        messages = [[*map(described, file.message_types_by_name.values())] for file in (ours, theirs)]
        assert messages[0] == messages[1]
        numbers = [
            [(value.name, value.number) for enum in file.enum_types_by_name.values() for value in enum.values]
            for file in (ours, theirs)
        ]
        assert numbers[0] == numbers[1]


CONNECT = """
syntax = "proto3";
package shop;
import "confluent/meta.proto";
import "confluent/type/decimal.proto";
import "google/type/date.proto";
import "google/protobuf/wrappers.proto";
import "google/protobuf/timestamp.proto";
message Value {
  int32 id = 1 [(confluent.field_meta) = { params: [{ key: "connect.type", value: "int16" }] }];
  confluent.type.Decimal price = 2;
  google.type.Date day = 3;
  google.protobuf.StringValue name = 4;
  google.protobuf.Timestamp at = 5;
}
"""


def test_protobuf_records_of_kafka_connect_are_decoded_and_encoded() -> None:
    schema = Schema("PROTOBUF", base64.b64encode(parse_proto(CONNECT).SerializeToString()).decode())
    payload = bytes.fromhex("0805 1206 0a0204d2 1802 1a07 08ea0f 100c 1817 2203 0a0161")
    text = create_reader(schema)(b"\0" + payload)
    assert json.loads(text) == {
        "id": 5, "price": {"value": "BNI=", "precision": 0, "scale": 2}, "day": {"year": 2026, "month": 12, "day": 23},
        "name": "a",
    }  # fmt: skip
    assert create_encoder(schema).encode(json.loads(text)) == payload


def test_out_of_range_protobuf_timestamp_does_not_affect_the_decoding_of_other_fields() -> None:
    schema = Schema("PROTOBUF", base64.b64encode(parse_proto(CONNECT).SerializeToString()).decode())
    at = timestamp_pb2.Timestamp(seconds=1 << 50).SerializeToString()
    found = json.loads(create_reader(schema)(b"\0\x22\x03\x0a\x01a\x2a" + bytes((len(at),)) + at))
    assert (found["name"], found["at"]) == ("a", {"seconds": str(1 << 50), "nanos": 0})
