"""The alerts of a whole watcher: downgrades, `ignore`, limits, receivers and the saved state."""

import asyncio
import json
import shutil
import time
from collections.abc import Iterable
from contextlib import ExitStack
from cProfile import Profile
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.model import (
    FAILED,
    RUNNING,
    SINK,
    Connector,
    ConnectorsSnapshot,
    ConnectorTask,
)
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.alerts.receivers import Receiver
from ktui.adapters.watch.day import HealthState, read_health_history
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.adapters.watch.watcher import ClusterWatcher
from tests.adapters.watch.scripted_watcher import Pager, ScriptedWatcher, failed_disks, with_problems
from tests.support.patience import PATIENCE_S
from tests.support.virtual_time import run_virtual
from tests.tui.builders import NOW, SETTINGS, broker, kraft, partition, small, topic
from tests.tui.group_builders import detail, listed, part, view

RELEASED_STATE = Path(__file__).with_name("released_state")
"""Written by the first release of `ktui watch`, 200 s after NOW."""
UNDER_MIN_ISR = kraft([topic("test-1", [partition(0, (1, 2, 3), (1,))])])


def without_broker_3(*isr: int, min_isr: int | None = 2) -> ClusterSnapshot:
    orders = topic("orders", [partition(0, (1, 2, 3), isr)], settings=replace(SETTINGS, min_isr=min_isr))
    return kraft([orders], brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))


def stuck(red: Iterable[int] = (), amber: Iterable[int] = ()) -> ClusterState:
    groups = [*((n, Severity.RED) for n in red), *((n, Severity.AMBER) for n in amber)]
    return with_problems(
        *(Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group=f"g{n}"), level) for n, level in groups)
    )


def rows(alerts: Iterable[Alert]) -> list[str]:
    return [f"{'resolved' if one.ends_at else 'firing'} {one.severity} {one.key}" for one in alerts]


def test_missing_broker_alert_escalates_to_critical_each_time_the_isr_drops_below_min_isr() -> None:
    with ScriptedWatcher() as watcher:
        watcher.show(without_broker_3(1, 2), 120)
        watcher.show(without_broker_3(1), 40)
        downgraded = watcher.show(without_broker_3(1, 2), 120)
        assert rows(watcher.show(without_broker_3(1), 40)) == ["firing red broker-missing:3"]
    assert rows(downgraded) == ["resolved red broker-missing:3"]
    assert downgraded[0].annotations["summary"] == "broker 3 is down (downgraded to a warning)"


def test_critical_alert_is_not_downgraded_when_data_is_missing() -> None:
    with ScriptedWatcher() as watcher:
        watcher.show(without_broker_3(1), 120)
        assert watcher.show(without_broker_3(1, min_isr=None), 120) == []
        watcher.script.unavailable_reason = "no answer"
        assert rows(watcher.show(without_broker_3(1, 2), 120)) == ["firing red watcher-blind"]


@pytest.mark.parametrize("pattern", ["under-min-isr:test-*", "under-min-isr"])
def test_ignoring_a_problem_resolves_its_alert_and_records_the_cluster_as_healthy(pattern: str) -> None:
    with ScriptedWatcher() as watcher:
        watcher.show(UNDER_MIN_ISR, 60)
    with ScriptedWatcher(ignore=["under-min-isr:other"], now=watcher.now) as watcher:
        assert watcher.show(UNDER_MIN_ISR, 60) == []
    with ScriptedWatcher(ignore=[pattern], now=watcher.now) as watcher:
        news = watcher.show(UNDER_MIN_ISR, 120)
    assert rows(news) == ["resolved red under-min-isr:test-1"]
    assert news[0].annotations["summary"].endswith("(now ignored)")
    assert [one.state for one in read_health_history("prod").periods] == [
        HealthState.RED,
        HealthState.HEALTHY,
    ]


def test_cluster_health_is_recorded_as_partly_unknown_while_the_controller_is_unknown() -> None:
    with ScriptedWatcher() as watcher:
        assert watcher.show(replace(small(), controller=None), 600) == []
    assert [one.state for one in read_health_history("prod").periods] == [HealthState.PARTLY_KNOWN]


@pytest.mark.slow
def test_stuck_groups_beyond_the_first_fifty_share_one_summary_alert() -> None:
    with ScriptedWatcher() as watcher:
        news = watcher.show(stuck(range(60)), 400)
    assert [one.key for one in news] == [*(f"group-stuck:g{n}" for n in range(50)), "group-stuck:*"]
    assert news[-1].annotations["summary"] == "10 more group-stuck problems"
    with ScriptedWatcher(ignore=["watcher-blind"], now=watcher.now) as watcher:
        assert watcher.show(ClusterState(), 1_000) == []
        assert watcher.show(stuck(reversed(range(60))), 100) == []
        assert rows(watcher.show(stuck(range(1, 51)), 200)) == [
            "resolved red group-stuck:g0", "firing red group-stuck:g50", "resolved red group-stuck:*",
        ]  # fmt: skip


