"""Opens a cluster for the commands that list or describe groups."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.groups.prefetch import GroupPrefetch
from ktui.adapters.live.oneshot import OpenCluster, open_cluster
from ktui.adapters.polling.scope import Scope


@asynccontextmanager
async def open_for_groups(
    target: ConnectionConfig, scope: Scope, names: Sequence[str] = ()
) -> AsyncIterator[tuple[OpenCluster, ClusterSnapshot, GroupPrefetch]]:
    """Yield the cluster, its confirmed snapshot, and the reads that did not wait for the confirmation."""
    async with open_cluster(target, scope=scope) as cluster:
        with GroupPrefetch(cluster.pool, timeout_s=target.timeout_s) as prefetch:
            with in_background(cluster.snapshot()) as reading:
                if (first := await cluster.preliminary_snapshot(reading)) is not None:
                    prefetch.start(first, names)
                snapshot = await reading
            yield cluster, snapshot, prefetch
