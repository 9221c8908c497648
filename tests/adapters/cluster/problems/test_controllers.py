"""Problems of controllers and ZooKeeper, detected in hand-built snapshots."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    NO_BROKER,
    NO_ZOOKEEPER,
    BrokerState,
    ClusterSnapshot,
    Controller,
    ControllerProbe,
    Mode,
    Quorum,
    QuorumReplica,
    ReadFailure,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import (
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.tracker import ProblemsSnapshot
from tests.adapters.cluster.clusters import broker


def controller_probe(
    controller: int, since: float | None = None, *, responds: bool | None = False
) -> ControllerProbe:
    reason = None if responds else "connection refused"
    return ControllerProbe(controller, f"c:{controller}", responds, since, reason)


def snapshot(*probes: ControllerProbe, **fields: object) -> ClusterSnapshot:
    brokers = tuple(map(broker, (1, 2, 3)))
    made = ClusterSnapshot(
        mode=Mode.KRAFT, brokers=brokers, is_loaded=True, brokers_loaded=True, controllers=probes
    )
    return replace(made, **fields)  # type: ignore[arg-type]


def leaderless(*probes: ControllerProbe, **fields: object) -> ClusterSnapshot:
    return snapshot(*probes, has_no_controller=True, controller_reason="no quorum leader", **fields)


def led(*behind: int, voters: Sequence[int] = (101, 102, 103)) -> Quorum:
    ages = {voter: 90.0 if voter in behind else 0.1 for voter in voters}
    return Quorum(voters[0], 7, 90, tuple(QuorumReplica(each, 9, 0, age) for each, age in ages.items()), ())


def detect(of: ClusterSnapshot) -> ProblemsSnapshot:
    return ProblemDetector().check(of, now=1_000.0)


@pytest.mark.parametrize("responds", [True, False])
def test_unreachable_cluster_is_not_reported_as_leaderless_unless_a_controller_responds(
    responds: bool,
) -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", since=42.0, blocks=True)
    seen = ClusterSnapshot(
        mode=Mode.KRAFT,
        has_no_controller=True,
        controllers=(controller_probe(101, responds=responds),),
        faults=(silence,),
    )
    keys = [problem.key for problem in ProblemDetector().check(seen, now=100.0).counted_problems]
    assert keys == ["cluster-unreachable", *(["no-controller"] if responds else [])]


def test_losing_two_of_three_voters_is_reported_as_one_critical_problem():
    view = detect(
        leaderless(
            controller_probe(101, 524.0), controller_probe(102, 500.0), controller_probe(103, responds=True)
        )
    )
    (worst,) = view.counted_problems
    assert (worst.key, worst.severity, worst.since) == ("no-controller", Severity.RED, 524.0)
    assert (worst.subject, worst.next) == (ProblemSubject(controllers=(101, 102)), SuggestedAction.START)
    assert worst.impact == ProblemImpact(may_fail=-1, count=3)
    assert [(each.key, each.since, each.explained_by) for each in view.problems[1:]] == [
        ("controller-missing:102", 500.0, "no-controller"),
        ("controller-missing:101", 524.0, "no-controller"),
    ]


@pytest.mark.parametrize(
    ("leaders", "is_elected"),
    [
        ((None, None, None), False),
        ((101, None, None), False),
        ((101, 102, None), False),
        ((102, 102, None), True),
    ],
)
def test_advice_is_to_wait_only_if_most_voters_agree_on_a_leader(leaders, is_elected):
    probes = (
        replace(controller_probe(node, responds=True), leader_id=leader)
        for node, leader in enumerate(leaders, 101)
    )
    (problem,) = detect(leaderless(*probes)).problems
    assert (problem.subject.controllers, problem.next, problem.impact.may_fail) == (
        (),
        SuggestedAction.WAIT if is_elected else SuggestedAction.INVESTIGATE,
        None,
    )


def test_controllers_unreachable_from_this_host_are_not_counted_as_down():
    (problem,) = detect(
        leaderless(*(controller_probe(each, responds=None) for each in (101, 102, 103)))
    ).problems
    assert (problem.next, problem.impact.may_fail) == (SuggestedAction.INVESTIGATE, None)


def test_no_controller_is_blamed_for_a_leaderless_quorum_until_the_controllers_are_probed():
    (problem,) = detect(leaderless()).problems
    assert (problem.subject, problem.next, problem.impact) == (
        ProblemSubject(),
        SuggestedAction.INVESTIGATE,
        ProblemImpact(),
    )


def test_controller_state_is_not_reported_as_unknown_if_the_quorum_has_no_leader():
    assert "controller" not in detect(leaderless()).not_known
    assert "controller" in detect(snapshot()).not_known


@pytest.mark.parametrize(("voters", "may_fail"), [((101, 102, 103), 0), ((101, 102, 103, 104, 105), 1)])
def test_warning_about_a_down_voter_says_how_many_more_voters_may_fail(voters: Sequence[int], may_fail: int):
    probes = (controller_probe(101, responds=True), controller_probe(102, 910.0))
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102, voters=voters))
    (problem,) = detect(seen).problems
    assert (problem.key, problem.severity) == ("controller-missing:102", Severity.AMBER)
    assert (problem.since, problem.reason, problem.next) == (
        910.0,
        "connection refused",
        SuggestedAction.START,
    )
    assert problem.impact == ProblemImpact(may_fail=may_fail)


@pytest.mark.parametrize(("responds", "may_fail"), [(False, -1), (True, 0)])
def test_lost_quorum_majority_is_reported_before_the_quorum_leader_resigns(responds: bool, may_fail: int):
    probes = (
        controller_probe(101, responds=True),
        controller_probe(102, 910.0),
        controller_probe(103, 990.0, responds=responds),
    )
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102, 103))
    assert [problem.impact.may_fail for problem in detect(seen).problems] == [may_fail, may_fail]


def test_advice_is_to_investigate_if_a_voter_responds_but_lags():
    probes = (controller_probe(101, responds=True), controller_probe(102, responds=True))
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102))
    (problem,) = detect(seen).problems
    assert (problem.key, problem.next) == ("controller-missing:102", SuggestedAction.INVESTIGATE)


def test_failed_connections_to_controllers_are_ignored_if_the_quorum_is_healthy():
    seen = snapshot(
        controller_probe(101), controller_probe(102), controller=Controller(101, 7, "quorum"), quorum=led()
    )
    assert detect(seen).is_healthy


def test_outage_of_a_combined_broker_and_controller_is_reported_as_one_problem():
    brokers = tuple(
        replace(broker(each), state=BrokerState.MISSING if each == 2 else BrokerState.UP)
        for each in (1, 2, 3)
    )
    probes = (controller_probe(1, responds=True), controller_probe(2, 910.0))
    controller = Controller(1, 7, "quorum")
    view = detect(snapshot(*probes, brokers=brokers, controller=controller, quorum=led(2, voters=(1, 2, 3))))
    assert [problem.key for problem in view.counted_problems] == ["broker-missing:2"]
    assert view.by_key["controller-missing:2"].explained_by == "broker-missing:2"


def test_unreachable_zookeeper_is_reported_as_the_critical_cause_of_a_missing_controller():
    silence = ReadFailure(
        *NO_ZOOKEEPER, "ZooKeeper does not answer; its data is stale", since=42.0, blocks=True
    )
    seen = leaderless(mode=Mode.ZOOKEEPER, faults=(silence,), sources=("poll", "zookeeper"))
    view = detect(seen)
    (worst,) = view.counted_problems
    assert (worst.kind, worst.severity, worst.since) == (
        ProblemKind.ZOOKEEPER_UNREACHABLE,
        Severity.RED,
        42.0,
    )
    assert (worst.next, worst.reason) == (SuggestedAction.START, "its data is stale")
    assert view.by_key["no-controller"].explained_by == worst.key


def test_zookeeper_outage_duration_is_only_a_lower_bound_if_zookeeper_never_responded():
    silence = ReadFailure(
        *NO_ZOOKEEPER, "connection refused", since=42.0, blocks=True, kind=FailureKind.REFUSED
    )
    worst = detect(ClusterSnapshot(faults=(silence,))).worst
    assert worst is not None
    assert (worst.kind, worst.is_at_least) == (ProblemKind.ZOOKEEPER_UNREACHABLE, True)


def test_cluster_is_reported_as_unreachable_if_zookeeper_lists_no_brokers():
    seen = leaderless(mode=Mode.ZOOKEEPER, brokers=(), sources=("zookeeper",))
    view = detect(seen)
    assert [problem.kind for problem in view.counted_problems] == [ProblemKind.CLUSTER_UNREACHABLE]
    assert view.by_key["no-controller"].explained_by == "cluster-unreachable"


def test_unreachable_zookeeper_is_no_problem_after_migration_to_kraft():
    silence = ReadFailure(
        *NO_ZOOKEEPER, "connection refused", since=42.0, blocks=True, kind=FailureKind.REFUSED
    )
    seen = snapshot(controller=Controller(101, 7, "quorum"), quorum=led(), faults=(silence,))
    assert detect(seen).problems == ()
