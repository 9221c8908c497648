import asyncio
import base64
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding import decoder as decoder_module
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from tests.adapters.records.decoding.avro_samples import CONTENT, ORDER, avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.patience import PATIENCE_S


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as registry:
        yield registry


class Reader:
    """A decoder that waits for the registry, where a screen would be notified later."""

    def __init__(self, stub: StubRegistry, masks: Masks | None = None, timeout_s: float = 5.0) -> None:
        self._changed = asyncio.Event()
        registry = SchemaRegistry(stub.url, timeout_s=timeout_s)
        self.decoder = Decoder(registry, masks or Masks(), self._changed.set)

    async def read(self, data: bytes) -> DecodedText:
        self._changed.clear()
        first = self.decoder.read(data, "orders", RecordPart.VALUE)
        if "loading schema" not in first.note:
            return first
        await asyncio.wait_for(self._changed.wait(), PATIENCE_S)
        return self.decoder.read(data, "orders", RecordPart.VALUE)


async def test_avro_with_logical_types_is_decoded(stub: StubRegistry) -> None:
    stub.add(12, ORDER)
    reading = await Reader(stub).read(framed(12, avro(ORDER, CONTENT)))
    assert (reading.form, reading.schema) == (TextForm.AVRO, "schema 12")
    assert json.loads(reading.text) == {
        "id": 7, "customer": "c42", "amount": "3.10", "at": "2026-01-02 00:00:00+00:00", "raw": {"base64": "/w=="},
    }  # fmt: skip


async def test_avro_with_a_schema_reference_is_decoded(stub: StubRegistry) -> None:
    inner = {"type": "record", "name": "shop.Item", "fields": [{"name": "sku", "type": "string"}]}
    outer = {"type": "record", "name": "shop.Cart", "fields": [{"name": "first", "type": "shop.Item"}]}
    whole = {**outer, "fields": [{"name": "first", "type": inner}]}
    stub.add(1, outer, references=[{"name": "shop.Item", "subject": "a/b items", "version": 3}])
    stub.responses["/subjects/a/b items/versions/3"] = {"schema": json.dumps(inner), "id": 9}
    reading = await Reader(stub).read(framed(1, avro(whole, {"first": {"sku": "x"}})))
    assert reading == DecodedText(
        '{"first":{"sku":"x"}}', TextForm.AVRO, schema="schema 1", type_name="shop.Cart"
    )


async def test_json_schema_payloads_are_decoded_unless_malformed(stub: StubRegistry) -> None:
    stub.add(3, {"type": "object"}, "JSON")
    assert await Reader(stub).read(framed(3, b'{"a": 1}')) == DecodedText(
        '{"a": 1}', TextForm.JSON_SCHEMA, schema="schema 3"
    )
    broken = await Reader(stub).read(framed(3, b'{"a": '))
    assert broken.form is TextForm.TEXT
    assert broken.note.startswith("cannot decode with schema 3")


def descriptor() -> descriptor_pb2.FileDescriptorProto:
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    file.dependency.extend(["google/protobuf/timestamp.proto", "shared/item.proto"])
    file.message_type.add(name="Other")
    order = file.message_type.add(name="Order")
    order.field.add(name="order_id", number=1, type=3, label=1)
    order.field.add(name="at", number=2, type=11, label=1, type_name=".google.protobuf.Timestamp")
    order.field.add(name="items", number=3, type=11, label=3, type_name=".shared.Item")
    order.nested_type.add(name="Note").field.add(name="text", number=1, type=9, label=1)
    return file


def item_descriptor() -> descriptor_pb2.FileDescriptorProto:
    file = descriptor_pb2.FileDescriptorProto(name="shared/item.proto", package="shared", syntax="proto3")
    file.message_type.add(name="Item").field.add(name="sku", number=1, type=9, label=1)
    return file


ORDER_TEXT = """
syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";  // known everywhere
import "confluent/meta.proto";
import "shared/item.proto";
message Order {
  int64 order_id = 1 [(confluent.field_meta).doc = "of the // shop"];
  google.protobuf.Timestamp at = 2;
  repeated shared.Item items = 3;
  State state = 4;
  enum State { NEW = 0; PAID = 1; }
}
"""


def serialized(file: descriptor_pb2.FileDescriptorProto) -> str:
    return base64.b64encode(file.SerializeToString()).decode()


def add_protobuf(stub: StubRegistry) -> None:
    references = [{"name": "shared/item.proto", "subject": "item", "version": 1}]
    stub.add(5, "text that does not compile!", "PROTOBUF", references)
    stub.responses["/subjects/item/versions/1"] = {"schema": "the same!", "schemaType": "PROTOBUF"}
    stub.descriptors = {
        "/schemas/ids/5": serialized(descriptor()),
        "/subjects/item/versions/1": serialized(item_descriptor()),
    }


