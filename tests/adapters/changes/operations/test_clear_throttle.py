"""Removing a replication throttle: which throttles are found, and how unreachable brokers are
reported.
"""

from collections.abc import Callable, Mapping

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.reassignments.throttle import LEADER_RATE, LEADER_REPLICAS
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import AuthorizationError, NoResponseError
from ktui.tui.cli.exits import ExitCode, exit_code_for
from tests.adapters.changes.scenarios import with_orders
from tests.adapters.cluster.clusters import broker
from tests.support.clusters.simulated.cluster import SimulatedCluster

CLEAR = ClearThrottle(("orders", "others"))


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    with_orders(cluster)
    cluster.configs |= {"orders": {}, "others": {}}
    return cluster


@pytest.fixture
def operator(operator_of: Callable[..., ChangeExecutor], cluster: SimulatedCluster) -> ChangeExecutor:
    return operator_of()


@pytest.mark.slow
async def test_throttle_is_cleared_even_if_the_throttle_rate_is_unknown(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    cluster.sensitive_configs = {LEADER_RATE}
    plan = await operator.plan(CLEAR)
    assert plan.facts == ("broker 1   unknown rate → none",)
    assert (await operator.apply(plan, typed="yes")).is_done
    assert cluster.broker_configs == {"1": {}}


async def test_clear_throttle_warns_that_a_down_broker_may_still_be_throttled(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    operator.snapshot = lambda: ClusterSnapshot(brokers=tuple(map(broker, (1, 2, 3, 9))))
    down = "Broker 9 is down and may still be throttled."
    with pytest.raises(NoResponseError, match=down) as caught:
        await operator.plan(CLEAR)
    assert exit_code_for(caught.value) == ExitCode.NO_CONNECTION
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    plan = await operator.plan(CLEAR)
    assert down in plan.facts
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.notes == (down,)


async def test_clear_throttle_names_the_required_permissions_if_describe_configs_is_denied(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    def refuse(request: object) -> Mapping[str, object]:
        raise AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs DescribeConfigs on Cluster")

    cluster.intercept(ApiKey.DESCRIBE_CONFIGS, refuse)
    with pytest.raises(
        AuthorizationError, match="To remove a throttle, you need AlterConfigs on Cluster and"
    ):
        await operator.plan(CLEAR)


async def test_malformed_throttled_replicas_list_is_reported_and_removed(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.configs = {"orders": {LEADER_REPLICAS: ",0:1"}, "others": {LEADER_REPLICAS: "*"}}
    plan = await operator.plan(CLEAR)
    (fact,) = plan.facts
    assert fact.startswith(
        "topic orders   throttled replicas → none   ,0:1: an empty entry prevents Kafka 2.6 to 3.2 brokers "
        "from starting"
    )
    await operator.apply(plan, typed="yes")
    assert cluster.configs == {"orders": {}, "others": {LEADER_REPLICAS: "*"}}
