"""The reported state of partitions and topics, and which totals are known."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import (
    MISSING_LISTENER,
    REASSIGNMENTS,
    BrokerState,
    ClusterSnapshot,
    ReadFailure,
)
from ktui.adapters.cluster.partition_states import (
    are_all_ok,
    described_partitions,
    has_problem,
    is_under_replicated,
    lasting_stalls,
    offline_partitions,
    partition_state,
    partition_totals,
    problem_partitions,
    summarize_topic,
    under_replicated_flags,
)
from ktui.adapters.cluster.partitions import NOT_LOADED, partitions
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicSettings
from tests.support.decoded import decoded
from tests.tui.builders import NOW, broker, kraft, partition, topic

OK = partition(0, (1, 3))
SHORT = partition(0, (1, 3, 4), (1, 3))
OFFLINE = partition(0, (1, 3), ())
WAITING = partition(0, (1, 2))
UNLISTED = partition(0, (), leader=1)
UNLOADED = partition(0, (), leader=NOT_LOADED)


def orders(*rows, min_isr=2, **fields) -> Topic:
    return topic(
        "orders",
        [replace(row, index=index) for index, row in enumerate(rows)],
        settings=TopicSettings(min_isr),
        **fields,
    )


def with_silent_broker(only: Topic, **fields) -> ClusterSnapshot:
    brokers = (broker(1), broker(2, silent_since=NOW - 20), broker(3))
    return kraft([only], brokers=brokers, controller=None, quorum=None, has_no_controller=True, **fields)


@pytest.mark.parametrize(
    ("only", "states", "problems", "flags"),
    [
        (orders(OK, OK), "ok ok", [], [0, 0]),
        (orders(OK, OK, moving=(0,)), "reassigning ok", [], [0, 0]),
        (orders(UNLISTED, OK), "isr-unknown ok", [], [0, 0]),
        (orders(UNLOADED, UNLISTED), "not-loaded isr-unknown", [], [0, 0]),
        (orders(SHORT, OK, min_isr=1), "under-replicated ok", [0], [1, 0]),
        (orders(SHORT, OK, moving=(0,), adding=((0, (4,)),)), "reassigning ok", [], [0, 0]),
        (orders(WAITING, OK), "stalled ok", [0], [0, 0]),
        (orders(WAITING, SHORT), "stalled at-min-isr", [0, 1], [0, 1]),
        (orders(partition(0, (2, 3), (2,)), WAITING), "under-min-isr stalled", [0, 1], [1, 0]),
        (orders(OFFLINE, SHORT), "offline at-min-isr", [0, 1], [1, 1]),
        (orders(replace(OK, leader=-1), SHORT, min_isr=1), "offline under-replicated", [0, 1], [0, 1]),
        (orders(OFFLINE, WAITING, is_deleting=True), "deleting deleting", [], [0, 0]),
    ],
)
def test_topic_has_the_state_of_its_worst_partitions(only, states, problems, flags) -> None:
    stalls = lasting_stalls(with_silent_broker(only))
    rows = list(partitions(only.table))
    states = states.split()
    assert [partition_state(only, row, stalls) for row in rows] == states
    assert summarize_topic(only, stalls) == (states[0], states.count(states[0]))
    assert (problem_partitions(only, stalls), has_problem(only, stalls)) == (problems, bool(problems))
    assert under_replicated_flags(only) == [is_under_replicated(only, row) for row in rows] == flags
    assert offline_partitions(only) == [0] * states.count("offline")
    assert (stalls.total(), stalls.count_in("other")) == (states.count("stalled"), 0)
    assert [stalls.includes("orders", index) for index in range(4)] == [
        state == "stalled" for state in (*states, None, None)
    ]


def test_silent_broker_causes_no_lasting_stall_while_there_is_a_controller() -> None:
    snapshot = kraft([only := orders(WAITING)], brokers=with_silent_broker(only).brokers)
    assert partition_state(only, WAITING, Stalls.from_snapshot(snapshot)) == "not-responding"
    assert partition_totals(snapshot).stalled == 0


@pytest.mark.parametrize(("reported", "offline"), [(None, None), ((), (2,)), ((4,), (2, 4))])
def test_replicas_on_missing_brokers_are_offline_if_the_source_reports_offline_replicas(
    reported, offline
) -> None:
    only = orders(replace(partition(0, (1, 2, 3, 4)), offline=reported))
    snapshot = kraft(
        [only], brokers=(broker(1), broker(2, BrokerState.MISSING), broker(3, BrokerState.FENCED))
    )
    assert [row.offline for row in described_partitions(only, snapshot)] == [offline]


def failed(*subjects: str) -> dict[str, object]:
    return {"faults": tuple(ReadFailure(decoded(what), "broker 1", "timed out", NOW) for what in subjects)}


@pytest.mark.parametrize(
    ("only", "fields", "expected"),
    [
        (orders(OK, SHORT), failed("acls", "sizes"), (1, 2, 0, 0, 1, 1, 0, 0, 0)),
        (orders(OK), {"is_loaded": False}, (None,) * 9),
        (orders(OK), failed(REASSIGNMENTS), (1, 1, 0, 0, 0, 0, 0, None, 0)),
        (orders(OK, moving=(0,)), failed(REASSIGNMENTS), (1, 1, 0, 0, 0, 0, 0, 1, 0)),
        (orders(SHORT, min_isr=None), {}, (1, 1, 0, None, None, 1, 0, 0, 0)),
        (orders(UNLISTED), {}, (1, 1, 0, None, None, None, None, 0, None)),
        (orders(UNLOADED, OK), {}, (1, 2, None, None, None, None, None, 0, None)),
        (orders(UNLOADED, OFFLINE, WAITING), {}, (1, 3, 1, None, None, 1, None, 0, 1)),
    ],
)
def test_unknown_total_is_never_zero_and_hides_no_known_problem(only, fields, expected) -> None:
    assert partition_totals(with_silent_broker(only, **fields)) == expected


@pytest.mark.parametrize(
    "only",
    [
        orders(OFFLINE),
        orders(SHORT, min_isr=1),
        orders(UNLOADED),
        orders(OK, moving=(0,)),
        orders(OK, is_deleting=True),
    ],
)
def test_any_state_but_ok_rules_out_that_all_are_ok(only) -> None:
    assert (are_all_ok(kraft([orders(OK)])), are_all_ok(kraft([only]))) == (True, False)


def test_stalled_partition_rules_out_that_all_are_ok() -> None:
    assert not are_all_ok(with_silent_broker(orders(WAITING)))


@pytest.mark.parametrize(
    ("leader", "isr", "offline"),
    [(-1, (1, 2), ()), (2, (2,), ()), (NOT_LOADED, (2,), ()), (-1, (2,), (2,)), (1, (1,), (2,))],
)
def test_replica_without_the_listener_is_online_if_the_isr_proves_it(leader, isr, offline) -> None:
    only = orders(replace(partition(0, (1, 2), isr, leader=leader), offline=(2,)))
    snapshot = kraft([only], faults=(ReadFailure(MISSING_LISTENER, "broker 2", "", NOW, is_urgent=True),))
    assert [row.offline for row in described_partitions(only, snapshot)] == [offline]
