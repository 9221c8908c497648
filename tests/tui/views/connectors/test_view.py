"""The `:connectors` screen, against a stub Connect worker."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors import poller, problems
from ktui.adapters.connectors.clusters import create_workers
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.application.notifications import PERSISTENT_TIMEOUT_S
from tests.adapters.connectors.stub_worker import StubWorker
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import small, without_broker_2
from tests.tui.group_builders import detail, listed, part
from tests.tui.group_builders import view as groups_of
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

CAUSE = "task 1 failed: no bucket orders (LoginException)"


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("good", "RUNNING", password="hunter2")
        worker.put("bad", "RUNNING", "FAILED", "RUNNING", "RUNNING")
        yield worker


@pytest.fixture
async def ui(stub: StubWorker, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> AsyncIterator[Console]:
    target = ConnectionConfig(connect=(parse_web_address(stub.url, ""),), timeout_s=30)
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(SimulatedCluster().admin, target, paths=paths, patience=WaitPolicy(0.5, 0.01))
    cluster = SimpleNamespace(target=target, operator=operator)
    monkeypatch.setattr(poller, "POLL_INTERVAL_S", 0.05)
    monkeypatch.setattr(poller, "_IDLE_FACTOR", 1)
    async with console(small(), size=(100, 30), cluster=cluster) as shown:
        watching = asyncio.create_task(
            poller.ConnectorPollerGroup(
                create_workers(target), lambda view: shown.feed.publish(connectors=view)
            ).run()
        )
        yield shown
        watching.cancel()


async def go(ui: Console, words: str, part: str) -> None:
    await ui.press("colon")
    await ui.type(words)
    await ui.press("enter")
    await ui.until(lambda: part in ui.text)


async def test_connector_with_a_failed_task_is_listed_first_with_the_error(ui: Console) -> None:
    await go(ui, "connectors", CAUSE)
    bad = ui.line_with(" bad  ")
    good = ui.line_with(" good ")
    assert "1 task failed" in bad
    assert "3 of 4 running" in bad
    assert "running" in good
    assert ui.lines.index(next(line for line in ui.lines if "1 task failed" in line)) < next(
        place for place, line in enumerate(ui.lines) if " good " in line
    )
    await ui.press("down")
    await ui.until(lambda: CAUSE not in ui.text)
    assert "hunter2" not in ui.text


async def test_header_includes_connector_failures_in_its_problem_summary(
    stub: StubWorker, ui: Console
) -> None:
    await ui.until(lambda: "▲ connector bad has failed tasks" in ui.header)
    stub.put("good", state="FAILED")
    await ui.until(lambda: "✕ connector good has failed (+1 more)" in ui.header)
    await ui.publish(without_broker_2(small()))
    assert "✕ broker 2" in ui.header
    assert "(+2 more)" in ui.header
    await ui.publish(small())
    stub.put("good", "RUNNING")
    stub.put("bad", "PAUSED", state="PAUSED")
    await ui.until(lambda: "● OK" in ui.header)


async def test_enter_on_a_failed_connector_in_the_overview_shows_the_cause_of_the_failure(
    ui: Console,
) -> None:
    await ui.until(lambda: "─▌▲ connector bad has failed tasks ─" in ui.text)
    assert "3 of 4 tasks run" in ui.text
    assert "no bucket orders" in ui.text
    assert "Next: press A to restart" in ui.text
    assert "No problems found" not in ui.text
    await ui.press("enter")
    await ui.until(lambda: CAUSE in ui.text)
    await ui.press("5")
    await ui.until(lambda: "1 problem" in ui.text)
    assert "press A to restart" in ui.line_with("3 of 4 tasks run")
    await ui.press("tab")
    await ui.until(lambda: "No partitions have problems" in ui.text)


@pytest.mark.extended
async def test_connectors_stay_listed_while_the_connect_worker_rebalances(
    stub: StubWorker, ui: Console
) -> None:
    await go(ui, "connectors", CAUSE)
    stub.refuses["GET"] = (409, "")
    await ui.until(lambda: "rebalancing" in ui.text)
    assert CAUSE in ui.text
    del stub.refuses["GET"]
    await ui.until(lambda: "rebalancing" not in ui.text)


@pytest.mark.extended
async def test_failure_cause_stays_visible_with_a_hundred_connectors_listed(
    stub: StubWorker, ui: Console
) -> None:
    for number in range(100):
        stub.put(f"c{number}", "RUNNING")
    await go(ui, "connectors", CAUSE)
    assert "102 of 102" in ui.text


async def test_connectors_screen_explains_how_to_configure_a_worker_address() -> None:
    async with console(small()) as ui:
        await go(ui, "connectors", "--kafka-connect http://HOST:8083, or set kafka_connect in the profile.")


async def test_one_keystroke_restarts_the_failed_connector_tasks(stub: StubWorker, ui: Console) -> None:
    await go(ui, "connectors", CAUSE)
    await ui.press("A")
    await ui.until(lambda: "bad was restarted and is running." in ui.text)
    assert stub.changes == ["POST /connectors/bad/restart?includeTasks=true&onlyFailed=true"]
    await ui.until(lambda: "● OK" in ui.header and "A restart" not in ui.keys)
    await ui.press("A")
    await ui.until(lambda: "Nothing was restarted" in ui.text)
    assert len(stub.changes) == 1


@pytest.mark.extended
async def test_console_stays_responsive_while_a_connector_restart_request_hangs(
    stub: StubWorker, ui: Console
) -> None:
    await go(ui, "connectors", CAUSE)
    stub.goes_on.clear()
    await ui.press("A")
    await ui.until(lambda: "Restarting the failed instances of bad…" in ui.text)
    assert [each.timeout for each in ui.app._notifications] == [PERSISTENT_TIMEOUT_S]
    await ui.press("2")
    assert ui.lines[2].startswith("Brokers")
    stub.goes_on.set()
    await ui.until(lambda: "bad was restarted and is running." in ui.text and "Restarting" not in ui.text)


@pytest.mark.extended
async def test_console_warns_if_a_connector_fails_again_after_a_restart(
    stub: StubWorker, ui: Console
) -> None:
    stub.takes_effect = False
    await go(ui, "connectors", CAUSE)
    await ui.press("A")
    await ui.until(lambda: "bad was restarted and failed again" in ui.text)
    assert "Needs attention" in ui.text
    assert "Not done" not in ui.text


async def test_pausing_a_connector_needs_no_confirmation_but_deleting_it_does(
    stub: StubWorker, ui: Console
) -> None:
    await go(ui, "connectors", CAUSE)
    await go(ui, "pause-connector", "bad is paused.")
    await ui.press("ctrl+d")
    await ui.until(lambda: "Delete a connector" in ui.text and "The configuration is deleted" in ui.text)
    assert set(stub.connectors) == {"good", "bad"}
    await ui.type("bad")
    await ui.press("enter")
    await ui.until(lambda: set(stub.connectors) == {"good"})


async def test_failed_connector_can_be_restarted_from_its_details_page(stub: StubWorker, ui: Console) -> None:
    await ui.until(lambda: "connector bad" in ui.text)
    await ui.press("enter")
    await ui.until(lambda: CAUSE in ui.text and "[tasks]" in ui.text)
    assert ui.line_with("10.0.0.7:8083").split()[:2] == ["1", "failed"]
    await ui.press("A")
    await ui.until(lambda: "bad was restarted and is running." in ui.text)


async def test_failed_connector_can_be_restarted_from_the_overview_during_a_broker_outage(
    stub: StubWorker, ui: Console
) -> None:
    await ui.until(lambda: "connector bad" in ui.text)
    await ui.publish(without_broker_2(small()))
    await ui.until(lambda: "are rejected" in ui.text)
    await ui.until(lambda: "press A to restart" in ui.line_with("connector bad"))
    await ui.press("A")
    await ui.until(lambda: "bad was restarted and is running." in ui.text)
    assert stub.changes == ["POST /connectors/bad/restart?includeTasks=true&onlyFailed=true"]


async def test_restart_is_not_offered_for_a_failed_connector_that_cannot_be_restarted(
    stub: StubWorker, ui: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    await ui.until(lambda: "press A to restart" in ui.text)
    await ui.press("tab")
    assert "restart-connector" in ui.app.pages.view.offered_commands()
    monkeypatch.setattr(problems.Connector, "has_failed", property(lambda one: one.name == "bad"))
    monkeypatch.setattr(problems.Connector, "can_restart", property(lambda one: False))
    stub.put("bad", "RUNNING", "RUNNING", "FAILED", "FAILED")
    await ui.until(lambda: "press A" not in ui.text and "connector bad" in ui.text)
    assert "restart-connector" not in ui.app.pages.view.offered_commands()


async def test_tabs_of_the_connector_page_show_details_without_revealing_the_password(
    stub: StubWorker, ui: Console
) -> None:
    stub.put(
        "bad",
        "FAILED",
        "FAILED",
        **{"errors.deadletterqueue.topic.name": "orders-dlq", "password": "hunter2"},
    )
    await go(ui, "connector bad", "tasks 0, 1 failed: no bucket orders")
    for words in ("WorkerSinkTask.java:358", "orders-dlq", "COMMITTED", "CONFIG "):
        await ui.press("tab")
        await ui.until(lambda words=words: words in ui.text)  # type: ignore[misc]
    assert "hunter2" not in ui.text
    assert "password" in ui.text


@pytest.mark.extended
async def test_user_can_jump_from_a_connector_to_its_consumer_group_and_back(ui: Console) -> None:
    await go(ui, "connector bad", CAUSE)
    await ui.press("C")
    assert ui.app.page_stack.here == Location(ScreenName.GROUP, "connect-bad")
    await ui.press("C")
    assert ui.app.page_stack.here == Location(ScreenName.CONNECTOR, "bad")
    await go(ui, "topic orders", "[partitions]")
    await ui.press("C")
    await ui.until(lambda: "Connectors using orders  2 of 2" in ui.text)
    await go(ui, "topic payments", "[partitions]")
    await ui.press("C")
    assert ui.app.page_stack.here.screen == ScreenName.TOPIC


async def test_sink_connectors_are_sorted_by_lag(stub: StubWorker, ui: Console) -> None:
    stub.put("late", "RUNNING")
    lag = detail("connect-late", part(0, 10, 5_010, behind_s=7_200.0))
    groups = groups_of(listed("connect-late"), listed("connect-good"), details={"connect-late": lag})
    ui.feed.publish(groups=groups)
    await go(ui, "connectors", " late ")
    names = [next(name for name in ("bad", "late", "good") if f" {name} " in line) for line in ui.lines[4:7]]
    assert names == ["bad", "late", "good"]
    assert ui.line_with(" late ").split()[-4:-2] == ["2h", "5,000"]
    assert "connect-late" in ui.feed.wanted_groups.groups


async def test_connectors_tab_appears_only_when_a_worker_is_configured(ui: Console) -> None:
    await ui.until(lambda: "9-0 more▲" in ui.lines[1])
    await ui.press("0")
    assert "0 Connectors▲" in ui.lines[1]
    await ui.until(lambda: CAUSE in ui.text)
    async with console(small(), size=(120, 30)) as without:
        assert "Con" not in without.lines[1]


async def test_connector_config_form_applies_a_change_only_after_validation_errors_are_fixed(
    stub: StubWorker, ui: Console
) -> None:
    stub.put("bad", "RUNNING", "FAILED", password="hunter2", **{"tasks.max": "2"})
    await go(ui, "connectors", CAUSE)
    await ui.press("e")
    await ui.until(lambda: "Configuration of bad" in ui.text)
    assert "***" in ui.line_with("password")
    await ui.press("tab", "tab")
    await ui.type("x")
    await ui.press("ctrl+s")
    await ui.until(lambda: "Not a number" in " ".join(ui.text.replace("│", " ").split()))
    assert stub.changes == []
    await ui.press("ctrl+u")
    await ui.type("3")
    await ui.press("ctrl+s")
    await ui.until(lambda: "Change a connector" in ui.text and "tasks.max   2 → 3" in ui.text)
    await ui.type("yes")
    await ui.press("enter")
    await ui.until(lambda: stub.changes == ["PUT /connectors/bad/config"])
    assert stub.sent[-1]["password"] == "hunter2"
    assert "hunter2" not in ui.text


async def test_new_connector_form_asks_for_required_configs(stub: StubWorker, ui: Console) -> None:
    stub.required = {"bucket": "Where it writes."}
    await go(ui, "connectors", CAUSE)
    await go(ui, "create-connector", "Create a connector")
    await ui.type("new")
    await ui.press("tab")
    await ui.type("org.example.S3Sink")
    await ui.press("ctrl+s")
    await ui.until(lambda: "Where it writes." in ui.text)
    await ui.type("orders")
    await ui.press("ctrl+s")
    await ui.until(lambda: "bucket   orders" in ui.text)
    await ui.type("yes")
    await ui.press("enter")
    await ui.until(lambda: "new" in stub.connectors)


async def test_schema_shortcut_opens_the_schemas_screen_when_a_registry_is_configured() -> None:
    with StubRegistry() as registry:
        async with console(small(), schema_registry=registry.url) as ui:
            await ui.press("0")
            assert "v schemas" in ui.keys
            await ui.press("v")
            assert ui.app.page_stack.here == Location(ScreenName.SCHEMAS)


async def test_bulk_pause_needs_confirmation_even_for_a_single_connector(
    stub: StubWorker, ui: Console
) -> None:
    await go(ui, "connectors", CAUSE)
    await ui.press("space")
    await go(ui, "pause-connector", "Pause a connector")
    await ui.until(lambda: "To undo" in ui.text)
    assert "bad   in" in ui.text
    assert stub.changes == []
    await ui.press("y", "e", "s", "enter")
    await ui.until(lambda: stub.changes == ["PUT /connectors/bad/pause"])


async def test_marked_connectors_are_deleted_after_the_confirmation_phrase_is_typed(
    stub: StubWorker, ui: Console
) -> None:
    stub.put("kept", "RUNNING")
    await go(ui, "connectors", "kept")
    await ui.press("g", "space", "space", "ctrl+d")
    await ui.until(lambda: "bad, good" in ui.text and "The configuration is deleted" in ui.text)
    assert "hunter2" not in ui.text
    await ui.type("delete 2 connectors")
    await ui.press("enter")
    await ui.until(lambda: set(stub.connectors) == {"kept"})