@pytest.mark.slow
def test_critical_alert_is_sent_individually_even_if_warnings_have_reached_the_alert_limit() -> None:
    with ScriptedWatcher() as watcher:
        assert rows(watcher.show(stuck(amber=range(52)), 400))[50:] == ["firing amber group-stuck:*"]
        assert rows(watcher.show(stuck([60], range(52)), 400)) == ["firing red group-stuck:g60"]
        assert rows(watcher.show(stuck([60, 51], range(51)), 400)) == ["firing red group-stuck:g51"]


@pytest.mark.slow
def test_warning_escalates_to_critical_even_if_the_limit_of_critical_alerts_is_reached() -> None:
    with ScriptedWatcher() as watcher:
        watcher.show(stuck(amber=[60]), 400)
        watcher.show(stuck(range(51), [60]), 400)
        assert rows(watcher.show(stuck([*range(51), 60]), 60)) == ["firing red group-stuck:g60"]


@pytest.mark.slow
def test_summary_alert_for_stuck_groups_stays_critical_while_one_group_has_unknown_lag() -> None:
    ambers = stuck(range(50), range(100, 151))
    with ScriptedWatcher() as watcher:
        assert rows(watcher.show(stuck(range(51), range(100, 151)), 400))[-1] == "firing red group-stuck:*"
        assert watcher.show(replace(ambers, groups=view(listed("g50"))), 200) == []
        assert rows(watcher.show(ambers, 100)) == ["resolved red group-stuck:*", "firing amber group-stuck:*"]


def test_restarted_watcher_does_not_downgrade_a_connector_alert_while_group_lag_is_unknown() -> None:
    """A stuck group turns its connector's alert red, and takes minutes to find again after a restart."""

    def sink(severity: Severity, status: LagStatus | None) -> ClusterState:
        tasks = (ConnectorTask(0, RUNNING, "w"), ConnectorTask(1, FAILED, "w"))
        connectors = ConnectorsSnapshot((Connector("s3", SINK, RUNNING, "w", tasks, group="g"),))
        details = {"g": detail("g", part(0, 900, 900, status=status))} if status else {}
        failed = with_problems(Problem(ProblemKind.TASK_FAILED, ProblemSubject(connector="s3"), severity))
        return replace(failed, connectors=connectors, groups=view(listed("g"), details=details))

    with ScriptedWatcher() as watcher:
        watcher.show(sink(Severity.RED, LagStatus.STALLED), 100)
    with ScriptedWatcher(now=watcher.now) as watcher:
        assert watcher.show(sink(Severity.AMBER, None), 200) == []
        news = watcher.show(sink(Severity.AMBER, LagStatus.OK), 100)
    assert rows(news) == ["resolved red task-failed:s3", "firing amber task-failed:s3"]


@pytest.mark.slow
async def test_delivered_alerts_are_not_sent_again_after_the_watcher_crashes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pager = Pager()
    writes = list[str]()
    write = WatchStateStore.write
    with ScriptedWatcher(pager) as watcher:
        watcher.show(failed_disks(40), 60)
        monkeypatch.setattr(WatchStateStore, "write", lambda *args: writes.append(args[1]) or write(*args))
        async with watcher.delivering():
            await pager.wait_for(40)
    assert writes == []
    journal = WatchStateStore("prod").directory / "receipts.jsonl"
    journal.write_text(journal.read_text() + '\n["cut o')
    with ScriptedWatcher(pager, now=watcher.now) as watcher:
        assert watcher.dispatch.waiting == [("pager", 0)]
        watcher.show(failed_disks(41), 60)
    assert not journal.exists()
    with ScriptedWatcher(pager, now=watcher.now) as watcher:
        assert watcher.dispatch.waiting == [("pager", 1)]


async def test_delivered_alert_is_not_resent_after_a_restart_even_if_the_delivery_log_is_unwritable() -> None:
    pager = Pager()
    with ScriptedWatcher(pager) as watcher:
        watcher.show(UNDER_MIN_ISR, 60)
        (WatchStateStore("prod").directory / "receipts.jsonl").mkdir()
        async with watcher.delivering():
            await pager.wait_for(1)
        watcher.show(UNDER_MIN_ISR, 10)
    with ScriptedWatcher(pager, now=watcher.now) as watcher:
        assert watcher.dispatch.waiting == [("pager", 0)]


