"""Each schema type, and the schema commands, with a real registry."""

import json
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.integration.apicurio import Apicurio, apicurio
from tests.integration.ktui_process import run
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui
from tests.support.tails import TrackingProducer

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]

ITEM = {"type": "record", "name": "shop.Item", "fields": [{"name": "sku", "type": "string"}]}
UNTIL = {"name": "until", "type": {"type": "int", "logicalType": "date"}}
ORDER = {"type": "record", "name": "shop.Order", "fields": [{"name": "first", "type": "shop.Item"}, UNTIL]}
WHOLE = {**ORDER, "fields": [{"name": "first", "type": ITEM}, UNTIL]}
ORDER_JSON = {"$schema": "http://json-schema.org/draft-07/schema#", "type": "object", "title": "Geschäft"}
ITEM_PROTO = 'syntax = "proto3";\npackage shared;\nmessage Item {\n  string sku = 1;\n}\n'
ORDER_PROTO = """syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "shared/item.proto";

// Bestellung im Geschäft
message Order {
  shared.Item first = 1;
  google.protobuf.Timestamp until = 2;
}
"""


@pytest.fixture
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Apicurio]:
    with apicurio(tmp_path_factory.mktemp("registry")) as running:
        yield running


def test_tail_decodes_records_of_every_schema_type_using_a_real_registry(
    cluster: Sandbox, new_topic: Callable[..., str], registry: Apicurio
) -> None:
    registry.register("item", ITEM)
    registry.register("item-proto", ITEM_PROTO, "PROTOBUF")
    by_avro = registry.register(
        "order", ORDER, references=[{"name": "shop.Item", "subject": "item", "version": 1}]
    )
    reference = {"name": "shared/item.proto", "subject": "item-proto", "version": 1}
    by_protobuf = registry.register("order-proto", ORDER_PROTO, "PROTOBUF", [reference])
    by_json = registry.register("order-json", ORDER_JSON, "JSON")
    key = registry.register("key", '"string"')
    name = new_topic(1)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    far = 2_932_897
    pen.write(framed(key, b"\x06c42"), framed(by_avro, avro(WHOLE, {"first": {"sku": "a"}, "until": far})))
    pen.write(None, framed(by_protobuf, b"\0\x0a\x03\x0a\x01p\x12\x06\x08\x80\xdc\xf5\xb6\x01"))
    pen.write(None, framed(by_json, '{"first":{"sku":"ü"}}'.encode()))
    pen.flush()
    done = run(cluster, name, "--schema-registry", registry.url, "--json")
    assert done.returncode == 0, done.stderr
    decoded = [json.loads(line)["decoded"] for line in done.stdout.splitlines()]
    assert [(one.get("key"), one["value"], one.get("value_type")) for one in decoded] == [
        ("c42", {"first": {"sku": "a"}, "until": far}, "shop.Order"),
        (None, {"first": {"sku": "p"}, "until": "1982-02-26T22:26:08Z"}, "shop.Order"),
        (None, {"first": {"sku": "ü"}}, None),
    ]
    found = run(cluster, name, "--schema-registry", registry.url, "--where", '.first.sku == "p"', "--json")
    assert json.loads(found.stderr)["matched"] == 1
    lost = run(cluster, name, "--schema-registry", registry.root, "--json", "--max", "1")
    assert json.loads(lost.stdout)["decoded"]["value_not_decoded"].startswith(
        "no Schema Registry at this path"
    )


def schema(registry: Apicurio, *words: str) -> subprocess.CompletedProcess[str]:
    command = ktui("schema", *words, "--schema-registry", registry.url)
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=SERVER_PATIENCE_S)


def set_compatibility(registry: Apicurio, rule: str) -> None:
    """Set the global compatibility level."""
    sent = json.dumps({"compatibility": rule}).encode()
    json_type = {"Content-Type": "application/json"}
    request = urllib.request.Request(f"{registry.url}/config", sent, json_type, method="PUT")
    with urllib.request.urlopen(request, timeout=10):
        pass


def test_schemas_in_a_real_registry_can_be_compared_and_checked_for_compatibility(
    registry: Apicurio, tmp_path: Path
) -> None:
    item = {"name": "shop.Item", "subject": "item", "version": 1}
    currency = {"name": "currency", "type": "string", "default": "EUR"}
    more = {**ORDER, "fields": [*ORDER["fields"], currency]}  # type: ignore[misc]
    registry.register("item", ITEM)
    registry.register("order-value", ORDER, references=[item])
    registry.register("order-value", more, references=[item])
    registry.register("item-proto", ITEM_PROTO, "PROTOBUF")
    registry.register("item-proto", ITEM_PROTO.replace("}", "  int64 size = 2;\n}"), "PROTOBUF")
    registry.register("order-json", ORDER_JSON, "JSON")
    registry.register("order-json", {**ORDER_JSON, "properties": {"id": {"type": "integer"}}}, "JSON")
    listed = json.loads(schema(registry, "list", "--json").stdout)["subjects"]
    assert [(each["subject"], each["type"], each["versions"], each["topic"]) for each in listed] == [
        ("item", "AVRO", [1], None),
        ("item-proto", "PROTOBUF", [1, 2], None),
        ("order-json", "JSON", [1, 2], None),
        ("order-value", "AVRO", [1, 2], "order"),
    ]
    for subject, line in (
        ("order-value", "+ currency: string, default EUR"),
        ("item-proto", "+ Item.size: int64 = 2"),
        ("order-json", "+ id: integer"),
    ):
        assert schema(registry, "diff", subject).stdout == f"{line}\n"
    set_compatibility(registry, "BACKWARD")
    file = tmp_path / "item.avsc"
    file.write_text(json.dumps({**ITEM, "fields": [*ITEM["fields"], currency]}))  # type: ignore[misc]
    assert schema(registry, "check", "item", str(file)).returncode == 0
    file.write_text(file.read_text().replace("default", "doc"))
    done = schema(registry, "check", "item", str(file))
    assert (done.returncode, done.stdout) == (
        1,
        f"{file} is not BACKWARD compatible with version 1 of item: currency is new and has no default.\n",
    )


