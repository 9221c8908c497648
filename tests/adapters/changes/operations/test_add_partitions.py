"""The form, plan and dry run of adding partitions."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.common.errors import ConfigError
from tests.adapters.changes.in_memory_cluster import InMemoryCluster, with_orders
from tests.tui.builders import kraft, topic


@pytest.fixture
def executor(admin, operator_of):
    with_orders(admin)
    InMemoryCluster(admin)
    return operator_of()


@pytest.mark.parametrize(
    ("name", "count", "is_wrong"), [("a", 2, True), ("a", 3, True), ("a", 4, False), ("b", 1, False)]
)
def test_form_requires_more_partitions_than_a_known_topic_has(name, count, is_wrong) -> None:
    change, snapshot = AddPartitions(name, count), kraft([topic("a", 3)])
    assert bool(operation_for(change).field_errors(snapshot, change)) is is_wrong
    assert bool(operation_for(change).hints(snapshot, {"topic": name})) is (name == "a")


async def test_assignment_must_cover_exactly_the_new_partitions(executor) -> None:
    plan = await executor.plan(AddPartitions("orders", 5, ((1, 2),) * 3))
    assert "--replica-assignment" in plan.command
    assert plan.impact.replication_factor == 2
    for rows in (2, 4):
        with pytest.raises(ConfigError):
            await executor.plan(AddPartitions("orders", 5, ((1, 2),) * rows))


async def test_validation_adds_nothing(admin, executor) -> None:
    assert not (await executor.validate(AddPartitions("orders", 5))).code
    assert len(admin.topics["orders"].partitions) == 2


@pytest.mark.parametrize("broker", [2, 9])
async def test_plan_warns_if_a_replica_is_down(admin, executor, broker) -> None:
    admin.put("orders", ((1, broker),))
    plan = await executor.plan(AddPartitions("orders", 5))
    assert any("brokers that are down" in text for text in plan.warnings) is (broker == 9)
