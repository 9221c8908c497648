"""Sends ListOffsets to one broker: one small request at a time, and fewer when its responses slow down."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from math import inf
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.offsets.search import search_offsets
from ktui.adapters.client.types import OffsetSearch, OffsetSpec, Timestamps, TopicPartition
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError

MIN_BATCH: Final = 10
MAX_BATCH: Final = 100
_FIRST_BATCH: Final = 25
_BACK_OFF_FROM_S: Final = 0.2
"""The response time, without the network's share, that suggests reads from disk or a busy broker."""
_AUTOMATIC_BUDGET_S: Final = 0.5
"""The total response time that automatic lookups may cost a broker. It is small, because every console spends it."""
_STRAINED_FROM_S: Final = _AUTOMATIC_BUDGET_S / 10
_MIN_LOOKUP_S: Final = 1e-6
_CALM_CPU_S: Final = 0.008
"""The CPU time in a tenth of a second up to which this process is not busy."""
_MAX_PAUSE_S: Final = 5.0
_SLOW_FROM_S: Final = 1.0
"""The response time from which a broker counts as slow, so that automatic lookups do not add to its load."""
_SLOW_FOR_S: Final = 30.0
"""How long a broker counts as slow after one slow or missing response."""


class PacedBroker:
    """The only sender of a history's requests to one broker."""

    def __init__(
        self,
        pool: BrokerPool,
        broker: int,
        timeout_s: float,
        is_diagnosed_slow: Callable[[int], bool] = lambda _: False,
    ) -> None:
        self.id = broker
        self.batch_size = _FIRST_BATCH
        """The number of partitions that the next search by timestamp may have."""
        self.lookup_s = _MIN_LOOKUP_S
        """The response time per partition of the last search by timestamp, without the network's share."""
        self.automatic_left_s = _AUTOMATIC_BUDGET_S
        self.was_strained = False
        """Whether a response has failed, or has taken a large part of the budget by itself."""
        self._automatic_lookups = 0
        self._may_be_busy = True
        self._waits_left = 40
        self._pool = pool
        self._timeout_s = timeout_s
        self._is_diagnosed_slow = is_diagnosed_slow
        self._request: asyncio.Task[OffsetSearch | AdapterError] | None = None
        self._paused_until = self._slow_until = -inf

    @property
    def is_slow(self) -> bool:
        """Whether a recent response was slow, the pool's requests are timing out, or the latency probes say so."""
        return (
            time.monotonic() < self._slow_until
            or self._pool.silence_s(self.id) > 0
            or self._is_diagnosed_slow(self.id)
        )

    def charge(self, lookups: int) -> None:
        """Take the time of the last search, which had this many automatic lookups, from the budget."""
        self.automatic_left_s -= self.lookup_s * lookups
        self._automatic_lookups += lookups

    def renew_budget(self) -> None:
        """Restore the budget, and forget the cost of earlier lookups, which a slow period may have inflated."""
        self.automatic_left_s = _AUTOMATIC_BUDGET_S
        self._automatic_lookups = 0
        self.lookup_s = _MIN_LOOKUP_S
        self.batch_size = min(self.batch_size, _FIRST_BATCH)

    def affordable_lookups(self, reserve: float) -> float:
        """Return how many automatic lookups of the mean cost so far fit into the budget, less a reserved share."""
        spent_s = _AUTOMATIC_BUDGET_S - self.automatic_left_s
        left_s = self.automatic_left_s - reserve * _AUTOMATIC_BUDGET_S
        return self._automatic_lookups * left_s / spent_s if spent_s else inf

    async def search(self, partitions: Sequence[TopicPartition], at: Timestamps) -> OffsetSearch:
        """Look up a timestamp or an `OffsetSpec`, after any pause. Raises AdapterError."""
        await self._pool.gate.take_turn()
        # The broker keeps working on a request whose caller was cancelled.
        if self._request is not None and not self._request.done():
            await shielded(self._request)
        if (pause_s := self._paused_until - time.monotonic()) > 0:
            await asyncio.sleep(pause_s)
        self._request = asyncio.create_task(self._send(partitions, at))
        result = await shielded(self._request)
        if isinstance(result, AdapterError):
            raise result
        return result

    async def wait_for_own_work(self) -> None:
        """Wait while this process is busy, as at startup. It would read responses late, which wastes the budget."""
        while self._may_be_busy and self._waits_left:
            cpu_s = time.process_time()
            self._waits_left -= 1
            await asyncio.sleep(0.1)
            self._may_be_busy = time.process_time() - cpu_s > _CALM_CPU_S

    async def _send(
        self, partitions: Sequence[TopicPartition], at: Timestamps
    ) -> OffsetSearch | AdapterError:
        by_topic: defaultdict[str, list[int]] = defaultdict(list)
        for topic, index in partitions:
            by_topic[topic].append(index)
        search = OffsetSearch(defaultdict(dict), {})
        try:
            link = self._pool.link(self.id, Lane.BULK, timeout_s=self._timeout_s)
            await link.versions()  # Connecting is not part of the response time.
            sent_at = time.monotonic()
            await search_offsets(link, by_topic, at, search)
        except AdapterError as error:
            self.batch_size = MIN_BATCH
            self._slow_until = time.monotonic() + _SLOW_FOR_S
            self.was_strained = True
            return error
        elapsed_s = time.monotonic() - sent_at
        busy_s = elapsed_s - (self._pool.round_trip_s(self.id) or 0.0)
        self.was_strained |= busy_s >= _STRAINED_FROM_S
        if elapsed_s >= _SLOW_FROM_S:
            self._slow_until = time.monotonic() + _SLOW_FOR_S
        if not isinstance(at, OffsetSpec):
            self._adapt(busy_s)
            self.lookup_s = max(_MIN_LOOKUP_S, busy_s / max(1, len(partitions)))
        return search

    def _adapt(self, busy_s: float) -> None:
        """Grow the requests while they are quick. Otherwise halve them, and leave the broker as long to rest."""
        self._may_be_busy = busy_s > _AUTOMATIC_BUDGET_S / 20
        if busy_s < _BACK_OFF_FROM_S:
            self.batch_size = min(MAX_BATCH, self.batch_size * 3 // 2)
        else:
            self.batch_size = max(MIN_BATCH, self.batch_size // 2)
            self._paused_until = time.monotonic() + min(_MAX_PAUSE_S, busy_s)
