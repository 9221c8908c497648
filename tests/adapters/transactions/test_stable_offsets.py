"""The offset scan on a cluster with many leaders. `test_poller.py` covers its requests and failures."""

import asyncio
import tracemalloc

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.transactions.stable_offsets import HeldRange, scan_offsets
from tests.adapters.changes.scenarios import END
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.stubs import StubLink, StubPool
from tests.tui.builders import topic

BROKERS = tuple(range(1, 21))
TOPICS = [topic(f"topic-{number:04}", 30, brokers=BROKERS) for number in range(200)]


class CachingBrokers(StubPool, StubLink):
    """A pool and its link. Responses are built once, so that a second scan allocates only the bytes it receives."""

    def __init__(self, link):
        self.versions = link.versions
        self._link = link
        self._responses = {}

    def link(self, node, lane, *, timeout_s):
        return self

    async def request(self, api, version, body, *, is_flexible):
        if body not in self._responses:
            self._responses[body] = await self._link.request(api, version, body, is_flexible=is_flexible)
        await asyncio.sleep(0)  # Like real brokers, all leaders respond concurrently.
        return bytes(memoryview(self._responses[body]))


@pytest.mark.slow
async def test_scan_of_last_stable_offsets_uses_under_150_bytes_per_partition():
    cluster = SimulatedCluster(1, topics={each.name: 30 for each in TOPICS})
    cluster.fill(end=END)
    cluster.set_open_transactions({("topic-0000", 0, 7): 3, ("topic-0199", 29, 8): 5})
    brokers = CachingBrokers(cluster.client.link(ApiKey.LIST_OFFSETS, 1))
    await scan_offsets(brokers, TOPICS, timeout_s=1)
    tracemalloc.start()
    try:
        scan = await scan_offsets(brokers, TOPICS, timeout_s=1)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert scan.held == {("topic-0000", 0): HeldRange(3, END), ("topic-0199", 29): HeldRange(5, END)}
    assert not scan.unread
    bytes_per_partition = peak / (30 * len(TOPICS))
    assert bytes_per_partition < 150  # Keeping all decoded responses takes twice as much.
