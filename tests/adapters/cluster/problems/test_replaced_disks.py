"""Brokers and controllers that return with a new directory ID."""

from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.model import ReasonKind
from ktui.adapters.cluster.elections import UncleanElection
from ktui.adapters.cluster.model import BrokerState, ControllerProbe, Quorum, QuorumReplica
from ktui.adapters.cluster.problems.node_states import NodeCondition, voter_health
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import SuggestedAction
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.text.stop_reasons import describe_stop_reason
from tests.support.broker_faults import (
    NEW_DISK,
    OLD_DISK,
    cluster,
    counted,
    replaced_voter,
    replica,
    with_isr,
)
from tests.tui.builders import NOW, broker, partition, topic

ORDERS = with_isr("orders")
SOLO = topic("solo", [partition(0, (3,)), partition(1, (2,))])
ON_OLD_DISK = [replica(3, OLD_DISK)]
ON_NEW_DISK = [replica(3, NEW_DISK)]
BOTH_LISTED = [replica(3, OLD_DISK, age_s=20), *ON_NEW_DISK]
KEY = "broker-disk-replaced:3"


def following(*topics) -> ProblemDetector:
    detector = ProblemDetector()
    detector.check(cluster(*topics, replicas=ON_OLD_DISK), now=NOW - 20)
    return detector


def test_replacing_the_disk_of_the_only_replica_is_critical_and_reports_possible_data_loss() -> None:
    moved = (broker(1), broker(2), replace(broker(3), port=9999))
    returned = cluster(ORDERS, SOLO, replicas=ON_NEW_DISK, brokers=moved)

    (problem,) = following(ORDERS, SOLO).check(returned, now=NOW).counted_problems

    assert (problem.key, problem.severity, problem.impact.may_have_lost) == (KEY, "red", 1)
    assert (problem.subject.directory_id, problem.subject.new_directory_id) == (OLD_DISK, NEW_DISK)
    assert all(fact in (problem.reason or "") for fact in ("of solo-0;", "10.0.0.13:9092", "10.0.0.13:9999"))


def test_replacing_the_disk_of_the_last_in_sync_replica_is_critical() -> None:
    offline = topic("orders", [partition(0, (2, 3), (3,), leader=-1)])
    starting = cluster(offline, replicas=ON_NEW_DISK, states={3: BrokerState.MISSING})
    detector = following(ORDERS)

    assert counted(detector.check(starting, now=NOW)) == ["red broker-missing:3"]
    assert counted(detector.check(cluster(ORDERS, replicas=ON_NEW_DISK), now=NOW + 5)) == [f"red {KEY}"]


def test_disk_replacement_is_detected_if_the_quorum_lists_two_directory_ids_for_one_node() -> None:
    (problem,) = ProblemDetector().check(cluster(ORDERS, replicas=BOTH_LISTED), now=NOW).counted_problems

    assert (problem.key, problem.severity, problem.is_at_least) == (KEY, "amber", True)


def test_warning_about_a_replaced_disk_clears_when_the_replicas_are_back_in_sync() -> None:
    detector = following(ORDERS)
    refilling = cluster(with_isr("a", (1, 2)), with_isr("b", (1, 2)), replicas=ON_NEW_DISK)

    assert counted(detector.check(refilling, now=NOW)) == [f"amber {KEY}"]
    assert counted(detector.check(refilling, now=NOW + 3_600)) == [f"amber {KEY}"]
    assert counted(detector.check(cluster(ORDERS, replicas=ON_NEW_DISK), now=NOW + 3_601)) == []


def test_unclean_election_is_blamed_on_the_replaced_disk_of_the_new_leader() -> None:
    offline = topic("orders", [partition(0, (2, 3), (3,), leader=-1)])
    detector = following(ORDERS)
    detector.check(cluster(offline, replicas=ON_NEW_DISK, states={3: BrokerState.MISSING}), now=NOW)
    elected = topic("orders", [partition(0, (2, 3), leader=3)])
    elections = {"orders": {0: UncleanElection(NOW + 5)}}

    problems = detector.check(
        cluster(elected, replicas=ON_NEW_DISK, unclean_elections=elections), now=NOW + 5
    )

    assert problems.by_key["unclean-election:orders"].explained_by == KEY


def test_offline_partition_is_blamed_on_the_replaced_disk_that_held_its_only_replica() -> None:
    offline = topic("solo", [partition(0, (3,), ())])

    (problem,) = following(SOLO).check(cluster(offline, replicas=ON_NEW_DISK), now=NOW).counted_problems

    assert (problem.key, problem.impact.offline, problem.impact.may_have_lost) == (KEY, 1, 1)


def test_partition_outage_long_after_a_disk_replacement_is_a_separate_problem() -> None:
    detector = following(ORDERS, SOLO)
    detector.check(cluster(ORDERS, SOLO, replicas=ON_NEW_DISK), now=NOW)
    offline = topic("orders", [partition(0, (1, 2, 3), (1,), leader=-1)])
    later = cluster(offline, SOLO, replicas=ON_NEW_DISK, problem_since={("orders", 0): NOW + 600})

    assert counted(detector.check(later, now=NOW + 600)) == ["red partitions-offline:orders", f"red {KEY}"]


def test_recreated_cluster_or_duplicate_broker_process_is_not_reported_as_a_replaced_disk() -> None:
    recreated = cluster(ORDERS, replicas=ON_NEW_DISK, cluster_id="other")
    duplicated = cluster(ORDERS, replicas=[replica(3, OLD_DISK, age_s=0.4), *ON_NEW_DISK])

    assert counted(following(ORDERS).check(recreated, now=NOW)) == []
    assert counted(following(ORDERS).check(duplicated, now=NOW)) == []


