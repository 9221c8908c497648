"""Registries of each generation, and addresses with a wrong path."""

import json
from contextlib import ExitStack
from dataclasses import replace

import pytest

from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.registry_client import (
    InvalidSchemaError,
    RegistryClient,
    RegistryNotFoundError,
    RegistryResponseLostError,
)
from ktui.adapters.records.decoding.schemas import SchemaRegistry, UnavailableSchema
from ktui.adapters.records.resend.loader import create_resend_draft
from tests.adapters.records.decoding.avro_samples import framed
from tests.adapters.records.decoding.registry_samples import GUID, KARAPACE_PROTOBUF, WRITTEN
from tests.adapters.records.decoding.stub_registry import GENERATIONS, KARAPACE, Generation, StubRegistry
from tests.support.records import record


async def read(stub: StubRegistry, data: bytes) -> DecodedText:
    """Read a value as `ktui tail` does."""
    decoder = Decoder(SchemaRegistry(stub.url))
    await decoder.prepare([record(value=data)])
    return decoder.read(data, "orders", RecordPart.VALUE)


@pytest.mark.parametrize("generation", GENERATIONS, ids=lambda generation: generation.name)
async def test_every_supported_schema_type_is_decoded_with_each_registry_version(
    generation: Generation,
) -> None:
    with StubRegistry(generation) as stub:
        for number, kind in enumerate(sorted(generation.kinds), 1):
            schema, payload = WRITTEN[kind]
            stub.add(number, schema, kind)
            reading = await read(stub, framed(number, payload))
            assert (reading.text, reading.schema) == ('{"shop":"c2"}', f"schema {number}")


@pytest.mark.parametrize("generation", GENERATIONS, ids=lambda generation: generation.name)
async def test_schema_lookup_error_suggests_checking_the_url_if_the_registry_path_is_wrong(
    generation: Generation,
) -> None:
    with StubRegistry(generation) as stub:
        assert (await read(stub, framed(1, b""))).note == "schema 1 is not in the registry"
        stub.generation = replace(generation, base="/elsewhere")
        registry = SchemaRegistry(stub.url.replace("elsewhere", "registry"))
        await registry.ready([1, GUID])
        results = [registry.get(wanted, lambda: None) for wanted in (1, GUID)]
        assert [found.reason for found in results if isinstance(found, UnavailableSchema)] == [
            "no Schema Registry at this path (HTTP 404); check the URL",
            "the registry does not support schema GUIDs, or the path in its URL is wrong (HTTP 404)",
        ]


@pytest.mark.parametrize("is_strict", [False, True])
async def test_schema_id_is_looked_up_under_the_subject_of_the_topic_first(is_strict: bool) -> None:
    with StubRegistry() as stub:
        stub.limits_to_subject = is_strict
        stub.add(5, '"int"')
        stub.responses["/schemas/ids/5?subject=orders-value"] = {"schema": '"string"'}
        decoder = Decoder(SchemaRegistry(stub.url))
        for topic, content, text in (("elsewhere", b"\x04", "2"), ("orders", b"\x04c2", '"c2"')):
            written = record(value=framed(5, content))._replace(topic=topic)
            await decoder.prepare([written])
            assert decoder.read_part(written, RecordPart.VALUE).text == text


async def test_schema_is_looked_up_by_id_alone_if_access_to_the_subject_is_denied() -> None:
    """The records may have been written with a schema of another subject."""
    with StubRegistry() as stub:
        stub.add(5, '"string"')
        stub.responses["/schemas/ids/5?subject=orders-value"] = 403
        assert (await read(stub, framed(5, b"\x04c2"))).text == '"c2"'


async def test_record_stays_undecoded_if_the_schema_lookup_by_subject_returns_503() -> None:
    with StubRegistry() as stub:
        stub.add(5, '"int"')
        stub.responses["/schemas/ids/5?subject=orders-value"] = 503
        reading = await read(stub, framed(5, b"\x04"))
        assert (reading.is_by_schema, reading.note) == (False, "the registry returned HTTP 503")


