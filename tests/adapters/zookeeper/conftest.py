import asyncio
from collections.abc import AsyncIterator, Callable

import pytest

from ktui.adapters.cluster.events import ClusterIdentified
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper import source as source_module
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.adapters.zookeeper.tree import Tree
from tests.adapters.zookeeper.watched import Watched

ENSEMBLE = Ensemble((Address("zk", 2181),))


@pytest.fixture(params=[True, False], ids=["told", "polled"])
async def tree(request: pytest.FixtureRequest) -> Tree:
    """Provide a cluster's znodes, once on a server with recursive watches and once on a server without them."""
    tree = Tree()
    tree.has_tree_watches = request.param
    tree.cluster()
    tree.topic("orders", [(1, 2, 3), (2, 3, 1)], topic_id="jSuOy-zLvEZ0bhX6BSJRZA")
    tree.topic("__consumer_offsets", [(3,)])
    return tree


@pytest.fixture
async def start(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Callable[..., Watched]]:
    """Provide a function that starts a source with short polling intervals."""
    monkeypatch.setattr(source_module, "RESPONSE_TIMEOUT_S", 0.2)
    monkeypatch.setattr(source_module, "CHECK_INTERVAL_S", 0.02)
    monkeypatch.setattr(source_module, "RETRY_INTERVAL_S", 0.05)
    monkeypatch.setattr("ktui.adapters.zookeeper.members_follower.FULL_READ_INTERVAL_S", 0.1)
    monkeypatch.setattr("ktui.adapters.zookeeper.topics.topics_follower.JITTER_S", 0.01)
    tasks: list[asyncio.Task[None]] = []

    def begin(*, protocol: str = "PLAINTEXT", expected_cluster_id: str | None = None) -> Watched:
        source = ZooKeeperSource(
            ENSEMBLE,
            security_protocol=protocol,
            open_session=tree.open_session,
            expected_cluster_id=lambda: expected_cluster_id,
        )
        source.pace(0.02)
        watched = Watched(tree, source)
        tasks.append(asyncio.create_task(source.run(watched.sink)))
        return watched

    yield begin
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


@pytest.fixture
async def watched(start: Callable[..., Watched]) -> Watched:
    """Provide a source that has finished its initial load."""
    watched = start()
    await watched.until(lambda: watched.is_complete and watched.of(ClusterIdentified))
    return watched
