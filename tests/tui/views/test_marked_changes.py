"""One plan and one confirmation for several marked rows."""

import json
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.acls.model import AclEntry, ScramUser
from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.log_level_timers import LogLevelTimers
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.polling import topic_details
from ktui.tui.actions.page_stack import Location
from ktui.tui.views.acls import view as acls_view
from ktui.tui.views.users import view as users_view
from tests.adapters.changes.scenarios import with_groups, with_users
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import OLD
from tests.tui.builders import small
from tests.tui.group_builders import listed, view
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool
from tests.tui.views import administration
from tests.tui.views.acls.sample_acls import RULES
from tests.tui.views.read_stubs import stub_topic_details

pytestmark = pytest.mark.slow

GROUPS = ("billing", "dead-1", "dead-2")
USERS = ("ann", "bob", "cat")


class Stage:
    def __init__(self, directory: Path) -> None:
        self.kafka = kafka = SimulatedCluster()
        self.kafka = with_groups(kafka)
        self.kafka = with_users(kafka)
        self.kafka.groups = {name: {("orders", 0): 3, ("orders", 1): 4} for name in GROUPS}
        self.kafka.users = {name: {"SCRAM-SHA-256": (8192, OLD)} for name in USERS}
        self.audit = directory / "audit.jsonl"
        paths = ChangePaths(self.audit, directory)
        operator = ChangeExecutor(
            kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01)
        )
        self.cluster = SimpleNamespace(operator=operator, pool=SilentPool())


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    async def fetch_users(_: object) -> tuple[ScramUser, ...]:
        return tuple(ScramUser(name, {"SCRAM-SHA-256": 8192}) for name in USERS)

    monkeypatch.setattr(users_view, "fetch_users", fetch_users)
    return Stage(tmp_path)


@pytest.fixture
async def ui(stage: Stage) -> AsyncIterator[Console]:
    async with console(small(), cluster=stage.cluster, size=(100, 40), first_screen="groups") as running:
        running.feed.publish(groups=view(*(listed(name, "Empty") for name in GROUPS), details={}))
        await running.until(lambda: "dead-2" in running.text)
        yield running


async def confirm(ui: Console, text: str) -> None:
    await ui.until(lambda: "To undo" in ui.text)
    await ui.type(text)
    await ui.press("enter")


async def mark_all_users(ui: Console) -> None:
    await ui.command("users")
    await ui.until(lambda: "3 of 3" in ui.text and "cat" in ui.text)
    await ui.press("asterisk")


async def test_bulk_change_skips_a_marked_row_that_the_filter_hides(ui: Console, stage: Stage) -> None:
    await ui.press("asterisk")
    await ui.command("filter dead")
    assert "2 marked, 1 hidden" in ui.lines[2]
    await ui.press("ctrl+d")
    await confirm(ui, "delete 2 groups")
    await ui.until(lambda: list(stage.kafka.groups) == ["billing"])


async def test_delete_group_command_deletes_several_groups_after_a_single_confirmation(
    ui: Console, stage: Stage
) -> None:
    await ui.command("delete-group dead-1 dead-2")
    await confirm(ui, "delete 2 groups")
    await ui.until(lambda: list(stage.kafka.groups) == ["billing"])


async def test_deletion_applies_to_the_marked_row_even_if_the_cursor_is_elsewhere(
    ui: Console, stage: Stage
) -> None:
    await ui.press("j", "space", "ctrl+d")
    await confirm(ui, "dead-1")
    await ui.until(lambda: list(stage.kafka.groups) == ["billing", "dead-2"])


async def test_one_form_resets_the_offsets_of_all_marked_groups(ui: Console, stage: Stage) -> None:
    await ui.press("j", "space", "space", "R")
    await ui.until(lambda: "2 marked rows" in ui.text)
    await ui.press("right", "ctrl+s")
    await confirm(ui, "yes")
    await ui.until(lambda: ui.app.state.changes_done == 1)
    offsets = stage.kafka.groups
    assert offsets["dead-1"] == offsets["dead-2"] != offsets["billing"]


@pytest.mark.parametrize("settled", [["dead-1"], ["dead-1", "dead-2"]], ids=["first", "both"])
async def test_batch_has_nothing_to_change_only_if_none_of_its_changes_has(
    ui: Console, stage: Stage, settled: list[str]
) -> None:
    ends = {("orders", index): stage.kafka.topics["orders"][index].high_watermark for index in range(2)}
    stage.kafka.groups |= {name: dict(ends) for name in settled}
    await ui.press("j", "space", "space", "R")
    await ui.until(lambda: "2 marked rows" in ui.text)
    await ui.press("right", "ctrl+s")
    await ui.until(lambda: "To undo" in ui.text)
    assert ("Nothing to change" in ui.text) is ("dead-2" in settled)
    await confirm(ui, "yes")
    await ui.until(lambda: ui.app.state.changes_done == 1)
    assert stage.kafka.groups["dead-2"] == ends


