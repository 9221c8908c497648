"""The `:upgrade` screen."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgrade
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from ktui.tui.views.upgrades import view
from tests.adapters.upgrades.builders import facts, node
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.views.upgrades.stubs import Check

pytestmark = pytest.mark.slow

CLUSTER = SimpleNamespace(
    pool=None,
    controllers=None,
    zookeeper_session=None,
    target=ConnectionConfig(),
    publisher=SimpleNamespace(snapshot=small),
)


@pytest.fixture
def check(monkeypatch: pytest.MonkeyPatch) -> Check:
    check = Check()
    monkeypatch.setattr(view, "UpgradeCheck", lambda *_: check)
    return check


@asynccontextmanager
async def opened(command: str) -> AsyncIterator[Console]:
    async with console(small(), cluster=CLUSTER) as ui:
        await ui.press(":", *command, "enter")
        await ui.settle()
        yield ui


@pytest.mark.usefixtures("check")
async def test_upgrade_screen_shows_the_current_step_and_the_command_that_fixes_a_blocker() -> None:
    async with opened("upgrade") as ui:
        assert "Not ready: 1 blocker. No blocker applies before step 2." in ui.text
        assert "current" in ui.line_with("Restart each controller and broker on Kafka 4.4")
        await ui.press("end")
        await ui.settle()
        assert "Fix: ktui config set --broker-defaults min.insync.replicas=2" in ui.text


@pytest.mark.usefixtures("check")
async def test_upgrade_command_argument_sets_the_target_version() -> None:
    async with opened("upgrade 4.0") as ui:
        assert "Upgrade to Kafka 4.0" in ui.text
        assert "Ready for step 1, subject to 2 manual checks." in ui.text


async def test_upgrade_screen_shows_an_error_if_the_cluster_stops_responding(
    check: Check,
) -> None:
    async with opened("upgrade 4.0") as ui:
        check.error = NoResponseError("no broker responds")
        await ui.pass_time(view.PERIOD_S + 1)
        await ui.settle()
        assert "Cannot check the cluster: no broker responds." in ui.text
        assert "Ready" not in ui.text


@pytest.mark.usefixtures("check")
async def test_enter_on_the_unfinalized_upgrade_notice_opens_the_upgrade_screen() -> None:
    async with console(replace(small(), metadata_version="4.0-IV3"), cluster=CLUSTER) as ui:
        await ui.press("5")
        assert "upgrade is not finalized" in ui.text
        await ui.press("enter")
        assert "Upgrade to Kafka 4.4" in ui.text


@pytest.mark.parametrize(("target", "undo"), [("4.2", "can be undone"), ("4.4", "cannot be undone")])
async def test_finalize_step_shows_the_new_metadata_version_and_whether_it_can_be_undone(
    check: Check, target: str, undo: str
) -> None:
    check.facts = facts(node(1, "4.4", level=25), node(101, "4.4", level=25))
    async with opened(f"upgrade {target}") as ui:
        assert undo in ui.line_with("Finalize the feature levels")
        assert f"metadata.version 4.0-IV3 → {target}-IV" in ui.text
        assert ui.text.count("ktui upgrade finalize") == 1


async def test_upgrade_screen_says_how_many_manual_checks_the_first_step_needs(
    check: Check,
) -> None:
    check.facts = facts(node(1, level=None))
    async with opened("upgrade") as ui:
        assert "Ready for step 1, subject to 1 manual check." in ui.text


@pytest.mark.usefixtures("check")
async def test_enter_shows_the_whole_text_of_an_upgrade_finding() -> None:
    async with opened("upgrade") as ui:
        await ui.press("end", "enter")
        await ui.until(lambda: ui.app.has_dialog and "Fix: ktui config set" in ui.text)


async def test_pressing_enter_requests_a_plan_for_finalizing_the_upgrade(
    check: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    plan = AsyncMock(side_effect=NoResponseError("no controller responds"))
    monkeypatch.setattr(CLUSTER, "operator", SimpleNamespace(plan=plan), raising=False)
    check.facts = facts(node(1, "4.4", level=25), node(101, "4.4", level=25))
    async with opened("upgrade 4.2") as ui:
        await ui.press("enter")
        await ui.until(lambda: "no controller responds" in ui.text)
        plan.assert_awaited_once_with(FinalizeUpgrade("4.2"))
        assert "Cluster local" in ui.text
