"""Balancing disks from the console: the form, planning, the running balance, and an unfinished one."""

import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.changes.operations import balance
from ktui.adapters.changes.operations.balance import BalanceDisks
from ktui.adapters.changes.reassignments.batched.journal_file import open_journal
from ktui.adapters.cluster.model import ClusterSnapshot, LogDirUsage
from ktui.adapters.common.running_work import take_interruptions, track
from ktui.tui.console.running_balance import RUNNING
from tests.adapters.changes.uneven_cluster import UnevenCluster
from tests.adapters.recordings.derived.recorded_cluster import incident
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool
from tests.tui.views.replay_console import replay

pytestmark = pytest.mark.slow


@asynccontextmanager
async def on_brokers(
    cluster: UnevenCluster, snapshot: ClusterSnapshot | None = None, **settings: Any
) -> AsyncIterator[Console]:
    live = SimpleNamespace(operator=cluster.executor(poll_s=0.01), pool=SilentPool())
    async with console(snapshot or cluster.snapshot(), cluster=live, **settings) as ui:
        await ui.press("2")
        yield ui


async def wait_for_text(ui: Console, text: str) -> None:
    await ui.until(lambda: text in ui.text)


async def open_plan(ui: Console, shown: str) -> None:
    await ui.press("Z")
    await wait_for_text(ui, "Review plan")
    await ui.press("ctrl+s")
    await wait_for_text(ui, shown)


async def confirm(ui: Console) -> None:
    await ui.type("yes")
    await ui.press("enter")


async def test_confirmed_balance_runs_in_the_background_and_shows_its_progress() -> None:
    cluster = UnevenCluster()
    cluster.stall()
    async with on_brokers(cluster) as ui:
        await open_plan(ui, "Moves 3 partitions")
        assert ui.line_with("++++").split()[-10:-2] == ["0", "0%", "2.9Ki", "38%", "2.9Ki", "38%", "0", "→"]
        assert "orders: 2 of 6 replicas on broker" in ui.text
        assert "limit 85%" in ui.text
        await confirm(ui)
        await ui.until(lambda: not ui.app.has_dialog and ui.app.page_stack.here.screen == "reassignments")
        await ui.until(lambda: RUNNING[ui.feed].progress.startswith("Reassigning"))
        await ui.pass_time(1)
        await wait_for_text(ui, "Reassigning: 0 of 3 partitions done")
        await ui.press("Z")
        await wait_for_text(ui, "A balance is already running.")
        cluster.unstall()
        await wait_for_text(ui, "Reassigned 3 partitions.")
        await ui.pass_time(1)
        await ui.until(lambda: "Balancing disks" not in ui.text and "unfinished" not in ui.text)
    assert (cluster.replica_counts(), cluster.throttles, take_interruptions()) == ([3, 3, 3, 3], {}, ())


async def test_cancel_balance_command_stops_the_reassignments_and_removes_the_throttle() -> None:
    cluster = UnevenCluster()
    cluster.stall()
    async with on_brokers(cluster) as ui:
        await open_plan(ui, "Moves 3 partitions")
        await confirm(ui)
        await ui.until(lambda: bool(cluster.copying) and not ui.app.has_dialog)
        await ui.command("cancel-balance")
        await wait_for_text(ui, "Cancels 3 moves in progress")
        await confirm(ui)
        await wait_for_text(ui, "Cancelled the reassignment")
        assert "another ktui process" not in ui.text
    assert (cluster.replica_counts(), cluster.throttles, cluster.journal()) == ([4, 4, 4, 0], {}, None)