async def test_alerts_are_queued_until_the_file_with_the_receiver_address_becomes_readable() -> None:
    pager = Pager()
    is_readable = False

    def load() -> Receiver:
        if not is_readable:
            raise ConfigError("no such file")
        return pager

    with ScriptedWatcher(receiver_loaders={"alerts[0]": load, "alerts[1]": load}) as watcher:
        async with watcher.delivering():
            await asyncio.wait_for(watcher.dispatch.has_tried.wait(), PATIENCE_S)
            watcher.show(UNDER_MIN_ISR, 60)
            watcher.show(small(), 120)
            assert "cannot send alerts to alerts[0]: no such file" in watcher.messages
            is_readable = True
            watcher.dispatch.reload()
            await pager.wait_for(2)
    assert rows(pager.alerts) == ["firing red under-min-isr:test-1", "resolved red under-min-isr:test-1"]


async def test_watcher_restores_alerts_and_health_history_saved_by_the_first_ktui_release() -> None:
    directory = WatchStateStore("prod").directory
    pager = Pager()
    shutil.copytree(RELEASED_STATE, directory)
    assert [one.key for one in read_health_history("prod").periods] == [
        "under-min-isr:test-1",
        "broker-missing:3",
    ]
    with ScriptedWatcher(pager, now=NOW + 200) as watcher:
        async with watcher.delivering():
            await pager.wait_for(2)
    assert rows(pager.alerts) == ["firing red broker-missing:3", "resolved red under-min-isr:test-1"]
    stored = json.loads((RELEASED_STATE / "alerts.json").read_text())["ended"][0]
    assert all(
        stored[name] == getattr(pager.alerts[1], name) for name in ("starts_at", "ends_at", "annotations")
    )
    slow = topic("slow", [partition(0, (1, 2), (1,))], settings=replace(SETTINGS, min_isr=1))
    with ScriptedWatcher(pager, now=NOW + 200) as watcher:
        assert watcher.dispatch.waiting == [("pager", 0)]
        # The pending period of `slow` began 100 s before the state was saved.
        assert rows(watcher.show(kraft([slow]), 210)) == [
            "resolved amber broker-missing:3", "resolved red broker-missing:3", "firing amber under-replicated:slow",
        ]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True])
def test_cluster_id_change_fires_an_alert_that_resolves_after_an_hour(is_restarted: bool) -> None:
    old = replace(small(), cluster_id="old-id")
    new = replace(small(), cluster_id="new-id")
    with ExitStack() as stack:
        watcher = stack.enter_context(ScriptedWatcher())
        assert watcher.show(old, 60) == []
        if is_restarted:
            stack.close()
            watcher = stack.enter_context(ScriptedWatcher(now=watcher.now))
        (alert,) = watcher.show(new, 3_500)
        assert rows([alert]) == ["firing red cluster-mismatch:replaced"]
        assert "from old-id to new-id" in alert.annotations["description"]
        assert sum("from old-id to new-id" in message for message in watcher.messages) == 1
        assert rows(watcher.show(new, 300)) == ["resolved red cluster-mismatch:replaced"]


def test_cluster_id_change_fires_no_alert_if_cluster_mismatch_is_on_the_ignore_list() -> None:
    with ScriptedWatcher(ignore=["cluster-mismatch"]) as watcher:
        watcher.show(replace(small(), cluster_id="old-id"), 60)
        assert watcher.show(replace(small(), cluster_id="new-id"), 60) == []


def test_wall_clock_jump_does_not_shorten_an_alert_pending_period(monkeypatch: pytest.MonkeyPatch) -> None:
    async def alert_times() -> list[float]:
        began = time.monotonic()
        steps = [0.0]
        times = []
        monkeypatch.setattr(time, "time", lambda: NOW + time.monotonic() - began + steps[-1])
        with ScriptedWatcher() as watcher:
            monkeypatch.setattr(ScriptedWatcher, "tick", ClusterWatcher.tick)
            watcher.show(without_broker_3(1, 2), 0)
            async with watcher.delivering():
                for second in range(90):
                    await asyncio.sleep(1)
                    steps.append(3_600.0 if second >= 10 else 0.0)
                    times += [time.monotonic() - began] * (len(watcher.news) - len(times))
        return times

    assert run_virtual(alert_times(), monkeypatch) == [pytest.approx(62, abs=2)]


@pytest.mark.extended
async def test_work_per_delivered_alert_does_not_grow_with_the_number_of_alerts() -> None:
    async def calls_per_alert(count: int) -> float:
        with ScriptedWatcher(pager := Pager(), name=f"with-{count}") as watcher:
            watcher.show(failed_disks(count), 60)
            with Profile() as profile:
                async with watcher.delivering():
                    await pager.wait_for(count)
        return sum(entry.callcount for entry in profile.getstats()) / count

    assert await calls_per_alert(800) < 2.5 * await calls_per_alert(100)