def test_registering_a_schema_twice_creates_one_version(
    cluster: Sandbox, registry: Apicurio, tmp_path: Path
) -> None:
    file = tmp_path / "item.proto"
    file.write_text(ITEM_PROTO)
    words = ("register", "item-value", str(file), "-b", cluster.bootstrap_servers)
    done = schema(registry, *words)
    assert (done.returncode, done.stdout) == (0, f"Registered {file} as version 1 of item-value.\n"), (
        done.stderr
    )
    again = schema(registry, *words)
    assert (again.returncode, again.stderr) == (
        0,
        f"ktui: {file} was not registered: it is already version 1 of item-value.\n",
    )
    assert schema(registry, "show", "item-value").stdout == ITEM_PROTO


ORDER_BY_REF = {"type": "object", "properties": {"first": {"$ref": "item.json"}}}
ITEM_JSON = {"type": "object", "properties": {"sku": {"type": "string"}}}


@pytest.mark.parametrize(
    ("kind", "name", "item", "order"),
    [
        ("avsc", "shop.Item", ITEM, ORDER),
        ("proto", "shared/item.proto", ITEM_PROTO, ORDER_PROTO),
        ("json", "item.json", ITEM_JSON, ORDER_BY_REF),
    ],
)
def test_schema_delete_is_refused_if_another_subject_references_the_schema(
    cluster: Sandbox, registry: Apicurio, tmp_path: Path, kind: str, name: str, item: object, order: object
) -> None:
    files = {"item": item, "order": order}
    for subject, content in files.items():
        text = content if isinstance(content, str) else json.dumps(content)
        (tmp_path / f"{subject}.{kind}").write_text(text)
    address = ("-b", cluster.bootstrap_servers)
    assert schema(registry, "register", "item", str(tmp_path / f"item.{kind}"), *address).returncode == 0
    file = str(tmp_path / f"order.{kind}")
    reference = ("--reference", f"{name}=item")
    assert schema(registry, "check", "order", file, *reference).returncode == 0
    done = schema(registry, "register", "order", file, *reference, *address)
    assert (done.returncode, done.stdout) == (0, f"Registered {file} as version 1 of order.\n"), done.stderr
    assert f"references {name}: version 1 of item" in schema(registry, "show", "order").stderr
    assert schema(registry, "show", "item").stderr == "ktui: note: referenced by version 1 of order\n"
    assert schema(registry, "check", "order", file).returncode == 0
    refused = schema(registry, "delete", "item", "--confirm", "item", *address)
    assert (refused.returncode, refused.stderr) == (
        1,
        "ktui: item was not deleted: it is referenced by version 1 of order.\n",
    )


def test_schema_commands_can_set_compatibility_levels_and_permanently_delete_subjects(
    cluster: Sandbox, registry: Apicurio
) -> None:
    address = ("-b", cluster.bootstrap_servers)
    for text in ('"int"', '"long"', '"double"'):
        registry.register("orders-value", text)
    set_compatibility(registry, "BACKWARD")
    for rule, expected in (("FULL", "FULL"), ("default", "BACKWARD")):
        done = schema(registry, "compatibility", "orders-value", "--set", rule, *address)
        assert done.returncode == 0, done.stderr
        assert schema(registry, "compatibility", "orders-value").stdout == f"{expected}\n"
    done = schema(registry, "compatibility", "--set", "FORWARD", "--confirm", "all subjects", *address)
    assert done.stdout == "Set the compatibility level of all subjects to FORWARD.\n", done.stderr
    done = schema(registry, "delete", "orders-value", "--confirm", "orders-value", *address)
    assert (done.returncode, "only supports permanent deletion" in done.stderr) == (1, True)
    version = ("orders-value", "2", "--permanent", "--confirm", "orders-value")
    done = schema(registry, "delete", *version, *address)
    assert done.stdout == "Deleted version 2 of orders-value permanently.\n", done.stderr
    assert json.loads(schema(registry, "list", "--json").stdout)["subjects"][0]["versions"] == [1, 3]
    done = schema(registry, "delete", "orders-value", "--permanent", "--confirm", "orders-value", *address)
    assert done.stdout == "Deleted orders-value permanently.\n", done.stderr
    assert schema(registry, "list", "--names").stdout == ""
