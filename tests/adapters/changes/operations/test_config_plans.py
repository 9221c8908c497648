"""What a config change reports before anything is changed."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.operations import alter_config
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, NoResponseError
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


@pytest.mark.parametrize(
    ("inherited", "on_broker_2", "warns"),
    [("5000", "5000", False), ("-1", "-1", False), ("500", "500", True), ("5000", "500", True), (None, "5000", True)],
)  # fmt: skip
async def test_deleted_retention_is_a_risk_only_if_it_may_shrink(
    cluster, operator_of, monkeypatch, inherited, on_broker_2, warns
) -> None:
    cluster.topics["orders"]["retention.ms"] = "1000"
    cluster.brokers = {
        broker: {"log.retention.ms": on_broker_2 if broker == "2" else "5000"} for broker in "123"
    }
    default = ConfigValue("retention.ms", inherited, ConfigSource.DEFAULT, False, False)
    monkeypatch.setattr(alter_config, "read_inherited", AsyncMock(return_value={"retention.ms": default}))
    plan = await operator_of().plan(AlterConfig(ConfigOwner.topic("orders"), deletes=("retention.ms",)))
    assert ("permanently deleted" in str(plan.warnings)) is warns


async def test_override_of_a_down_broker_is_removed_through_the_active_controller(
    cluster, operator_of
) -> None:
    cluster.brokers["9"] = {"log.retention.ms": "5"}
    cluster.admin.dead.add(9)
    change = AlterConfig(ConfigOwner.broker(9), deletes=("log.retention.ms",))

    async def apply(*controllers: Address):
        executor = operator_of(ConnectionConfig(bootstrap_controllers=controllers))
        return await executor.apply(await executor.plan(change), typed="yes")

    with pytest.raises(ConfigError, match="--bootstrap-controller"):
        await apply()
    cluster.admin.dead.add(dead := Address("dead", 9093))
    cluster.errors[ApiKey.INCREMENTAL_ALTER_CONFIGS] = (ErrorCode.NOT_CONTROLLER, None)
    with pytest.raises(NoResponseError, match="not the active controller"):
        await apply(dead, Address("standby", 9093))
    cluster.errors.clear()
    assert (await apply(dead, Address("active", 9093))).is_done
    assert cluster.brokers["9"] == {}
