"""Runs a ZooKeeper source and collects what it reports."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager

from ktui.adapters.cluster.events import ClusterEvent, SourceState, TopicsReplaced
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.connection.zk_config import NO_ZK_CONFIG, ZkConfig
from ktui.adapters.zookeeper.source import ZooKeeperSource


class ObservedSource:
    """A ZooKeeper source, with the latest table of each topic."""

    def __init__(self, address: str, config: ZkConfig = NO_ZK_CONFIG) -> None:
        self.source = ZooKeeperSource(parse_ensemble(address, "-z"), config)
        self.tables: dict[str, bytes] = {}
        self.faults: dict[str, str] = {}
        self.is_complete = False

    def sink(self, events: Sequence[ClusterEvent]) -> None:
        for event in events:
            if isinstance(event, TopicsReplaced):
                for topic in event.topics:
                    self.tables[topic.name] = topic.table
                self.is_complete |= event.is_complete
            elif isinstance(event, SourceState):
                self.faults.pop(event.what, None)
                if event.reason is not None:
                    self.faults[event.what] = event.reason

    async def until(self, fact: Callable[[], object], within_s: float) -> float:
        began = time.monotonic()
        while not fact():
            if time.monotonic() > began + within_s:
                raise AssertionError(f"not within {within_s} s; faults {self.faults}")
            await asyncio.sleep(0.01)
        return time.monotonic() - began


@asynccontextmanager
async def loaded_source(
    address: str, config: ZkConfig = NO_ZK_CONFIG
) -> AsyncIterator[tuple[ObservedSource, float]]:
    """Yield a source that has finished its initial load, and the seconds that connecting and loading took."""
    observed = ObservedSource(address, config)
    began = time.monotonic()
    run = asyncio.create_task(observed.source.run(observed.sink))
    try:
        await observed.until(lambda: observed.is_complete, 60)
        yield observed, time.monotonic() - began
    finally:
        run.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await run
