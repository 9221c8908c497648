"""Replica planning while reassignments are running."""

from __future__ import annotations

from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.compat.planner import plan_broker_drain, plan_replication_factor
from tests.tui.builders import broker, kraft, partition, topic

RUNNING = {("orders", 0): Reassignment(replicas=(1, 2, 4, 3), adding=(4,), removing=(3,))}
"""A reassignment from 1, 2, 3 to 1, 2, 4. Kafka reports all four replicas until it finishes."""
MOVING = kraft(
    [topic("orders", [partition(0, (1, 2, 4, 3), (1, 2, 3))])], brokers=tuple(map(broker, range(1, 6)))
)


def test_drain_plan_starts_from_the_target_replicas_of_a_running_reassignment() -> None:
    assert plan_broker_drain(MOVING, 3, None, RUNNING) == {}
    assert plan_broker_drain(MOVING, 2, None, RUNNING) == {("orders", 0): (1, 5, 4)}


def test_a_replica_being_removed_does_not_count_toward_the_replication_factor() -> None:
    assert plan_replication_factor(MOVING, ["orders"], 3, RUNNING) == {}


def test_replication_factor_plan_includes_only_the_selected_partitions() -> None:
    snapshot = kraft([topic("orders", 3), topic("payments", 3)])
    assert list(plan_replication_factor(snapshot, {"orders": (1,)}, 2, {})) == [("orders", 1)]
    assert len(plan_replication_factor(snapshot, ["orders"], 2, {})) == 3
