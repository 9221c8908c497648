import json

import pytest

from ktui.adapters.common.exact_json import parse_json
from ktui.adapters.records.decoding.registry_client import ReferencedSchema, Schema
from ktui.adapters.records.encoding.errors import SchemaMismatchError
from ktui.adapters.records.encoding.json_schema import create_encoder
from tests.adapters.records.decoding.stub_registry import StubRegistry

ITEM = Schema(
    "JSON", json.dumps({"type": "object", "properties": {"price": {"type": "number", "minimum": 0}}})
)
ORDER = {
    "$id": "urn:shop:order", "type": "object", "required": ["id"], "additionalProperties": False,
    "properties": {"id": {"type": "integer"}, "items": {"type": "array", "items": {"$ref": "item.json"}}},
}  # fmt: skip


def schema(content: object = ORDER) -> Schema:
    return Schema("JSON", json.dumps(content), (ReferencedSchema("item.json", ITEM),))


def test_json_schema_encoder_writes_valid_content_as_compact_json() -> None:
    assert (
        create_encoder(schema()).encode({"id": 7, "items": [{"price": 0.5}]})
        == b'{"id":7,"items":[{"price":0.5}]}'
    )
    assert create_encoder(schema(True)).encode("ü") == '"ü"'.encode()
    text = '{"sum":12345678901234567.89,"all":[3.10,1e400,true,null,{}]}'
    assert create_encoder(schema(True)).encode(parse_json(text)) == text.encode()


@pytest.mark.parametrize(
    ("content", "complaint"),
    [
        ({"id": "x"}, 'id: expected integer, got "x"'),
        ({}, "'id' is a required property"),
        ({"id": 1, "no": 2}, "Additional properties are not allowed ('no' was unexpected)"),
        ({"id": 1, "items": [{}, {"price": -1}]}, "items[1].price: -1 is less than the minimum of 0"),
    ],
)
def test_json_schema_validation_error_names_the_invalid_field(content: object, complaint: str) -> None:
    with pytest.raises(SchemaMismatchError) as raised:
        create_encoder(schema()).encode(content)
    assert str(raised.value) == complaint


def test_json_schema_validation_never_fetches_the_url_in_a_ref() -> None:
    with StubRegistry() as stub:
        address = f"{stub.url}/item.json"
        fits = create_encoder(
            schema({"$id": f"{stub.url}/order.json", "allOf": [{"$ref": "item.json"}]})
        ).encode
        assert fits({"price": 1}) == b'{"price":1}'
        lost = create_encoder(Schema("JSON", json.dumps({"$ref": address}))).encode
        with pytest.raises(SchemaMismatchError) as raised:
            lost({})
        assert str(raised.value) == f"cannot resolve the schema reference {address}"
        assert stub.received == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "draft", ["http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2020-12/schema"]
)
def test_json_schema_patterns_support_unicode_classes_and_java_style_named_groups(draft: str) -> None:
    content = {
        "$schema": draft, "additionalProperties": False, "patternProperties": {r"^\p{Lu}": {"type": "integer"}},
        "properties": {"name": {"pattern": r"^(?<word>\p{L}+)$"}, "next": {"$ref": "#"}, "odd": {"pattern": "("}},
    }  # fmt: skip
    encode = create_encoder(schema(content)).encode
    assert encode({"Ä": 1, "next": {"name": "Zoë"}}) == '{"Ä":1,"next":{"name":"Zoë"}}'.encode()
    for invalid, complaint in (
        ({"next": {"name": "R2"}}, "next.name: 'R2' does not match"),
        ({"Ä": "x"}, "expected integer"),
        ({"ä": 1}, "Additional properties are not allowed"),
        ({"odd": "x"}, r"the schema's pattern '\(' cannot be used"),
    ):
        with pytest.raises(SchemaMismatchError, match=complaint):
            encode(invalid)
