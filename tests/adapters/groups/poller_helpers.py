"""Runs the group poller in tests."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from ktui.adapters.groups.poller import GroupPoller
from ktui.adapters.groups.snapshot import GroupsSnapshot
from tests.adapters.client.connections.stub import running
from tests.adapters.groups.coordinators import (
    Coordinator,
    pool_of,
    snapshot_of,
)
from tests.support.patience import PATIENCE_S


async def until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(PATIENCE_S):
        while True:
            if condition():
                return
            await asyncio.sleep(0.01)


@asynccontextmanager
async def watching(
    *coordinators: Coordinator, on_view: Callable[[GroupsSnapshot], None] = lambda view: None
) -> AsyncIterator[GroupPoller]:
    async with running(*coordinators):
        brokers = {number: one.address for number, one in enumerate(coordinators, 1)}
        pool = pool_of(brokers)
        snapshot = snapshot_of(brokers)
        watch = GroupPoller(pool, lambda: snapshot, on_view)
        task = asyncio.create_task(watch.run())
        try:
            yield watch
        finally:
            task.cancel()
            await asyncio.wait([task])
            await pool.close()
