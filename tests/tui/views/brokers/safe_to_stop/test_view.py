"""`B` on a broker: whether it is safe to stop, why not, and which node is next."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from ktui.adapters.brokers.safe_to_stop.model import NodeRole, ReasonKind, StopVerdict, UnsafeReason
from ktui.adapters.brokers.safe_to_stop.rolling_restart import SETTLE_TIME_S
from ktui.adapters.brokers.safe_to_stop.stop_check import MAX_CHECK_AGE_S
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import HIDDEN_TOPICS, NO_ZOOKEEPER, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import FailureKind, NoResponseError
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.views.brokers.safe_to_stop import poller
from ktui.tui.views.brokers.safe_to_stop.details import affected_partition_lines
from ktui.tui.views.brokers.safe_to_stop.rows import summarize_stop_impact
from ktui.widgets.text.cells import plain
from tests.support import broker_faults
from tests.tui.builders import NOW, broker, kraft, partition, small, topic, without_broker_2, zookeeper
from tests.tui.harness import SMALL, Console, console
from tests.tui.views.brokers.safe_to_stop.stubs import Brokers, quorum_of


@pytest.fixture
def brokers(monkeypatch: pytest.MonkeyPatch) -> Brokers:
    brokers = Brokers()
    monkeypatch.setattr(poller, "StopCheck", brokers.check)
    monkeypatch.setattr(poller, "fetch_current_quorum", quorum_of)
    return brokers


@asynccontextmanager
async def opened(
    snapshot: ClusterSnapshot, *keys: str, size: tuple[int, int] = SMALL, ignore: tuple[str, ...] = ()
) -> AsyncIterator[Console]:
    """Open the stop check from the Brokers screen."""
    publisher = SimpleNamespace(snapshot=lambda: ui.feed.state.snapshot)
    target = ConnectionConfig(timeout_s=1.0, limits=ProblemLimits(ignore=ignore))
    cluster = SimpleNamespace(pool=None, zookeeper=None, target=target, publisher=publisher)
    async with console(snapshot, cluster=cluster, size=size) as ui:
        await ui.press("2", *keys, "B")
        yield ui


async def poll_again(ui: Console, snapshot: ClusterSnapshot | None = None, later_s: float = 3.0) -> None:
    """Publish the snapshot, if any, and advance to the next check."""
    if snapshot is not None:
        await ui.publish(snapshot)
    await ui.pass_time(later_s)
    await ui.settle()


def with_broker_2_back(snapshot: ClusterSnapshot, came_at: float) -> ClusterSnapshot:
    """Return a healthy cluster in which broker 2 has just returned."""
    healthy = small()
    brokers = tuple(replace(each, since=came_at) if each.id == 2 else each for each in healthy.brokers)
    return replace(healthy, brokers=brokers, revision=snapshot.revision + 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("isr", "advice"), [((1, 2), "Broker 3 is out of sync"), ((1,), "No restart explains")]
)
async def test_controlled_shutdown_can_explain_only_one_broker_leaving_the_isrs(
    brokers: Brokers, isr: tuple[int, ...], advice: str
) -> None:
    def cluster(in_sync: tuple[int, ...]) -> ClusterSnapshot:
        return broker_faults.cluster(
            *(broker_faults.with_isr(name, in_sync) for name in ("orders", "payments"))
        )

    async with opened(cluster((1, 2, 3))) as ui:
        await ui.until(lambda: "Next: broker" in ui.text)
        await poll_again(ui, cluster(isr))
        await ui.until(lambda: advice in ui.text)
        assert "Next: broker" not in ui.text


@pytest.mark.slow
async def test_safe_to_stop_check_opens_on_the_selected_broker(brokers: Brokers) -> None:
    async with opened(small(), "down") as ui:
        await ui.until(lambda: "─ Broker 2: yes" in ui.text)
        assert "partitions stay online" in ui.line_with("● 2 ")
        assert "Next: broker 2." in ui.text
        await ui.press("escape")
        assert "Brokers  3 known" in ui.text


@pytest.mark.slow
async def test_next_broker_is_safe_to_stop_only_after_the_restarted_one_stays_in_sync_for_a_while(
    brokers: Brokers,
) -> None:
    away = without_broker_2(small())
    async with opened(away, "g") as ui:
        await ui.until(lambda: "Broker 2 has been down" in ui.text)
        await poll_again(ui, with_broker_2_back(away, NOW + 3))
        await ui.until(lambda: "appears to be in sync" in ui.text and "─ Broker 1: wait" in ui.text)
        assert "yes" not in ui.text
        await poll_again(ui, later_s=SETTLE_TIME_S)
        await ui.until(lambda: "─ Broker 1: yes" in ui.text)


@pytest.mark.slow
async def test_safe_to_stop_check_advises_waiting_until_a_down_broker_is_back_in_sync(
    brokers: Brokers,
) -> None:
    async with opened(without_broker_2(small()), "g") as ui:
        await ui.until(lambda: "─ Broker 1: no" in ui.text)
        assert "down 41s" in ui.line_with("○ 2 ")
        assert "until broker 2 is back in sync" in " ".join(ui.text.split())
        assert "Broker 2 has been down for 41s. Do not stop another node" in ui.text


def with_single_replicas(*ids: int) -> ClusterSnapshot:
    audit = topic("audit", [partition(index, (node,)) for index, node in enumerate(ids)])
    return replace(small(), topics=TopicMap.of([*small().topics, audit]))


@pytest.mark.slow
async def test_rolling_restart_passes_over_a_broker_whose_stop_causes_an_outage(brokers: Brokers) -> None:
    async with opened(with_single_replicas(1)) as ui:
        await ui.until(lambda: "─ Broker 1: causes outage" in ui.text)
        assert "audit-0 would be offline" in ui.line_with("✕ 1 ")
        assert '"one-copy:audit"' in ui.text
        assert "M add replica" in ui.keys
        assert "replication factor to 3" in ui.text, "min ISR is 2"
        await ui.until(lambda: "Next: broker 2." in ui.text)
        view = ui.app.pages.view
        assert view.selection_for_command("reassign").topics == ("audit",)
        assert (
            view.selection_for_command("delete")
            == view.current_selection()
            == Selection(resource=SelectedBroker(1))
        )


@pytest.mark.slow
async def test_rolling_restart_halts_if_every_remaining_node_causes_an_outage(brokers: Brokers) -> None:
    async with opened(zookeeper(list(with_single_replicas(1, 2, 3).topics))) as ui:
        await ui.until(lambda: "Do not stop broker" in ui.text)
        assert "Next:" not in ui.text
        assert all("causes outage" in ui.line_with(f"✕ {node} ") for node in (1, 2, 3))


@pytest.mark.slow
async def test_rolling_restart_names_a_broker_whose_outage_the_profile_accepts(brokers: Brokers) -> None:
    async with opened(with_single_replicas(1), ignore=("one-copy:aud*",)) as ui:
        await ui.until(lambda: "▲ Next: broker 1, but audit-0 would be offline." in ui.text)
        await ui.until(lambda: "─ Broker 1: yes, accepted" in ui.text)
        assert "audit-0 would be offline" in ui.line_with("▲ 1 ")
        assert f"{small().shares[1].leaders} leaders would move" in ui.text


@pytest.mark.slow
async def test_safe_to_stop_check_stays_pending_while_no_broker_responds(brokers: Brokers) -> None:
    brokers.error = NoResponseError("no broker is responding")
    async with opened(small()) as ui:
        await ui.until(lambda: "checking" in ui.text)
        await ui.until(lambda: "no broker is responding" in ui.text)
        assert "Next:" not in ui.text
        brokers.error = None
        await poll_again(ui, later_s=11)
        await ui.until(lambda: "Next: broker 1." in ui.text)


@pytest.mark.slow
async def test_rolling_restart_suggests_no_next_broker_while_zookeeper_is_down(brokers: Brokers) -> None:
    down = ReadFailure(*NO_ZOOKEEPER, "connection refused", NOW - 600, blocks=True, kind=FailureKind.REFUSED)
    async with opened(zookeeper([topic("orders")], faults=(down,))) as ui:
        await ui.until(lambda: "Wait: " in ui.text and "─ Broker 1: no" in ui.text)
        assert "ZooKeeper is unreachable: if" in ui.line_with("✕ 1 ")
        assert "Next:" not in ui.text


@pytest.mark.slow
async def test_safe_to_stop_verdict_is_unknown_if_some_topics_cannot_be_described(brokers: Brokers) -> None:
    hidden = ReadFailure(
        *HIDDEN_TOPICS, "needs Describe on Topic of 1 more topic", NOW, kind=FailureKind.DENIED
    )
    async with opened(replace(small(), faults=(hidden,))) as ui:
        await ui.until(lambda: "─ Broker 1: unknown" in ui.text)
        assert "not verified: topic visibility, partition availability" in ui.text
        assert "Next: broker" not in ui.text


@pytest.mark.slow
async def test_safe_to_stop_verdict_outlasts_a_slow_check_but_not_an_overdue_one(brokers: Brokers) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        brokers.is_held = True
        await poll_again(ui)
        assert "─ Broker 1: yes" in ui.text
        await ui.pass_time(MAX_CHECK_AGE_S / 4)
        await ui.until(lambda: "─ Broker 1: checking" in ui.text and "Next:" not in ui.text)
        brokers.is_held = False
        await ui.until(lambda: "Next: broker 1." in ui.text)


@pytest.mark.slow
async def test_outdated_safe_to_stop_verdict_is_withdrawn_if_the_next_check_hangs(brokers: Brokers) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        brokers.is_held = True
        await ui.pass_time(MAX_CHECK_AGE_S + 1)
        await ui.until(lambda: "─ Broker 1: checking" in ui.text and "Next:" not in ui.text)
        brokers.is_held = False


@pytest.mark.slow
async def test_rolling_restart_counts_a_restarted_broker_as_done_only_after_a_waiting_period(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        away = without_broker_2(small())
        await poll_again(ui, away)
        await ui.until(lambda: "Broker 2 has been down" in ui.text)
        await poll_again(ui, with_broker_2_back(away, NOW + ui.feed.clocks.passed))
        await ui.until(lambda: "Broker 2 came back" in ui.text)
        assert "0 of 6 done" in ui.text
        await poll_again(ui, later_s=SETTLE_TIME_S)
        await ui.until(lambda: "1 of 6 done" in ui.text)
        assert "done" in ui.line_with("● 2 ")
        assert "Next: broker 1." in ui.text


@pytest.mark.extended
async def test_rolling_restart_notices_a_broker_restart_while_another_screen_is_shown(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        await ui.press("3")
        away = without_broker_2(small())
        await ui.publish(away)
        await ui.pass_time(60)
        await ui.publish(with_broker_2_back(away, NOW + 50))
        await ui.press("2", "B")
        await ui.until(lambda: "Broker 2 came back" in ui.text)


@pytest.mark.slow
async def test_safe_to_stop_screen_gives_one_verdict_for_stopping_all_marked_nodes_at_once(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "─ Broker 1: yes" in ui.text)
        await ui.press("space", "space")
        await poll_again(ui)
        await ui.until(lambda: "Nodes 1 and 2 together: no" in ui.text)
        assert "PARTITION " in ui.text
        await ui.press("u", "up")
        await ui.until(lambda: "─ Broker 2: yes" in ui.text)


@pytest.mark.slow
@pytest.mark.extended(unless=["b-*"])
@pytest.mark.parametrize(
    ("typed", "title"), [("1 3", "Nodes 1 and 3 together"), ("b", "Broker 2: yes"), ("3", "Broker 3")]
)
async def test_safe_to_stop_command_accepts_node_ids_or_a_rack(
    brokers: Brokers, typed: str, title: str
) -> None:
    async with opened(small()) as ui:
        await ui.press("colon")
        await ui.type(f"safe-to-stop {typed}")
        await ui.press("enter")
        await ui.until(lambda: title in ui.text)


@pytest.mark.slow
async def test_rolling_restart_can_skip_a_broker_and_include_it_again(brokers: Brokers) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        await ui.press("x")
        assert "skipped" in ui.line_with("● 1 ")
        assert "Next: broker 2." in ui.text
        assert "0 of 5 done" in ui.text
        await ui.press("x")
        assert "Next: broker 1." in ui.text


@pytest.mark.slow
async def test_rolling_restart_tells_the_user_how_to_skip_a_controller(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        await ui.press("x", "down", "x", "down", "x")
        assert "Next: controller 102." in ui.text
        assert "press x to skip it" in " ".join(ui.text.split())


@pytest.mark.slow
async def test_leader_election_targets_the_restarted_broker_regardless_of_the_cursor(
    brokers: Brokers,
) -> None:
    async with opened(without_broker_2(small())) as ui:
        await ui.until(lambda: "Broker 2 has been down" in ui.text)
        rows = [partition(0, (2, 1, 3), leader=1)]
        await poll_again(ui, replace(small(), topics=TopicMap.of([topic("orders", rows)]), revision=9))
        await ui.until(lambda: "Broker 2 came back" in ui.text)
        await poll_again(ui, later_s=SETTLE_TIME_S)
        await ui.until(lambda: "leadership of 1 partition" in ui.text)
        await ui.press("g")
        assert "E elect for broker 2" in ui.keys
        assert ui.app.pages.view.selection_for_command("elect").values["broker"] == 2


@pytest.mark.slow
async def test_bell_rings_when_the_next_node_is_safe_to_stop(
    brokers: Brokers, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with opened(without_broker_2(small())) as ui:
        rung: list[bool] = []
        monkeypatch.setattr(ui.app, "bell", lambda: rung.append(True))
        await ui.until(lambda: "Broker 2 has been down" in ui.text)
        await ui.press("m")
        assert "bell rings when the next node is safe to stop" in ui.text
        await poll_again(ui, with_broker_2_back(small(), NOW))
        await ui.until(lambda: "Broker 2 came back" in ui.text)
        assert not rung
        await poll_again(ui, later_s=SETTLE_TIME_S)
        await ui.until(lambda: bool(rung))


@pytest.mark.slow
@pytest.mark.extended(unless=["size0"])
@pytest.mark.parametrize("size", [(60, 20), (80, 24), (160, 45)])
async def test_safe_to_stop_check_of_30_brokers_fits_every_terminal_size(
    brokers: Brokers, size: tuple[int, int]
) -> None:
    many = tuple(broker(id) for id in range(1, 31))
    async with opened(replace(without_broker_2(small()), brokers=many), size=size) as ui:
        await ui.until(lambda: "Rolling restart" in ui.text and "─ Broker 1: " in ui.text)


@pytest.mark.extended
async def test_safe_to_stop_verdict_is_withdrawn_when_the_user_selects_different_nodes(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "─ Broker 1: yes" in ui.text)
        await ui.press("space", "space")
        await poll_again(ui)
        await ui.until(lambda: "Nodes 1 and 2 together: no" in ui.text)
        brokers.is_held = True
        await ui.press("up", "space", "G", "space")
        await ui.until(lambda: "Nodes 1 and 101 together: checking" in ui.text)
        brokers.is_held = False


@pytest.mark.slow
@pytest.mark.extended(unless=["nowhere"])
@pytest.mark.parametrize("typed", ["1 9", "nowhere"])
async def test_safe_to_stop_command_reports_an_unknown_node_or_rack(brokers: Brokers, typed: str) -> None:
    async with opened(small()) as ui:
        await ui.press("colon")
        await ui.type(f"safe-to-stop {typed}")
        await ui.press("enter")
        await ui.until(lambda: "No broker, controller or rack is named" in ui.text)
        assert "marked" not in ui.text


@pytest.mark.slow
async def test_rolling_restart_continues_after_the_user_skips_a_broker_that_is_down(brokers: Brokers) -> None:
    alone = topic("audit", [partition(0, (2,))])
    async with opened(without_broker_2(replace(small(), topics=TopicMap.of([alone]))), "g", "down") as ui:
        await ui.until(lambda: "Broker 2 has been down" in ui.text)
        await poll_again(ui)
        await ui.press("x")
        await poll_again(ui)
        await ui.until(lambda: "Next: broker 1." in ui.text)


def test_safe_to_stop_details_count_partitions_missing_from_metadata_without_listing_them() -> None:
    reason = UnsafeReason(ReasonKind.OFFLINE, 5_000, (("orders", tuple(range(5_000))),))
    lines = affected_partition_lines(
        StopVerdict(1, NodeRole.BROKER, (reason,)), kraft([topic("orders", 3)]), 80, 20
    )
    assert plain(lines[-1]).strip() == "and 4,997 more"


@pytest.mark.slow
@pytest.mark.parametrize(("since", "holds_up"), [(NOW - 300, False), (NOW + 1, True)])
async def test_stuck_group_blocks_a_rolling_restart_only_if_it_got_stuck_after_the_restart_began(
    brokers: Brokers, since: float, holds_up: bool
) -> None:
    async with opened(small()) as ui:
        await ui.until(lambda: "Next: broker 1." in ui.text)
        stuck = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED, since)
        assert ui.feed.on_state is not None
        ui.feed.on_state(replace(ui.feed.state, problems=ProblemsSnapshot((stuck,))))
        await ui.until(lambda: "reports is stuck" in ui.header)
        await poll_again(ui)
        await ui.until(lambda: all(worker.is_finished for worker in ui.app.workers))
        assert ("snooze the problem: press 5, then x." in ui.text) is holds_up


@pytest.mark.slow
async def test_safe_to_stop_screen_says_how_to_resume_if_the_console_is_paused(brokers: Brokers) -> None:
    async with opened(small(), "p") as ui:
        await ui.until(lambda: "The console is paused. Press p to resume." in ui.text)
        await ui.press("p")
        await ui.until(lambda: "paused" not in ui.text and "Checking…" not in ui.text)


@pytest.mark.extended
async def test_safe_to_stop_command_keeps_its_node_ids_if_an_admin_operation_has_just_finished(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        await ui.press("2", "colon")
        ui.app.state.changes_done += 1
        await ui.type("safe-to-stop 1 3")
        await ui.press("enter")
        await ui.until(lambda: "Nodes 1 and 3 together" in ui.text)


def test_safe_to_stop_summary_gives_the_total_number_of_partitions_that_would_go_offline() -> None:
    behind = UnsafeReason(ReasonKind.OFFLINE, 2, (("clicks", (0, 1)),), waits_for=(2,))
    alone = UnsafeReason(ReasonKind.OFFLINE, 1, (("audit", (0,)),))
    assert (
        summarize_stop_impact(StopVerdict(1, NodeRole.BROKER, (behind,), (alone,)))
        == "3 partitions of 2 topics would be offline"
    )


@pytest.mark.slow
async def test_safe_to_stop_check_continues_in_the_background_only_if_the_bell_alert_is_enabled(
    brokers: Brokers,
) -> None:
    async with opened(small()) as ui:
        view = ui.app.pages.view
        await ui.press("escape")
        assert not view.is_shown
        with patch.object(poller.StopVerdictPoller, "refresh_if_due") as refresh:
            view._track_in_background()
            view.run_command("notify")
            refresh.assert_not_called()
            view._track_in_background()
            refresh.assert_called_once()
