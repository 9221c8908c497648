"""The cost of watching a large cluster for under-replicated partitions."""

from collections.abc import Iterator
from types import SimpleNamespace

import pytest

from ktui.adapters.changes.reassignments.batched import cluster_watch
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView, ReplicationWatch
from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.reassignments.batched.reassigning_cluster import ReassigningCluster

IDLE = ClusterView(frozenset({1, 2}), {})


async def test_under_replication_check_rescans_only_the_topics_whose_metadata_changed(
    cluster: ReassigningCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in "abcd":
        cluster.put(name, ((1, 2),))
        cluster.edit(name, 0, isr=(1,))
    watch = ReplicationWatch(cluster.admin)
    examined = list[bytes]()
    await watch.refresh(IDLE)
    original = cluster_watch._lagging_replicas

    def counting(table: bytes) -> Iterator[tuple[int, tuple[int, ...]]]:
        examined.append(table)
        return original(table)

    monkeypatch.setattr(cluster_watch, "_lagging_replicas", counting)
    cluster.edit("b", 0, isr=(2, 1), leader=2)
    del cluster.topics["c"]
    await watch.refresh(IDLE)
    assert (len(examined), watch.under_replicated(IDLE)) == (1, {("a", 0), ("d", 0)})


async def test_under_replication_check_backs_off_if_metadata_reads_are_slow(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = ReassigningCluster()
    now = [0.0]
    reads = list[float]()
    monkeypatch.setattr(cluster_watch, "time", SimpleNamespace(monotonic=lambda: now[0]))

    def take_a_second(_: ApiKey) -> None:
        reads.append(now[0])
        now[0] += 1

    cluster.before_request = take_a_second
    watch = ReplicationWatch(cluster.admin)
    while now[0] < 25:
        await watch.refresh(IDLE)
        now[0] += 1
    assert reads == [0, 11, 22]
