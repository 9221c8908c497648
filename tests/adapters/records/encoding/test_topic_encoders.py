"""Encoding of input lines with the latest schemas of a registry."""

import json
from collections.abc import Iterator

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.decoding.registry_client import RegistryClient, RegistryNotFoundError
from ktui.adapters.records.encoding.topic_encoders import TopicEncoders, fetch_latest_encoders
from ktui.adapters.records.writing.lines import JsonLineParser, TextLineParser
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.records.writing.singly import parse_line

ORDER = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "int"}]}
SEVEN = b"\0\0\0\0\x65\x0e"
KEY = b"\0\0\0\0\x66\x06c42"


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as registry:
        registry.add_subject("orders-value", ORDER)
        registry.add(101, ORDER)
        yield registry


def with_keys(stub: StubRegistry) -> None:
    stub.add_subject("orders-key", '"bytes"', '"string"')
    stub.add(102, '"string"')


def encoders(stub: StubRegistry) -> TopicEncoders:
    return fetch_latest_encoders(RegistryClient(stub.url, 5), "orders")


def test_text_input_line_is_encoded_with_the_latest_schemas(stub: StubRegistry) -> None:
    lines = TextLineParser(separator=b":", encoders=encoders(stub))
    assert parse_line(lines, b'c42:{"id": 7}\r', 1) == NewRecord(SEVEN, b"c42")
    assert parse_line(lines, b" ", 2) is None
    with_keys(stub)
    lines = TextLineParser(separator=b":", encoders=encoders(stub))
    for key in (b"c42", b'"c42"'):
        assert parse_line(lines, key + b':{"id": 7}', 1) == NewRecord(SEVEN, KEY)


def test_key_and_value_of_a_json_input_line_are_each_encoded_with_their_schema(stub: StubRegistry) -> None:
    with_keys(stub)
    lines = JsonLineParser(encoders=encoders(stub))
    for value in ({"id": 7}, '{"id": 7}'):
        assert parse_line(lines, json.dumps({"key": "c42", "value": value}).encode(), 1) == NewRecord(
            SEVEN, KEY
        )
    assert parse_line(lines, b'{"key": "c42", "value": null}', 1) == NewRecord(None, KEY)


def test_exported_record_is_reencoded_with_the_schema_of_the_target_topic(stub: StubRegistry) -> None:
    lines = JsonLineParser(encoders=encoders(stub))
    given = {
        "key": "k", "value": {"base64": "AAAAAAkO"}, "decoded": {"value": {"id": 7}},
        "headers": [["__value_schema_id", "x"], ["a", "1"], ["__key_schema_id", "y"]],
    }  # fmt: skip
    assert parse_line(lines, json.dumps(given).encode(), 1) == NewRecord(
        SEVEN, b"k", (("a", b"1"), ("__key_schema_id", b"y"))
    )
    given["decoded"] = {"value_not_decoded": "schema 9 is not in the registry"}
    with pytest.raises(
        ConfigError, match="line 1: the value was not decoded when it was exported: schema 9 is not"
    ):
        parse_line(lines, json.dumps(given).encode(), 1)


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        (b'{"id": "x"}', 'line 3: id: expected int, got "x"'),
        (b"{id}", "line 3: invalid JSON: Expecting property name"),
        (b'{"id": 1, "id": 2}', 'line 3: invalid JSON: the field "id" appears twice'),
        (b'{"id": "\\ud800"}', "line 3: id: expected int"),
        (
            b'{"key": "a", "value": {"id": 1}}',
            "line 3: key: Order has no such field. If each line is a whole record",
        ),
    ],
)
def test_encoding_error_gives_the_line_number_of_the_invalid_input(
    stub: StubRegistry, line: bytes, complaint: str
) -> None:
    with pytest.raises(ConfigError) as raised:
        parse_line(TextLineParser(encoders=encoders(stub)), line, 3)
    assert str(raised.value).startswith(complaint)


def test_record_encoder_rejects_missing_or_unusable_schemas(stub: StubRegistry) -> None:
    with pytest.raises(RegistryNotFoundError, match="subject payments-value is not in the registry"):
        fetch_latest_encoders(RegistryClient(stub.url, 5), "payments")
    with pytest.raises(
        ConfigError, match="message Order: the latest schema of orders-value is not a Protobuf schema"
    ):
        fetch_latest_encoders(RegistryClient(stub.url, 5), "orders", "Order")
    stub.add(101, '{"type": "record"}')
    with pytest.raises(ConfigError, match="the latest schema of orders-value cannot be used: "):
        encoders(stub)


def test_encoding_is_refused_if_the_schema_has_data_contract_rules_for_producers(stub: StubRegistry) -> None:
    """The registry does not encrypt or validate records: the producer has to."""
    newest = stub.responses["/subjects/orders-value/versions/latest"]
    encrypt = {"name": "pii", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT", "tags": ["PII"]}
    newest["ruleSet"] = {"domainRules": [encrypt, {**encrypt, "name": "off", "disabled": True}]}
    with pytest.raises(
        ConfigError, match=r"orders-value has data contract rules for producers .*: pii \(ENCRYPT\)\. Records"
    ):
        encoders(stub)
    newest["ruleSet"] = {
        "encodingRules": [{**encrypt, "name": "whole", "mode": "WRITE"}],
        "domainRules": None,
    }
    with pytest.raises(ConfigError, match=r"whole \(ENCRYPT\)"):
        encoders(stub)
    newest["ruleSet"] = {
        "domainRules": [{**encrypt, "mode": "READ"}],
        "migrationRules": [{**encrypt, "mode": "UPGRADE"}],
    }
    assert encoders(stub).encode_value(b'{"id": 7}') == SEVEN


def test_explicit_subjects_override_the_topic_name_strategy(stub: StubRegistry) -> None:
    with_keys(stub)
    client = RegistryClient(stub.url, 5)
    others = fetch_latest_encoders(client, "copy", key_subject="orders-key", value_subject="orders-value")
    lines = TextLineParser(separator=b":", encoders=others, null=b"null")
    assert parse_line(lines, b'c42:{"id": 7}', 1) == NewRecord(SEVEN, KEY)
    assert parse_line(lines, b"c42:null", 1) == NewRecord(None, KEY)
    with pytest.raises(RegistryNotFoundError, match=r"subject shop\.Id is not in the registry"):
        fetch_latest_encoders(client, "orders", key_subject="shop.Id")
