"""Changing topics and partitions from the console, on a simulated cluster."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from textual import events

from ktui.adapters.changes.executor import ChangePaths
from ktui.adapters.changes.topics.definition import TopicDefinition, save_definition
from ktui.adapters.client.connections.codec import ApiKey
from ktui.tui.dialogs import form_flow
from ktui.tui.dialogs.host import show_change
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.tabs import current_tab
from ktui.widgets.tables.big_table import BigTable
from tests.tui.builders import NOW, kraft, partition, topic
from tests.tui.harness import console
from tests.tui.views.administration import SNAPSHOT, Stage, on_topics, opened

pytestmark = pytest.mark.slow


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    return Stage(tmp_path)


async def test_add_partitions_form_increases_the_partition_count_only_after_confirmation(
    stage: Stage,
) -> None:
    async with on_topics(stage) as ui:
        await opened(ui, "G", "plus")
        assert "Add partitions: payments" in ui.text
        await ui.type("12")
        await ui.press("tab")
        assert "must be more than 12" in ui.text
        await ui.press("shift+tab", "end", "backspace")
        await ui.type("4")
        await ui.press("ctrl+s")
        await ui.until(lambda: "partitions   12 → 14" in ui.text)
        assert "Adding partitions changes which partition" in ui.text
        assert "Type yes to confirm:" in ui.text
        assert stage.sent(ApiKey.CREATE_PARTITIONS) == []
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "payments now has 14 partitions." in ui.text)
        assert len(stage.sent(ApiKey.CREATE_PARTITIONS)) == 1


async def test_add_partitions_and_delete_records_commands_reject_a_nonexistent_topic(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        for word in ("add-partitions", "delete-records"):
            await ui.press("colon")
            await ui.type(f"{word} no{word}")
            await ui.press("enter")
            await ui.until(
                lambda name=f"no{word}": f"Topic {name} does not exist in this cluster." in ui.text
            )


@pytest.mark.extended
async def test_keys_typed_before_the_confirmation_dialog_opens_are_delivered_to_that_dialog(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    may_open = asyncio.Event()

    async def slowly(*arguments: Any) -> bool:
        await may_open.wait()
        return await show_change(*arguments)

    monkeypatch.setattr(form_flow, "show_change", slowly)
    async with on_topics(stage) as ui:
        await opened(ui, "G", "plus")
        for key in ("1", "4", "ctrl+s", "y", "e", "s"):
            ui.app.post_message(events.Key(key, key if len(key) == 1 else None))
        await ui.until(lambda: "╭" not in ui.text and ui.app.holds_keys())
        may_open.set()
        await ui.until(lambda: "> yes" in ui.text)


async def test_config_edit_shows_the_documentation_and_the_old_and_new_values(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await opened(ui, "G", "e")
        assert "Edit configs of payments" in ui.text
        await ui.type("ret")
        await ui.until(lambda: "What retention.ms does." in ui.text)
        assert "retention.ms is 1s (topic)" in ui.text
        assert "unknown or read-only config" not in ui.text
        await ui.press("tab", "tab")
        await ui.type("5000")
        await ui.press("ctrl+s")
        await ui.until(lambda: "retention.ms   1s (topic) → 5s" in ui.text)
        assert stage.sent(ApiKey.INCREMENTAL_ALTER_CONFIGS) == []
        await ui.type("no")
        await ui.press("enter")
        assert "Nothing was changed. Type yes to confirm." in ui.text
        await ui.press("backspace", "backspace")
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Changed payments: retention.ms=5s." in ui.text)
        assert stage.kafka.configs["payments"]["retention.ms"] == "5000"


async def test_console_responds_to_keystrokes_while_a_config_change_is_being_applied(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    may_apply = asyncio.Event()
    apply = stage.cluster.operator.apply

    async def slowly(*arguments: Any, **options: Any) -> Any:
        await may_apply.wait()
        return await apply(*arguments, **options)

    monkeypatch.setattr(stage.cluster.operator, "apply", slowly)
    async with on_topics(stage) as ui:
        await opened(ui, "G", "e")
        await ui.type("retention.ms")
        await ui.press("tab", "tab")
        await ui.type("5000")
        await ui.press("ctrl+s")
        await ui.until(lambda: "→ 5s" in ui.text)
        for key in ("y", "e", "s", "enter", "/", "o", "r", "d", "enter", "ctrl+d"):
            ui.app.post_message(events.Key("slash" if key == "/" else key, key if len(key) == 1 else None))
        await ui.until(lambda: "records will be lost" in ui.text)
        assert "Delete orders" in ui.text or "orders   in  local" in ui.text
        may_apply.set()
        await ui.until(lambda: stage.kafka.configs["payments"]["retention.ms"] == "5000")


async def test_policy_violation_from_the_dry_run_is_shown_before_a_config_change_is_confirmed(
    stage: Stage,
) -> None:
    stage.kafka.reject(ApiKey.INCREMENTAL_ALTER_CONFIGS, 44, "Not on a Friday.")
    async with on_topics(stage) as ui:
        await opened(ui, "G", "e")
        await ui.type("retention.ms")
        await ui.press("tab", "tab")
        await ui.type("5")
        await ui.press("ctrl+s")
        await ui.until(
            lambda: "✕ payments was not changed: the request violates" in ui.text and "Friday" in ui.text
        )
        await ui.until(lambda: "Press esc to return to the form, then ctrl+s to try again." in ui.text)


async def test_marked_topics_are_deleted_only_after_the_exact_confirmation_phrase_is_typed(
    stage: Stage,
) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "space", "k", "space")
        await ui.until(lambda: "2 marked" in ui.text)
        await opened(ui, "ctrl+d")
        await ui.until(lambda: "Each topic's definition is saved" in ui.text)
        assert "Delete 2 topics" in ui.text
        assert "payments   12 partitions" in ui.text
        assert "delete 2 topics" in ui.text
        await ui.press("ctrl+y")
        assert ui.app.clipboard.startswith("ktui topic delete ")
        await ui.type("delete 3 topics")
        await ui.press("enter")
        assert "Nothing was changed" in ui.text
        assert stage.kafka.changes == []
        await ui.press(*["backspace"] * 8)
        await ui.type("2 topics")
        await ui.press("enter")
        await ui.until(lambda: "Deleted 2 topics." in ui.text)
        assert len(stage.kafka.changes) == 2


async def test_delete_dialog_names_the_marked_topics_while_the_plan_is_still_loading(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stage.cluster.operator, "plan", lambda change: asyncio.Event().wait())
    async with on_topics(stage) as ui:
        await ui.press("G", "space", "g", "space")
        await opened(ui, "ctrl+d")
        assert "Preparing the plan" in ui.text
        assert ", payments" in ui.text or "payments, " in ui.text


async def test_unmark_shortcut_clears_all_marked_rows(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "space")
        await ui.until(lambda: "1 marked" in ui.text)
        await ui.press("u")
        await ui.until(lambda: "marked" not in ui.lines[2])


async def test_records_are_deleted_up_to_an_offset_after_the_user_types_the_topic_name(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "colon")
        await ui.type("delete-records payments")
        await opened(ui, "enter")
        await ui.press("tab")
        await ui.type("x")
        await ui.press("tab")
        assert "must be a whole number" in ui.text
        await ui.press("shift+tab", "backspace")
        await ui.type("4")
        await ui.press("ctrl+s")
        await ui.until(lambda: "0 → 4" in ui.text)
        await ui.type("payments")
        await ui.press("enter")
        await ui.until(lambda: "Deleted the oldest records from" in ui.text)
        assert stage.sent(ApiKey.DELETE_RECORDS) != []


@pytest.mark.extended
async def test_delete_records_form_interprets_a_timestamp_in_the_consoles_time_zone(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        ui.app.state.times = TimeFormatter(zone=timezone(timedelta(hours=-5)))
        await ui.press("G", "colon")
        await ui.type("delete-records payments")
        await opened(ui, "enter")
        await ui.press("right", "tab")
        assert "(UTC-05:00)" in ui.text
        await ui.type("20261218000000")
        await ui.press("tab")
        assert "use 2026-12-18T00:00:00" in ui.text
        await ui.press("shift+tab", *["backspace"] * 14)
        await ui.type("2025-01-31 09:00")
        await ui.press("ctrl+s")
        await ui.until(lambda: "written before 2025-01-31 09:00:00 UTC-05:00" in ui.text)


@pytest.mark.extended
async def test_delete_records_form_resolves_a_relative_time_when_the_form_is_submitted(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "colon")
        await ui.type("delete-records payments")
        await opened(ui, "enter")
        ui.feed.clocks.passed += 600
        await ui.press("right", "tab")
        await ui.type("5m ago")
        await ui.press("ctrl+s")
        sent = datetime.fromtimestamp(NOW + 300, UTC)
        await ui.until(lambda: f"written before {sent:%Y-%m-%d %H:%M:%S} UTC" in ui.text)


async def test_preferred_leaders_are_elected_for_marked_partitions(stage: Stage) -> None:
    stage.kafka.put("payments", ((1, 2, 3),) * 12, leaders=(2,) * 12)
    async with on_topics(stage) as ui:
        await ui.press("G", "enter")
        await ui.until(lambda: "[partitions]" in ui.text)
        await ui.press("space", "space")
        await ui.until(lambda: "2 marked" in ui.text)
        await opened(ui, "E")
        await ui.until(lambda: "payments-1   leader 2 → 1" in ui.text)
        assert "payments-2" not in ui.text
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Elected the preferred leader for 2 partitions." in ui.text)


@pytest.mark.parametrize("screen", ["1", "2"])
async def test_leader_election_covers_all_topics_when_none_is_selected(stage: Stage, screen: str) -> None:
    rows = [partition(0, (1, 2), leader=2), partition(1, (2, 1)), partition(2, (1, 3), leader=3)]
    for name in ("orders", "payments"):
        stage.kafka.put(name, ((1, 2), (2, 1), (1, 3)), leaders=(2, 2, 3))
    snapshot = kraft([topic("orders", rows), topic("payments", rows)])
    async with console(snapshot, cluster=stage.cluster) as ui:
        await ui.press(screen)
        await opened(ui, "E")
        await ui.until(lambda: "payments-2   leader 3 → 1" in ui.text)
        assert "4 partitions in 2 topics" in ui.text
        assert [f"{name}-{index}" in ui.text for name in ("orders", "payments") for index in range(3)] == [
            True, False, True, True, False, True,
        ]  # fmt: skip


@pytest.mark.extended
async def test_leader_election_is_limited_to_partitions_that_prefer_the_selected_broker(
    stage: Stage,
) -> None:
    rows = [partition(0, (1, 2), leader=2), partition(1, (2, 1), leader=1)]
    stage.kafka.put("orders", ((1, 2), (2, 1)), leaders=(2, 1))
    async with console(kraft([topic("orders", rows)]), cluster=stage.cluster) as ui:
        await ui.press("2", "j")
        await opened(ui, "E")
        await ui.until(lambda: "orders-1   leader 1 → 2" in ui.text)
        assert "orders-0" not in ui.text
        await ui.press("escape", "j", "E")
        message = "No election is needed for partitions that prefer broker 3"
        await ui.until(lambda: any(message in each.message for each in ui.app._notifications))


async def test_reassignment_shows_its_plan_before_it_is_applied(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await opened(ui, "G", "M")
        await ui.press("tab")
        await ui.type("2")
        await ui.press("ctrl+s")
        await ui.until(lambda: "payments-0   1,2,3 → 1,2" in ui.text or "payments-0   1,2,3 → 1,3" in ui.text)
        assert stage.sent(ApiKey.ALTER_PARTITION_REASSIGNMENTS) == []
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Reassigned 12 partitions." in ui.text)


async def test_starting_a_reassignment_opens_the_reassignments_screen_and_reports_completion(
    stage: Stage,
) -> None:
    stage.kafka.fill()
    stage.kafka.copies_slowly = True
    kafka = stage.kafka
    async with on_topics(stage) as ui:
        await ui.press("G", "enter", "space")
        await opened(ui, "M")
        await ui.press("tab", "2", "ctrl+s")
        await ui.until(lambda: "payments-0   1,2,3 → " in ui.text)
        await ui.press("escape")
        await ui.until(lambda: "> 2" in ui.text)
        await ui.press("ctrl+s")
        await ui.until(lambda: "payments-0   1,2,3 → " in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "REMOVING" in ui.text)
        assert current_tab(ui.app.page_stack.places) == "topics"
        kafka.finish_reassignment("payments", 0)
        await ui.until(lambda: "Reassigned 1 partition." in ui.text)


async def test_enter_on_a_partition_opens_the_topic_page_with_that_partition_selected(stage: Stage) -> None:
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("4", "j", "j", "enter")
        await ui.until(lambda: "[partitions]" in ui.text)
        assert ui.app.pages.view.query_one(BigTable).cursor_key == 2


async def test_only_marked_partitions_are_reassigned(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "enter", "j", "space")
        await ui.until(lambda: "1 marked" in ui.text)
        await opened(ui, "M")
        assert "Reassign 1 partition " in ui.text
        await ui.press("tab")
        await ui.type("2")
        await ui.press("ctrl+s")
        await ui.until(lambda: "payments-1   2,3,1 → " in ui.text or "payments-1   1,2,3 → " in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Reassigned 1 partition." in ui.text)


async def test_configs_of_several_marked_topics_are_changed_in_a_single_request(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("G", "space", "k", "space")
        await ui.until(lambda: "2 marked" in ui.text)
        await opened(ui, "e")
        assert "Edit configs of 2 topics" in ui.text
        await ui.type("retention.ms")
        await ui.until(lambda: "What retention.ms does." in ui.text)
        assert "1000" not in ui.text
        await ui.press("tab", "tab")
        await ui.type("5s")
        await ui.press("ctrl+s")
        await ui.until(lambda: "payments   retention.ms   1s (topic) → 5s" in ui.text)
        assert "orders   retention.ms   7d (default) → 5s" in ui.text
        assert "Risk: Records in orders will be permanently deleted" in ui.text
        await ui.type("yes")
        await ui.press("enter")
        assert "Nothing was changed. Type the full phrase to confirm." in ui.text
        await ui.press("backspace", "backspace", "backspace")
        await ui.type("2 topics")
        await ui.press("enter")
        await ui.until(lambda: "Changed 2 topics: retention.ms=5s." in ui.text)
        assert len(stage.sent(ApiKey.INCREMENTAL_ALTER_CONFIGS)) == 1
        assert {name: values["retention.ms"] for name, values in stage.kafka.configs.items() if values} == {
            "payments": "5000",
            "orders": "5000",
        }


async def test_add_partitions_is_refused_if_several_topics_are_marked(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await ui.press("j", "space", "space", "G", "plus")
        await ui.until(lambda: "2 topics are marked, but this command accepts only one" in ui.text)
        assert len(ui.app.screen_stack) == 1


async def test_reassignments_are_listed_and_can_be_cancelled(stage: Stage) -> None:
    stage.kafka.moving = {("payments", 0): ((3,), (1,)), ("payments", 1): ((3,), (1,))}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("colon")
        await ui.type("reassignments")
        await ui.press("enter")
        await ui.until(lambda: "2 partitions" in ui.lines[2])
        await opened(ui, "X")
        await ui.until(lambda: "payments-0   stops copying to 3" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Cancelled the reassignment of 1 partition." in ui.text)
        assert list(stage.kafka.moving) == [("payments", 1)]


async def test_partition_is_deselected_when_its_reassignment_finishes(stage: Stage) -> None:
    stage.kafka.moving = {("payments", 0): ((3,), (1,)), ("payments", 1): ((3,), (1,))}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("colon")
        await ui.type("reassignments")
        await ui.press("enter")
        await ui.until(lambda: "2 partitions" in ui.lines[2])
        await ui.press("space")
        await ui.until(lambda: "1 marked" in ui.text)
        await ui.until(lambda: all(worker.is_finished for worker in ui.app.workers))
        del stage.kafka.moving["payments", 0]
        ui.feed.clocks.passed += 2
        ui.app.pages.view.update_view()
        await ui.until(lambda: ui.lines[2].startswith("Reassignments  1 partition"))
        assert "marked" not in ui.text
        assert ui.app.pages.view.current_selection().partitions == {"payments": (1,)}


async def test_read_only_console_opens_no_topic_change_form(stage: Stage) -> None:
    async with on_topics(stage, is_read_only=True) as ui:
        await ui.press("G", "plus", "e", "M", "E")
        assert len(ui.app.screen_stack) == 1


@pytest.mark.parametrize("has_finished", [True, False])
async def test_undo_of_a_topic_deletion_mentions_the_backup_only_if_the_backup_finished(
    stage: Stage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_finished: bool
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    name = "gone" if has_finished else "payments"
    backup = tmp_path / "backup.gz"
    if has_finished:
        backup.touch()
    definition = TopicDefinition(name, None, ((1,),), {}, backup)
    save_definition(definition, ChangePaths().definitions, cluster_id=SNAPSHOT.cluster_id, recreate="")
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("colon")
        await ui.type("undo")
        await opened(ui, "enter")
        await ui.until(lambda: f"Recreate {name}" in ui.text)
        assert ("was backed up" in ui.text) is has_finished
        assert (f"{name} exists" in ui.text) is not has_finished


async def test_recreate_form_is_prefilled_with_the_deleted_topics_definition(
    stage: Stage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    stage.cluster.operator._paths = replace(
        stage.cluster.operator._paths, definitions=ChangePaths().definitions
    )
    stage.kafka.configs["payments"] = {"retention.ms": "3600000", "max.message.bytes": "9"}
    snapshot = replace(SNAPSHOT, cluster_id=stage.kafka.cluster_id)
    async with console(snapshot, cluster=stage.cluster) as ui:
        await ui.press("3")
        await opened(ui, "G", "ctrl+d")
        await ui.until(lambda: "records will be lost" in ui.text)
        await ui.type("payments")
        await ui.press("enter")
        await ui.until(lambda: "Deleted payments." in ui.text)
        await ui.press("escape", "colon")
        await ui.type("recreate payments")
        await opened(ui, "enter")
        await ui.until(lambda: "Recreate payments as an empty topic" in ui.text)
        assert "max.message.bytes=9" in ui.text
        assert "> 12" in ui.text


@pytest.mark.extended
async def test_reassignment_form_reopens_with_its_input_if_the_plan_is_rejected(stage: Stage) -> None:
    async with on_topics(stage) as ui:
        await opened(ui, "G", "M")
        await ui.press("tab", "9", "ctrl+s")
        await ui.until(lambda: "Reassign partitions" in ui.text and "brokers" in ui.text and "> 9" in ui.text)
        await ui.press("escape")
        assert "╭" not in ui.text
