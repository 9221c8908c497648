"""Reassignment throttles: the configs set beforehand, and those that remain afterwards."""

import pytest

from ktui.adapters.changes.reassignments import move_throttle
from ktui.adapters.changes.reassignments.move_throttle import ReassignmentThrottle, ThrottleRemoval
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.changes.reassignments.throttle import (
    FOLLOWER_RATE,
    FOLLOWER_REPLICAS,
    LEADER_RATE,
    LEADER_REPLICAS,
)
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster

ORDERS = ("orders", 0)
NOW = {ORDERS: (1, 2)}
MOVES = {ORDERS: (2, 3)}
RATES = {LEADER_RATE: "5000", FOLLOWER_RATE: "5000"}


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    with_orders(cluster)
    cluster.configs |= {"orders": {}}
    return cluster


def throttle_for(cluster: SimulatedCluster) -> ReassignmentThrottle:
    return ReassignmentThrottle(cluster.admin, NOW, MOVES, 1.0)


async def test_removing_a_throttle_clears_both_the_topic_and_the_broker_throttle_configs(
    cluster: SimulatedCluster,
) -> None:
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    assert cluster.configs["orders"] == {LEADER_REPLICAS: "0:1,0:2", FOLLOWER_REPLICAS: "0:3"}
    assert cluster.broker_configs == {"1": RATES, "2": RATES, "3": RATES}
    assert await throttle.remove() == ThrottleRemoval()
    assert cluster.configs == {"orders": {}, "others": {}}
    assert cluster.broker_configs == {"1": {}, "2": {}, "3": {}}


@pytest.mark.parametrize(
    ("before", "during", "after"),
    [
        ("*", "*", "*"),
        ("1:2", "1:2,0:1,0:2", "1:2"),
        ("0:1", "0:1,0:2", "0:1"),
        (",1:2", "1:2,0:1,0:2", "1:2"),
    ],
)
async def test_temporary_throttle_preserves_existing_entries_in_the_throttled_replicas_config(
    cluster: SimulatedCluster, before: str, during: str, after: str
) -> None:
    cluster.configs["orders"] = {LEADER_REPLICAS: before}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    assert cluster.configs["orders"][LEADER_REPLICAS] == during
    await throttle.remove()
    assert cluster.configs["orders"] == {LEADER_REPLICAS: after}


async def test_removing_a_throttle_restores_the_brokers_previous_rate(cluster: SimulatedCluster) -> None:
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    (note,) = (await throttle.remove()).notes
    assert note.startswith("Broker 1 is back at the previous throttle rate")
    assert cluster.broker_configs == {"1": {LEADER_RATE: "777"}, "2": {}, "3": {}}


async def test_removing_a_throttle_leaves_the_broker_unthrottled_if_its_previous_rate_was_unreadable(
    cluster: SimulatedCluster,
) -> None:
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    cluster.sensitive_configs = {LEADER_RATE}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    (note,) = (await throttle.remove()).notes
    assert note.startswith("Broker 1 is no longer throttled")
    assert cluster.broker_configs["1"] == {}


async def test_throttle_cleanup_also_removes_the_throttle_of_a_superseded_reassignment(
    cluster: SimulatedCluster,
) -> None:
    cluster.moving = {ORDERS: ((3,), (1,))}
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    cluster.configs["orders"] = {LEADER_REPLICAS: "0:1,0:2"}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    cluster.moving = {}
    (note,) = (await throttle.remove()).notes
    assert "777 B/s" in note
    assert not cluster.broker_configs["1"]
    assert cluster.configs["orders"] == {}


@pytest.mark.parametrize("first", [0, 1])
async def test_concurrent_reassignments_leave_no_throttle_whichever_ends_first(
    cluster: SimulatedCluster, first: int
) -> None:
    others = ("others", 0)
    moves = {
        ORDERS: throttle_for(cluster),
        others: ReassignmentThrottle(cluster.admin, {others: (1, 2)}, {others: (2, 3)}, 1.0),
    }
    for throttle in moves.values():
        await throttle.apply(5000)
    cluster.moving = dict.fromkeys(moves, ((3,), (1,)))
    running = await fetch_reassignments(cluster.admin, 1.0)
    for throttle in moves.values():
        throttle.note_running(running)
    for key in (list(moves)[first], list(moves)[1 - first]):
        del cluster.moving[key]
        await moves[key].remove()
    assert cluster.broker_configs == {"1": {}, "2": {}, "3": {}}


async def test_previous_throttle_rate_is_restored_even_if_another_reassignment_ran_in_the_meantime(
    cluster: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(move_throttle, "CONCURRENT_START_S", 0.0)
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    cluster.moving = {("others", 0): ((3,), (1,))}
    throttle.note_running(await fetch_reassignments(cluster.admin, 1.0))
    cluster.moving = {}
    await throttle.remove()
    assert cluster.broker_configs["1"] == {LEADER_RATE: "777"}


async def test_failed_throttle_removal_suggests_the_clear_throttle_option(cluster: SimulatedCluster) -> None:
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    cluster.rejected_configs["2"] = ErrorCode.INVALID_REQUEST
    ended = await throttle.remove()
    assert ended.is_left
    (note,) = ended.notes
    assert "may still be set on broker 2" in note
    assert "--clear-throttle" in note


async def test_rate_of_an_existing_wildcard_throttle_is_restored_after_a_reassignment(
    cluster: SimulatedCluster,
) -> None:
    cluster.moving = {ORDERS: ((3,), (1,))}
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    cluster.configs["orders"] = {LEADER_REPLICAS: "*"}
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    cluster.moving = {}
    await throttle.remove()
    assert cluster.broker_configs["1"] == {LEADER_RATE: "777"}


async def test_throttle_cleanup_does_not_remove_a_rate_that_someone_else_has_set(
    cluster: SimulatedCluster,
) -> None:
    throttle = throttle_for(cluster)
    await throttle.apply(5000)
    cluster.broker_configs["1"][LEADER_RATE] = "123"
    await throttle.remove()
    assert cluster.broker_configs == {"1": {LEADER_RATE: "123"}, "2": {}, "3": {}}