@pytest.mark.parametrize("marks", [(), ("space", "space")], ids=["one group", "batch"])
async def test_reset_is_refused_if_an_offset_moves_while_the_dialog_is_open(
    ui: Console, stage: Stage, marks: tuple[str, ...]
) -> None:
    await ui.press("j", *marks, "R")
    await ui.until(lambda: "Reset offsets" in ui.text)
    await ui.press("right", "ctrl+s")
    await ui.until(lambda: "Type yes" in ui.text)
    stage.kafka.groups["dead-1"]["orders", 0] = 8
    await confirm(ui, "yes")
    await ui.until(lambda: "since the plan was made" in ui.text)
    assert stage.kafka.groups["dead-1"]["orders", 0] == 8


async def test_bulk_user_deletion_writes_one_audit_log_result_per_user(ui: Console, stage: Stage) -> None:
    await mark_all_users(ui)
    await ui.press("ctrl+d")
    await confirm(ui, "ann")
    assert "Delete a SCRAM user: 3 marked rows" in ui.text
    assert len(stage.kafka.users) == 3
    await ui.press(*["backspace"] * 3)
    await confirm(ui, "delete 3 users")
    await ui.until(lambda: ui.app.state.changes_done == 1)
    assert not stage.kafka.users
    results = [json.loads(line).get("outcome") for line in stage.audit.read_text().splitlines()]
    assert results.count("done") == 3


async def test_bulk_change_stops_at_the_first_failure(ui: Console, stage: Stage) -> None:
    await mark_all_users(ui)
    await ui.press("ctrl+d")
    await ui.until(lambda: "To undo" in ui.text)
    del stage.kafka.users["bob"]
    await confirm(ui, "delete 3 users")
    await ui.until(lambda: "Stopped at bob, after 1 of 3 changes." in ui.text)
    assert "Done: ann." in ui.text
    assert "Not attempted: cat." in ui.text
    assert list(stage.kafka.users) == ["cat"]


async def test_failed_bulk_change_reports_which_items_were_completed_and_which_were_skipped(
    stage: Stage,
) -> None:
    names = [f"user-{number:02}" for number in range(20)]
    stage.kafka.users = {name: {"SCRAM-SHA-256": (8192, OLD)} for name in names}
    operation = OPERATIONS_BY_NAME["delete-user"]
    executor = stage.cluster.operator
    batch = ChangeBatch(tuple(operation.build_change({"user": name, "mechanisms": ()}) for name in names))
    plans = await batch.plan(executor)
    del stage.kafka.users["user-10"]
    assert (await batch.apply(executor, plans)).notes[1:] == (
        "Done: the 10 changes from user-00 to user-09.",
        "Not attempted: the 9 changes from user-11 to user-19.",
    )


async def test_bulk_deletion_stops_if_one_deletion_is_accepted_but_does_not_take_effect(
    ui: Console, stage: Stage
) -> None:
    await mark_all_users(ui)
    stage.kafka.takes_effect = False
    await ui.press("ctrl+d")
    await confirm(ui, "delete 3 users")
    await ui.until(lambda: "Stopped at ann, after 0 of 3 changes." in ui.text)
    assert "Not attempted: bob, cat." in ui.text
    assert "Done" not in ui.text
    assert "bob" not in stage.audit.read_text()


async def test_bulk_change_stops_if_the_cluster_id_changes_partway_through(ui: Console, stage: Stage) -> None:
    await mark_all_users(ui)
    stage.kafka.on_change = lambda: setattr(stage.kafka, "cluster_id", "another")
    await ui.press("ctrl+d")
    await confirm(ui, "delete 3 users")
    await ui.until(lambda: "Stopped at bob" in ui.text)
    assert list(stage.kafka.users) == ["bob", "cat"]
    assert "planned for cluster" in stage.audit.read_text().splitlines()[-1]


