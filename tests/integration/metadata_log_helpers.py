"""Follows the metadata log of a real cluster."""

import asyncio
import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.live import Live, is_fully_loaded, target

AGREE_S: Final = 180.0


def log_target(sandbox: Sandbox) -> ConnectionConfig:
    return replace(target(sandbox.bootstrap_servers), live_log=True)


def is_followed(snapshot: ClusterSnapshot) -> bool:
    return is_fully_loaded(snapshot) and "metadata-log" in snapshot.sources and not faults_of(snapshot)


def faults_of(snapshot: ClusterSnapshot) -> list[str]:
    return [fault.reason for fault in snapshot.faults if fault.what == "metadata log"]


def facts(snapshot: ClusterSnapshot) -> dict[str, Any]:
    """Return the fields that both sources report. Offline replicas follow from the brokers' states."""
    return {
        topic.name: (
            topic.id,
            topic.is_internal,
            topic.settings,
            topic.moving,
            [replace(row, version=-1, offline=None) for row in partitions(topic.table)],
        )
        for topic in snapshot.topics
    }


def states(snapshot: ClusterSnapshot) -> dict[int, tuple[Any, ...]]:
    return {b.id: (b.state, b.host, b.port, b.rack) for b in snapshot.brokers}


async def polled(sandbox: Sandbox) -> ClusterSnapshot:
    """Return a snapshot from polling alone: Metadata, DescribeConfigs, DescribeCluster and reassignments."""
    async with open_cluster(target(sandbox.bootstrap_servers), with_settings=True) as cluster:
        return await cluster.snapshot()


def wait_until_equal(live: Live, sandbox: Sandbox) -> None:
    """Wait until the metadata log and the brokers agree on every topic and broker."""
    until = time.monotonic() + AGREE_S
    while True:
        polled_snapshot = asyncio.run(polled(sandbox))
        ours = live.snapshot
        if facts(ours) == facts(polled_snapshot) and states(ours) == states(polled_snapshot):
            return
        if time.monotonic() > until:
            assert facts(ours) == facts(polled_snapshot)
            assert states(ours) == states(polled_snapshot)


def collect_events(live: Live) -> list[ClusterEvent]:
    """Return a list that collects the metadata log's future events."""
    log = live.feed.cluster.sources[0]
    events = list[ClusterEvent]()
    assert log is not None
    sink = log._sink

    def note(emitted: Sequence[ClusterEvent]) -> None:
        events.extend(emitted)
        sink(emitted)

    log._sink = note
    return events
