"""Which cluster states raise an alert, and what evidence resolves it."""

from dataclasses import replace

import pytest

from ktui.adapters.brokers.latency.model import LatencySnapshot
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE, NOT_REPORTED
from ktui.adapters.cluster.model import (
    HIDDEN_TOPICS,
    MIN_ISR,
    BrokerState,
    ClusterSnapshot,
    DiskSizes,
    LogDirUsage,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, ConnectorsSnapshot
from ktui.adapters.groups.model import LagStatus, Stall
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.transactions.model import TransactionsSnapshot
from ktui.adapters.watch.alerts.causes import (
    PENDING_PERIODS_S,
    is_confirmed_recovered,
    partly_blind_observations,
    problem_observations,
    unsupported_gaps,
)
from ktui.adapters.watch.alerts.lasting_lag import is_still_lagging
from tests.adapters.brokers.latency.measurements import FAST, diagnosed
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster, topic, up
from tests.tui import builders
from tests.tui.builders import NOW, SETTINGS, broker, kraft, partition, small, without_broker_2
from tests.tui.group_builders import detail, listed, part, view

LONG_S = 100_000.0
SILENT_WORKER = ConnectorsSnapshot(reason="No worker answers")


def cluster_state(
    snapshot: ClusterSnapshot,
    groups: GroupsSnapshot = EMPTY_GROUPS,
    connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED,
) -> ClusterState:
    problems = ProblemDetector().check(snapshot, groups, connectors, now=NOW)
    return ClusterState(snapshot, groups=groups, connectors=connectors, problems=problems)


def test_every_problem_kind_that_is_not_informational_has_an_alert_pending_period() -> None:
    notes = {
        ProblemKind.ONE_COPY,
        ProblemKind.VERSIONS_DIFFER,
        ProblemKind.UPGRADE_NOT_FINALIZED,
        ProblemKind.DELETION_WAITS,
        ProblemKind.LEADERS_AWAY,
    }
    assert set(ProblemKind) - PENDING_PERIODS_S.keys() == notes | {ProblemKind.GROUP_OFF_BY_ONE}


def test_missing_broker_raises_one_alert_without_separate_alerts_for_its_partitions() -> None:
    (seen,) = problem_observations(
        cluster_state(without_broker_2(small())), lambda problem: {"summary": problem.key}
    )
    assert (seen.key, seen.severity, seen.hold_s, seen.subject) == ("broker-missing:2", "red", 60, "2")
    assert seen.annotations == {"summary": "broker-missing:2"}


def test_fenced_broker_is_tracked_under_the_same_alert_as_a_missing_broker() -> None:
    fenced = replace(small(), brokers=(broker(1), broker(2, BrokerState.FENCED), broker(3)))
    (seen,) = problem_observations(cluster_state(fenced), lambda _: {})
    assert (seen.key, seen.cause) == ("broker-fenced:2", "broker-missing:2")


@pytest.mark.parametrize("kind", PENDING_PERIODS_S)
def test_no_alert_resolves_before_the_cluster_state_has_been_read(kind: ProblemKind) -> None:
    assert not is_confirmed_recovered(kind, "1", ClusterState(), LONG_S)
    scanned = replace(cluster_state(small(), view()), transactions=TransactionsSnapshot(scanned_at=NOW))
    measured = replace(scanned, latency=LatencySnapshot(diagnosed(FAST)))
    assert is_confirmed_recovered(kind, "1", measured, LONG_S)


def test_under_min_isr_alert_stays_active_while_a_missing_broker_keeps_the_isr_too_small() -> None:
    assert not is_confirmed_recovered(
        ProblemKind.UNDER_MIN_ISR, "orders", cluster_state(without_broker_2(small())), LONG_S
    )
    assert is_confirmed_recovered(
        ProblemKind.UNDER_MIN_ISR, "payments", cluster_state(without_broker_2(small())), LONG_S
    )


@pytest.mark.parametrize(
    ("in_sync", "least", "is_recovered"),
    [((), 2, False), ((1,), None, False), ((1, 2), 2, True), ((1, 2, 3), None, True)],
)
def test_under_min_isr_alert_stays_active_if_the_partition_is_offline_or_min_isr_is_unknown(
    in_sync: tuple[int, ...], least: int | None, is_recovered: bool
) -> None:
    orders = builders.topic(
        "orders", [partition(0, (1, 2, 3), in_sync)], settings=replace(SETTINGS, min_isr=least)
    )
    assert (
        is_confirmed_recovered(ProblemKind.UNDER_MIN_ISR, "orders", cluster_state(kraft([orders])), LONG_S)
        is is_recovered
    )


def test_controller_alert_does_not_resolve_while_the_quorum_is_unknown() -> None:
    assert not is_confirmed_recovered(
        ProblemKind.CONTROLLER_MISSING, None, cluster_state(replace(small(), quorum=None)), LONG_S
    )


def test_disk_full_alert_does_not_resolve_when_the_disk_fails() -> None:
    failed = DiskSizes(directories={1: (LogDirUsage("/data", "KAFKA_STORAGE_ERROR", None, None),)})
    assert not is_confirmed_recovered(
        ProblemKind.DISK_FULL, "1", cluster_state(replace(small(), sizes=failed)), LONG_S
    )


def test_failed_connector_and_its_failed_tasks_share_one_alert() -> None:
    kinds = (ProblemKind.TASK_FAILED, ProblemKind.CONNECTOR_FAILED)
    both = ProblemsSnapshot(
        tuple(Problem(kind, ProblemSubject(connector="sink"), Severity.RED) for kind in kinds)
    )
    assert {
        one.key: one.cause for one in problem_observations(ClusterState(problems=both), lambda _: {})
    } == {
        "task-failed:sink": "connector-failed:sink",
        "connector-failed:sink": "connector-failed:sink",
    }


def test_full_disk_alert_does_not_resolve_while_its_usage_or_growth_is_unknown() -> None:
    assert not is_confirmed_recovered(
        ProblemKind.DISK_FULL, "1", cluster_state(replace(small(), sizes=DiskSizes())), LONG_S
    )
    assert not is_confirmed_recovered(ProblemKind.DISK_FULL, "1", cluster_state(small()), 600)


def test_stuck_group_alert_resolves_only_after_the_group_has_been_observed_for_long_enough() -> None:
    late = view(listed("g"), details={"g": detail("g", part(0, 5, 900))})
    assert not is_confirmed_recovered(ProblemKind.GROUP_STUCK, "g", cluster_state(small(), late), 100)
    assert is_confirmed_recovered(ProblemKind.GROUP_STUCK, "g", cluster_state(small(), late), 600)
    assert is_confirmed_recovered(ProblemKind.GROUP_STUCK, "billing", cluster_state(small(), view()), 120)


@pytest.mark.parametrize(("committed", "is_recovered"), [(5, False), (900, True)])
def test_stuck_group_alert_stays_active_if_all_consumers_leave_while_lag_remains(
    committed: int, is_recovered: bool
) -> None:
    left = part(0, committed, 900, member=None, status=LagStatus.OK if is_recovered else LagStatus.STOPPED)
    empty = cluster_state(small(), view(listed("g"), details={"g": detail("g", left, members=())}))
    assert not empty.problems.of(ProblemKind.GROUP_STUCK)
    assert is_confirmed_recovered(ProblemKind.GROUP_STUCK, "g", empty, LONG_S) is is_recovered


@pytest.mark.parametrize("is_partial", [False, True])
def test_lag_alert_resolves_once_the_group_is_known_to_have_no_members_and_no_offsets(
    is_partial: bool,
) -> None:
    bare = replace(detail("g", members=()), is_partial=is_partial)
    seen = cluster_state(small(), view(listed("g"), details={"g": bare}))
    assert is_confirmed_recovered(ProblemKind.GROUP_BEHIND, "g", seen, 100) is not is_partial


def test_lag_alert_of_an_empty_group_stays_active_while_the_coordinator_is_loading() -> None:
    unread = replace(detail("g", members=()), reason="the coordinator is loading")
    seen = cluster_state(small(), view(listed("g"), details={"g": unread}))
    assert not is_confirmed_recovered(ProblemKind.GROUP_BEHIND, "g", seen, 100)


@pytest.mark.parametrize("behind_s", [None, 2.0])
def test_group_lag_alert_stays_active_while_the_time_lag_is_unknown(behind_s: float | None) -> None:
    dips = detail("g", part(0, 5, 900, status=LagStatus.OK, behind_s=behind_s))
    seen = cluster_state(small(), view(listed("g"), details={"g": dips}))
    assert is_confirmed_recovered(ProblemKind.GROUP_BEHIND, "g", seen, LONG_S) is (behind_s is not None)


def test_stuck_group_alert_stays_active_while_a_coordinator_is_unresponsive() -> None:
    silent = cluster_state(small(), view(stale_coordinators=frozenset({1})))
    assert not is_confirmed_recovered(ProblemKind.GROUP_STUCK, "unlisted", silent, LONG_S)
    assert not is_confirmed_recovered(ProblemKind.GROUP_STUCK, "billing", silent, LONG_S)


def test_unresponsive_connect_worker_raises_its_own_alert_and_keeps_task_alerts_unresolved() -> None:
    blind = cluster_state(small(), connectors=SILENT_WORKER)
    assert not is_confirmed_recovered(ProblemKind.TASK_FAILED, None, blind, LONG_S)
    (seen,) = partly_blind_observations(blind)
    assert (seen.key, seen.is_explained) == ("watcher-blind:connectors", False)
    assert seen.annotations["description"] == "No worker answers"


def test_topics_hidden_by_acls_raise_an_alert() -> None:
    hidden = ReadFailure(
        *HIDDEN_TOPICS, "needs Describe on Topic of 400 more topics", NOW, kind=FailureKind.DENIED
    )
    (seen,) = partly_blind_observations(cluster_state(replace(small(), faults=(hidden,))))
    assert (seen.key, seen.annotations["description"]) == ("watcher-blind:topics", hidden.reason)


def test_alert_is_raised_if_min_isr_is_unreadable_for_an_under_replicated_topic() -> None:
    short = builders.topic(
        "orders", [partition(0, (1, 2, 3), (1,))], settings=replace(SETTINGS, min_isr=None)
    )
    denied = ReadFailure(MIN_ISR, "topics", "needs DescribeConfigs", NOW, kind=FailureKind.DENIED)
    (seen,) = partly_blind_observations(cluster_state(kraft([short], faults=(denied,))))
    assert (seen.key, seen.is_explained) == ("watcher-blind:topics", False)
    assert seen.annotations["description"] == "min.insync.replicas is unknown: needs DescribeConfigs"


@pytest.mark.parametrize(
    "reason", [f"1 or more topics: {NOT_REPORTED}", "the server does not support DescribeConfigs"]
)
def test_no_alert_is_raised_if_a_kafka_compatible_server_does_not_report_min_isr(reason: str) -> None:
    old = [replace(broker(number), version=KAFKA_COMPATIBLE) for number in (1, 2, 3)]
    absent = ReadFailure(MIN_ISR, "topics", reason, NOW, kind=FailureKind.UNSUPPORTED)
    healthy = cluster_state(replace(small(), brokers=tuple(old), faults=(absent,)))
    assert unsupported_gaps(healthy) == {MIN_ISR}
    assert not list(partly_blind_observations(healthy))


def test_broker_outage_suppresses_the_alert_about_unreadable_groups() -> None:
    snapshot = replace(
        without_broker_2(small()),
        faults=(ReadFailure(*HIDDEN_TOPICS, "needs Describe", NOW, kind=FailureKind.DENIED),),
    )
    blind = cluster_state(snapshot, view(stale_coordinators=frozenset({2})), SILENT_WORKER)
    assert {one.key: one.is_explained for one in partly_blind_observations(blind)} == {
        "watcher-blind:topics": False,
        "watcher-blind:groups": True,
        "watcher-blind:connectors": False,
    }


@pytest.mark.parametrize("before", [BrokerState.SHUTTING_DOWN, BrokerState.UP])
def test_broker_outage_counts_as_planned_if_it_began_with_a_controlled_shutdown(before: BrokerState) -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(topic("a"), brokers=())
    for state in (BrokerState.UP, before, BrokerState.FENCED):
        scripted.apply(scripted.brokers(up(1, 10), up(2, 11, state), up(3, 12)))
        scripted.wait(1)
    gone = replace(cluster_state(scripted.reducer.snapshot), timeline=scripted.reducer.timeline.view)
    (seen,) = problem_observations(gone, lambda _: {})
    assert (seen.cause, seen.is_planned) == ("broker-missing:2", before is BrokerState.SHUTTING_DOWN)


def test_topic_alert_resolves_if_the_topic_is_deleted_but_not_if_acls_hide_the_topic() -> None:
    assert is_confirmed_recovered(
        ProblemKind.UNDER_MIN_ISR, "deleted", cluster_state(small()), LONG_S, {"secret"}
    )
    assert not is_confirmed_recovered(
        ProblemKind.UNDER_MIN_ISR, "secret", cluster_state(small()), LONG_S, {"secret"}
    )


@pytest.mark.parametrize(
    ("kind", "behind_s", "stalled_s", "group", "is_firing"),
    [
        (ProblemKind.GROUP_BEHIND, 1800.0, 1.0, "g", True),
        (ProblemKind.GROUP_BEHIND, 200.0, 1.0, "g", False),
        (ProblemKind.GROUP_BEHIND, 1800.0, 1.0, "batch", False),
        (ProblemKind.GROUP_STUCK, 1800.0, 50.0, "g", True),
        (ProblemKind.GROUP_STUCK, 1800.0, 1.0, "g", False),
    ],
)
def test_group_alert_outlasts_one_dip_or_commit(
    kind: ProblemKind, behind_s: float, stalled_s: float, group: str, is_firing: bool
) -> None:
    dipped = part(0, 5, 900, status=LagStatus.OK, behind_s=behind_s, stall=Stall(stalled_s, None, True))
    assert is_still_lagging(kind, detail(group, dipped), ProblemLimits((("batch", 3600.0),))) is is_firing
