"""Safe-to-stop verdicts on hand-made snapshots. Broker 1 is assessed unless a test says otherwise."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop, combine_verdicts
from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, NodeRole, ReasonKind, UnsafeReason
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    BrokerState,
    Controller,
    ControllerProbe,
    Quorum,
    QuorumReplica,
    ReadFailure,
)
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import TopicSettings
from tests.adapters.brokers.safe_to_stop.verdict_builders import YES, orders, reason_summary, verdict, voters
from tests.tui.builders import NOW, broker, kraft, partition, topic, zookeeper


@pytest.mark.parametrize(
    ("replicas", "minimum", "isr", "expected"),
    [
        ((1, 2, 3), 2, (1, 2, 3), YES),
        ((1, 2, 3), 2, (1, 2), ("block refuses-writes 3",)),
        ((1, 2, 3), 2, (2, 3), YES),
        ((1, 2, 3), 1, (1,), ("block offline 2 3",)),
        ((1, 2, 3), 1, (1, 2), YES),
        ((1, 2, 3), 2, (2,), ("block may-be-the-cure 1",)),
        ((1, 2), 2, (1, 2), ("outage refuses-writes",)),
        ((1, 2), 2, (1,), ("block offline 2",)),
        ((1, 2), 2, (2,), ("block may-be-the-cure 1",)),
        ((1,), 2, (1,), ("outage offline",)),
        ((1, 2, 3), 3, (1, 2, 3), ("outage refuses-writes",)),
        ((1, 2, 3), 3, (1, 2), ("block refuses-writes 3",)),
        ((2, 3), 2, (2,), YES),
        ((1, 2, 3), None, (1, 2, 3), ("outage unknown",)),
        ((1, 2, 3), None, (2, 3), ("block unknown 1",)),
        ((1, 2, 3), None, (1, 2), ("block unknown 3",)),
        ((1, 2, 3, 4, 5), 3, (1, 2, 3), ("block refuses-writes 4 5",)),
    ],
)
def test_safe_to_stop_check_refuses_if_a_partition_would_go_offline_or_below_min_isr(
    replicas: Sequence[int], minimum: int | None, isr: Sequence[int], expected: tuple[str, ...]
) -> None:
    brokers = tuple(map(broker, range(1, 6)))
    assert reason_summary(verdict(kraft([orders(replicas, isr, minimum)], brokers=brokers))) == expected


@pytest.mark.parametrize(
    ("replicas", "minimum", "isr", "margin", "expected"),
    [
        ((1, 2, 3), 1, (1, 2), 1, ("block no-margin 3",)),
        ((1, 2, 3), 1, (1, 2, 3), 1, YES),
        ((1, 2, 3), 1, (1, 2, 3), 5, YES),
        ((1, 2, 3), 2, (1, 2, 3), 1, YES),
        ((1, 2), 1, (1, 2), 1, YES),
        ((1,), 1, (1,), 1, ("outage offline",)),
        ((1, 2), 2, (1, 2), 1, ("outage refuses-writes",)),
    ],
)
def test_safe_to_stop_check_does_not_require_more_spare_replicas_than_the_replication_factor_allows(
    replicas: Sequence[int], minimum: int, isr: Sequence[int], margin: int, expected: tuple[str, ...]
) -> None:
    assert reason_summary(verdict(kraft([orders(replicas, isr, minimum)]), margin=margin)) == expected


def test_safe_to_stop_check_does_not_cap_min_isr_at_the_replication_factor_before_kafka_3_7() -> None:
    assert reason_summary(verdict(kraft([orders((1, 2), (2,), 3, strict=True)]))) == YES
    assert reason_summary(verdict(kraft([orders((1, 2), (1, 2), 3, strict=True)]))) == (
        "outage refuses-writes",
    )


def test_brokers_that_are_safe_to_stop_separately_can_be_unsafe_to_stop_together() -> None:
    snapshot = kraft([orders((1, 2, 3), (1, 2, 3), 2), topic("other", [partition(0, (3,))])])
    together = assess_stop(snapshot, (1, 2))
    assert [reason_summary(each) for each in together.verdicts] == [("block refuses-writes",)] * 2
    assert not together.may_stop
    assert together.are_together
    assert assess_stop(snapshot, (1,)).may_stop
    assert [each.id for each in assess_stop(snapshot).verdicts if not each.may_stop] == [3]


def test_safe_to_stop_check_counts_an_isr_member_only_if_its_broker_responds() -> None:
    """Broker 3 has crashed, and the metadata still shows it in sync."""
    snapshot = kraft([orders((1, 2, 3), (1, 2, 3), 2)])
    found = verdict(snapshot, responding=(1, 2))
    assert reason_summary(found) == ("block refuses-writes 3", "block unknown 3")
    assert [reason.unseen for reason in found.blocks] == [None, MissingEvidence.BROKERS]
    gone = replace(snapshot, brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    assert reason_summary(verdict(gone)) == ("block refuses-writes 3",)


def test_broker_is_safe_to_stop_if_it_shares_no_partitions_with_a_missing_broker() -> None:
    brokers = (broker(1), broker(2), broker(3), broker(4, BrokerState.MISSING))
    assert reason_summary(verdict(kraft([orders((1, 2, 3), (1, 2, 3), 2)], brokers=brokers))) == YES


def test_a_broker_that_is_already_down_is_safe_to_stop() -> None:
    snapshot = kraft(
        [orders((1, 2, 3), (2,), 2)], brokers=(broker(1, BrokerState.MISSING), broker(2), broker(3))
    )
    found = verdict(snapshot)
    assert (found.is_away, reason_summary(found)) == (True, YES)


def test_unresponsive_broker_is_not_safe_to_stop_if_it_holds_the_last_in_sync_replica() -> None:
    assert reason_summary(verdict(kraft([orders((1, 2), (1,), 1)]), responding=(2, 3))) == (
        "block offline 2",
    )


def test_safe_to_stop_check_lists_every_partition_that_would_fall_below_min_isr() -> None:
    lacking = [partition(index, (1, 2, 3), (1, 2) if index % 2 else (1, 2, 3)) for index in range(6)]
    snapshot = kraft([topic("a", lacking), topic("b", lacking[:2]), topic("c", 3)])
    (block,) = verdict(snapshot).blocks
    assert block == UnsafeReason(ReasonKind.REFUSES_WRITES, 4, (("a", (1, 3, 5)), ("b", (1,))), (3,))
    assert list(block.partitions) == [("a", 1), ("a", 3), ("a", 5), ("b", 1)]


def test_safe_to_stop_check_reports_how_many_partitions_could_not_tolerate_one_more_failure() -> None:
    two = TopicSettings(min_isr=1)
    snapshot = kraft([topic("a", 6), topic("b", [partition(0, (1, 2))], settings=two)])
    found = verdict(snapshot)
    assert (found.leaders, found.one_from_refusing, found.one_from_offline) == (3, 6, 1)


def test_a_broker_receiving_a_reassigned_replica_is_not_safe_to_stop() -> None:
    moving = orders((2, 3, 1), (2, 3), 1, moving=(0,))
    assert reason_summary(verdict(kraft([moving]))) == ("block moving",)
    assert reason_summary(verdict(kraft([moving]), 2)) == YES


def test_safe_to_stop_check_ignores_topics_that_are_being_deleted() -> None:
    assert reason_summary(verdict(zookeeper([orders((1, 2), (1,), 1, is_deleting=True)]))) == YES


def test_broker_is_not_safe_to_stop_before_topic_metadata_is_loaded() -> None:
    assert reason_summary(verdict(kraft([], is_loaded=False))) == ("block unknown",)


@pytest.mark.parametrize(
    ("ages", "stopped", "expected"),
    [
        ((0, 0.1, 0.1), 101, YES),
        ((0, 0.1, 9), 101, ("block no-majority 103",)),
        ((0, 0.1, 9), 103, YES),
        ((0, 0.1, 9, 0.1, 0.1), 102, YES),
        ((0, 0.1, 9, 9, 0.1), 102, ("block no-majority 103 104",)),
        ((0, 0.1), 102, ("outage no-majority",)),
        ((0,), 101, ("outage no-majority",)),
    ],
)
def test_safe_to_stop_check_refuses_if_the_quorum_would_lose_its_majority(
    ages: tuple[float, ...], stopped: int, expected: tuple[str, ...]
) -> None:
    assert reason_summary(verdict(kraft([], quorum=voters(*ages)), stopped)) == expected


def test_two_of_three_controllers_are_never_safe_to_stop_together() -> None:
    assert reason_summary(verdict(kraft([]), 101, nodes=(101, 102))) == ("block no-majority",)
    found = verdict(kraft([], quorum=voters(0, 0.1, 9)), 101, nodes=(101, 102))
    assert reason_summary(found) == ("block no-majority",)


@pytest.mark.parametrize(("margin", "minimum", "kind"), [(0, 2, "refuses-writes"), (1, 1, "no-margin")])
def test_safe_to_stop_check_suggests_waiting_for_a_lagging_broker_only_if_waiting_would_help(
    margin: int, minimum: int, kind: str
) -> None:
    """Of four replicas, two are stopped and one is out of sync."""
    four = kraft([orders((1, 2, 3, 4), (1, 2, 3), minimum)], brokers=tuple(map(broker, range(1, 5))))
    assert reason_summary(verdict(four, nodes=(1, 2), margin=margin)) == (f"block {kind} 4",)
    three = kraft([orders((1, 2, 3), (1, 2, 3), minimum)])
    assert reason_summary(verdict(three, nodes=(1, 2), margin=margin)) == (f"block {kind}",)


def test_unresponsive_brokers_do_not_block_stopping_a_controller() -> None:
    assert reason_summary(verdict(kraft([]), 102, responding=(1, 2))) == YES


def test_safe_to_stop_check_lists_brokers_before_controllers_and_marks_the_active_controller() -> None:
    verdicts = assess_stop(kraft([])).verdicts
    assert [each.id for each in verdicts] == [1, 2, 3, 101, 102, 103]
    assert [each.id for each in verdicts if each.is_active] == [101]
    assert {each.role for each in verdicts[3:]} == {NodeRole.CONTROLLER}


def test_safe_to_stop_check_of_a_combined_node_covers_both_its_partitions_and_the_quorum() -> None:
    quorum = Quorum(1, 7, 500, tuple(QuorumReplica(i, 500, 0, 9 * (i == 3)) for i in (1, 2, 3)), ())
    found = verdict(kraft([orders((1, 2), (1,), 1)], quorum=quorum))
    assert (found.role, reason_summary(found)) == (NodeRole.BOTH, ("block offline 2", "block no-majority 3"))


def test_no_broker_is_safe_to_stop_without_an_active_controller() -> None:
    silent = ControllerProbe(102, "c:102", False)
    snapshot = kraft([], quorum=None, controller=None, has_no_controller=True, controllers=(silent,))
    assert reason_summary(verdict(snapshot)) == ("block no-majority 102",)


def test_broker_is_not_safe_to_stop_if_it_holds_a_replica_of_an_offline_partition() -> None:
    offline = topic("orders", [partition(0, (1, 2), (2,), leader=NO_LEADER)])
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3))
    assert reason_summary(verdict(kraft([offline], brokers=brokers))) == ("block may-be-the-cure 1",)


def test_a_controller_is_not_safe_to_stop_while_the_quorum_is_unknown() -> None:
    """This happens during an election, just after the active controller was restarted."""
    found = assess_stop(kraft([], quorum=None, controller=None), (102,))
    assert not found.may_stop
    assert [(each.id, each.role, reason_summary(each)) for each in found.verdicts] == [
        (102, NodeRole.CONTROLLER, ("block unknown",))
    ]


def test_safe_to_stop_check_of_a_controller_gives_a_single_reason_if_the_quorum_has_no_leader() -> None:
    probes = (ControllerProbe(101, "c:101", True), ControllerProbe(102, "c:102", False))
    snapshot = kraft([], quorum=None, controller=None, has_no_controller=True, controllers=probes)
    assert reason_summary(verdict(snapshot, 101)) == ("block no-majority 102",)


def test_safe_to_stop_check_does_not_assume_a_controller_is_down_if_all_controllers_are_unreachable() -> None:
    probes = tuple(ControllerProbe(node, f"c:{node}", False) for node in (101, 102, 103))
    found = verdict(kraft([], quorum=None, controller=None, has_no_controller=True, controllers=probes), 102)
    assert (found.is_away, found.may_stop) == (False, False)


def test_safe_to_stop_verdict_reports_how_many_healthy_controllers_would_remain() -> None:
    assert verdict(kraft([], quorum=voters(0, 0.1, 9, 0.1, 0.1)), 102).controllers_left == (3, 5)


def test_safe_to_stop_check_marks_which_broker_is_the_controller_in_zookeeper_mode() -> None:
    assert [each.id for each in assess_stop(zookeeper([])).verdicts if each.is_active] == [2]


def test_safe_to_stop_check_does_not_suggest_waiting_if_some_partitions_would_remain_unsafe() -> None:
    rows = [partition(0, (1, 2, 3)), partition(1, (1, 3, 4), (1, 3))]
    snapshot = kraft([topic("orders", rows)], brokers=tuple(map(broker, range(1, 5))))
    assert reason_summary(verdict(snapshot, nodes=(1, 2))) == ("block refuses-writes",)


def test_safe_to_stop_check_of_several_brokers_lists_each_affected_partition_once() -> None:
    rows = [partition(0, (1, 2, 3)), partition(1, (1, 3, 4), (1, 3)), partition(2, (2, 3, 4), (2, 3))]
    snapshot = kraft([topic("orders", rows)], brokers=tuple(map(broker, range(1, 5))))
    (block,) = combine_verdicts(assess_stop(snapshot, (1, 2))).blocks
    assert block == UnsafeReason(ReasonKind.REFUSES_WRITES, 3, (("orders", (0, 1, 2)),))


def test_each_requested_node_gets_exactly_one_verdict() -> None:
    brokers = (
        broker(1),
        broker(2, BrokerState.MISSING),
        broker(3, BrokerState.MISSING),
        broker(4, BrokerState.FENCED),
        broker(200),
    )
    found = assess_stop(kraft([], brokers=brokers), (2, 4, 102, 150, 200))
    assert [(each.id, each.is_away, each.may_stop) for each in found.verdicts] == [
        (2, True, True),
        (4, False, True),
        (200, False, True),
        (102, False, True),
        (150, False, False),
    ]
    assert (combine_verdicts(found).id, combine_verdicts(found).role) == (2, NodeRole.BROKER)


def test_unknown_node_is_blocked_by_the_outage_that_hides_it() -> None:
    assert reason_summary(verdict(kraft([], quorum=None, has_no_controller=True), 7, nodes=(7,))) == (
        "block no-majority",
    )


def test_no_margin_is_required_by_default() -> None:
    assert reason_summary(verdict(kraft([orders((1, 2, 3), (1, 2), 1)]))) == YES


def test_only_a_lagging_and_silent_dedicated_voter_is_already_stopped() -> None:
    probes = tuple(ControllerProbe(node, "c:9093", node < 104) for node in range(101, 107))
    snapshot = kraft([], quorum=voters(0, 0, 0, 9, 9), controllers=probes, brokers=(broker(1), broker(105)))
    assert [each.id for each in assess_stop(snapshot, (1, *range(101, 107))).verdicts if each.is_away] == [
        104
    ]


def test_unresponsive_broker_does_not_wait_for_itself() -> None:
    found = assess_stop(kraft([]), (1, 3), responding=(1,))
    assert [reason.waits_for for reason in found.blocks] == [(2,), (2,)]


def test_active_controller_of_kraft_is_the_leader_of_the_quorum() -> None:
    nodes = tuple(QuorumReplica(node, 5, 0, 0) for node in range(3_001, 3_004))
    found = assess_stop(kraft([], quorum=Quorum(3_002, 1, 5, nodes, ())))
    assert [each.id for each in found.verdicts if each.is_active] == [3_002]


@pytest.mark.parametrize(
    ("build", "nodes", "may_stop"),
    [(zookeeper, (2,), True), (zookeeper, (1, 2), False), (kraft, (2,), False)],
)
def test_only_a_zookeeper_controller_may_stop_to_reconnect_a_broker(build, nodes, may_stop) -> None:
    stale = ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW + 1)
    assert (
        assess_stop(build([], controller=Controller(2, 1, "metadata"), faults=(stale,)), nodes).may_stop
        is may_stop
    )
