"""The problem list: causes, start times and ordering."""

import pytest

from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemTracker, link_causes

BROKER = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=3), Severity.AMBER, 50.0)
STUCK = Problem(
    ProblemKind.GROUP_STUCK,
    ProblemSubject(group="reports"),
    Severity.RED,
    60.0,
    may_follow_from=("broker-missing:3",),
)


def test_problem_key_consists_of_the_problem_kind_and_the_affected_resource():
    full = Problem(ProblemKind.DISK_FULL, ProblemSubject(broker=2, place="/var/kafka"), Severity.RED)
    assert (BROKER.key, STUCK.key, full.key) == (
        "broker-missing:3",
        "group-stuck:reports",
        "disk-full:2:/var/kafka",
    )


def test_problem_and_its_cause_count_as_one_problem_with_the_higher_severity():
    view = ProblemTracker().take([STUCK, BROKER], (), now=100.0)
    cause, effect = view.problems
    assert (cause.kind, cause.severity, cause.explained_by) == (
        ProblemKind.BROKER_MISSING,
        Severity.RED,
        None,
    )
    assert effect.explained_by == "broker-missing:3"
    assert view.counted_problems == (cause,)


def test_one_problem_is_chosen_as_the_cause_if_two_problems_explain_each_other():
    one = Problem(
        ProblemKind.NO_CONTROLLER, ProblemSubject(), Severity.RED, may_follow_from=("broker-missing:3",)
    )
    other = Problem(
        ProblemKind.BROKER_MISSING,
        ProblemSubject(broker=3),
        Severity.AMBER,
        may_follow_from=("no-controller",),
    )
    problems = link_causes([one, other])
    assert [problem.explained_by for problem in problems] == ["broker-missing:3", None]


def test_problems_sort_by_severity_then_by_affected_partitions():
    behind = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="billing"), Severity.AMBER)
    few = Problem(
        ProblemKind.BROKER_MISSING, ProblemSubject(broker=1), Severity.RED, impact=ProblemImpact(offline=1)
    )
    many = Problem(
        ProblemKind.BROKER_MISSING,
        ProblemSubject(broker=2),
        Severity.RED,
        impact=ProblemImpact(refuse_writes=9),
    )
    view = ProblemTracker().take([behind, few, many], (), now=1.0)
    assert [problem.subject.broker for problem in view.problems] == [2, 1, None]


def test_problem_without_a_start_time_is_dated_from_when_it_was_first_seen():
    book = ProblemTracker()
    unseen = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED)
    first = book.take([unseen], (), now=10.0)
    assert (first.problems[0].since, first.problems[0].is_at_least) == (10.0, True)
    assert book.take([unseen], (), now=20.0) is first
    assert book.take([], (), now=30.0).problems == ()
    assert book.take([unseen], (), now=40.0).problems[0].since == 40.0


def test_problem_start_time_is_capped_at_the_current_time_when_the_clock_goes_back():
    """Time can move backwards during a replay."""
    book = ProblemTracker()
    unseen = Problem(ProblemKind.DISK_FULL, ProblemSubject(broker=2, place="/var/kafka"), Severity.RED)
    assert [book.take([unseen], (), now=now).problems[0].since for now in (30.0, 40.0, 20.0, 50.0)] == [
        30.0, 30.0, 20.0, 20.0,
    ]  # fmt: skip


def test_cluster_without_problems_is_healthy_only_if_no_check_was_skipped():
    book = ProblemTracker()
    assert not NOT_CHECKED.is_healthy
    assert not book.take([], ("topics",), now=1.0).is_healthy
    assert book.take([], (), now=2.0).is_healthy


def test_consumer_group_problems_are_dated_by_their_known_start_not_by_first_detection():
    book = ProblemTracker()
    unseen = Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="reports"), Severity.RED)
    assert book.take([unseen], (), now=100.0).group_since("reports") is None
    losing = Problem(ProblemKind.GROUP_LOSING_RECORDS, ProblemSubject(group="reports"), Severity.RED, 120.0)
    assert book.take([unseen, losing], (), now=130.0).group_since("reports") == 120.0


@pytest.mark.parametrize(
    ("kind", "severity", "action", "leads"),
    [
        (ProblemKind.BROKER_MISSING, Severity.AMBER, SuggestedAction.START, True),
        (ProblemKind.BROKER_NOT_RESPONDING, Severity.AMBER, SuggestedAction.CHECK_BROKER, True),
        (ProblemKind.BROKER_FLAPPING, Severity.AMBER, SuggestedAction.CHECK_BROKER, True),
        (ProblemKind.CONTROLLER_MISSING, Severity.AMBER, SuggestedAction.START, True),
        (ProblemKind.DISK_FULL, Severity.RED, SuggestedAction.FREE_SPACE, True),
        (ProblemKind.DISK_FULL, Severity.AMBER, SuggestedAction.FREE_SPACE, False),
        (ProblemKind.BROKER_MISSING, Severity.NOTE, SuggestedAction.UNREGISTER, False),
        (ProblemKind.BROKER_MISSING, Severity.AMBER, SuggestedAction.ADD_LISTENER, False),
        (ProblemKind.ZOOKEEPER_UNREACHABLE, Severity.AMBER, SuggestedAction.CHECK_NETWORK, False),
        (ProblemKind.LEADERS_AWAY, Severity.AMBER, SuggestedAction.ELECT, False),
        (ProblemKind.ONE_COPY, Severity.AMBER, SuggestedAction.REASSIGN, False),
    ],
)
def test_only_a_failure_of_the_cluster_precedes_a_stuck_group(
    kind: ProblemKind, severity: Severity, action: SuggestedAction, leads: bool
) -> None:
    other = Problem(kind, ProblemSubject(broker=2), severity, 70.0, next=action)
    view = ProblemTracker().take([STUCK, other], (), now=100.0)
    assert view.problems == ((other, STUCK) if leads else (STUCK, other))
    assert view.leading == view.problems[0]
    assert view.worst is not None
    assert view.worst.severity is Severity.RED
