"""Which part of a schema is incompatible, for each generation of registry."""

import json
from typing import Any

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.registry_client import RegistryRejectedError
from ktui.adapters.schemas.avro_resolution import find_incompatibilities
from ktui.adapters.schemas.check import CandidateSchema, SchemaCheck, check_compatibility
from ktui.adapters.schemas.references import parse_references
from ktui.adapters.schemas.subjects import SchemaReference, SubjectRegistry
from tests.adapters.records.decoding.stub_registry import (
    APICURIO,
    CONFLUENT_5_4,
    CONFLUENT_7_3,
    CONFLUENT_7_5,
    KARAPACE,
    Generation,
    StubRegistry,
)
from tests.adapters.schemas.stateful_registry import APICURIO as LIVING_APICURIO
from tests.adapters.schemas.stateful_registry import StatefulRegistry

ID = {"name": "id", "type": "int"}
BARE = {"is_compatible": False}
OLDER = (
    "Incompatibility{type:READER_FIELD_MISSING_DEFAULT_VALUE, location:/fields/1, message:shop, reader:{}}"
)
NEWER = (
    "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'shop' at path '/fields/1' in the new "
    "schema has no default value and is missing in the old schema', additionalInfo:'shop'}"
)


def record(*fields: object) -> dict[str, Any]:
    return {"type": "record", "name": "Order", "fields": [ID, *fields]}


def check_schema(stub: StubRegistry, schema: object) -> SchemaCheck:
    text = schema if isinstance(schema, str) else json.dumps(schema)
    return check_compatibility(SubjectRegistry(stub.url, 5), "orders-value", CandidateSchema(text, "AVRO"))


@pytest.mark.parametrize(
    ("generation", "response"),
    [
        (CONFLUENT_5_4, BARE),
        (CONFLUENT_7_3, {**BARE, "messages": [OLDER]}),
        (CONFLUENT_7_5, {**BARE, "messages": [NEWER]}),
        (APICURIO, BARE),
    ],
    ids=lambda value: value.name if isinstance(value, Generation) else "",
)
def test_compatibility_check_names_the_new_field_that_lacks_a_default(
    generation: Generation, response: object
) -> None:
    with StubRegistry(generation) as stub:
        stub.add_subject("orders-value", record())
        stub.responses["/compatibility/subjects/orders-value/versions/1"] = response
        found = check_schema(stub, record({"name": "shop", "type": "string"}))
        assert found == SchemaCheck("BACKWARD", (1,), 1, "shop is new and has no default")
        assert [sent.keys() for sent in stub.sent] == [{"schema"}]


def test_compatibility_check_sends_the_metadata_and_rule_set_of_the_latest_version() -> None:
    """Registries compare only versions of one compatibility group, and a text without one with nothing."""
    beside = {"metadata": {"properties": {"major": "1"}}, "ruleSet": {"domainRules": []}}
    with StubRegistry() as stub:
        stub.add_subject("orders-value", record())
        stub.responses["/subjects/orders-value/versions/latest"] |= beside
        stub.responses["/compatibility/subjects/orders-value/versions/1"] = {"is_compatible": True}
        check_schema(stub, record())
        assert stub.sent == [{"schema": json.dumps(record()), **beside}]


def test_compatibility_check_covers_all_versions_if_the_level_is_transitive() -> None:
    with StubRegistry() as stub:
        stub.add_subject("orders-value", record(), record(), record(), rule="FULL_TRANSITIVE")
        path = "/compatibility/subjects/orders-value/versions"
        stub.responses |= {f"{path}/{number}": {"is_compatible": number != 1} for number in (1, 2, 3)}
        found = check_schema(stub, {**record(), "fields": []})
        assert found == SchemaCheck("FULL_TRANSITIVE", (3, 2, 1), 1, "id was removed and had no default")


def test_incompatible_schema_version_is_identified_even_if_karapace_does_not_report_it() -> None:
    shop = {"name": "shop", "type": "string"}
    with StubRegistry(KARAPACE) as stub:
        stub.add_subject(
            "orders-value", record(), record({**shop, "default": ""}), rule="BACKWARD_TRANSITIVE"
        )
        stub.responses["/compatibility/subjects/orders-value/versions/2"] = BARE
        found = check_schema(stub, f"// with a comment\n{json.dumps(record(shop))}")
        assert (found.broken_with, found.reason) == (1, "shop is new and has no default")


def test_global_compatibility_level_is_used_if_apicurio_reports_level_none_for_the_subject() -> None:
    with StubRegistry(APICURIO) as stub:
        stub.add_subject("orders-value", record(), rule="NONE")
        stub.responses["/config"] = {"compatibilityLevel": "FORWARD"}
        stub.responses["/compatibility/subjects/orders-value/versions/1"] = BARE
        found = check_schema(stub, {**record(), "fields": [{"name": "id", "type": "long"}]})
        assert (found.rule, found.reason) == ("FORWARD", "id changed from int to long")


def test_compatibility_check_for_a_new_subject_only_requires_a_valid_schema() -> None:
    with StubRegistry() as stub:
        assert check_schema(stub, record()) == SchemaCheck(None)
        with pytest.raises(ConfigError, match=r"(?i)is not valid Avro"):
            check_schema(stub, "{")
        stub.responses["/compatibility/subjects/orders-value/versions/latest"] = 422
        with pytest.raises(RegistryRejectedError, match="HTTP 422"):
            check_schema(stub, record())


