"""A broker that keeps dropping out of the cluster."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import NO_BROKER, BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.problems.descriptions import problem_title
from tests.support.broker_faults import NEW_DISK, OLD_DISK, cluster, counted, replica, with_isr
from tests.tui.builders import NOW, quorum, zookeeper

HEALTHY = cluster(with_isr("orders"))
DOWN = cluster(with_isr("orders", (1, 3)), states={2: BrokerState.MISSING})
FENCED = cluster(with_isr("orders", (1, 3)), states={2: BrokerState.FENCED})
STOPPING = cluster(with_isr("orders"), states={2: BrokerState.SHUTTING_DOWN})
UNANSWERED = cluster(
    with_isr("orders"),
    states=dict.fromkeys((1, 2, 3), BrokerState.MISSING),
    faults=(ReadFailure(*NO_BROKER, "timed out", NOW, blocks=True),),
)


def after_cycles(count: int, *states: ClusterSnapshot, period_s: float = 90) -> ProblemDetector:
    """Return a detector that has seen the states `count` times, the last time at `NOW`."""
    detector = ProblemDetector()
    for cycle in range(1 - count, 1):
        detector.check(HEALTHY, now=NOW + cycle * period_s - 30)
        for snapshot in states:
            detector.check(snapshot, now=NOW + cycle * period_s)
    return detector


def test_broker_is_reported_as_flapping_after_four_outages_until_it_stabilizes() -> None:
    detector = after_cycles(4, DOWN)

    (problem,) = detector.check(HEALTHY, now=NOW + 10).counted_problems
    assert (problem.key, problem.impact.count, problem.since) == ("broker-flapping:2", 4, NOW - 270)
    assert counted(detector.check(HEALTHY, now=NOW + 299)) == ["amber broker-flapping:2"]
    assert detector.changes_at == NOW + 300
    assert counted(detector.check(HEALTHY, now=NOW + 300)) == []


def test_flapping_broker_is_reported_as_missing_only_after_a_long_outage() -> None:
    detector = after_cycles(4, DOWN)

    assert counted(detector.check(DOWN, now=NOW + 10)) == ["amber broker-flapping:2"]
    assert counted(detector.check(DOWN, now=NOW + 60)) == ["amber broker-missing:2"]


def test_outage_of_a_flapping_broker_stays_critical_if_it_blocks_writes() -> None:
    rejecting = cluster(with_isr("orders", (1, 3), min_isr=3), states={2: BrokerState.MISSING})

    assert counted(after_cycles(4, rejecting).check(rejecting, now=NOW + 1)) == ["red broker-missing:2"]


@pytest.mark.parametrize(
    ("count", "states", "period_s"),
    [(3, (FENCED, DOWN, FENCED), 90), (6, (STOPPING, DOWN), 90), (6, (UNANSWERED,), 90), (6, (DOWN,), 250)],
    ids=["three-restarts", "announced-shutdowns", "own-network", "far-apart"],
)
def test_only_frequent_unplanned_broker_outages_count_as_flapping(
    count: int, states: tuple[ClusterSnapshot, ...], period_s: float
) -> None:
    assert counted(after_cycles(count, *states, period_s=period_s).check(HEALTHY, now=NOW + 10)) == []


def test_broker_outage_after_two_stable_hours_is_not_reported_as_flapping() -> None:
    detector = after_cycles(4, DOWN)
    detector.check(HEALTHY, now=NOW + 10)

    assert counted(detector.check(DOWN, now=NOW + 7_200)) == ["amber broker-missing:2"]


def test_flapping_broker_problem_counts_the_partitions_that_are_still_out_of_sync() -> None:
    detector = after_cycles(4, DOWN)
    catching_up = cluster(with_isr("a", (1, 3)), with_isr("b", (1, 3)))

    (problem,) = detector.check(catching_up, now=NOW + 10).counted_problems
    assert (problem.key, problem.impact.one_from_refusing, problem.impact.count) == (
        "broker-flapping:2",
        2,
        4,
    )
    assert detector.check(HEALTHY, now=NOW + 20).by_key[problem.key].impact.partitions == 0


@pytest.mark.parametrize(("has_no_controller", "stale_s"), [(False, 1), (True, 20)])
def test_broker_outage_counts_once_if_stale_metadata_briefly_shows_the_broker_as_up(
    has_no_controller: bool, stale_s: float
) -> None:
    detector = after_cycles(3, DOWN)
    detector.check(replace(HEALTHY, has_no_controller=has_no_controller), now=NOW + 10)
    detector.check(FENCED, now=NOW + 10 + stale_s)

    assert counted(detector.check(HEALTHY, now=NOW + 40)) == []


def test_stale_return_just_before_the_lost_quorum_is_noticed_does_not_add_a_drop() -> None:
    detector = after_cycles(3, DOWN)
    detector.check(HEALTHY, now=NOW + 10)
    detector.check(replace(HEALTHY, has_no_controller=True), now=NOW + 12)
    detector.check(FENCED, now=NOW + 27)

    assert counted(detector.check(HEALTHY, now=NOW + 40)) == []


def test_drop_counts_if_it_freezes_the_metadata_until_another_controller_is_elected() -> None:
    detector = after_cycles(4, replace(HEALTHY, has_no_controller=True), FENCED)

    assert counted(detector.check(HEALTHY, now=NOW + 10)) == ["amber broker-flapping:2"]


def test_flapping_warning_does_not_suppress_a_missing_voter_warning_for_the_same_node() -> None:
    voters = [replica(3, OLD_DISK, age_s=90), replica(101), replica(102)]
    led = replace(quorum(), voters=tuple(voters), observers=(replica(1), replica(2), replica(3, NEW_DISK)))
    detector = after_cycles(4, cluster(with_isr("orders", (1, 2)), states={3: BrokerState.MISSING}))

    problems = detector.check(cluster(with_isr("orders"), quorum=led), now=NOW + 10)

    assert {"amber broker-flapping:3", "amber controller-missing:3"} <= set(counted(problems))


def test_drops_that_no_controller_has_witnessed_do_not_count_as_flapping() -> None:
    minority = replace(DOWN, quorum=None, controller=None, has_no_controller=True)

    assert counted(after_cycles(6, minority).check(HEALTHY, now=NOW + 10)) == []


def test_zookeeper_controllers_own_drop_counts_once_its_successor_is_elected() -> None:
    elected = zookeeper(DOWN.topics, brokers=DOWN.brokers)
    vacant = replace(elected, controller=None, has_no_controller=True)

    (problem,) = (
        after_cycles(4, vacant, replace(vacant), elected).check(HEALTHY, now=NOW + 10).counted_problems
    )

    assert (problem.key, problem.impact.count) == ("broker-flapping:2", 4)


@pytest.mark.parametrize(("now", "state"), [(DOWN, "down and"), (FENCED, "down and"), (HEALTHY, "up but")])
def test_title_of_a_flapping_broker_says_whether_it_is_down_now(now: ClusterSnapshot, state: str) -> None:
    (problem,) = after_cycles(4, DOWN).check(now, now=NOW + 10).counted_problems
    assert problem_title(problem) == f"broker 2 is {state} keeps dropping out"
