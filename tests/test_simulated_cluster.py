"""The simulated cluster keeps its contract with Kafka, and its faults strike as scripted."""

import pytest

from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConnectionLostError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.contract import CHECKS, Kafka


@pytest.mark.parametrize("mode", [Mode.KRAFT, Mode.ZOOKEEPER])
@pytest.mark.parametrize("check", CHECKS)
async def test_simulation_keeps_the_contract(check, mode: Mode) -> None:
    await check(Kafka(SimulatedCluster(mode=mode).client))


@pytest.mark.parametrize(("fault", "left"), [("drop_next", ["orders"]), ("drop_next_response", [])])
async def test_dropped_request_has_no_effect_unlike_a_dropped_response(fault: str, left: list[str]) -> None:
    cluster = SimulatedCluster(topics={"orders": 3})
    getattr(cluster, fault)(ApiKey.DELETE_TOPICS)
    with pytest.raises(ConnectionLostError):
        await cluster.admin.delete(DeleteTopic("orders"), timeout_s=5)
    assert ([api for api, _ in cluster.changes], list(cluster.topics)) == ([ApiKey.DELETE_TOPICS], left)


def test_misspelled_setting_is_refused() -> None:
    with pytest.raises(AttributeError, match="take_effect"):
        SimulatedCluster().take_effect = False