@pytest.mark.slow
def test_invalid_avro_is_rejected_even_if_the_registry_accepts_it() -> None:
    with StatefulRegistry(LIVING_APICURIO) as server:
        server.add("orders-value", record())
        registry = SubjectRegistry(server.url, 5)
        for subject in ("orders-value", "new-value"):
            assert (
                check_compatibility(registry, subject, CandidateSchema(json.dumps(record()), "AVRO")).reason
                is None
            )
            with pytest.raises(ConfigError, match=r"(?i)is not valid Avro"):
                check_compatibility(
                    registry, subject, CandidateSchema('{"type": "recrod", "name": "Order"}', "AVRO")
                )


def test_incompatibility_in_a_referenced_schema_is_reported() -> None:
    item = {"type": "record", "name": "shop.Item", "fields": [{"name": "sku", "type": "string"}]}
    sized = {**item, "fields": [*item["fields"], {"name": "size", "type": "long"}]}
    order = record({"name": "first", "type": "shop.Item"})
    with StatefulRegistry() as server:
        server.add("item", item)
        server.add("item", sized)
        server.add("orders-value", order, "AVRO", ("shop.Item", "item", 1))
        server.incompatible.add(json.dumps(order))
        registry = SubjectRegistry(server.url, 5)
        uses = parse_references(registry, ["shop.Item=item"])
        found = check_compatibility(registry, "orders-value", CandidateSchema(json.dumps(order), uses=uses))
        assert found == SchemaCheck("BACKWARD", (1,), 1, "first.size is new and has no default")


def test_schema_reference_is_parsed_with_or_without_a_version() -> None:
    with StatefulRegistry() as server:
        server.add("item", '"int"')
        server.add("item", '"long"')
        registry = SubjectRegistry(server.url, 5)
        typed = ["shop.Item=item", "shared/item.proto=item:1", "http://shop/item?v=1=:.eu:item:3"]
        assert parse_references(registry, typed) == (
            SchemaReference("shop.Item", "item", 2),
            SchemaReference("shared/item.proto", "item", 1),
            SchemaReference("http://shop/item?v=1", ":.eu:item", 3),
        )
        assert parse_references(registry, []) is None
        for invalid in ("item", "=item", "shop.Item="):
            with pytest.raises(ConfigError, match="is not a valid reference; expected NAME=SUBJECT"):
                parse_references(registry, [invalid])


@pytest.mark.slow
def test_protobuf_incompatibility_is_explained_by_a_field_diff_if_the_registry_gives_no_reason() -> None:
    old, new = (f'syntax = "proto3"; message Order {{ {kind} id = 1; }}' for kind in ("string", "int64"))
    uses = [{"name": "item.proto", "subject": "item", "version": 3}]
    with StubRegistry() as stub:
        stub.add_subject("orders-value", old, kind="PROTOBUF", references=uses)
        path = "/compatibility/subjects/orders-value/versions/1"
        stub.responses[path] = BARE
        assert check_schema(stub, new).reason == "Order.id changed from string = 1 to int64 = 1"
        assert stub.sent[:1] == [{"schema": new, "schemaType": "PROTOBUF", "references": uses}]
        message = (
            """{errorType:"FIELD_SCALAR_KIND_CHANGED", description:"The kind of a field at '#/1' differs."}"""
        )
        stub.responses[path] = {**BARE, "messages": [message]}
        assert check_schema(stub, new).reason == "The kind of a field at '#/1' differs"
        stub.responses[path] = BARE
        assert check_schema(stub, old).reason == "the registry gave no reason, and no field has changed"


def test_local_compatibility_check_follows_the_avro_schema_resolution_rules() -> None:
    node = {"type": "record", "name": "Node", "fields": [{"name": "next", "type": ["null", "Node"]}]}
    wide = {"type": "enum", "name": "E", "symbols": ["A", "B"]}
    narrow = {**wide, "symbols": ["A"]}
    renamed = {**record({"name": "number", "type": "long", "aliases": ["id"]})}
    number, text = ({**record({"name": "sum", "type": kind})} for kind in ("long", "string"))
    pairs: list[tuple[Any, Any, list[tuple[str, str]]]] = [
        ("long", "int", []),
        ("int", "long", [("", "type")]),
        (["null", "string"], "string", []),
        ("string", ["null", "string"], [("", "type")]),
        (narrow, wide, [("", "symbol B")]),
        ({**narrow, "default": "A"}, wide, []),
        (node, node, []),
        ({"type": "map", "values": "int"}, {"type": "map", "values": "string"}, [("{}", "type")]),
        ({**renamed, "fields": renamed["fields"][1:]}, record(), []),
        ("other.Item", "other.Item", []),
        ({**narrow, "name": "F", "aliases": ["shop.E"]}, narrow, []),
        ({**narrow, "name": "F"}, narrow, [("", "type")]),
        ([node, {**number, "name": "B"}], [node, {**text, "name": "B"}], [("(B).sum", "type")]),
    ]
    assert [list(find_incompatibilities(reader, writer)) for reader, writer, _ in pairs] == [
        found for *_, found in pairs
    ]
