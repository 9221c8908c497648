import pytest

from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID
from tests.adapters.client.connections.blocking.zookeeper_brokers import stub_cluster
from tests.adapters.zookeeper.configs.lab import (
    Lab,
)
from tests.adapters.zookeeper.server import FakeServer
from tests.adapters.zookeeper.tree import Tree


@pytest.fixture
async def lab(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    tree = Tree()
    tree.put("/")
    tree.put("/cluster/id", {"version": "1", "id": CLUSTER_ID})
    tree.put("/config/topics/orders", {"version": 1, "config": {}})
    async with stub_cluster(3) as cluster, FakeServer(tree) as zookeeper:
        yield Lab(cluster, zookeeper)