@pytest.mark.slow
async def test_registry_lookups_for_a_topic_stop_after_twenty_unknown_schema_ids() -> None:
    """Custom formats and numbers can look like schema IDs. Other topics are still looked up."""
    with StubRegistry() as stub:
        stub.add(7, '"string"')
        decoder = Decoder(SchemaRegistry(stub.url))
        numbers = [record(value=framed(number, b"own")) for number in range(1_000, 1_300)]
        for one in numbers:
            decoder.read_part(one, RecordPart.VALUE)
        await decoder.prepare(numbers)
        assert len(set(stub.received)) == 20
        reading = decoder.read_part(numbers[-1], RecordPart.VALUE)
        assert reading.note == "the first 20 schema IDs found in these records are not in the registry"
        written = record(value=framed(7, b"\x04c2"))._replace(topic="elsewhere")
        await decoder.prepare([written])
        assert decoder.read_part(written, RecordPart.VALUE).text == '"c2"'


async def test_schema_lookups_are_paused_after_the_registry_fails_to_respond() -> None:
    now = 0.0
    with StubRegistry() as stub:
        url = stub.url
    registry = SchemaRegistry(url, clock=lambda: now)
    requested: list[object] = []
    client = registry._client
    assert client is not None
    fetch_schema, client.schema = (
        client.schema,
        lambda wanted: requested.append(wanted) or fetch_schema(wanted),
    )  # type: ignore
    await registry.ready([1])
    await registry.ready([2, 3, GUID])
    assert requested == [1]
    found = registry.get(2, lambda: None)
    assert isinstance(found, UnavailableSchema)
    assert found.reason.startswith("no response from the registry")
    now = 16.0
    await registry.ready([2])
    assert requested == [1, 2]


@pytest.mark.parametrize("is_down", [False, True])
async def test_failure_that_expires_before_its_record_is_printed_remains_the_reason(is_down: bool) -> None:
    now = 0.0
    with ExitStack() as running:
        registry = SchemaRegistry(running.enter_context(StubRegistry()).url, clock=lambda: now)
        if is_down:
            running.close()
            await registry.ready([98])  # The outage now answers for other schemas.
        decoder = Decoder(registry)
        made = record(value=framed(99, b"\x04c2"))
        await decoder.prepare([made])
        reason = decoder.read_part(made, RecordPart.VALUE).note
        now = 16.0
        assert decoder.read_part(made, RecordPart.VALUE).note == reason
        assert ("no response" if is_down else "not in the registry") in reason
        await decoder.prepare([made])


async def test_records_are_decoded_after_a_referenced_subject_is_deleted() -> None:
    item = {"type": "record", "name": "Item", "fields": [{"name": "sku", "type": "string"}]}
    outer = {"type": "record", "name": "Cart", "fields": [{"name": "first", "type": "Item"}]}
    with StubRegistry() as stub:
        stub.add(1, outer, references=[{"name": "Item", "subject": "item", "version": 1}])
        stub.responses["/subjects/item/versions/1"] = {"schema": json.dumps(item)}
        stub.deleted = {"/subjects/item/versions/1"}
        assert (await read(stub, framed(1, b"\x02x"))).text == '{"first":{"sku":"x"}}'


async def test_json_schema_record_is_decoded_even_if_a_referenced_schema_is_missing() -> None:
    with StubRegistry() as stub:
        stub.add(1, {"$ref": "gone"}, "JSON", [{"name": "gone", "subject": "gone", "version": 1}])
        assert (await read(stub, framed(1, b'{"a":1}'))).text == '{"a":1}'


async def test_a_missing_schema_type_defaults_to_avro() -> None:
    with StubRegistry() as stub:
        stub.responses["/schemas/ids/1"] = {"schema": '"string"', "schemaType": None}
        assert (await read(stub, framed(1, b"\x02x"))).text == '"x"'


