"""The checks before a harmless change overlap, because each sequential request is slow on a distant cluster."""

import asyncio
import time

import pytest

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes import executor as executor_module
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.common.errors import NoResponseError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.configs import DAY_MS
from tests.support.clusters.simulated.presets import secured_cluster

ORDERS = ConfigOwner.topic("orders")


async def round_trips(cluster, change, paths, **options) -> int:
    """Plan a harmless change, and return its longest chain of requests that each follow a response."""
    respond = cluster.respond
    longest = 0

    async def delayed(*request):
        nonlocal longest
        depth = longest + 1
        await asyncio.sleep(0.1)
        longest = max(longest, depth)
        return await respond(*request)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cluster, "respond", delayed)
        executor = ChangeExecutor(BrokerAdmin(cluster.pool), ConnectionConfig(**options), paths=paths)
        assert (await executor.plan(change)).harms == ()
    return longest


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.create("orders")[0].append_at(int(time.time() * 1000))
    return cluster


@pytest.mark.slow
async def test_size_limit_adds_no_round_trip_to_a_shorter_retention_time(cluster, paths):
    shorter = {"retention.ms": str(DAY_MS)}
    both = {**shorter, "retention.bytes": "1000000"}
    alone = await round_trips(cluster, AlterConfig(ORDERS, shorter), paths)
    assert await round_trips(cluster, AlterConfig(ORDERS, both), paths) == alone


@pytest.mark.slow
async def test_default_that_synonyms_omit_adds_no_round_trip_to_deleting_an_override(cluster, paths):
    cluster.configs["orders"] = {"retention.ms": str(30 * DAY_MS)}
    change = AlterConfig(ORDERS, deletes=("retention.ms",))
    listed = await round_trips(cluster, change, paths)
    describe = cluster._resource

    def without_synonyms(broker, resource):
        result = describe(broker, resource)
        return {**result, "configs": [{**one, "synonyms": []} for one in result["configs"]]}

    cluster._resource = without_synonyms
    assert await round_trips(cluster, change, paths) == listed


@pytest.mark.parametrize(
    ("has_zookeeper", "is_dry_run", "checks"), [(True, False, 1), (True, True, 0), (False, False, 0)]
)
async def test_zookeeper_is_checked_alongside_the_plan_of_a_real_change(
    paths, monkeypatch, has_zookeeper, is_dry_run, checks
):
    cluster = secured_cluster()
    if has_zookeeper:
        cluster.versions[ApiKey.LEADER_AND_ISR] = VersionRange(0, 7)
    change = CreateAcls((AclEntry("User:app", "Topic", "orders", "literal", "Read", "Allow"),))
    without_check = await round_trips(cluster, change, paths, is_dry_run=True)
    links = []

    async def failing_check(link):
        links.append(link)
        await BrokerAdmin(cluster.pool).client.metadata()
        raise NoResponseError("no response")

    monkeypatch.setattr(executor_module, "check_outage_early", failing_check)
    assert await round_trips(cluster, change, paths, is_dry_run=is_dry_run) == without_check
    assert len(links) == checks
