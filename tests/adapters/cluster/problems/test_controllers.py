"""What is wrong with controllers and ZooKeeper, by snapshots that were made up."""

from __future__ import annotations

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
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import ProblemImpact, ProblemKind, ProblemSubject, Severity, SuggestedAction
from ktui.adapters.problems.tracker import ProblemsSnapshot
from tests.adapters.cluster.clusters import broker


def asked(controller: int, since: float | None = None, *, answers: bool | None = False) -> ControllerProbe:
    reason = None if answers else "connection refused"
    return ControllerProbe(controller, f"c:{controller}", answers, since, reason)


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


def look(of: ClusterSnapshot) -> ProblemsSnapshot:
    return ProblemDetector().check(of, now=1_000.0)


@pytest.mark.parametrize("answers", [True, False])
def test_without_any_broker_only_controllers_can_say_that_there_is_none(answers: bool) -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", since=42.0, blocks=True)
    seen = ClusterSnapshot(
        mode=Mode.KRAFT,
        has_no_controller=True,
        controllers=(asked(101, answers=answers),),
        faults=(silence,),
    )
    wrong = [problem.key for problem in ProblemDetector().check(seen, now=100.0).counted_problems]
    assert wrong == ["cluster-unreachable", *(["no-controller"] if answers else [])]


def test_a_lost_majority_is_one_red_problem_that_names_who_is_missing_since_the_second_went():
    view = look(leaderless(asked(101, 524.0), asked(102, 500.0), asked(103, answers=True)))
    (worst,) = view.counted_problems
    assert (worst.key, worst.severity, worst.since) == ("no-controller", Severity.RED, 524.0)
    assert (worst.about, worst.next) == (ProblemSubject(controllers=(101, 102)), SuggestedAction.START)
    assert worst.effect == ProblemImpact(may_fail=-1, count=3)
    assert [(each.key, each.since, each.explained_by) for each in view.problems[1:]] == [
        ("controller-missing:102", 500.0, "no-controller"),
        ("controller-missing:101", 524.0, "no-controller"),
    ]


def test_an_election_that_takes_long_needs_nobody_to_be_started():
    (problem,) = look(leaderless(*(asked(each, answers=True) for each in (101, 102, 103)))).problems
    assert (problem.about.controllers, problem.next, problem.effect.may_fail) == (
        (),
        SuggestedAction.WAIT,
        None,
    )


def test_controllers_that_cannot_be_reached_from_here_are_not_counted_as_lacking():
    (problem,) = look(leaderless(*(asked(each, answers=None) for each in (101, 102, 103)))).problems
    assert (problem.next, problem.effect.may_fail) == (SuggestedAction.LOOK, None)


def test_before_anybody_was_asked_nobody_is_blamed():
    (problem,) = look(leaderless()).problems
    assert (problem.about, problem.next, problem.effect) == (
        ProblemSubject(),
        SuggestedAction.LOOK,
        ProblemImpact(),
    )


def test_that_there_is_no_controller_is_known():
    assert "controller" not in look(leaderless()).not_known
    assert "controller" in look(snapshot()).not_known


@pytest.mark.parametrize(("voters", "may_fail"), [((101, 102, 103), 0), ((101, 102, 103, 104, 105), 1)])
def test_a_silent_voter_is_amber_and_says_how_many_more_may_fail(voters: Sequence[int], may_fail: int):
    probes = (asked(101, answers=True), asked(102, 910.0))
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102, voters=voters))
    (problem,) = look(seen).problems
    assert (problem.key, problem.severity) == ("controller-missing:102", Severity.AMBER)
    assert (problem.since, problem.reason, problem.next) == (
        910.0,
        "connection refused",
        SuggestedAction.START,
    )
    assert problem.effect == ProblemImpact(may_fail=may_fail)


@pytest.mark.parametrize(("responds", "may_fail"), [(False, -1), (True, 0)])
def test_a_lost_majority_is_reported_before_the_leader_resigns(responds: bool, may_fail: int):
    probes = (asked(101, answers=True), asked(102, 910.0), asked(103, 990.0, answers=responds))
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102, 103))
    assert [problem.effect.may_fail for problem in look(seen).problems] == [may_fail, may_fail]


def test_a_voter_that_answers_and_lacks_the_log_is_looked_at_not_started():
    probes = (asked(101, answers=True), asked(102, answers=True))
    seen = snapshot(*probes, controller=Controller(101, 7, "quorum"), quorum=led(102))
    (problem,) = look(seen).problems
    assert (problem.key, problem.next) == ("controller-missing:102", SuggestedAction.LOOK)


def test_a_healthy_quorum_is_believed_whatever_was_said_before():
    seen = snapshot(asked(101), asked(102), controller=Controller(101, 7, "quorum"), quorum=led())
    assert look(seen).is_healthy


def test_a_node_that_is_broker_and_controller_is_one_problem():
    brokers = tuple(
        replace(broker(each), state=BrokerState.MISSING if each == 2 else BrokerState.UP)
        for each in (1, 2, 3)
    )
    probes = (asked(1, answers=True), asked(2, 910.0))
    controller = Controller(1, 7, "quorum")
    view = look(snapshot(*probes, brokers=brokers, controller=controller, quorum=led(2, voters=(1, 2, 3))))
    assert [problem.key for problem in view.counted_problems] == ["broker-missing:2"]
    assert view.by_key["controller-missing:2"].explained_by == "broker-missing:2"


def test_a_silent_zookeeper_is_red_and_explains_that_there_is_no_controller():
    silence = ReadFailure(
        *NO_ZOOKEEPER, "ZooKeeper does not answer; its data is stale", since=42.0, blocks=True
    )
    seen = leaderless(mode=Mode.ZOOKEEPER, faults=(silence,), sources=("poll", "zookeeper"))
    view = look(seen)
    (worst,) = view.counted_problems
    assert (worst.kind, worst.severity, worst.since) == (
        ProblemKind.ZOOKEEPER_UNREACHABLE,
        Severity.RED,
        42.0,
    )
    assert (worst.next, worst.reason) == (SuggestedAction.START, "its data is stale")
    assert view.by_key["no-controller"].explained_by == worst.key


def test_a_zookeeper_that_never_answered_is_gone_since_nobody_knows():
    silence = ReadFailure(*NO_ZOOKEEPER, "connection refused", since=42.0, blocks=True)
    worst = look(ClusterSnapshot(faults=(silence,))).worst
    assert worst is not None
    assert (worst.kind, worst.is_at_least) == (ProblemKind.ZOOKEEPER_UNREACHABLE, True)


def test_a_zookeeper_without_a_broker_is_a_cluster_that_does_not_answer():
    seen = leaderless(mode=Mode.ZOOKEEPER, brokers=(), sources=("zookeeper",))
    view = look(seen)
    assert [problem.kind for problem in view.counted_problems] == [ProblemKind.CLUSTER_UNREACHABLE]
    assert view.by_key["no-controller"].explained_by == "cluster-unreachable"


def test_after_a_migration_nobody_needs_zookeeper():
    silence = ReadFailure(*NO_ZOOKEEPER, "connection refused", since=42.0, blocks=True)
    seen = snapshot(controller=Controller(101, 7, "quorum"), quorum=led(), faults=(silence,))
    assert look(seen).problems == ()
