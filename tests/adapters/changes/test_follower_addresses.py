"""A deletion with a backup detects a misrouted address without DescribeConfigs on Cluster."""

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.forwarded_cluster import Forwarded
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("names", [("orders",), ("first", "orders")])
def test_topic_is_kept_if_its_followers_addresses_lead_to_the_stale_leader(
    tmp_path, monkeypatch, names
) -> None:
    async def delete() -> None:
        async with Forwarded().connected() as cluster:
            (first,) = cluster.create("first", 1)
            first.replicas = first.isr = (1,)
            (log,) = cluster.create("orders", 1)
            cluster.cut_off(1)
            log.append([(b"key", b"only the new leader has this")])
            cluster.routes = {2: 1, 3: 1}
            cluster.probe_fault = "denied"
            refusal = await cluster.delete_with_backup(tmp_path, *names)
            assert "orders" in cluster.topics
            assert "broker 2's address leads to broker 1" in refusal

    run_virtual(delete(), monkeypatch)


def test_follower_that_has_just_been_elected_does_not_stop_the_deletion(tmp_path, monkeypatch) -> None:
    async def delete() -> None:
        async with Forwarded().connected() as cluster:
            (log,) = cluster.create("orders", 1)
            log.append([(b"key", b"value")])
            cluster.probe_fault = "denied"

            def elect(api: ApiKey) -> None:
                if api is ApiKey.LIST_OFFSETS and cluster.probes and log.leader == 1:
                    log.elect(2)

            cluster.before_request = elect
            assert await cluster.delete_with_backup(tmp_path, "orders") == ""
            assert (log.leader, "orders" in cluster.topics) == (2, False)

    run_virtual(delete(), monkeypatch)


def test_server_whose_nodes_all_serve_every_partition_allows_the_deletion(tmp_path, monkeypatch) -> None:
    class Leaderless(Forwarded):
        def _offset(self, call, name, wanted):
            return {"offset": 0}

    async def delete() -> None:
        async with Leaderless().connected() as cluster:
            cluster.create("orders", 1)
            assert await cluster.delete_with_backup(tmp_path, "orders") == ""

    run_virtual(delete(), monkeypatch)
