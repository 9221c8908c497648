"""A running broker whose replicas are out of sync."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.tracker import ProblemsSnapshot
from tests.support.broker_faults import cluster, counted, with_isr
from tests.tui.builders import NOW, broker, partition, topic

LAGGING = [with_isr(f"app-{number}", (2, 3)) for number in range(5)]


def check(snapshot: ClusterSnapshot, *ignore: str) -> ProblemsSnapshot:
    detector = ProblemDetector()
    detector.limits = ProblemLimits(ignore=ignore)
    return detector.check(snapshot, now=NOW)


def test_broker_that_is_out_of_sync_for_several_topics_is_reported_as_one_problem() -> None:
    problems = check(cluster(*LAGGING, topic("healthy", 35)))

    assert counted(problems) == ["amber broker-catching-up:1"]
    cause = problems.by_key["broker-catching-up:1"]
    assert (cause.impact.count, cause.impact.one_from_refusing) == (5, 5)
    assert "5 of 40 replicas" in (cause.reason or "")
    assert problems.by_key["under-replicated:app-3"].explained_by == cause.key


def test_lagging_broker_is_critical_only_if_it_causes_a_topic_to_reject_writes() -> None:
    others = [with_isr(name, (1, 2)) for name in ("a", "b")]
    problems = check(cluster(*LAGGING, *others, with_isr("strict", (1, 2), min_isr=3)))

    assert counted(problems) == ["red broker-catching-up:3", "amber broker-catching-up:1"]
    assert problems.by_key["broker-catching-up:3"].impact.topic == "strict"


def test_impact_of_a_lagging_broker_includes_the_partitions_of_every_affected_topic() -> None:
    problems = check(cluster(*(with_isr(f"app-{number}", (2, 3)) for number in range(80))))

    assert counted(problems) == ["amber broker-catching-up:1"]
    assert problems.by_key["broker-catching-up:1"].impact.partitions == 80


def test_single_under_replicated_topic_is_reported_as_a_topic_problem_that_names_the_broker() -> None:
    (problem,) = check(cluster(LAGGING[0])).counted_problems

    assert problem.key == "under-replicated:app-0"
    assert "broker 1" in (problem.reason or "")


@pytest.mark.parametrize(
    ("lasted_s", "expected"), [(5, "under-replicated:app-0"), (60, "broker-catching-up:1")]
)
def test_persistently_lagging_broker_is_reported_until_all_its_replicas_are_in_sync(
    lasted_s: int, expected: str
) -> None:
    detector = ProblemDetector()
    detector.check(cluster(*LAGGING), now=NOW)

    assert counted(detector.check(cluster(LAGGING[0]), now=NOW + lasted_s)) == [f"amber {expected}"]
    assert counted(detector.check(cluster(with_isr("app-0")), now=NOW + 100)) == []
    assert counted(detector.check(cluster(LAGGING[0]), now=NOW + 101)) == ["amber under-replicated:app-0"]


def test_leader_is_blamed_if_all_its_followers_are_out_of_sync() -> None:
    problems = check(cluster(with_isr("a", (1,)), with_isr("b", (1,)), topic("healthy", 6)))

    assert counted(problems) == ["red broker-isolated:1"]


def test_single_topic_whose_leader_has_lost_its_followers_names_the_leader() -> None:
    problems = check(cluster(with_isr("a", (1,)), topic("healthy", 6)))

    assert counted(problems) == ["red under-min-isr:a"]
    assert "leader, broker 1" in (problems.by_key["under-min-isr:a"].reason or "")


def test_reassignment_is_not_reported_as_a_broker_catching_up() -> None:
    moving = [topic(name, [partition(0, (1, 2, 3), (1, 2))], moving=(0,)) for name in ("a", "b")]

    assert counted(check(cluster(*moving))) == []


def test_topics_under_min_isr_are_reported_individually_if_the_lagging_broker_is_unresponsive() -> None:
    brokers = (replace(broker(1), silent_since=NOW - 26), broker(2), broker(3))
    rejecting = [with_isr(name, (2, 3), min_isr=3) for name in ("a", "b")]

    assert counted(check(cluster(*rejecting, brokers=brokers)))[:2] == [
        "red under-min-isr:a",
        "red under-min-isr:b",
    ]


@pytest.mark.parametrize("pattern", ["under-replicated", "under-replicated:app-*"])
def test_lagging_broker_is_not_reported_if_its_under_replicated_topics_are_ignored(pattern: str) -> None:
    assert counted(check(cluster(*LAGGING), pattern)) == []


def test_under_replication_is_reported_per_topic_if_the_user_ignores_lagging_brokers() -> None:
    assert len(counted(check(cluster(*LAGGING), "broker-catching-up"))) == 5


def test_followers_are_blamed_instead_of_the_leader_if_each_partition_has_a_follower_in_sync() -> None:
    problems = check(cluster(with_isr("a", (1, 2)), with_isr("b", (1, 3)), topic("healthy", 6)))

    assert problems.by_key["under-replicated:a"].reason == "out of sync on broker 3"
    assert problems.by_key["under-replicated:b"].reason == "out of sync on broker 2"


def test_broker_that_is_shutting_down_is_not_catching_up_although_its_replicas_grow() -> None:
    detector = ProblemDetector()
    detector.check(cluster(*(with_isr(each.name) for each in LAGGING)), now=NOW)
    for size in (100, 200):
        sizes = DiskSizes(replicas={1: {"app-0": {0: size}}, 2: {"app-0": {0: 300}}})
        (problem,) = detector.check(cluster(*LAGGING, sizes=sizes), now=NOW + 1).counted_problems

    assert problem.next == "look"
    assert "shutting down" in (problem.reason or "")