async def test_protobuf_with_imports_and_nested_messages_is_decoded(stub: StubRegistry) -> None:
    add_protobuf(stub)
    pool = descriptor_pool.DescriptorPool()
    for data in (timestamp_pb2.DESCRIPTOR.serialized_pb, item_descriptor().SerializeToString()):
        pool.AddSerializedFile(data)
    pool.AddSerializedFile(descriptor().SerializeToString())
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))()
    order.order_id = 91422
    order.at.FromSeconds(0)
    order.items.add(sku="x")
    reader = Reader(stub)
    read = await reader.read(framed(5, b"\x02\x02" + order.SerializeToString()))
    assert read.form is TextForm.PROTOBUF
    assert json.loads(read.text) == {
        "order_id": "91422", "at": "1970-01-01T00:00:00Z", "items": [{"sku": "x"}],
    }  # fmt: skip
    note = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order.Note"))(text="hi")
    assert (await reader.read(framed(5, b"\x04\x02\x00" + note.SerializeToString()))).text == '{"text":"hi"}'
    assert (await reader.read(framed(5, b"\x00"))).text == "{}"
    assert (await reader.read(framed(5, b"\x02\x02"))).text == '{"order_id":"0","items":[]}'


@pytest.mark.slow
async def test_protobuf_is_decoded_if_the_registry_returns_proto_source_instead_of_a_descriptor(
    stub: StubRegistry,
) -> None:
    references = [{"name": "shared/item.proto", "subject": "item", "version": 1}]
    stub.add(6, ORDER_TEXT, "PROTOBUF", references)
    item = 'syntax = "proto3"; package shared; message Item { string sku = 1; }'
    stub.responses["/subjects/item/versions/1"] = {"schema": item, "schemaType": "PROTOBUF"}
    payload = b"\x00\x08\x07\x1a\x03\x0a\x01x\x20\x01"
    read = await Reader(stub).read(framed(6, payload))
    assert (read.form, read.schema) == (TextForm.PROTOBUF, "schema 6")
    assert json.loads(read.text) == {"order_id": "7", "items": [{"sku": "x"}], "state": "PAID"}


async def test_payload_that_violates_its_schema_is_shown_raw_with_a_notice(stub: StubRegistry) -> None:
    stub.add(12, ORDER)
    add_protobuf(stub)
    reader = Reader(stub)
    good = avro(ORDER, CONTENT)
    for payload in (good[:-1], good + b"x", b"", b"\xff" * 30):
        read = await reader.read(framed(12, payload))
        assert read.form not in (TextForm.AVRO, TextForm.PROTOBUF)
        assert read.note.startswith("cannot decode with schema 12"), read
    for payload in (b"\x02\x08", b"\x63", b"", b"\x02", b"\x00\xff\xff", b"\x01"):
        read = await reader.read(framed(5, payload))
        assert read.note.startswith("cannot decode with schema 5"), (payload, read)


@pytest.mark.parametrize(
    ("schema", "kind", "note"),
    [
        ('"nonsense', "AVRO", "schema 4: "),
        (
            {"type": "record", "name": "X", "fields": [{"name": "a", "type": "shop.Gone"}]},
            "AVRO",
            "schema 4: .*shop.Gone",
        ),
        ('syntax = "proto3"; message A {', "PROTOBUF", "the schema is not a valid .proto file: line 1: "),
        ('syntax = "proto3"; message A { gone.B b = 1; }', "PROTOBUF", "schema 4: "),
        ("AAAA", "PROTOBUF", "schema 4: "),
        ("{}", "THRIFT", "schema 4: unsupported schema type THRIFT"),
    ],
)
async def test_record_is_shown_raw_with_the_reason_if_its_schema_is_invalid(
    stub: StubRegistry, schema: object, kind: str, note: str
) -> None:
    stub.add(4, schema, kind)
    read = await Reader(stub).read(framed(4, b"\x00abc"))
    assert read.form is TextForm.TEXT
    assert re.match(note, read.note)


@pytest.mark.parametrize(
    ("response", "note"),
    [
        (None, "schema 8 is not in the registry"),
        (404, "no Schema Registry at this path (HTTP 404); check the URL"),
        (401, "the registry returned HTTP 401"),
        (500, "the registry returned HTTP 500"),
        (b"<html>", "the registry's response is not valid JSON"),
        ([], "the registry's response is not a JSON object"),
        ({"schema": 5}, "the registry's response contains no schema"),
        (
            {"schema": "{}", "references": [{"name": "a", "subject": "s", "version": 1}]},
            "a referenced schema is not in the registry",
        ),
    ],
)
async def test_record_is_shown_raw_with_the_reason_if_the_registry_returns_an_error_or_bad_json(
    stub: StubRegistry, response: object, note: str
) -> None:
    stub.responses["/schemas/ids/8"] = response
    assert await Reader(stub).read(framed(8, b"{}")) == DecodedText("\0\0\0\0\x08{}", TextForm.TEXT, note)