async def test_bulk_acl_deletion_dialog_can_copy_one_cli_command_per_marked_acl(
    ui: Console, stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    acls = [replace(RULES[0], principal=f"User:{name}", name=f"{name}-topic") for name in USERS]
    stage.kafka.acls = list(acls)

    async def fetch_acls(_: object) -> tuple[AclEntry, ...]:
        return tuple(stage.kafka.acls)

    monkeypatch.setattr(acls_view, "fetch_acls", fetch_acls)
    await ui.command("acls")
    await ui.until(lambda: "cat-topic" in ui.text)
    await ui.press("space", "space", "ctrl+d")
    await ui.until(lambda: "To undo" in ui.text)
    await ui.press("ctrl+y")
    commands = ui.app.clipboard.split(" && ")
    for name, command in zip(("ann", "bob"), commands, strict=True):
        assert f"{name}-topic" in command
        assert f"--confirm User:{name}" in command
    await confirm(ui, "delete 2 ACLs")
    await ui.until(lambda: ui.app.state.changes_done == 1)
    assert stage.kafka.acls == acls[2:]


async def test_log_level_change_applies_to_all_marked_loggers(ui: Console, stage: Stage) -> None:
    kafka = stage.kafka
    stage.cluster.log_level_timers = LogLevelTimers(stage.cluster.operator)
    await ui.command("log-levels 1")
    await ui.until(lambda: "kafka.request.logger" in ui.text)
    await ui.command("filter kafka.")
    await ui.press("asterisk", "e")
    await ui.until(lambda: "2 loggers" in ui.text)
    await ui.press("tab", "backspace", "ctrl+s")
    await ui.until(lambda: "To undo" in ui.text)
    assert "2 loggers   in" in ui.text
    assert "kafka.request.logger on broker 1, kafka.log on broker 1" in ui.text
    await confirm(ui, "yes")
    await ui.until(lambda: ui.app.state.changes_done == 1)
    assert kafka.loggers == {
        "root": "INFO",
        "kafka": None,
        "kafka.log": "DEBUG",
        "kafka.request.logger": "DEBUG",
    }


async def test_set_password_is_refused_if_several_users_are_marked(ui: Console) -> None:
    await mark_all_users(ui)
    await ui.press("e")
    await ui.until(
        lambda: any("3 rows are marked, but :set-password" in n.message for n in ui.app._notifications)
    )
    await ui.press("a")
    await ui.until(lambda: ui.app.has_dialog)


async def test_a_config_is_changed_on_all_marked_brokers(tmp_path: Path) -> None:
    stage = administration.Stage(tmp_path)
    stage.kafka.broker_configs.update({broker: {"log.retention.ms": "1"} for broker in "123"})
    async with console(small(), cluster=stage.cluster, size=(100, 40), first_screen="brokers") as ui:
        await ui.press("space", "space", "e")
        await ui.until(lambda: "Edit configs of 2 brokers" in ui.text)
        await ui.type("log.retention.ms")
        await ui.press("tab", "tab", "ctrl+u")
        await ui.type("7")
        await ui.press("ctrl+s")
        await confirm(ui, "yes")
        await ui.until(lambda: ui.app.state.changes_done == 1)
        changed = {
            broker
            for broker, configs in stage.kafka.broker_configs.items()
            if configs.get("log.retention.ms") == "7"
        }
        assert changed == {"1", "2"}


async def test_edit_shortcut_removes_the_overrides_of_all_marked_topic_configs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage = administration.Stage(tmp_path)
    overrides = {"max.message.bytes": "9", "retention.ms": "1000", "segment.ms": "5"}
    stage.kafka.configs["payments"] = dict(overrides)

    async def fetch_details(*_: object, **__: object) -> topic_details.TopicDetails:
        configs = (
            ConfigValue(name, value, ConfigSource.TOPIC, False, False) for name, value in overrides.items()
        )
        return topic_details.TopicDetails({}, {}, None, tuple(configs), ())

    stub_topic_details(monkeypatch, fetch_details)
    async with console(small(), cluster=stage.cluster, size=(100, 40)) as ui:
        await ui.app.dispatch.go(Location("topic", "payments", aspect="configuration"))
        await ui.until(lambda: "segment.ms" in ui.text)
        await ui.press("space", "space", "ctrl+d")
        await ui.until(lambda: any("Configs are marked" in note.message for note in ui.app._notifications))
        await ui.press("e")
        await ui.until(lambda: "Reset 2 configs" in ui.text)
        await confirm(ui, "yes")
        await ui.until(lambda: ui.app.state.changes_done == 1)
        assert stage.kafka.configs["payments"] == {"segment.ms": "5"}


async def test_unexpected_error_is_shown_in_the_bulk_change_dialog(
    ui: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(*_: object, **__: object) -> None:
        raise ZeroDivisionError

    monkeypatch.setattr(ChangeExecutor, "apply", fail)
    await mark_all_users(ui)
    await ui.press("ctrl+d")
    await confirm(ui, "delete 3 users")
    await ui.until(lambda: "failed unexpectedly (ZeroDivisionError)" in ui.text)
    assert "Continue in background" not in ui.text
