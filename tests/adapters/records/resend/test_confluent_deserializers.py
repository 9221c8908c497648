"""A value that was read by a schema and changed is read by Confluent's deserializers."""

import json
from typing import Any

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from google.protobuf.source_context_pb2 import SourceContext

from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.resend.draft_helpers import changed, opened

AVRO = {"type": "record", "name": "Source", "fields": [{"name": "file_name", "type": "string"}]}
JSON = {"type": "object", "properties": {"file_name": {"type": "string"}}, "required": ["file_name"]}
PROTOBUF = 'syntax = "proto3"; message SourceContext { string file_name = 1; }'
CONTENT = {"file_name": "old.txt"}
WRITTEN = {
    "AVRO": (AVRO, avro(AVRO, CONTENT)),
    "JSON": (JSON, json.dumps(CONTENT).encode()),
    "PROTOBUF": (PROTOBUF, b"\0" + SourceContext(**CONTENT).SerializeToString()),
}
BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}


def read(kind: str, url: str, value: bytes | None) -> Any:
    context = SerializationContext("orders", MessageField.VALUE)
    if kind == "PROTOBUF":
        message = ProtobufDeserializer(SourceContext, BY_TOPIC)(value, context)
        return json_format.MessageToDict(message, preserving_proto_field_name=True)
    with SchemaRegistryClient({"url": url}) as client:
        if kind == "AVRO":
            return AvroDeserializer(client, conf=BY_TOPIC)(value, context)
        return JSONDeserializer(json.dumps(JSON), schema_registry_client=client, conf=BY_TOPIC)(
            value, context
        )


@pytest.mark.slow
@pytest.mark.parametrize("kind", list(WRITTEN))
async def test_confluent_deserializers_read_an_edited_value(kind: str) -> None:
    schema, content = WRITTEN[kind]
    with StubRegistry() as stub:
        stub.add(7, schema, kind)
        draft = await opened(stub, value=framed(7, content))
        edited = changed(draft, "value", "old", "für")
        assert edited.record is not None
        assert edited.differences == ('file_name: "old.txt" → "für.txt"',)
        assert read(kind, stub.url, edited.record.value) == {"file_name": "für.txt"}
        assert draft.value.is_exact
        assert "file_name" in changed(draft, "value", '"old.txt"', "[5]").faults["value"]
