"""Polls the start and end offsets of every partition.

Each leader is queried separately, so a slow broker delays only its own partitions.
"""

import asyncio
import time
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link_pool import LinkPool
from ktui.adapters.cluster.partitions import partitions_by_leader
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.log_offsets import LeaderRanges, Parts, fetch_ranges
from ktui.adapters.groups.schedule import next_cycle_at

PERIOD_S: Final = 5.0
PARTITIONS_PER_S: Final = 5_000
"""The polling budget. With more than 25,000 partitions, the period gets longer."""
STALE_GRACE_S: Final = 60.0
"""The time beyond the polling period for which the offsets of an unresponsive leader are kept."""
_CHECK_INTERVAL_S: Final = 0.2


class _LeaderResponse(NamedTuple):
    """The offset ranges that one leader returned, and the monotonic time at which they arrived."""

    ranges: LeaderRanges
    at: float


class OffsetRangePoller(PollLoop):
    """A poller of the start and end offsets of all partitions."""

    _tasks: asyncio.TaskGroup

    def __init__(
        self,
        pool: LinkPool,
        topics: Callable[[], TopicMap],
        interval_s: float = PERIOD_S,
    ) -> None:
        super().__init__()
        self._pool = pool
        self._topics = topics
        self._responses: dict[int, _LeaderResponse] = {}
        self._interval_s = self._period_s = interval_s
        self._in_flight: dict[int, asyncio.Task[None]] = {}
        self._has_polled = False
        self.silent: set[int] = set()
        """The leaders whose last request failed."""

    @property
    def responses(self) -> tuple[LeaderRanges, ...]:
        """Return each leader's latest unexpired offsets, oldest first, because a partition's leader may have
        just changed.
        """
        oldest = time.monotonic() - self._period_s - STALE_GRACE_S
        return tuple(
            response.ranges
            for response in sorted(self._responses.values(), key=lambda response: response.at)
            if response.at > oldest
        )

    async def run(self) -> None:
        """Poll every leader periodically until cancelled, with at most one poll in flight per leader."""
        async with asyncio.TaskGroup() as self._tasks:
            await self._poll_forever()

    async def _step(self) -> float:
        if self._has_polled:
            await self._pool.gate.take_turn()
        self._has_polled = True
        started_at = time.monotonic()
        topics = self._topics()
        leaders = await run_steps(_group_by_leader(topics))
        self._responses = {
            leader: response for leader, response in self._responses.items() if leader in leaders
        }
        self.silent &= leaders.keys()
        self._in_flight = {leader: task for leader, task in self._in_flight.items() if not task.done()}
        for leader in leaders.keys() - self._in_flight.keys():
            self._in_flight[leader] = self._tasks.create_task(self._poll_leader(leader, leaders[leader]))
        self._period_s = max(self._interval_s, topics.partition_count / PARTITIONS_PER_S)
        return next_cycle_at(started_at, self._period_s) - time.monotonic() if leaders else _CHECK_INTERVAL_S

    async def _poll_leader(self, leader: int, parts: Parts) -> None:
        """Fetch and store the offset ranges from one leader, or mark the leader as unresponsive."""
        try:
            self._responses[leader] = _LeaderResponse(
                await fetch_ranges(self._pool, leader, parts), time.monotonic()
            )
        except AdapterError:
            self.silent.add(leader)
        else:
            self.silent.discard(leader)


def _group_by_leader(topics: TopicMap) -> Steps[Mapping[int, Parts]]:
    """Group all partitions by leader and topic, yielding to the event loop."""
    found: dict[int, Parts] = {}
    pace = StepTimer()
    for topic in topics:
        for leader, indexes in partitions_by_leader(topic.table):
            found.setdefault(leader, {})[topic.name] = list(indexes)
        if pace.is_over():
            yield
            pace.restart()
    return found