def test_advice_for_a_voter_with_a_new_disk_is_to_remove_the_voter_and_add_it_again() -> None:
    snapshot = replaced_voter()

    (problem,) = ProblemDetector().check(snapshot, now=NOW).counted_problems

    assert (problem.key, problem.next) == ("controller-missing:103", SuggestedAction.REPLACE_VOTER)
    assert shell_step(problem).split(", then ") == [
        f"ktui quorum remove 103 --directory-id {OLD_DISK} --execute",
        "ktui quorum add 103 --execute",
    ]
    assert snapshot.quorum is not None
    assert voter_health(snapshot, snapshot.quorum.voters[2]).condition is NodeCondition.REPLACED


@pytest.mark.parametrize(
    ("voters", "observer", "steps"),
    [
        ((101, 102), replica(103), ["ktui quorum add 103 --execute"]),
        ((1, 2), replace(replica(3), is_combined=True), ["ktui quorum add 3 --execute"]),
        ((1, 2), replica(3), []),
        ((101, 102), replica(103, age_s=90), []),
        ((101, 102, 103), replica(104), []),
    ],
    ids=["dedicated", "combined", "only a broker", "stopped", "spare"],
)
def test_advice_is_to_add_a_spare_controller_if_the_quorum_has_only_two_voters(
    voters: tuple[int, ...], observer: QuorumReplica, steps: list[str]
) -> None:
    quorum = Quorum(voters[0], 7, 5_000, tuple(map(replica, voters)), (observer,))

    problems = ProblemDetector().check(cluster(ORDERS, quorum=quorum), now=NOW).counted_problems

    assert [*map(shell_step, problems)] == steps


@pytest.mark.parametrize(
    ("voters", "observers"),
    [
        ((101, 102, 103, 104), [replica(105)]),
        ((101, 102, 103), [replica(104, NEW_DISK), replica(104, OLD_DISK, age_s=90)]),
    ],
    ids=["spare beside four voters", "spare with a new disk"],
)
def test_non_voting_controller_is_only_a_notice_if_the_quorum_has_at_least_three_voters(
    voters: tuple[int, ...], observers: list[QuorumReplica]
) -> None:
    quorum = Quorum(voters[0], 7, 5_000, tuple(map(replica, voters)), tuple(observers))

    found = ProblemDetector().check(cluster(ORDERS, quorum=quorum), now=NOW)

    assert [problem.next for problem in found.problems] == [SuggestedAction.ADD_VOTER]
    assert not found.counted_problems


def test_re_added_voter_is_healthy_even_if_its_old_directory_id_is_listed_as_an_observer() -> None:
    snapshot = cluster(ORDERS, voters=[replica(103, NEW_DISK)], replicas=[replica(103, OLD_DISK, age_s=90)])

    assert counted(ProblemDetector().check(snapshot, now=NOW)) == []


def test_safe_to_stop_check_reports_a_voter_with_a_new_disk_as_replaced_rather_than_lagging() -> None:
    (reason,) = assess_stop(replaced_voter(), [102]).blocks

    assert reason.replaced_voters == ((103, OLD_DISK),)
    assert OLD_DISK in describe_stop_reason(reason)
    assert "caught up" not in describe_stop_reason(reason)


def test_voter_with_a_replaced_disk_does_not_count_towards_the_quorum_majority() -> None:
    probes = (
        ControllerProbe(101, "c:1", True),
        ControllerProbe(102, "c:2", False),
        ControllerProbe(103, "c:3", True, is_replaced=True),
    )
    leaderless = cluster(ORDERS, quorum=None, controller=None, has_no_controller=True, controllers=probes)

    (problem,) = ProblemDetector().check(leaderless, now=NOW).counted_problems

    assert (problem.next, problem.subject.controllers) == (SuggestedAction.START, (102,))


@pytest.mark.parametrize(("log_end", "step"), [(None, "start controller 103"), (5_000, "inspect")])
def test_advice_for_a_leaderless_quorum_is_to_start_the_down_voter_if_log_end_offsets_are_unknown(
    log_end: int | None, step: str
) -> None:
    probes = tuple(ControllerProbe(node, "c:1", node != 103, log_end=log_end) for node in (101, 102, 103))
    leaderless = cluster(ORDERS, quorum=None, controller=None, has_no_controller=True, controllers=probes)

    (problem,) = ProblemDetector().check(leaderless, now=NOW).counted_problems

    assert shell_step(problem) == step


@pytest.mark.parametrize(
    ("voters", "observer", "to_add"),
    [
        ((101, 102), replica(103), (103,)),
        ((1, 2), replace(replica(3), is_combined=True), (3,)),
        ((1, 2), replica(3), ()),
        ((101, 102), replica(103, age_s=90), ()),
        ((101,), replica(103), ()),
    ],
    ids=["dedicated", "combined", "only a broker", "stopped", "too few either way"],
)
def test_safe_to_stop_check_advises_promoting_an_observer_to_preserve_the_quorum_majority(
    voters: tuple[int, ...], observer: QuorumReplica, to_add: tuple[int, ...]
) -> None:
    quorum = Quorum(voters[0], 7, 5_000, tuple(map(replica, voters)), (observer,))

    (verdict,) = assess_stop(cluster(ORDERS, quorum=quorum), [voters[0]], responding={1, 2, 3}).verdicts

    blocks = [reason for reason in verdict.blocks if reason.kind is ReasonKind.NO_MAJORITY]
    (block,) = blocks
    assert (block.non_voters, block.is_unavoidable) == (to_add, not to_add)
    assert (f"ktui quorum add {observer.id} --execute" in describe_stop_reason(block)) == bool(to_add)
