from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.schemas.subject_cache import RETRY_INTERVAL_S
from ktui.tui.views.schemas import view
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.patience import SHORT_TIMEOUT_S
from tests.tui.builders import small
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

ID = {"name": "id", "type": "int"}
CURRENCY = {"name": "currency", "type": "string", "default": "EUR"}
WIDE = (120, 40)


def order(*fields: object) -> dict[str, object]:
    return {"type": "record", "name": "Order", "fields": [ID, *fields]}


async def go(ui: Console, words: str) -> None:
    await ui.press("colon")
    await ui.type(words)
    await ui.press("enter")


async def test_schemas_screen_lists_subjects_and_shows_what_changed_in_the_latest_version() -> None:
    with StubRegistry() as stub:
        item = 'syntax = "proto3";\nmessage Item {\n\tstring sku = 1;\n}'
        stub.add_subject("item", item, kind="PROTOBUF")
        stub.add_subject("orders-value", order(), order(CURRENCY), rule="FULL")
        async with console(small(), size=WIDE, schema_registry=stub.url) as ui:
            assert "v schemas" in ui.keys
            await ui.press("v")
            await ui.until(lambda: "string sku = 1;" in ui.text and "FULL" in ui.text)
            assert "Schemas  2 of 2" in ui.text
            assert ui.line_with(" item  ").split() == ["item", "PROTOBUF", "1", "BACKWARD"]
            assert ui.line_with(" orders-value").split() == ["orders-value", "AVRO", "1-2", "FULL", "orders"]
            await ui.press("down")
            await ui.until(lambda: "+ currency: string, default EUR" in ui.text)
            assert "Changes since version 1" in ui.text
            assert "t tail topic" in ui.keys
            await go(ui, "schemas nothing")
            assert "No matches for /nothing" in ui.text


@pytest.mark.extended
async def test_enter_focuses_a_long_schema_for_scrolling_and_escape_returns_to_the_list() -> None:
    with StubRegistry() as stub:
        stub.add_subject("a", order(*({**CURRENCY, "name": f"field_{number:02}"} for number in range(40))))
        stub.add_subject("b", order())
        async with console(small(), size=WIDE, schema_registry=stub.url) as ui:
            await go(ui, "schemas")
            await ui.until(lambda: '"id"' in ui.text)
            await ui.press("enter", "end")
            await ui.until(lambda: "field_39" in ui.text)
            await ui.press("escape", "down")
            await ui.until(lambda: "─ b  version 1" in ui.text)


@pytest.mark.extended
async def test_schemas_are_fetched_only_for_the_subjects_on_screen() -> None:
    with StubRegistry() as stub:
        names = [f"topic-{number:04}-value" for number in range(5_000)]
        for name in names:
            stub.add_subject(name, order())
        async with console(small(), size=WIDE, schema_registry=stub.url) as ui:
            await go(ui, "schemas")
            await ui.until(lambda: "topic-0000-value" in ui.text and "…" not in ui.text)
            assert "Schemas  5,000 of 5,000" in ui.text
            rows = sum("-value  " in line and "BACKWARD" in line for line in ui.lines)
            requested = {path.split("/")[2] for path in stub.received if path.startswith("/subjects/")}
            assert 10 < rows < 25
            assert requested == set(names[:rows])
            await ui.press("end")
            await ui.until(lambda: "─ topic-4999-value  version 1" in ui.text and "…" not in ui.text)
            requested = {path.split("/")[2] for path in stub.received if path.startswith("/subjects/")}
            assert len(requested) <= 2 * rows