async def test_quitting_during_a_balance_needs_confirmation(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = UnevenCluster()
    exits = list[int]()
    cluster.stall()
    async with on_brokers(cluster) as ui:
        monkeypatch.setattr(ui.app, "leave", exits.append)
        await open_plan(ui, "Moves 3 partitions")
        await confirm(ui)
        await ui.until(lambda: bool(cluster.copying) and ui.app.page_stack.here.screen == "reassignments")
        await ui.press("q", "q")
        await wait_for_text(ui, "throttle stays set")
        assert "--resume" in ui.text
        await ui.press("escape")
        assert (exits, ui.app.has_dialog) == ([], False)
        await ui.command("quit")
        await wait_for_text(ui, "Type yes to quit")
        await confirm(ui)
        await ui.until(lambda: exits == [0])
        cluster.unstall()
        await wait_for_text(ui, "Reassigned 3 partitions.")
        await ui.command("quit")
        assert (exits, ui.app.has_dialog) == ([0, 0], False)


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "idle"])
async def test_quitting_from_a_replay_needs_confirmation_if_a_background_operation_is_running(
    is_running: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    incident(tmp_path / "r")
    exits = list[int]()
    async with replay(tmp_path / "r", leads_back=True) as ui:
        monkeypatch.setattr(ui.app, "leave", exits.append)
        with track("Balance disks", lambda: "Interrupted.") if is_running else nullcontext():
            await ui.command("quit")
            if is_running:
                await wait_for_text(ui, "return to the live console")
                assert exits == []
                await confirm(ui)
        await ui.until(lambda: exits == [0])


async def test_disk_balance_keeps_running_if_the_user_cancels_switching_clusters() -> None:
    cluster = UnevenCluster()
    cluster.stall()
    async with on_brokers(cluster, can_switch=True) as ui:
        await open_plan(ui, "Moves 3 partitions")
        await confirm(ui)
        await ui.until(lambda: bool(cluster.copying) and not ui.app.has_dialog)
        await ui.command("clusters")
        await wait_for_text(ui, "Type yes to switch clusters")
        await ui.press("escape")
        assert not ui.app.wants_another_cluster
        cluster.unstall()
        await wait_for_text(ui, "Reassigned 3 partitions.")


async def test_console_offers_to_resume_an_unfinished_balance_and_completes_it() -> None:
    cluster = UnevenCluster()
    change = (await cluster.executor().plan(BalanceDisks())).change
    assert isinstance(change, BalanceDisks)
    assert change.journal is not None
    async with open_journal(change.journal):
        pass
    async with on_brokers(cluster) as ui:
        await wait_for_text(ui, "Z resumes it")
        await ui.press("Z")
        await wait_for_text(ui, "3 of 3 partitions left, throttle 50 MB/s")
        await ui.press("ctrl+s")
        await wait_for_text(ui, "Moves the remaining 3 partitions")
        await confirm(ui)
        await wait_for_text(ui, "Reassigned 3 partitions.")
    assert cluster.audit()[-1]["operation"] == "resume-balance"


async def test_balance_planning_shows_progress_and_escape_stops_it(monkeypatch: pytest.MonkeyPatch) -> None:
    has_ended = threading.Event()

    def plan_forever(_layout: object, _goal: object, progress: Callable[[float], None]) -> None:
        try:
            while not has_ended.wait(0.005):
                progress(0.4)
        finally:
            has_ended.set()

    monkeypatch.setattr(balance, "plan_balance", plan_forever)
    try:
        async with on_brokers(UnevenCluster()) as ui:
            await open_plan(ui, "Planning the balance: 40%")
            await ui.press("escape")
            await ui.until(lambda: has_ended.is_set() and "Review plan" in ui.text)
    finally:
        has_ended.set()


async def test_balance_defaults_to_an_80_percent_limit_when_opened_from_a_disk_usage_problem() -> None:
    cluster = UnevenCluster()
    snapshot = cluster.snapshot()
    sizes = replace(snapshot.sizes, directories={1: (LogDirUsage("/data", None, 100, 8),)})
    async with on_brokers(cluster, replace(snapshot, sizes=sizes)) as ui:
        await ui.press("1")
        assert "balance" in ui.app.dispatch.offered()
        await ui.press("5")
        await wait_for_text(ui, "press Z to balance disks")
        assert ":review" in ui.text
        await open_plan(ui, "is more than 80% full")
        await wait_for_text(ui, "nothing to move")
        assert "Type yes" not in ui.text


async def test_balance_form_prefills_the_marked_brokers_as_destinations() -> None:
    async with on_brokers(UnevenCluster()) as ui:
        await ui.press("G", "space", "Z")
        await wait_for_text(ui, "Review plan")
        assert ui.line_with("To brokers").split()[4] == "4"


async def test_plan_for_draining_a_broker_shows_the_change_in_disk_usage() -> None:
    async with on_brokers(UnevenCluster(), size=(160, 45)) as ui:
        await ui.press("M")
        await wait_for_text(ui, "Review plan")
        await ui.press("ctrl+s")
        await wait_for_text(ui, "limit 85%")
        figures = ui.line_with(" 1  -----").split()[-10:-1]
        assert figures == ["3.9Ki", "50%", "3.9Ki", "50%", "0", "0%", "2", "→", "0"]


async def test_disk_balancing_is_refused_in_a_read_only_console() -> None:
    async with on_brokers(UnevenCluster(), is_read_only=True) as ui:
        await ui.press("Z")
        await wait_for_text(ui, "This console is read-only.")
