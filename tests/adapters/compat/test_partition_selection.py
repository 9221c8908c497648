"""Where partitions should be, while some are being moved."""

from __future__ import annotations

from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.compat.planner import plan_broker_drain, plan_replication_factor
from tests.tui.builders import broker, kraft, partition, topic

RUNNING = {("orders", 0): Reassignment(replicas=(1, 2, 4, 3), adding=(4,), removing=(3,))}
"""On its way from 1, 2, 3 to 1, 2, 4: until it is there Kafka tells of all four."""
MOVING = kraft(
    [topic("orders", [partition(0, (1, 2, 4, 3), (1, 2, 3))])], brokers=tuple(map(broker, range(1, 6)))
)


def test_what_is_being_moved_off_a_broker_is_off_it() -> None:
    assert plan_broker_drain(MOVING, 3, None, RUNNING) == {}
    assert plan_broker_drain(MOVING, 2, None, RUNNING) == {("orders", 0): (1, 5, 4)}


def test_a_replica_that_is_on_its_way_out_does_not_count() -> None:
    assert plan_replication_factor(MOVING, ["orders"], 3, RUNNING) == {}


def test_only_the_partitions_with_these_indexes_are_moved() -> None:
    snapshot = kraft([topic("orders", 3), topic("payments", 3)])
    assert list(plan_replication_factor(snapshot, {"orders": (1,)}, 2, {})) == [("orders", 1)]
    assert len(plan_replication_factor(snapshot, ["orders"], 2, {})) == 3
