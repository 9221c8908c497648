"""What a config change reports before anything is changed."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.topics.configs import ConfigOwner
from tests.adapters.changes.in_memory_cluster import InMemoryCluster, with_orders


@pytest.fixture
def cluster(admin) -> InMemoryCluster:
    with_orders(admin)
    return InMemoryCluster(admin, {"orders": {}, "others": {}})


@pytest.mark.parametrize("names", [["orders"], ["orders", "others"]])
async def test_validation_changes_nothing(cluster, operator_of, names) -> None:
    change = build_config_change([*map(ConfigOwner.topic, names)], {"retention.ms": "5"})
    assert not (await operator_of().validate(change)).code
    assert cluster.topics == {"orders": {}, "others": {}}


@pytest.mark.parametrize(
    ("value", "leader", "warns"), [("true", -1, True), ("true", 0, False), ("false", -1, False)]
)
async def test_enabling_unclean_elections_names_offline_partitions(
    cluster, operator_of, value, leader, warns
) -> None:
    cluster.topics["orders"]["unclean.leader.election.enable"] = "false"
    orders = cluster.admin.topics["orders"]
    degraded = replace(orders.partitions[0], leader=leader, replicas=(0, 1), isr=(0,))
    cluster.admin.topics["orders"] = replace(orders, partitions=(degraded,))
    change = build_config_change([ConfigOwner.topic("orders")], {"unclean.leader.election.enable": value})
    plan = await operator_of().plan(change)
    assert any("Offline now: orders-0" in text for text in plan.warnings) is warns