@pytest.mark.extended
async def test_hanging_schema_registry_does_not_block_the_console(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(view, "TIMEOUT_S", SHORT_TIMEOUT_S)
    with StubRegistry() as stub:
        stub.add_subject("a", order())
        stub.pause.clear()
        async with console(small(), size=WIDE, schema_registry=stub.url) as ui:
            await go(ui, "schemas")
            assert "Loading subjects…" in ui.text or "could not be read" in ui.text
            await ui.press("3")
            assert "orders" in ui.text
            await go(ui, "schemas")
            await ui.until(
                lambda: "Schemas could not be read: no response from the registry: timed out." in ui.text
            )
            stub.pause.set()
            await ui.pass_time(RETRY_INTERVAL_S)
            await ui.until(lambda: "Schemas  1 of 1" in ui.text and "BACKWARD" in ui.text)
            stub.responses["/subjects"] = 500
            await ui.press("r")
            await ui.pass_time(1)
            await ui.until(lambda: "the registry returned HTTP 500" in ui.text)
            assert "Schemas  1 of 1" in ui.text


async def test_schemas_screen_explains_how_to_configure_a_registry() -> None:
    async with console(small(), size=WIDE) as ui:
        await go(ui, "schemas")
        assert "No Schema Registry is configured. Pass --schema-registry URL" in ui.text


async def go_to_schemas(ui: Console, part: str) -> None:
    await go(ui, "schemas")
    await ui.until(lambda: part in ui.text)


async def test_tab_cycles_through_the_schema_versions_of_a_subject() -> None:
    with StatefulRegistry() as server:
        server.add("orders-value", order())
        server.add("orders-value", order(CURRENCY))
        async with console(small(), size=WIDE, schema_registry=server.url) as ui:
            await go_to_schemas(ui, "+ currency")
            assert "tab older version" in ui.keys
            await ui.press("tab")
            await ui.until(lambda: "orders-value  version 1, schema 1" in ui.text)
            assert "currency" not in ui.text
            await ui.press("tab")
            await ui.until(lambda: "+ currency" in ui.text)


async def test_schemas_screen_shows_both_incoming_and_outgoing_references() -> None:
    with StatefulRegistry() as server:
        server.add("item", order())
        server.add("cart", '"Order"', "AVRO", ("Order", "item", 1))
        async with console(small(), size=WIDE, schema_registry=server.url) as ui:
            await go_to_schemas(ui, "references Order: version 1 of item")
            await ui.press("down")
            await ui.until(lambda: "referenced by version 1 of cart" in ui.text)


async def test_subject_row_names_the_topic_whose_records_use_the_schema() -> None:
    with StatefulRegistry() as server:
        number = server.add("shop.Order", order())
        async with console(small(), size=WIDE, schema_registry=server.url) as ui:
            ui.app.state.schemas_met.add((number, "orders"))
            await go_to_schemas(ui, "shop.Order  version 1")
            await ui.until(lambda: ui.line_with(" shop.Order ").split()[-1] == "orders")
            assert "t tail topic" in ui.keys


@pytest.fixture
def cluster(tmp_path: Path) -> SimpleNamespace:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.5, 0.01)
    )
    return SimpleNamespace(target=ConnectionConfig(), operator=operator)


async def test_edit_shortcut_sets_the_schema_compatibility_level(cluster: SimpleNamespace) -> None:
    with StatefulRegistry() as server:
        server.add("orders-value", order())
        async with console(small(), size=WIDE, schema_registry=server.url, cluster=cluster) as ui:
            await go_to_schemas(ui, "BACKWARD")
            await ui.press("e")
            await ui.until(lambda: "Set the compatibility level" in ui.text)
            assert "DEFAULT" in ui.line_with("Compatibility"), "it begins with the rule in force"
            await ui.press("tab", "right", "right", "enter")
            await ui.until(lambda: "BACKWARD (global level) → BACKWARD_TRANSITIVE" in ui.text)
            await ui.type("yes")
            await ui.press("enter")
            await ui.until(
                lambda: all(
                    part in ui.text
                    for part in ("Set the compatibility level of orders-value to", "BACKWARD_TRANSITIVE.")
                )
            )
            await ui.pass_time(1)
            await ui.until(lambda: "BACKWARD_TRANSITIVE" in ui.line_with(" orders-value "))


async def test_schema_subject_is_deleted_after_its_name_is_typed(cluster: SimpleNamespace) -> None:
    with StatefulRegistry() as server:
        server.add("orders-value", order())
        async with console(small(), size=WIDE, schema_registry=server.url, cluster=cluster) as ui:
            await go_to_schemas(ui, "BACKWARD")
            server.changes.clear()
            await ui.press("ctrl+d")
            await ui.until(lambda: "Delete orders-value" in ui.text)
            await ui.press("tab", "right", "enter")
            await ui.until(lambda: "Records written with this schema" in ui.text)
            await ui.type("orders-value")
            await ui.press("enter")
            await ui.until(lambda: "Deleted orders-value permanently." in ui.text)
            await ui.pass_time(1)
            await ui.until(lambda: "The registry has no subjects." in ui.text)


async def test_compatibility_changes_and_deletions_apply_to_all_marked_subjects(
    cluster: SimpleNamespace,
) -> None:
    with StatefulRegistry() as server:
        for name in ("a-value", "b-value", "c-value"):
            server.add(name, order())
        async with console(small(), size=WIDE, schema_registry=server.url, cluster=cluster) as ui:
            await go_to_schemas(ui, "BACKWARD")
            for done, (keys, phrase, method) in enumerate(
                (
                    (("e", "left", "ctrl+s"), "yes", "PUT"),
                    (("ctrl+d", "ctrl+s"), "delete 2 schemas", "DELETE"),
                ),
                1,
            ):
                server.changes.clear()
                await ui.press("g", "j", "space", "space", keys[0])
                await ui.until(lambda: "2 subjects" in ui.text)
                assert "For all subjects" not in ui.text
                await ui.press(*keys[1:])
                await ui.until(lambda: "b-value, c-value" in ui.text and "To undo" in ui.text)
                await ui.type(phrase)
                await ui.press("enter")
                await ui.until(lambda done=done: ui.app.state.changes_done == done and not ui.app.has_dialog)
                sent = [(change.split()[0], change.rpartition("/")[2]) for change in server.changes]
                assert sent == [(method, "b-value"), (method, "c-value")]
