import base64
import json

import pytest

from ktui.adapters.common.exact_json import parse_json
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf import create_reader
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from ktui.adapters.records.encoding.protobuf import create_encoder

TEXT = """
syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message Item { string sku = 1; double price = 2; message Note { string text = 1; } }
message Order {
  int64 order_id = 1;
  repeated Item items = 2;
  map<string, Item> by_name = 3;
  google.protobuf.Timestamp at = 4;
  State state = 5;
  oneof how { string card = 6; bool cash = 7; }
  Item first = 8;
  bytes raw = 9;
  google.protobuf.StringValue note = 10;
  repeated int32 counts = 11;
  enum State { NEW = 0; PAID = 1; }
}
"""


def schema(text: str = TEXT, message: str | None = None) -> Schema:
    return Schema(
        "PROTOBUF", base64.b64encode(parse_proto(text).SerializeToString()).decode(), message=message
    )


@pytest.mark.slow
def test_decoded_protobuf_round_trips_through_the_encoder() -> None:
    content = {
        "order_id": "9223372036854775807", "items": [{"sku": "ü", "price": 0.1}],
        "by_name": {"a": {"sku": "", "price": 0.0}},
        "at": "2026-01-02T03:04:05.678Z", "state": "PAID", "card": "47", "first": {"sku": "b", "price": 2.0},
        "raw": "/w==", "note": "x", "counts": [1, 2],
    }  # fmt: skip
    encode, path, *_ = create_encoder(schema(message="shop.Order"))
    assert path == b"\x02\x02"
    assert json.loads(create_reader(schema())(path + encode(content))) == content


def test_protobuf_encoder_writes_the_message_indexes_of_the_chosen_message_type() -> None:
    assert create_encoder(schema()).path == b"\0"
    assert create_encoder(schema(message="Item.Note")).path == b"\x04\0\0"
    with pytest.raises(
        ValueError, match=r"no message Cart \(available: shop\.Item, shop\.Item\.Note, shop\.Order"
    ):
        create_encoder(schema(message="Cart"))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ('{"order_id": "x"}', 'order_id: expected int64, got "x"'),
        ('{"orderId": 1.5}', "orderId: expected int64, got 1.5"),
        ('{"id": 1}', "id: shop.Order has no such field"),
        ('{"items": [{"sku": "a"}, {"price": "x"}]}', 'items[1].price: expected double, got "x"'),
        ('{"items": {"sku": "a"}}', 'items: expected array of shop.Item, got {"sku": "a"}'),
        ('{"by_name": {"a": {"sku": 5}}}', "by_name.a.sku: expected string, got 5"),
        ('{"by_name": []}', "by_name: expected map<string, shop.Item>, got []"),
        ('{"at": "yesterday"}', 'at: expected google.protobuf.Timestamp such as 2026-01-31T12:00:00Z, got "yesterday"'),
        ('{"state": "LOST"}', 'state: expected one of NEW, PAID, got "LOST"'),
        ('{"first": ""}', 'first: expected shop.Item, got ""'),
        ('{"first": []}', "first: expected shop.Item, got []"),
        ('{"counts": [1, "x"]}', 'counts[1]: expected int32, got "x"'),
        ("[]", "expected shop.Order, got []"),
        ("5", "expected shop.Order, got 5"),
        ('{"card": "a", "cash": true}', 'Message type "shop.Order" should not have multiple'),
    ],
)  # fmt: skip
def test_protobuf_encoding_error_names_the_field_that_violates_the_schema(text: str, complaint: str) -> None:
    with pytest.raises(SchemaMismatchError) as raised:
        create_encoder(schema(message="Order")).encode(parse_json(text))
    assert str(raised.value).startswith(complaint)


def test_a_missing_proto2_required_field_is_rejected() -> None:
    text = 'syntax = "proto2"; message A { required string b = 1; repeated A c = 2; }'
    with pytest.raises(SchemaMismatchError, match=r"c\[0\]\.b: required field is missing"):
        create_encoder(schema(text)).encode({"b": "x", "c": [{}]})
