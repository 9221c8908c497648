"""The node statuses that a rolling restart derives from a snapshot."""

from collections.abc import Collection
from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.observation import node_statuses, unexplained_problems
from ktui.adapters.cluster.displaced_leaders import count_displaced_leaders
from ktui.adapters.cluster.model import BrokerState, ControllerProbe
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from tests.tui.builders import (
    NOW,
    broker,
    kraft,
    partition,
    quorum,
    small,
    topic,
    without_broker_2,
    zookeeper,
)


def test_partition_counts_as_awaiting_its_preferred_leader_only_if_that_replica_is_in_sync() -> None:
    rows = [
        partition(0, (1, 2, 3)),
        partition(1, (1, 2, 3), leader=2),
        partition(2, (1, 2, 3), (2, 3), leader=2),
        partition(3, (3, 1, 2), leader=1),
    ]
    assert count_displaced_leaders(
        kraft([topic("a", rows), topic("b", rows[1:2]), topic("c", 6)]).topics
    ) == {
        1: 2,
        3: 1,
    }


def test_rolling_restart_counts_the_out_of_sync_replicas_of_a_stopped_broker() -> None:
    snapshot = without_broker_2(small())
    one, two, three = (node for node in node_statuses(snapshot) if not node.is_controller)
    assert (one.is_up, two.is_up, three.is_up) == (True, False, True)
    assert (two.since, two.behind, two.copies) == (NOW - 41, 30, 30)
    assert one.may_stop is None
    assert one.leaders_away is None


def test_rolling_restart_shows_a_broker_as_down_if_it_did_not_respond_to_the_safe_to_stop_check() -> None:
    snapshot = kraft([topic("a", [partition(0, (1, 2, 3), (1, 2, 3))])])
    nodes = {node.id: node for node in node_statuses(snapshot, assess_stop(snapshot, responding=(1, 2)), {})}
    assert [id for id, node in nodes.items() if not node.is_up] == [3]
    assert nodes[3].is_only_silent
    assert nodes[1].may_stop is False
    assert nodes[1].leaders_away == 0


def test_controller_liveness_comes_from_direct_probes_if_the_quorum_is_unknown() -> None:
    def controllers(**fields: object) -> list[tuple[int, bool, bool]]:
        nodes = node_statuses(kraft([], **fields))
        return [(node.id, node.is_up, node.is_active) for node in nodes if node.is_controller]

    assert controllers() == [(101, True, True), (102, True, False), (103, True, False)]
    assert [is_up for _, is_up, _ in controllers(quorum=quorum(behind_s=30.0))] == [True, False, False]
    probes = (ControllerProbe(101, None, responds=False), ControllerProbe(102, None, responds=True))
    assert controllers(quorum=None, controller=None, controllers=probes) == [
        (101, False, False),
        (102, True, False),
    ]
    behind_a_firewall = tuple(replace(each, responds=False) for each in probes)
    assert controllers(quorum=None, controller=None, controllers=behind_a_firewall) == []


def test_rolling_restart_marks_which_broker_is_the_controller_in_zookeeper_mode() -> None:
    assert [node.id for node in node_statuses(zookeeper([])) if node.is_active] == [2]


@pytest.mark.parametrize(
    ("about", "kind", "restarting", "is_reported"),
    [
        (ProblemSubject(broker=2), ProblemKind.BROKER_MISSING, (2,), False),
        (ProblemSubject(broker=2), ProblemKind.DISK_FULL, (1,), True),
        (ProblemSubject(controller=102), ProblemKind.CONTROLLER_MISSING, (102,), False),
        (ProblemSubject(topic="a", partitions=(0,)), ProblemKind.PARTITIONS_OFFLINE, (1,), False),
        (ProblemSubject(topic="a", partitions=(0, 1)), ProblemKind.UNDER_MIN_ISR, (1,), True),
        (ProblemSubject(topic="a", partitions=(0,)), ProblemKind.PARTITIONS_OFFLINE, (), True),
        (ProblemSubject(place="*"), ProblemKind.UNDER_MIN_ISR, (1,), False),
        (ProblemSubject(place="*"), ProblemKind.UNDER_MIN_ISR, (), True),
        (ProblemSubject(group="reports"), ProblemKind.GROUP_STUCK, (1,), True),
    ],
)
def test_rolling_restart_ignores_problems_caused_by_the_restarting_node(
    about: ProblemSubject, kind: ProblemKind, restarting: Collection[int], is_reported: bool
) -> None:
    snapshot = kraft(
        [topic("a", [partition(0, (1, 2)), partition(1, (2, 3))])], brokers=(broker(1), broker(2))
    )
    problem = Problem(kind, about, Severity.RED)
    assert list(unexplained_problems([problem], snapshot, restarting)) == [problem.key] * is_reported
    assert not list(unexplained_problems([replace(problem, severity=Severity.AMBER)], snapshot, ()))


def test_rolling_restart_flags_under_replication_unless_the_lagging_broker_is_restarting() -> None:
    snapshot = kraft([topic("a", [partition(0, (2, 3), (2,))])])
    problem = Problem(
        ProblemKind.UNDER_REPLICATED, ProblemSubject(topic="a", partitions=(0,)), Severity.AMBER
    )
    assert list(unexplained_problems([problem], snapshot, (1,))) == [problem.key]
    assert not list(unexplained_problems([problem], snapshot, (3,)))


def test_rolling_restart_treats_a_broker_as_down_if_it_is_fenced_or_shutting_down() -> None:
    brokers = (broker(1, BrokerState.SHUTTING_DOWN), broker(2, BrokerState.FENCED))
    assert not any(node.is_up for node in node_statuses(kraft([], brokers=brokers, quorum=None)))
