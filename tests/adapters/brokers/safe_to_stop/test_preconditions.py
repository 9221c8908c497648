"""A safe-to-stop verdict needs every precondition verified. These cases use hand-made snapshots."""

from collections.abc import Collection
from dataclasses import replace
from itertools import combinations, product

import pytest

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.preconditions import ProbeResults
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    HIDDEN_TOPICS,
    NO_TOPICS_RETURNED,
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
from ktui.adapters.problems.limits import NO_LIMITS
from tests.adapters.brokers.safe_to_stop.verdict_builders import orders, reason_summary, verdict, voters
from tests.support.decoded import decoded
from tests.tui.builders import NOW, broker, kraft, partition, topic, zookeeper

HEALTHY = [orders((1, 2, 3), (1, 2, 3), 2)]
ONLY_FIRST_UP = (broker(1), broker(2, BrokerState.MISSING), broker(3, BrokerState.MISSING))


def combined(*, missing: Collection[int], dead: Collection[int] = ()) -> ClusterSnapshot:
    """Build three combined nodes. The `missing` brokers are down, and so are the `dead` controllers."""
    ids = (1, 2, 3)
    replicas = tuple(QuorumReplica(node, 500, 0, 600.0 if node in dead else 0.1) for node in ids)
    return kraft(
        [orders(ids, [node for node in ids if node not in missing], 1)],
        brokers=tuple(
            broker(node, BrokerState.MISSING if node in missing else BrokerState.UP) for node in ids
        ),
        quorum=Quorum(1, 7, 500, replicas, ()),
        controller=Controller(1, 7, "quorum"),
    )


def test_safe_to_stop_check_verifies_only_the_preconditions_that_apply_to_the_node() -> None:
    of_a_broker = {
        "metadata",
        "controller",
        "brokers",
        "topics",
        "replica-lists",
        "reassignments",
        "partitions",
    }
    for found, expected in (
        (verdict(kraft(HEALTHY)), of_a_broker),
        (verdict(kraft(HEALTHY), 102), {"metadata", "controller", "quorum"}),
        (verdict(combined(missing=())), of_a_broker | {"quorum"}),
        (verdict(zookeeper(HEALTHY)), of_a_broker | {"zookeeper"}),
    ):
        assert found.preconditions == dict.fromkeys(expected, "verified")


@pytest.mark.parametrize("snapshot", [zookeeper(HEALTHY), kraft(HEALTHY, mode=Mode.MIGRATING)])
def test_broker_is_not_safe_to_stop_while_zookeeper_is_down(snapshot: ClusterSnapshot) -> None:
    down = ReadFailure(*NO_ZOOKEEPER, "connection refused", NOW, blocks=True, kind=FailureKind.REFUSED)
    found = verdict(replace(snapshot, faults=(down,)))
    assert reason_summary(found) == ("block no-zookeeper",)
    assert found.answer == "no"


@pytest.mark.parametrize("mode", list(Mode))
def test_broker_is_not_safe_to_stop_without_a_known_controller(mode: Mode) -> None:
    found = verdict(kraft(HEALTHY, mode=mode, quorum=None, controller=None))
    assert not found.may_stop
    assert found.unverified == ("controller",)


def test_broker_is_not_safe_to_stop_while_metadata_names_a_missing_broker_as_the_controller() -> None:
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3))
    assert not verdict(zookeeper([orders((1, 3), (1, 3), 1)], brokers=brokers)).may_stop


def test_node_is_not_safe_to_stop_while_the_quorum_leader_has_lost_its_followers() -> None:
    assert reason_summary(verdict(kraft(HEALTHY, quorum=voters(0, 9, 9)))) == ("block no-majority 102 103",)


def test_combined_node_with_only_its_broker_role_down_still_counts_as_a_voter() -> None:
    found = verdict(combined(missing={2, 3}, dead={3}), 2)
    assert (found.is_away, reason_summary(found)) == (False, ("block no-majority 3",))
    assert not assess_stop(combined(missing={2}), (2, 3)).may_stop


def test_combined_node_is_treated_as_down_when_both_roles_are_down() -> None:
    assert verdict(combined(missing={3}, dead={3}), 3).is_away


def test_missing_broker_is_not_safe_to_stop_while_the_quorum_is_unknown() -> None:
    assert not verdict(replace(combined(missing={2}), quorum=None, controller=None), 2).may_stop


def test_sole_controller_is_not_safe_to_stop_together_with_a_broker() -> None:
    found = verdict(kraft(HEALTHY, quorum=voters(0)), 101, nodes=(1, 101))
    assert reason_summary(found) == ("block no-majority",)


def test_broker_is_not_safe_to_stop_if_metadata_has_empty_replica_lists() -> None:
    found = verdict(kraft([topic("orders", [partition(index, (), leader=1) for index in range(3)])]))
    assert (found.may_stop, found.leaders) == (False, 3)
    assert (found.answer, found.unverified) == ("unknown", ("replica-lists", "partitions"))


