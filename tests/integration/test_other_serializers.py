"""Records by schemas of a real registry: what ktui writes Confluent's client reads, and the other way round."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format, message_factory

from ktui.adapters.records.decoding.protobuf import build_file_descriptor
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.apicurio import Apicurio, apicurio
from tests.integration.test_produce import OwnTopic
from tests.integration.test_tail_command import run
from tests.support.tails import Pen

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.matrix]

ITEM: Final = {"type": "record", "name": "shop.Item", "fields": [{"name": "sku", "type": "string"}]}
ORDER: Final = {
    "type": "record", "name": "shop.Order",
    "fields": [{"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"], "default": None},
               {"name": "items", "type": {"type": "array", "items": "shop.Item"}}],
}  # fmt: skip
ITEM_PROTO: Final = 'syntax = "proto3";\npackage shared;\nmessage Item {\n  string sku = 1;\n}\n'
ORDER_PROTO: Final = """syntax = "proto3";
package shop;

import "shared/item.proto";

message Unused {
  string a = 1;
}
message Order {
  int32 id = 1;
  string note = 2;
  repeated shared.Item items = 3;
}
"""
ITEM_JSON: Final = {"type": "object", "properties": {"sku": {"type": "string"}}, "required": ["sku"]}
ORDER_JSON: Final = {
    "$schema": "http://json-schema.org/draft-07/schema#", "type": "object", "title": "Order",
    "properties": {"id": {"type": "integer"}, "items": {"type": "array", "items": {"$ref": "item.json"}}},
}  # fmt: skip
CONTENT: Final[dict[str, Any]] = {"id": 7, "note": "für alle", "items": [{"sku": "a"}, {"sku": "b"}]}
BY_TOPIC: Final = {"subject.name.strategy.type": "TOPIC"}
LATEST: Final = {**BY_TOPIC, "auto.register.schemas": False, "use.latest.version": True}


@pytest.fixture(scope="module")
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Apicurio]:
    with apicurio(tmp_path_factory.mktemp("registry")) as running:
        yield running


@pytest.fixture
def client(registry: Apicurio) -> Iterator[SchemaRegistryClient]:
    with SchemaRegistryClient({"url": registry.url}) as one:
        yield one


def register(registry: Apicurio, topic: str, kind: str) -> int:
    """With a schema that refers to another one; keys are Avro. The id."""
    item, order, name = {
        "AVRO": (ITEM, ORDER, "shop.Item"),
        "PROTOBUF": (ITEM_PROTO, ORDER_PROTO, "shared/item.proto"),
        "JSON": (ITEM_JSON, ORDER_JSON, "item.json"),
    }[kind]
    registry.register(f"{topic}-item", item, kind)
    registry.register(f"{topic}-key", '"string"')
    return registry.register(
        f"{topic}-value", order, kind, [{"name": name, "subject": f"{topic}-item", "version": 1}]
    )


class Serdes:
    """Confluent's of one kind, with the newest schema of a topic."""

    def __init__(
        self, registry: Apicurio, client: SchemaRegistryClient, topic: str, kind: str, number: int
    ) -> None:
        self.context = SerializationContext(topic, MessageField.VALUE)
        if kind == "AVRO":
            self.read = AvroDeserializer(client, conf=BY_TOPIC)
            self.write = AvroSerializer(client, conf=LATEST)
        elif kind == "JSON":
            reference = SchemaReference("item.json", f"{topic}-item", 1)
            schema = Schema(json.dumps(ORDER_JSON), "JSON", [reference])
            self.read = JSONDeserializer(schema, schema_registry_client=client, conf=BY_TOPIC)
            self.write = JSONSerializer(schema, client, conf=LATEST)
        else:
            file, _ = build_file_descriptor(RegistryClient(registry.url, 10).schema(number))
            order = message_factory.GetMessageClass(file.message_types_by_name["Order"])
            read = ProtobufDeserializer(order, BY_TOPIC)
            self.read = lambda data, context: json_format.MessageToDict(read(data, context))
            write = ProtobufSerializer(order, client, BY_TOPIC)
            self.write = lambda content, context: write(json_format.ParseDict(content, order()), context)


@pytest.mark.parametrize("kind", ["AVRO", "PROTOBUF", "JSON"])
def test_both_read_what_the_other_wrote(
    cluster: Sandbox,
    new_topic: Callable[..., str],
    registry: Apicurio,
    client: SchemaRegistryClient,
    tmp_path: Path,
    kind: str,
) -> None:
    topic = new_topic(1)
    serdes = Serdes(registry, client, topic, kind, register(registry, topic, kind))
    own_topic = OwnTopic(cluster, topic, tmp_path)
    words = ["--schema-registry", registry.url, "--key-separator", ":"]
    words += ["--message", "Order"] if kind == "PROTOBUF" else []
    done = own_topic.produce(b"c42:" + json.dumps(CONTENT).encode(), *words)
    assert done.returncode == 0, done.stderr
    (stored,) = own_topic.read()
    assert serdes.read(stored.value, serdes.context) == CONTENT
    key = AvroDeserializer(client, conf=BY_TOPIC)
    assert key(stored.key, SerializationContext(topic, MessageField.KEY)) == "c42"

    pen = Pen(cluster.bootstrap_servers, topic)
    pen.write(None, serdes.write(CONTENT, serdes.context))
    pen.flush()
    read = run(cluster, topic, "--schema-registry", registry.url, "--json")
    decoded = [json.loads(line)["decoded"] for line in read.stdout.splitlines()]
    assert [(one.get("key"), one["value"]) for one in decoded] == [("c42", CONTENT), (None, CONTENT)]


def test_what_does_not_fit_ends_it_and_what_was_written_is_told(
    cluster: Sandbox, new_topic: Callable[..., str], registry: Apicurio, tmp_path: Path
) -> None:
    topic = new_topic(1)
    register(registry, topic, "AVRO")
    lines = (CONTENT, {**CONTENT, "items": [{"sku": "a"}, {"sku": 5}]}, CONTENT)
    data = "\n".join(map(json.dumps, lines)).encode()
    done = OwnTopic(cluster, topic, tmp_path).produce(data, "--schema-registry", registry.url)
    assert (done.returncode, done.stderr) == (
        2,
        "ktui: line 2: items[1].sku: expected string, got 5. Wrote 1 record before the error.\n",
    )
