"""`ktui schema` against a stub that responds like Confluent's Schema Registry."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from ktui.adapters.schemas.subjects import SchemaVersion
from ktui.tui.cli.schemas.checking import intended_subjects
from ktui.tui.cli.schemas.reading import schema_lines
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.support.network.non_kafka_servers import closed_port
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import ktui

ID = {"name": "id", "type": "int"}
CURRENCY = {"name": "currency", "type": "string", "default": "EUR"}


def order(*fields: object) -> dict[str, object]:
    return {"type": "record", "name": "Order", "fields": [ID, *fields]}


@pytest.fixture
def stub() -> Iterator[StubRegistry]:
    with StubRegistry() as running:
        running.add_subject("orders-value", order(), order(CURRENCY), rule="FULL")
        item = 'syntax = "proto3";\nmessage Item {\n\tstring sku = 1;\n}'
        running.add_subject("shop.Item", item, kind="PROTOBUF")
        yield running


def run(stub: StubRegistry | StatefulRegistry, *words: str) -> subprocess.CompletedProcess[str]:
    return run_command(ktui("schema", *words, "--schema-registry", stub.url))


def document(stub: StubRegistry | StatefulRegistry, *words: str) -> object:
    done = run(stub, *words, "--json")
    return json.loads(done.stdout)


@pytest.mark.slow
def test_schema_list_prints_text_json_and_csv(stub: StubRegistry) -> None:
    stub.responses["/subjects"].append("gone-meanwhile")
    assert run(stub, "list").stdout.splitlines() == [
        "SUBJECT         TYPE      VERSIONS  COMPATIBILITY        TOPIC",
        "orders-value    AVRO      1-2       FULL                 orders",
        "shop.Item       PROTOBUF  1         BACKWARD",
    ]
    item = {"type": "PROTOBUF", "versions": [1], "compatibility": "BACKWARD", "topic": None}
    orders = {"type": "AVRO", "versions": [1, 2], "compatibility": "FULL", "topic": "orders"}
    assert document(stub, "list") == {
        "subjects": [{"subject": "orders-value", **orders}, {"subject": "shop.Item", **item}]
    }
    assert run(stub, "list", "--csv").stdout.splitlines() == [
        "subject,type,versions,compatibility,topic",
        "orders-value,AVRO,1 2,FULL,orders",
        "shop.Item,PROTOBUF,1,BACKWARD,",
    ]


@pytest.mark.slow
def test_schema_list_with_the_names_option_sends_a_single_registry_request(stub: StubRegistry) -> None:
    assert run(stub, "list", "--names").stdout.splitlines() == ["orders-value", "shop.Item"]
    unknown = {"type": None, "versions": None, "compatibility": None}
    assert document(stub, "list", "--names") == {
        "subjects": [
            {"subject": "orders-value", "topic": "orders", **unknown},
            {"subject": "shop.Item", "topic": None, **unknown},
        ]
    }
    assert stub.received == ["/subjects"] * 2


def test_schema_show_prints_numbers_exactly_as_registered() -> None:
    """Reformatted numbers would make a different schema when the output is registered again."""
    version = SchemaVersion("s", 1, 1, "JSON", '{"maximum":12345678901234567.89,"default":1.10}')
    assert list(schema_lines(version, is_coloured=False)) == [
        "{",
        '  "maximum": 12345678901234567.89,',
        '  "default": 1.10',
        "}",
    ]


@pytest.mark.slow
def test_schema_show_prints_only_the_schema_text_of_the_latest_or_requested_version(
    stub: StubRegistry,
) -> None:
    assert json.loads(run(stub, "show", "orders-value").stdout) == order(CURRENCY)
    assert json.loads(run(stub, "show", "orders-value", "1").stdout) == order()
    assert run(stub, "show", "shop.Item").stdout.splitlines()[2] == "    string sku = 1;"
    assert document(stub, "show", "orders-value", "1") == {
        "subject": "orders-value", "version": 1, "id": 101, "type": "AVRO", "schema": json.dumps(order()),
        "references": [], "referenced_by": None,
    }  # fmt: skip
    missing = run(stub, "show", "orders-value", "3")
    assert (missing.returncode, missing.stderr) == (
        1,
        "ktui: version 3 of orders-value is not in the registry\n",
    )


def test_schema_show_uses_colours_on_a_terminal() -> None:
    text = '{"name": "Ord\\u001b[2Jer", "size": 5}'
    plain, coloured = (
        list(schema_lines(SchemaVersion("order", 1, 1, "AVRO", text), is_coloured=is_coloured))
        for is_coloured in (False, True)
    )
    assert [click.unstyle(line) for line in coloured] == plain
    assert coloured[1].startswith('  \x1b[36m"name"\x1b[0m: \x1b[32m"Ord')
    assert "\x1b[2J" not in "".join(coloured)


@pytest.mark.extended
def test_schema_show_prints_references_on_standard_error() -> None:
    with StatefulRegistry() as server:
        server.add("item", order())
        server.add("cart", '"Order"', "AVRO", ("Order", "item", 1))
        item = run(server, "show", "item")
        assert (json.loads(item.stdout), item.stderr) == (
            order(),
            "ktui: note: referenced by version 1 of cart\n",
        )
        cart = run(server, "show", "cart")
        assert (cart.stdout, cart.stderr) == (
            '"Order"\n',
            "ktui: note: references Order: version 1 of item\n",
        )
        report = document(server, "show", "item")
        assert isinstance(report, dict)
        assert report["referenced_by"] == [{"subject": "cart", "version": 1}]


@pytest.mark.extended
def test_schema_compatibility_prints_the_effective_level(stub: StubRegistry) -> None:
    assert run(stub, "compatibility").stdout == "BACKWARD\n"
    assert run(stub, "compatibility", "orders-value").stdout == "FULL\n"
    assert run(stub, "compatibility", "shop.Item").stdout == "BACKWARD\n"
    invalid = run(stub, "compatibility", "shop.Item", "--set", "STRICT", "-b", closed_port())
    assert (invalid.returncode, "STRICT" in invalid.stderr) == (2, True)


@pytest.mark.slow
def test_schema_list_shows_all_subjects_even_if_reading_one_returns_http_403(stub: StubRegistry) -> None:
    stub.responses["/subjects/shop.Item/versions/latest"] = 403
    done = run(stub, "list")
    assert [line.split()[1:] for line in done.stdout.splitlines()[1:]] == [
        ["AVRO", "1-2", "FULL", "orders"],
        ["?", "?", "?"],
    ]
    assert done.returncode == 2
    assert done.stderr.startswith("ktui: could not read shop.Item: the registry returned HTTP 403\n")


@pytest.mark.slow
def test_schema_list_shows_all_subjects_even_if_a_name_with_a_slash_returns_http_404(
    stub: StubRegistry,
) -> None:
    """Protobuf clients name subjects after the imported files."""
    stub.add_subject("shop/item.proto", "", kind="PROTOBUF")
    stub.responses["/subjects/shop/item.proto/versions/latest"] = 404
    done = run(stub, "list")
    assert [line.split()[0] for line in done.stdout.splitlines()[1:]] == [
        "orders-value",
        "shop.Item",
        "shop/item.proto",
    ]
    assert (
        "could not read shop/item.proto: the registry returned HTTP 404 for a name that contains a slash"
        in done.stderr
    )


@pytest.mark.slow
def test_schema_list_prints_the_first_rows_before_all_subjects_load() -> None:
    with StatefulRegistry() as server:
        names = [f"topic-{number:02}-value" for number in range(50)]
        for name in names:
            server.add(name, order())
        server.hanging = names[-1]
        command = ktui("schema", "list", "--timeout", "60", "--schema-registry", server.url)
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout is not None
            assert [next(process.stdout).split()[0] for _ in names] == ["SUBJECT", *names[:-1]]
            process.terminate()


@pytest.mark.slow
def test_schema_diff_lists_added_and_removed_fields(stub: StubRegistry) -> None:
    assert run(stub, "diff", "orders-value").stdout == "+ currency: string, default EUR\n"
    assert run(stub, "diff", "orders-value", "2", "1").stdout == "- currency: string, default EUR\n"
    assert run(stub, "diff", "orders-value", "2").stdout == "Versions 2 and 2 have the same fields.\n"
    currency = {"field": "currency", "old": None, "new": {"type": "string", "default": "EUR"}}
    assert document(stub, "diff", "orders-value") == {
        "subject": "orders-value", "old": 1, "new": 2, "changes": [currency],
    }  # fmt: skip
    assert "only one version" in run(stub, "diff", "shop.Item").stderr


@pytest.mark.slow
def test_schema_check_reports_whether_a_file_is_compatible(stub: StubRegistry, tmp_path: Path) -> None:
    file = tmp_path / "order.avsc"
    file.write_text(json.dumps(order(CURRENCY, {"name": "shop", "type": "string"})), encoding="utf-8-sig")
    path = "/compatibility/subjects/orders-value/versions/2"
    stub.responses[path] = {"is_compatible": False}
    done = run(stub, "check", "orders-value", str(file))
    assert (done.returncode, done.stdout) == (
        1,
        f"{file} is not FULL compatible with version 2 of orders-value: shop is new and has no default.\n",
    )
    assert document(stub, "check", "orders-value", str(file)) == {
        "subject": "orders-value", "compatible": False, "compatibility": "FULL", "versions": [2],
        "checked": True, "broken_with": 2, "reason": "shop is new and has no default",
    }  # fmt: skip
    stub.responses[path] = {"is_compatible": True}
    done = run(stub, "check", "orders-value", str(file))
    assert (done.returncode, done.stdout) == (
        0,
        f"{file} is compatible with version 2 of orders-value (FULL).\n",
    )
    done = run(stub, "check", "new-value", str(file))
    assert (done.returncode, done.stdout.partition(",")[0]) == (0, "Subject new-value does not exist yet")


@pytest.mark.extended
def test_schema_list_reports_why_a_registry_request_failed(stub: StubRegistry) -> None:
    stub.pause.clear()
    done = run(stub, "list", "--timeout", "0.2")
    assert (done.returncode, done.stderr) == (2, "ktui: no response from the registry: timed out\n")
    stub.pause.set()
    stub.responses["/subjects"] = {"not": "a list"}
    assert run(stub, "list").stderr == "ktui: the registry's response is not a list\n"
    stub.responses["/subjects"] = 401
    done = run(stub, "list")
    assert (done.returncode, done.stderr) == (2, "ktui: the registry returned HTTP 401\n")


@pytest.mark.slow
def test_schema_list_exits_2_if_no_schema_registry_is_configured() -> None:
    done = run_command(ktui("schema", "list"))
    assert done.returncode == 2
    assert done.stderr.startswith("ktui: no Schema Registry specified. Use --schema-registry URL")


@pytest.mark.extended
def test_schema_register_fails_if_the_file_is_unreadable_or_its_type_cannot_be_inferred(
    stub: StubRegistry, tmp_path: Path
) -> None:
    done = run(stub, "register", "new-value", str(tmp_path / "order.txt"), "-b", closed_port())
    assert done.returncode == 2
    assert "Specify the schema type with --type" in done.stderr
    done = run(stub, "register", "new-value", str(tmp_path / "order.avsc"))
    assert "cannot be read" in done.stderr


@pytest.mark.extended
def test_avro_schema_in_a_json_file_is_registered_as_avro(tmp_path: Path) -> None:
    file = tmp_path / "order.json"
    file.write_text(json.dumps(order()))
    with StatefulRegistry() as registry:
        assert run(registry, "register", "new-value", str(file)).returncode == 0
        assert [version.schema for version in registry.versions] == [{"schema": json.dumps(order())}]


@pytest.mark.slow
@pytest.mark.parametrize(("typed", "may_list"), [("orders", True), ("order-value", True), ("orders", False)])
def test_schema_check_fails_for_a_mistyped_subject(stub, tmp_path, typed, may_list) -> None:
    (file := tmp_path / "order.avsc").write_text(json.dumps(order()))
    if not may_list:
        stub.responses["/subjects"] = 403
    done = run(stub, "check", typed, str(file), "--json")
    document = json.loads(done.stdout)
    assert (done.returncode, document["checked"], document["compatible"]) == (
        int(may_list),
        False,
        not may_list,
    )
    assert ("'orders-value'" in done.stderr) is may_list
    if typed == "order-value":
        assert run(stub, "check", typed, str(file), "--new-subject").returncode == 0


def test_topic_name_in_another_case_is_a_mistyped_subject() -> None:
    assert intended_subjects("Orders", ["orders-key", "orders-value", "x"]) == ["orders-value", "orders-key"]
