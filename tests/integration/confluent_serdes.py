"""Confluent's serializers and sample schemas."""

import json
from typing import Any, Final

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format, message_factory

from ktui.adapters.records.decoding.protobuf import build_file_descriptor
from ktui.adapters.records.decoding.registry_client import RegistryClient
from tests.integration.apicurio import Apicurio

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


def register(registry: Apicurio, topic: str, kind: str) -> int:
    """Register a value schema with a reference and an Avro key schema, and return the value schema's ID."""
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
    """Confluent's serializers and deserializers for one format, with a topic's latest schema."""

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