@pytest.mark.slow
async def test_schema_lookup_gives_up_on_circular_references_after_100_references(stub: StubRegistry) -> None:
    again = {"schema": "{}", "references": [{"name": "a", "subject": "s", "version": 1}]}
    stub.responses.update({"/schemas/ids/8": again, "/subjects/s/versions/1": again})
    assert "more than 100" in (await Reader(stub).read(framed(8, b"{}"))).note


async def test_record_is_shown_with_a_notice_if_the_registry_does_not_respond(stub: StubRegistry) -> None:
    gone = StubRegistry()
    reader = Reader(gone)
    gone.stop()
    assert (await reader.read(framed(1, b"x"))).note.startswith("no response from the registry")
    stub.pause.clear()
    slow = Reader(stub, timeout_s=0.05)
    assert (await slow.read(framed(1, b"x"))).note.startswith("no response from the registry")


async def test_missing_schema_is_requested_again_only_after_the_cached_failure_expires(
    stub: StubRegistry,
) -> None:
    now = [0.0]
    changed = asyncio.Event()
    registry = SchemaRegistry(stub.url.replace("//", "//me:p%40ss@"), clock=lambda: now[0])
    decoder = Decoder(registry, on_change=changed.set)
    data = framed(12, avro(ORDER, CONTENT))
    for _ in range(50):
        assert decoder.read(data, "orders", RecordPart.VALUE).note == "loading schema 12"
    await asyncio.wait_for(changed.wait(), PATIENCE_S)
    assert decoder.read(data, "orders", RecordPart.VALUE).note == "schema 12 is not in the registry"
    stub.add(12, ORDER)
    assert len(stub.received) == 2  # For the topic's subject, and for the id alone.
    now[0] = 16.0
    changed.clear()
    assert decoder.read(data, "orders", RecordPart.VALUE).note == "schema 12 is not in the registry"
    await asyncio.wait_for(changed.wait(), PATIENCE_S)
    assert decoder.read(data, "orders", RecordPart.VALUE).form is TextForm.AVRO
    assert stub.logins[-1] == "Basic " + base64.b64encode(b"me:p@ss").decode()
    assert len(stub.received) == 3


def test_invalid_registry_urls_are_rejected() -> None:
    for invalid in ("registry:8081", "ftp://registry", "http://", "file:///etc/passwd", "http://[::1"):
        with pytest.raises(ConfigError, match="--schema-registry"):
            SchemaRegistry(invalid)


async def test_decoder_says_which_package_to_install_if_the_avro_library_is_missing(
    stub: StubRegistry, monkeypatch: pytest.MonkeyPatch
) -> None:
    stub.add(12, ORDER)
    monkeypatch.setitem(
        decoder_module._MODULES, "AVRO", (TextForm.AVRO, "ktui.adapters.records.decoding.not_installed")
    )
    read = await Reader(stub).read(framed(12, b"x"))
    assert read.note == "schema 12: avro needs the registry extra"


async def test_masks_apply_to_fields_of_schema_decoded_records(stub: StubRegistry) -> None:
    stub.add(12, ORDER)
    reader = Reader(stub, Masks([MaskRule("ord*", ".customer")]))
    data = framed(12, avro(ORDER, CONTENT))
    read = await reader.read(data)
    assert json.loads(read.text)["customer"] == "***"
    assert json.loads(read.text)["id"] == 7
    # Undecodable data may contain the field, so all of it is masked.
    assert (await reader.read(data[:-1])).text == "***"
    assert (await reader.read(framed(99, b"c42"))).text == "***"


def test_record_with_a_schema_id_prefix_is_shown_raw_if_no_registry_is_configured() -> None:
    assert Decoder().read(b"\0\0\0\0\x01x", "t", RecordPart.VALUE) == DecodedText(
        "\0\0\0\0\x01x", TextForm.TEXT
    )
    assert Decoder().read(None, "t", RecordPart.VALUE).form is TextForm.NULL


def test_core_decoder_modules_do_not_import_the_avro_or_protobuf_libraries() -> None:
    for name in ("decoder.py", "schemas.py", "plain.py"):
        text = Path(decoder_module.__file__).with_name(name).read_text()
        assert "import fastavro" not in text
        assert "google" not in text
