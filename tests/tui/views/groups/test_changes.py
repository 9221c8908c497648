"""Changing groups and ACLs from the console, on a simulated cluster."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.acls.model import AclEntry, ResourceKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.groups.model import LagStatus
from ktui.tui.dialogs import change_dialog
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.acls import view as access
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.adapters.changes.scenarios import READ, with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import NOW, small
from tests.tui.group_builders import BILLING, detail, part, view
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

pytestmark = pytest.mark.slow


class Stage:
    def __init__(self, directory: Path) -> None:
        kafka = SimulatedCluster()
        self.kafka: SimulatedCluster = with_groups(kafka)
        paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
        operator = ChangeExecutor(
            kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01)
        )
        self.cluster = SimpleNamespace(operator=operator, pool=SilentPool())


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    made = Stage(tmp_path)

    async def fetch(pool: Any) -> tuple[AclEntry, ...]:
        return tuple(made.kafka.acls)

    monkeypatch.setattr(access, "fetch_acls", fetch)
    return made


@asynccontextmanager
async def on_billing(stage: Stage, **settings: Any) -> AsyncIterator[Console]:
    async with console(small(), cluster=stage.cluster, **settings) as ui:
        await ui.press("6")
        ui.feed.publish(groups=view())
        await ui.settle()
        await ui.press("g")
        yield ui


async def opened(ui: Console, *keys: str) -> None:
    await ui.press(*keys)
    await ui.until(lambda: "╭" in ui.text)


async def test_offset_reset_shows_the_new_offsets_before_it_is_applied(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        assert "Reset offsets: billing" in ui.text
        await ui.press("left", "left", "left", "tab")
        await ui.type("7x")
        await ui.press("tab")
        assert "must be a whole number" in ui.text
        await ui.press("shift+tab", "end", "backspace")
        await ui.press("ctrl+s")
        await ui.until(lambda: "orders 0   3 → 7" in ui.text)
        assert list(stage.kafka.groups["billing"].values()) == [3, 4]
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Reset the offsets of billing in 2 partitions." in ui.text)
        assert list(stage.kafka.groups["billing"].values()) == [7, 7]


async def test_share_group_offsets_are_reset_with_an_alter_share_group_offsets_request(stage: Stage) -> None:
    stage.kafka.group_types["billing"] = "share"
    stage.kafka.share_lags = {("orders", 0): 0, ("orders", 1): 6}
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        await ui.press("left", "ctrl+s")
        await ui.until(lambda: "orders 0   10 → 0" in ui.text)
        assert "acknowledgements" in ui.text
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Reset the offsets of billing in 2 partitions." in ui.text)

    assert list(stage.kafka.groups["billing"].values()) == [0, 0]
    assert [api for api, _ in stage.kafka.changes] == [ApiKey.ALTER_SHARE_GROUP_OFFSETS]


async def test_offset_reset_plan_waits_until_the_group_has_no_members(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_dialog, "RETRY_INTERVAL_S", 0.05)
    stage.kafka.members["billing"] = [MEMBER]
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        await ui.press("left", "ctrl+s")
        await ui.until(lambda: "Keep this dialog open" in ui.text)
        assert "▲ billing was not changed: the group has 1 active member" in ui.text
        assert "Type yes" not in ui.text
        del stage.kafka.members["billing"]
        await ui.until(lambda: "orders 0   3 → 0" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: list(stage.kafka.groups["billing"].values()) == [0, 0])
        await ui.until(lambda: "You can restart the group's members now." in ui.text)


@pytest.mark.parametrize("denied", [(ResourceKind.GROUP, "billing"), (ResourceKind.TOPIC, "orders")])
async def test_offset_reset_reports_a_missing_permission_instead_of_waiting_for_members_to_stop(
    stage: Stage, denied: tuple[ResourceKind, str]
) -> None:
    stage.kafka.members["billing"] = [MEMBER]
    stage.kafka.granted[denied] = frozenset({AclOperation.DESCRIBE})
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        await ui.press("left", "ctrl+s")
        await ui.until(lambda: "Not authorized" in ui.text)
        assert "Keep this dialog open" not in ui.text


async def test_offset_reset_form_cannot_be_submitted_without_a_target_position(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        assert "a time" in ui.line_with("To  ")
        await ui.press("ctrl+s")
        await ui.until(lambda: "required" in ui.text)
        await ui.press("up", "right", "right", "ctrl+s")
        await ui.until(lambda: "Specify the partition" in ui.text)


@pytest.mark.parametrize(
    ("status", "target"), [(LagStatus.STALLED, "skip one record"), (LagStatus.WARNING, "a time")]
)
async def test_offset_reset_form_defaults_to_skipping_a_record_only_for_a_stuck_partition(
    stage: Stage, status: LagStatus, target: str
) -> None:
    async with on_billing(stage) as ui:
        ui.feed.publish(groups=view(details={"billing": detail("billing", part(0, 5, 9, status=status))}))
        await ui.press("enter")
        await opened(ui, "R")
        assert target in ui.line_with("To  ")
        await ui.press("left")
        assert "earliest" in ui.line_with("To  ")


async def test_offset_reset_from_a_partition_row_applies_only_to_that_partition(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        await ui.press("enter", "j")
        await opened(ui, "R")
        assert "orders:1" in ui.text
        await ui.press("left", "ctrl+s")
        await ui.until(lambda: "orders 1   4 → 0" in ui.text)
        assert "orders 0" not in ui.text


def _only_file(directory: Path) -> Path:
    (file,) = directory.glob("ktui-billing-*.csv")
    return file


async def test_exported_offsets_file_can_be_edited_and_loaded_into_the_reset_form(
    stage: Stage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with on_billing(stage) as ui:
        await ui.press("enter")
        await ui.until(lambda: "1,000" in ui.text)
        await ui.press("ctrl+e")
        await ui.until(lambda: "Written to" in ui.text)
        file = _only_file(tmp_path)
        assert file.read_text() == "orders,0,900\norders,1,1000\n"
        file.write_text("orders;0;9\r\norders;1;x\r\n")
        await opened(ui, "R")
        await ui.press("left", "left", "tab")
        await ui.type(file.name)
        await ui.press("ctrl+s")
        await ui.until(lambda: "line 2: invalid offset 'x'" in ui.text)
        file.write_text("orders;0;9\r\n")
        await ui.press("ctrl+s")
        await ui.until(lambda: "orders 0   3 → 9" in ui.text)


async def test_offset_export_warns_if_only_some_of_the_groups_offsets_could_be_read(
    stage: Stage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with on_billing(stage) as ui:
        ui.feed.publish(groups=view(details={"billing": replace(BILLING, is_partial=True)}))
        await ui.press("enter")
        await ui.until(lambda: "1,000" in ui.text)
        await ui.press("ctrl+e")
        await ui.until(lambda: any("are omitted" in each.message for each in ui.app._notifications))


async def test_offset_reset_form_has_no_file_option_in_the_web_view(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TEXTUAL_DRIVER", "textual.drivers.web_driver:WebDriver")
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        assert "earliest" in ui.text
        assert "a file" not in ui.text


@pytest.mark.extended
async def test_offset_reset_form_interprets_a_timestamp_in_the_consoles_time_zone(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        ui.app.state.times = TimeFormatter(zone=timezone(timedelta(hours=-5)))
        await opened(ui, "R")
        await ui.press("tab")
        await ui.type("2025-01-31 09:00")
        await ui.press("ctrl+s")
        await ui.until(lambda: "Target: first record at or after 2025-01-31 09:00:00 UTC-05:00." in ui.text)


@pytest.mark.extended
async def test_offset_reset_form_resolves_a_relative_time_when_the_form_is_submitted(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        await opened(ui, "R")
        ui.feed.clocks.passed += 600
        await ui.press("tab")
        await ui.type("5m ago")
        await ui.press("ctrl+s")
        sent = datetime.fromtimestamp(NOW + 300, UTC)
        await ui.until(lambda: f"first record at or after {sent:%Y-%m-%d %H:%M:%S} UTC" in ui.text)


async def test_group_is_deleted_after_its_name_is_typed(stage: Stage) -> None:
    async with on_billing(stage) as ui:
        await opened(ui, "ctrl+d")
        await ui.until(lambda: "2 offsets on 1 topic will be deleted" in ui.text)
        await ui.type("billing")
        await ui.press("enter")
        await ui.until(lambda: "Deleted group billing." in ui.text)
        assert stage.kafka.groups == {}


async def test_offset_reset_and_group_deletion_are_disabled_in_a_read_only_console(stage: Stage) -> None:
    async with on_billing(stage, is_read_only=True) as ui:
        assert "R set" not in ui.keys
        await ui.press("R", "ctrl+d")
        assert "╭" not in ui.text


async def test_acl_form_creates_topic_and_group_acls_if_the_consumer_role_is_chosen(stage: Stage) -> None:
    stage.kafka.acls = []
    async with console(small(), cluster=stage.cluster, size=(100, 40)) as ui:
        await ui.press("colon")
        await ui.type("acls")
        await ui.press("enter")
        await opened(ui, "a")
        await ui.press("tab")
        await ui.type("User:app")
        await ui.press("tab", "tab", "right", "tab", "tab")
        await ui.type("orders, payments")
        await ui.press("ctrl+s")
        await ui.until(lambda: "The consumer role requires a group." in ui.text)
        await ui.press("tab")
        await ui.type("the billing, new")
        await ui.press("ctrl+s")
        await ui.until(lambda: "+ Allow User:app Read on Group the billing, new" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Created 5 ACLs." in ui.text)
        topics = [rule.name for rule in stage.kafka.acls if rule.kind == "Topic"]
        assert topics == ["orders", "orders", "payments", "payments"]


async def test_acls_can_be_created_and_deleted_from_the_acl_screen(stage: Stage) -> None:
    async with console(small(), cluster=stage.cluster, size=(100, 34)) as ui:
        await ui.press("colon")
        await ui.type("acls")
        await ui.press("enter")
        await ui.until(lambda: "User:alice" in ui.text)
        await opened(ui, "a")
        await ui.press("tab")
        await ui.type("User:bob")
        await ui.press("tab")
        await ui.type("read")
        await ui.press("tab", "tab", "tab")
        await ui.type("payments")
        await ui.press("ctrl+s")
        await ui.until(lambda: "+ Allow User:bob Read on Topic payments" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Created 1 ACL." in ui.text)
        assert len(stage.kafka.acls) == 2
        await ui.press("enter")
        await opened(ui, "ctrl+d")
        await ui.until(lambda: "- Allow User:alice Read on Topic orders" in ui.text)
        await ui.type("User:alice")
        await ui.press("enter")
        await ui.until(lambda: "Deleted 1 ACL." in ui.text)
        assert READ not in stage.kafka.acls
