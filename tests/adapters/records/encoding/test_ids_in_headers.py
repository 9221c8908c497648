"""Schema IDs in headers: ktui and Confluent's newer serializers read each other's records."""

from collections.abc import Iterator
from typing import Any
from uuid import UUID

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.adapters.records.encoding.topic_encoders import fetch_latest_encoders
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.writing.lines import TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.records.decoding.stub_registry import CONFLUENT_8, StubRegistry
from tests.adapters.records.writing.singly import parse_line

GUID = UUID("6ba7b810-9dad-11d1-80b4-00c04fd430c8")
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "name", "type": "string"}]}
BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}
NAMED = ("__value_schema_id", b"\1" + GUID.bytes)


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry(CONFLUENT_8) as registry:
        registry.add_subject("orders-value", ORDER)
        registry.responses["/subjects/orders-value/versions/latest"]["guid"] = str(GUID)
        registry.add(101, ORDER)
        registry.add(str(GUID), ORDER)
        yield registry


@pytest.fixture
def client(stub: StubRegistry) -> Iterator[SchemaRegistryClient]:
    with SchemaRegistryClient({"url": stub.url}) as one:
        yield one


def context(headers: Any) -> SerializationContext:
    return SerializationContext("orders", MessageField.VALUE, headers)


@pytest.mark.slow
def test_confluent_deserializer_reads_the_schema_id_header_that_ktui_writes(
    stub: StubRegistry, client: SchemaRegistryClient
) -> None:
    encoders = fetch_latest_encoders(RegistryClient(stub.url, 5), "orders", in_headers=True)
    record = parse_line(
        TextLineParser(headers=(("a", b"1"),), encoders=encoders), b'{"name": "long enough"}', 1
    )
    assert record == NewRecord(b"\x16long enough", None, (("a", b"1"), NAMED))
    read = AvroDeserializer(client, conf=BY_TOPIC)
    assert read(record.value, context([*record.headers])) == {"name": "long enough"}


@pytest.mark.slow
async def test_ktui_reads_the_schema_id_header_that_the_confluent_serializer_writes(
    stub: StubRegistry, client: SchemaRegistryClient
) -> None:
    settings = {
        **BY_TOPIC, "auto.register.schemas": False, "use.latest.version": True,
        "schema.id.serializer": header_schema_id_serializer,
    }  # fmt: skip
    headers: list[tuple[str, bytes]] = []
    data = AvroSerializer(client, conf=settings)({"name": "long enough"}, context(headers))
    assert (data, headers) == (b"\x16long enough", [NAMED])
    decoder = Decoder(SchemaRegistry(stub.url))
    record = Record("orders", 0, 0, 0, TimestampType.CREATE, None, data, tuple(headers))
    await decoder.prepare([record])
    assert decoder.read_part(record, RecordPart.VALUE).text == '{"name":"long enough"}'


def test_producing_with_schema_id_headers_fails_if_the_registry_provides_no_guids(stub: StubRegistry) -> None:
    del stub.responses["/subjects/orders-value/versions/latest"]["guid"]
    with pytest.raises(ConfigError, match="require schema GUIDs, which this registry does not provide"):
        fetch_latest_encoders(RegistryClient(stub.url, 5), "orders", in_headers=True)
