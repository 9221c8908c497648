"""What a config change reports before anything is changed."""

import pytest

from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, NoResponseError
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.fixture
def cluster(cluster) -> SimulatedCluster:
    with_orders(cluster)
    cluster.configs |= {"orders": {}, "others": {}}
    return cluster


@pytest.mark.parametrize("names", [["orders"], ["orders", "others"]])
async def test_validation_changes_nothing(cluster, operator_of, names) -> None:
    change = build_config_change([*map(ConfigOwner.topic, names)], {"retention.ms": "5"})
    assert not (await operator_of().validate(change)).code
    assert cluster.configs == {"orders": {}, "others": {}}


@pytest.mark.slow
async def test_override_of_a_down_broker_is_removed_through_the_active_controller(
    cluster, operator_of
) -> None:
    cluster.broker_configs["9"] = {"log.retention.ms": "5"}
    cluster.dead.add(9)
    change = AlterConfig(ConfigOwner.broker(9), deletes=("log.retention.ms",))

    async def apply(*controllers: Address):
        executor = operator_of(ConnectionConfig(bootstrap_controllers=controllers))
        plan = await executor.plan(change)
        # The broker cannot say which retention it would inherit, or which topics it has.
        assert [harm.kind.value for harm in plan.harms] == ["lose-records"]
        return await executor.apply(plan, typed="9")

    with pytest.raises(ConfigError, match="--bootstrap-controller"):
        await apply()
    cluster.dead.add(dead := Address("dead", 9093))
    cluster.reject(ApiKey.INCREMENTAL_ALTER_CONFIGS, ErrorCode.NOT_CONTROLLER)
    with pytest.raises(NoResponseError, match="not the active controller"):
        await apply(dead, Address("standby", 9093))
    cluster.restore()
    assert (await apply(dead, Address("active", 9093))).is_done
    assert cluster.broker_configs["9"] == {}
