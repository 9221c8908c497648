"""Group problems, detected from synthetic snapshots."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import (
    GroupPartition,
    LagStatus,
    Member,
    Stall,
)
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import (
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    problem_key,
)
from tests.adapters.cluster.clusters import broker, topic
from tests.adapters.groups.problem_builders import MEMBER, NOW, detail, found, part, view


def kinds(
    *parts: GroupPartition, members: Sequence[Member] = (MEMBER,)
) -> list[tuple[ProblemKind, Severity]]:
    return [(one.kind, one.severity) for one in found(detail("reports", *parts, members=members))]


def test_stuck_group_problem_states_the_total_lag_and_when_the_stall_began() -> None:
    (problem,) = found(detail("reports", part(0), part(1, LagStatus.OK, lag=3, stall=None, behind_s=1.0)))
    assert (problem.key, problem.severity, problem.since) == ("group-stuck:reports", Severity.RED, NOW - 600)
    assert problem.impact == ProblemImpact(records=103, growth=4.0)


def test_stall_start_is_the_time_of_the_oldest_unread_record_if_no_commit_was_observed() -> None:
    (problem,) = found(detail("reports", part(stall=Stall(600.0))))
    assert problem.since == NOW - 700


def test_stuck_or_record_losing_group_is_critical_and_a_slow_or_blocked_group_is_a_warning() -> None:
    amber = Severity.AMBER
    red = Severity.RED
    assert kinds(part(status=LagStatus.OPEN_TRANSACTION)) == [(ProblemKind.OPEN_TRANSACTION, amber)]
    assert kinds(part(lost=7)) == [(ProblemKind.GROUP_LOSING_RECORDS, red), (ProblemKind.GROUP_STUCK, red)]
    assert kinds(part(status=LagStatus.WARNING, stall=None)) == [(ProblemKind.GROUP_BEHIND, amber)]
    assert kinds(part(status=LagStatus.WARNING, stall=None, behind_s=200.0)) == []
    assert kinds(part(status=LagStatus.BEYOND_END, lag=None, behind_s=None)) == [
        (ProblemKind.GROUP_STUCK, red)
    ]


def test_topic_that_a_group_no_longer_consumes_is_only_a_note() -> None:
    left = part(member=None, status=LagStatus.STOPPED)
    healthy = part(1, LagStatus.OK, lag=0, stall=None, behind_s=0.0)
    assert kinds(left, healthy) == kinds(left, members=()) == [(ProblemKind.GROUP_BEHIND, Severity.NOTE)]
    assert kinds(replace(left, behind_s=4_000.0), members=()) == [(ProblemKind.GROUP_BEHIND, Severity.NOTE)]


def cluster(gone_since: float | None = None, isr: Sequence[int] = (1,)) -> ClusterSnapshot:
    """Return a cluster where broker 3 has a replica of everything and min ISR is 2."""
    brokers: list[Broker] = [broker(1), broker(2), broker(3)]
    if gone_since is not None:
        brokers[2] = replace(brokers[2], state=BrokerState.MISSING, since=gone_since)
    return ClusterSnapshot(
        brokers=tuple(brokers), topics=TopicMap.of([topic("orders", isr=isr)]), brokers_loaded=True
    )


@pytest.mark.parametrize(("gone_since", "is_why"), [(NOW - 610, True), (NOW - 60, False)])
def test_stuck_group_is_blamed_on_a_broker_outage_only_if_the_outage_began_first(
    gone_since: float, is_why: bool
) -> None:
    seen = ProblemDetector().check(cluster(gone_since), view(detail("reports", part())), now=NOW)
    explained = seen.by_key["group-stuck:reports"].explained_by
    assert explained == ("broker-missing:3" if is_why else None)


def test_stuck_group_is_not_blamed_on_a_broker_outage_that_blocks_no_partition() -> None:
    """The broker may be down for days, and would hide every group that gets stuck meanwhile."""
    seen = ProblemDetector().check(cluster(NOW - 610, isr=(1, 2)), view(detail("reports", part())), now=NOW)
    assert [problem.key for problem in seen.counted_problems] == ["broker-missing:3", "group-stuck:reports"]


def test_failed_sink_task_is_listed_as_a_possible_cause_of_its_stuck_consumer_group() -> None:
    key = problem_key(ProblemKind.TASK_FAILED, ProblemSubject(connector="files"))
    problems = GroupProblems().detect(
        view(detail("connect-files", part())), cluster(), {"connect-files": (key,)}
    )
    assert key in problems[0].may_follow_from


def is_known(*views: GroupsSnapshot) -> bool:
    """Return whether group health is known after the last snapshot."""
    rules = GroupProblems()
    for one in views:
        rules.detect(one, cluster())
    return rules.is_known


def test_newly_listed_group_does_not_make_overall_group_health_unknown() -> None:
    healthy = detail("well", part(status=LagStatus.OK, lag=0, stall=None, behind_s=0.0))
    before = view(healthy)
    new = replace(before, by_name={**before.by_name, "new": before.by_name["well"]})
    assert not is_known(new)
    assert is_known(before, new)


def test_overall_group_health_is_unknown_if_any_group_is_unreadable_or_stale() -> None:
    healthy = detail("well", part(status=LagStatus.OK, lag=0, stall=None, behind_s=0.0))
    hidden = replace(detail("hidden"), is_partial=True, reason="needs Describe on Topic")
    assert is_known(view(healthy))
    assert is_known(EMPTY_GROUPS)
    assert not is_known(GroupsSnapshot())
    assert not is_known(view(healthy, hidden))
    assert not is_known(view(healthy, stale_coordinators=frozenset({1})))
    assert not is_known(
        view(healthy, replace(healthy, name="late", partitions=(part(status=None),)), watched_s=5.0)
    )
    seen = ProblemDetector().check(cluster(), view(hidden, replace(hidden, name="too")), now=NOW)
    assert seen.not_known.count("groups") == 1


def test_group_health_is_unknown_while_a_lagging_partition_has_no_known_time_lag() -> None:
    """This is the case in the first seconds after the console starts."""
    assert not is_known(view(detail("new", part(status=None, stall=None, behind_s=None))))
    assert is_known(view(detail("new", part(status=None, stall=None, behind_s=2.0))))
    assert not is_known(view(detail("dips", part(status=LagStatus.OK, stall=None, behind_s=None))))


def test_one_off_check_reports_unknown_health_if_the_time_lag_is_only_a_lower_bound() -> None:
    group = detail("g", part(status=LagStatus.OK, stall=None, behind_s=40.0, is_behind_at_least=True))
    assert is_known(view(group))
    assert not is_known(view(group, watched_s=40.0))


@pytest.mark.slow
def test_problem_detection_rechecks_only_the_groups_that_changed() -> None:
    """This holds even while all groups are stuck and a broker is down."""
    details = [detail(f"group-{number:04}", *map(part, range(10))) for number in range(1_000)]
    rules = GroupProblems()
    snapshot = cluster(NOW - 610)
    first = rules.detect(view(*details), snapshot)
    assert (len(first), rules.judged) == (1_000, 1_000)
    changed = view(*details[:-3], *(replace(one) for one in details[-3:]))
    again = rules.detect(changed, snapshot)
    assert rules.judged == 1_003
    assert all(one is other for one, other in zip(first[:-3], again[:-3], strict=True))


def test_broker_failure_after_a_group_got_stuck_is_not_reported_as_the_cause() -> None:
    detector = ProblemDetector()
    detector.check(cluster(NOW - 610, isr=(1, 2)), view(detail("reports", part())), now=NOW)
    blocked = cluster(NOW - 610)
    second = replace(blocked.brokers[1], state=BrokerState.MISSING, since=NOW + 30)
    blocked = replace(blocked, brokers=(blocked.brokers[0], second, blocked.brokers[2]))
    seen = detector.check(blocked, view(detail("reports", part())), now=NOW + 40)
    assert seen.by_key["group-stuck:reports"].explained_by is None


@pytest.mark.parametrize(
    ("stall_s", "was_reported", "is_stuck"), [(400, False, False), (400, True, True), (600, False, True)]
)
def test_stall_is_unknown_for_a_while_if_the_traffic_limit_delays_the_commit_log(
    stall_s: float, was_reported: bool, is_stuck: bool
) -> None:
    detector = GroupProblems()
    stalled = part(stall=Stall(stall_s))
    if was_reported:
        detector.detect(view(detail("reports", stalled)), cluster())
    waiting = replace(view(detail("reports", stalled)), pending_logs=frozenset({"reports"}))
    assert [each.kind for each in detector.detect(waiting, cluster())] == [ProblemKind.GROUP_STUCK] * is_stuck
    assert is_stuck or not detector.is_known
