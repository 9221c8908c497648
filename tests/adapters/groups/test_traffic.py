"""The traffic of polling groups that are not on screen."""

import asyncio

import pytest

from ktui.adapters.groups.poller import GroupPoller
from ktui.adapters.groups.schedule import MAX_CYCLE_S
from tests.support.clusters.watched_groups import FakeGroupCluster
from tests.support.virtual_time import run_virtual, seconds_until

GROUPS = 1_000


@pytest.mark.extended
def test_polling_a_thousand_groups_uses_less_than_20_kb_per_second(monkeypatch):
    async def bytes_per_s():
        cluster = FakeGroupCluster(GROUPS, partitions=10, brokers=3)
        poller = GroupPoller(cluster, lambda: cluster.snapshot)
        running = asyncio.create_task(poller.run())
        await seconds_until(lambda: len(poller.view.details) == GROUPS, 2 * MAX_CYCLE_S)
        before = cluster.bytes
        await asyncio.sleep(MAX_CYCLE_S)
        assert not running.done()
        return (cluster.bytes - before) / MAX_CYCLE_S

    assert 0 < run_virtual(bytes_per_s(), monkeypatch) < 20_000
