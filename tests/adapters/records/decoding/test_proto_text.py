"""Parsing of `.proto` text into descriptors."""

import base64
import random
from dataclasses import replace
from typing import Any

import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf import create_reader
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.protobuf import create_encoder
from tests.support.sweeps import sweep

EVERYTHING = """
syntax = "proto2";
package a.b; // and a comment
import "google/protobuf/descriptor.proto";
option java_package = "x.y";
message Out /* here */ {
  option deprecated = true;
  required int32 id = 1 [deprecated = true];
  optional string text = 2 [default = "a\\"b//no", json_name = "zz"];
  optional group Gg = 3 { optional int64 x = 1; repeated group Hh = 2 { optional bool b = 1; } }
  oneof choice { string one = 4; Inner two = 5; group Kk = 6 { optional int32 q = 1; } }
  map<string, Inner> some_map = 7;
  map<int32, E> e_map = 8;
  message Inner { optional E e = 1 [default = A]; optional Inner self = 2; enum E { A = 0; } }
  enum E { option allow_alias = true; ZERO = 0; TWO = 2; DEUX = 2; NEG = -3; HEX = 0x10; }
  optional .a.b.Out.Inner absolute = 9;
  optional b.Out relative = 10;
  extensions 100 to 199, 500, 1000 to max;
  reserved 20, 30 to 40; reserved "zap";
  repeated float many = 11 [packed = true];
  optional double d = 12 [default = -inf];
}
extend Out { optional int32 extra = 100; }
message Holder { extend Out { optional string inside = 150; } }
service S { rpc Get (Out) returns (stream Out); }
"""
FIELDS = {
    "id": ("required", "int32", 1), "text": ("optional", "string", 2), "gg": ("optional", "group", 3),
    "one": ("optional", "string", 4), "two": ("optional", "Out.Inner", 5), "kk": ("optional", "group", 6),
    "some_map": ("repeated", "Out.SomeMapEntry", 7), "e_map": ("repeated", "Out.EMapEntry", 8),
    "absolute": ("optional", "Out.Inner", 9), "relative": ("optional", "Out", 10),
    "many": ("repeated", "float", 11), "d": ("optional", "double", 12),
}  # fmt: skip


def pool_of(text: str) -> Any:
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(descriptor_pb2.DESCRIPTOR.serialized_pb)
    made = parse_proto(text)
    made.name = "made.proto"
    pool.AddSerializedFile(made.SerializeToString())
    return pool


@pytest.mark.slow
def test_proto_parser_builds_a_descriptor_for_every_kind_of_field() -> None:
    pool = pool_of(EVERYTHING)
    out = pool.FindMessageTypeByName("a.b.Out")
    proto = descriptor_pb2.DescriptorProto()
    out.CopyToProto(proto)
    kinds = descriptor_pb2.FieldDescriptorProto
    found = {}
    for field in proto.field:
        kind = kinds.Type.Name(field.type).removeprefix("TYPE_").lower()
        name = field.type_name.removeprefix(".a.b.") if kind == "message" else kind
        found[field.name] = (kinds.Label.Name(field.label).removeprefix("LABEL_").lower(), name, field.number)
    assert found == FIELDS
    assert out.fields_by_name["text"].default_value == 'a"b//no'
    assert out.fields_by_name["many"].is_packed
    assert out.fields_by_name["d"].default_value == float("-inf")
    assert [field.name for field in out.oneofs_by_name["choice"].fields] == ["one", "two", "kk"]
    assert out.enum_types_by_name["E"].values_by_name["HEX"].number == 16
    assert [(one.start, one.end) for one in proto.extension_range] == [
        (100, 200),
        (500, 501),
        (1000, 1 << 29),
    ]
    assert pool.FindExtensionByName("a.b.Holder.inside").number == 150


@pytest.mark.slow
def test_protobuf_message_round_trips_through_a_parsed_schema() -> None:
    pool = pool_of(EVERYTHING)
    message = message_factory.GetMessageClass(pool.FindMessageTypeByName("a.b.Out"))
    text = """
      id: 1 text: "t" Gg { x: 5 Hh { b: true } Hh { b: false } } Kk { q: 3 }
      some_map { key: "k" value { e: A } } e_map { key: 3 value: NEG } many: 1.5 many: 2.5
    """
    written = text_format.Parse(text, message())
    assert message.FromString(written.SerializeToString()) == written
    assert written.some_map["k"].HasField("e")


