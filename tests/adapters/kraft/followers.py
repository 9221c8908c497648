"""The follower and the source of the metadata log, on an in-memory quorum."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any, cast

from ktui.adapters.client.authentication.security import PLAINTEXT
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.model import Mode
from ktui.adapters.kraft.controllers import ControllerDirectory
from ktui.adapters.kraft.follower import LogFollower
from ktui.adapters.kraft.leader_client import QuorumLeaderClient
from ktui.adapters.kraft.source import MetadataLogSource
from ktui.adapters.polling.log_coverage import LogCoverage
from tests.adapters.kraft.quorum import ADDRESSES, Quorum
from tests.adapters.polling.poll_states import state as poll_state
from tests.support.patience import PATIENCE_S


class Following:
    """A follower of a quorum, with the events that it emitted."""

    def __init__(self, quorum: Quorum) -> None:
        made, _ = poll_state(bootstrap_controllers=ADDRESSES)
        made.pool.security = PLAINTEXT  # type: ignore[misc]
        self.quorum = quorum
        self.poll_state = made
        self.events: list[ClusterEvent] = []
        self.follower = LogFollower(
            made, QuorumLeaderClient(cast(BrokerPool, quorum), ControllerDirectory(made))
        )

    async def load(self) -> None:
        await self.follower.load(self.events.extend)

    async def follow(self) -> list[ClusterEvent]:
        self.events.clear()
        await self.follower.follow(self.events.extend)
        return list(self.events)

    def names(self) -> list[str]:
        assert self.follower.image is not None
        return sorted(state.name for state in self.follower.image.state.topics.by_id.values())


class Running:
    """A source that runs on a quorum in memory."""

    def __init__(self, quorum: Quorum, mode: Mode = Mode.KRAFT) -> None:
        made, self.events = poll_state(mode, bootstrap_controllers=ADDRESSES)
        made.pool.security = PLAINTEXT  # type: ignore[misc]
        made.controllers = cast(BrokerPool, quorum)
        made.log = self.health_hint = LogCoverage(is_wanted=True)
        self.poll_state = made
        self.source = MetadataLogSource(made)

    def fault(self) -> str | None:
        reasons = self.events.reasons("metadata log")
        return reasons[-1] if reasons else None


@asynccontextmanager
async def running(quorum: Quorum, mode: Mode = Mode.KRAFT) -> AsyncIterator[Running]:
    made = Running(quorum, mode)
    task = asyncio.create_task(made.source.run(made.events))
    try:
        yield made
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def until(fact: Callable[[], Any]) -> None:
    async with asyncio.timeout(PATIENCE_S):
        while not fact():  # noqa: ASYNC110 - the source runs concurrently
            await asyncio.sleep(0.01)