def test_broker_with_an_out_of_sync_replica_is_not_safe_to_stop_if_reassignments_are_unknown() -> None:
    unread = ReadFailure(decoded("reassignments"), "cluster", "timed out", NOW)
    snapshot = kraft([orders((2, 3, 1), (2, 3), 1)], faults=(unread,))
    assert not verdict(snapshot).may_stop
    assert verdict(snapshot).unverified == ("reassignments",)
    assert verdict(snapshot, 2).may_stop


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [(1,), (1, 2)])
@pytest.mark.parametrize("factor", [1, 2, 3, 4])
def test_safe_to_stop_check_assumes_the_worst_case_if_min_isr_is_unknown(
    factor: int, nodes: tuple[int, ...]
) -> None:
    """Any partition that the real value would put in a warning must be in a warning too."""
    replicas = range(1, factor + 1)
    brokers = tuple(map(broker, range(1, 5)))
    isrs = [isr for size in replicas for isr in combinations(replicas, size)]
    choices = (NO_LIMITS, NO_LIMITS.with_accepted_outages(["orders"]))
    for isr, min_isr, is_min_isr_strict, margin, limits in product(
        isrs, range(1, 6), (False, True), (0, 1), choices
    ):
        unread, read = (
            kraft([orders(replicas, isr, value, strict=is_min_isr_strict)], brokers=brokers)
            for value in (None, min_isr)
        )
        blind, informed = (
            verdict(each, nodes=nodes, margin=margin, limits=limits) for each in (unread, read)
        )
        if blind.may_stop:
            assert informed.may_stop, (isr, min_isr)
            assert blind.warnings or not informed.warnings, (isr, min_isr)


@pytest.mark.parametrize("node", [2, 100])
def test_silent_node_is_not_known_to_be_down_without_a_quorum(node: int) -> None:
    minority = kraft(
        HEALTHY,
        brokers=ONLY_FIRST_UP,
        quorum=None,
        controller=None,
        has_no_controller=True,
        controllers=(ControllerProbe(100, "c:1", False),),
    )
    found = verdict(minority, node)
    assert (found.is_away, found.answer) == (False, "no")


def test_silent_broker_is_not_known_to_be_down_without_zookeeper() -> None:
    down = ReadFailure(*NO_ZOOKEEPER, "connection refused", NOW, blocks=True, kind=FailureKind.REFUSED)
    found = verdict(zookeeper(HEALTHY, brokers=ONLY_FIRST_UP, faults=(down,)), 2)
    assert (found.is_away, found.answer) == (False, "no")


@pytest.mark.parametrize(("isr", "responding"), [((1, 2, 3), (1, 2)), ((1, 2), (1, 2, 3))])
def test_block_tells_a_silent_replica_from_one_that_is_out_of_sync(
    isr: tuple[int, ...], responding: tuple[int, ...]
) -> None:
    worst = assess_stop(kraft([orders((1, 2, 3), isr, 2)]), (1,), responding=responding).blocks[0]
    assert (worst.waits_for, worst.awaits_response) == ((3,), 3 in isr)


@pytest.mark.parametrize(("node", "may_stop"), [(1, False), (2, True), (3, True)])
def test_only_the_ends_of_the_broken_link_may_stop_while_a_broker_misses_the_controllers_updates(
    node: int, may_stop: bool
) -> None:
    healthy = zookeeper([orders((1, 2, 3), (1, 2, 3), 2)], controller=Controller(2, 1, "metadata"))
    stale = replace(healthy, faults=(ReadFailure(CUT_OFF_FAULT, "broker 3", "stale", NOW + 1),))
    assert (verdict(healthy, node).may_stop, verdict(stale, node).may_stop) == (True, may_stop)


def test_cut_off_brokers_are_an_observed_fault_that_leaves_the_controller_free_to_stop() -> None:
    healthy = zookeeper([orders((1, 2, 3), (1, 2, 3), 2)], controller=Controller(2, 1, "metadata"))
    faults = tuple(ReadFailure(CUT_OFF_FAULT, f"broker {each}", "stale", NOW + 1) for each in (1, 3))
    verdicts = [verdict(replace(healthy, faults=faults), node) for node in (1, 2, 3)]

    assert [each.answer for each in verdicts] == ["no", "yes", "no"]
    assert [reason.waits_for for reason in verdicts[0].blocks] == [(3,)]
    assert verdicts[0].blocks[0].status == "violated"


@pytest.mark.parametrize("fields", [{"brokers_loaded": False}, {"is_loaded": False}, {"is_partial": True}])
def test_incomplete_metadata_blocks_until_it_is_loaded(fields) -> None:
    (block,) = verdict(kraft(HEALTHY, **fields)).blocks
    assert (block.unseen, block.is_permanent) == ("metadata", False)


@pytest.mark.parametrize(
    "snapshot",
    [kraft(HEALTHY, mode=Mode.UNKNOWN, quorum=None), kraft([topic("orders", [partition(0, (), leader=1)])])],
)
def test_waiting_does_not_help_if_the_server_never_reports_the_evidence(snapshot) -> None:
    assert [block.is_permanent for block in verdict(snapshot).blocks] == [True]


@pytest.mark.parametrize("evidence", [None, ProbeResults((), ())])
@pytest.mark.parametrize(
    ("fault", "blocks"),
    [
        (HIDDEN_TOPICS, [("topics", False)]),
        (NO_TOPICS_RETURNED, [("topics", False)]),
        (NO_ZOOKEEPER, [("zookeeper", True)]),
        (("ACLs", "cluster"), []),
        (("zones", "cluster"), []),
    ],
)
def test_only_a_relevant_failed_read_blocks_whatever_the_probes_found(fault, blocks, evidence) -> None:
    snapshot = zookeeper([orders((1, 2, 3), (2, 3), 1)], faults=(ReadFailure(*fault, "failed", NOW),))
    assert [
        (each.precondition, each.is_so_now) for each in verdict(snapshot, evidence=evidence).blocks
    ] == blocks