def test_registry_client_uses_the_second_url_if_the_first_is_down() -> None:
    with StubRegistry() as stub:
        with StubRegistry() as gone:
            listed = f"{gone.url.replace('//', '//me:secret@')}, {stub.url}"
        stub.add(1, '"string"')
        client = RegistryClient(listed, 5)
        assert (client.schema(1).text, client.url) == ('"string"', f"{gone.url},{stub.url}")
        assert stub.logins == [None]
        with pytest.raises(RegistryNotFoundError):
            client.schema(2)


def test_schema_registration_is_not_retried_on_another_server_if_the_response_is_lost() -> None:
    """The request may have taken effect. The next request goes to the other server."""
    with StubRegistry() as first, StubRegistry() as second:
        first.unanswered.add("POST /subjects/a/versions")
        second.add(1, '"string"')
        client = RegistryClient(f"{first.url},{second.url}", 5)
        with pytest.raises(RegistryResponseLostError):
            client.request("it", "/subjects/a/versions", sent={})
        assert client.schema(1).text == '"string"'
        assert (first.received, second.received) == (["/subjects/a/versions"], ["/schemas/ids/1"])


async def test_avro_record_is_decoded_if_its_schema_contains_comments() -> None:
    with StubRegistry() as stub:
        stub.add(1, '{ // it\'s a text\n"type": /* plain */ "string", "doc": "http://shop"}')
        assert (await read(stub, framed(1, b"\x02x"))).text == '"x"'


@pytest.mark.parametrize("name", [b"Line", b"Orders"], ids=["nested", "second"])
async def test_apicurio_protobuf_record_keeps_its_message_name_prefix_when_edited_for_resending(
    name: bytes,
) -> None:
    text = 'syntax = "proto3"; message A { message Line { string shop = 1; } } message Orders { string shop = 1; }'
    before = framed(1, bytes([len(name) + 2, 0x0A, len(name)]) + name)
    with StubRegistry() as stub:
        stub.add(1, text, "PROTOBUF")
        written = record(value=before + b"\x0a\x02c2")
        draft = await create_resend_draft(
            written, Decoder(SchemaRegistry(stub.url)), RegistryClient(stub.url, 5)
        )
        assert json.loads(draft.texts["value"]) == {"shop": "c2"}
        assert draft.value.serialize('{"shop": "c3"}') == before + b"\x0a\x02c3"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "payload", "content"),
    [
        ("map", b"\x12\x06\x0a\x01a\x12\x01b", {"tags": {"a": "b"}}),
        ("optional", b"\x10\x00", {"qty": 0}),
        ("proto2", b"\x10\x02\x1a\x02\x01\x02", {"qty": 2, "r": [1, 2]}),
    ],
)
async def test_protobuf_is_read_and_written_by_its_text_although_karapace_has_a_descriptor(
    name: str, payload: bytes, content: dict[str, object]
) -> None:
    text, descriptor = KARAPACE_PROTOBUF[name]
    value = framed(1, b"\x00\x0a\x01x" + payload)
    with StubRegistry(KARAPACE) as stub:
        stub.add(1, text, "PROTOBUF")
        stub.descriptors["/schemas/ids/1"] = descriptor
        assert json.loads((await read(stub, value)).text) == {"id": "x", **content}
        assert stub.received == ["/schemas/ids/1"]
        draft = await create_resend_draft(
            record(value=value), Decoder(SchemaRegistry(stub.url)), RegistryClient(stub.url, 5)
        )
    assert draft.value.serialize(json.dumps({"id": "y", **content})) == value.replace(b"\x01x", b"\x01y")


@pytest.mark.slow
@pytest.mark.parametrize(
    "text", ["message M {", 'edition = "2023"; option features.field_presence = FUTURE; message M {}']
)
def test_descriptor_is_used_only_if_the_text_does_not_compile(text: str) -> None:
    with StubRegistry() as stub:
        stub.add(1, text, "PROTOBUF")
        client = RegistryClient(stub.url, 5)
        with pytest.raises(InvalidSchemaError, match=r"not a valid \.proto file"):
            client.schema(1)
        stub.descriptors["/schemas/ids/1"] = "IgMKAU0="
        assert client.schema(1).text == "IgMKAU0="
