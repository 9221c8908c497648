"""Real Kafka behaves as the simulated cluster does."""

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clusters.simulated.contract import CHECKS, Kafka
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("check", CHECKS)
async def test_kafka_keeps_the_contract(cluster: Sandbox, check) -> None:
    pool = verified_pool(target(cluster.bootstrap_servers))
    try:
        await check(Kafka(KafkaClient(pool, timeout_s=SERVER_PATIENCE_S)))
    finally:
        await pool.close()