@pytest.mark.slow
def test_field_presence_is_tracked_in_proto3_and_editions() -> None:
    three = pool_of(
        'syntax = "proto3"; message M { optional int32 a = 1; int32 b = 2; oneof x { int32 c = 3; } }'
    )
    fields = three.FindMessageTypeByName("M").fields_by_name
    assert [fields[name].has_presence for name in "abc"] == [True, False, True]
    edition = pool_of(
        'edition = "2023"; option features.field_presence = IMPLICIT;'
        "message M { int32 a = 1 [features.field_presence = EXPLICIT]; int32 b = 2;"
        " N n = 3 [features.message_encoding = DELIMITED]; message N {} }"
    )
    fields = edition.FindMessageTypeByName("M").fields_by_name
    assert [fields[name].has_presence for name in "abn"] == [True, False, True]
    assert fields["n"].type == fields["n"].TYPE_GROUP


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("nonsense", "not a valid .proto file: line 1: "),
        ("message A {\n int32 a = ; }", "line 2: "),
        ("message M{" * 2_000, "nested too deeply"),
        ("\x1b[31m", "line 1: "),
        ('edition = "1999";', "1999"),
        ("message M { optional int32 a = 99999999999999999999; }", "out of range"),
        ("//" * (1 << 20), "too long"),
    ],
)
def test_invalid_proto_text_raises_value_error_and_prints_nothing(
    text: str, message: str, capfd: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(ValueError, match=message):
        parse_proto(text)
    assert capfd.readouterr() == ("", "")


@pytest.mark.slow
def test_corrupt_proto_text_either_parses_or_raises_value_error(capfd: pytest.CaptureFixture[str]) -> None:
    chance = random.Random(4)
    for _ in sweep(range(60), one_in=3):
        at = chance.randrange(len(EVERYTHING))
        put = chance.choice(["", "}", "\x00", '"', "9", "é"])
        damaged = EVERYTHING[:at] + put + EVERYTHING[at + chance.randint(1, 40) :]
        try:
            parse_proto(damaged)
        except ValueError:
            continue
    assert capfd.readouterr() == ("", "")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "content", "payload"),
    [
        (
            'edition = "2023"; option features = { field_presence: IMPLICIT }; message M { int32 a = 1; '
            "repeated int32 r = 2 [features = { repeated_field_encoding: EXPANDED }]; "
            "M m = 3 [features = { message_encoding: DELIMITED }]; }",
            {"a": 0, "r": [1, 2], "m": {"a": 5}},
            b"\x10\x01\x10\x02\x1b\x08\x05\x1c",
        ),
        (
            'syntax = "proto3"; message M { E a = 010; int32 b = 0xA; enum E { ZERO = 0; NINE = 011; } }',
            {"a": "NINE", "b": 1},
            b"\x40\x09\x50\x01",
        ),
        (
            r"""syntax = "proto3"; message M { int32 a = 1 [json_name = "\x61 010" '"']; }""",
            {'a 010"': 1},
            b"\x08\x01",
        ),
        ('syntax = "proto3"; package a.\nb; message M { a.b\n  .M m = 1; }', {"m": {}}, b"\x0a\x00"),
        (
            'syntax = "proto3"; message M { optional int32 a = 1; oneof _a { int32 b = 2; } }',
            {"a": 0},
            b"\x08\x00",
        ),
    ],
    ids=["features in braces", "octal and hex", "adjacent strings", "wrapped names", "oneof name in use"],
)
def test_less_common_syntax_is_encoded_as_protoc_does(
    text: str, content: dict[str, object], payload: bytes
) -> None:
    assert create_encoder(schema(text)).encode(content) == payload


def test_an_explicit_map_entry_message_is_decoded_as_a_map() -> None:
    """Confluent's Java serializers auto-register maps in this form."""
    text = """
      syntax = "proto3";
      message M {
        repeated M.TagsEntry tags = 1;
        message TagsEntry { option map_entry = true; string key = 1; string value = 2; }
      }
    """
    read = create_reader(schema(text))
    assert read(b"\0\x0a\x06\x0a\x01a\x12\x01b") == '{"tags":{"a":"b"}}'


def test_protobuf_map_field_does_not_shift_the_index_of_a_nested_message() -> None:
    text = """
      syntax = "proto3";
      message Order { map<string, string> tags = 1; message Line { string sku = 1; } }
    """
    payload = b"\x04\0\0\x0a\x01a"
    assert create_reader(schema(text))(payload) == '{"sku":"a"}'
    made = create_encoder(replace(schema(text), message="Order.Line"))
    assert made.path + made.encode({"sku": "a"}) == payload


def schema(text: str) -> Schema:
    return Schema("PROTOBUF", base64.b64encode(parse_proto(text).SerializeToString()).decode())
