"""Fetches first unread records for the poller: with spare traffic only, and never from tiered storage."""

import asyncio
import random
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from math import inf
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.tiering import NOTHING_LOCAL, local_start_offsets
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import Steps, run_steps, step_chunks
from ktui.adapters.groups.batch_times import BatchTimesCache
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.record_search import POSTPONED, FirstRecord, FirstRecords, RecordSearch

ROUND_S: Final = 30.0
ROUND_BYTES: Final = 12_000_000
"""The most that one leader is asked for in a round, whatever the traffic limit. The last batch may exceed it."""
_MAX_READ_S: Final = 60.0
"""How long a read may take, including any wait at the gate, before its remaining offsets are postponed."""


class _LeaderAllowance:
    """The bytes that may still be fetched from one leader."""

    def __init__(self, gate: RequestGate) -> None:
        self.lock = asyncio.Lock()
        """Keeps two jobs from fetching the same batch."""
        self._gate = gate
        self._left = 0
        self._renews_at = -inf

    def available(self) -> int:
        if (now := asyncio.get_running_loop().time()) >= self._renews_at:
            self._left = ROUND_BYTES
            self._renews_at = now + ROUND_S
        return max(0, int(min(self._left, self._gate.spare_bytes())))

    def spend(self, size: int) -> None:
        self._left -= size


class AutomaticRecords:
    """A reader of first unread records that shares batches among all groups and polls."""

    def __init__(self, pool: LinkPool, *, timeout_s: float) -> None:
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._cache = BatchTimesCache()
        self._gate = pool.gate
        self._postponed_at = -inf
        self._allowances: dict[int, _LeaderAllowance] = defaultdict(lambda: _LeaderAllowance(self._gate))

    def leaves_spare_traffic(self) -> bool:
        """Return whether a less important fetch can start without taking traffic that time lags are waiting for."""
        spare = self._gate.spare_bytes()
        return spare == inf or (
            spare > 0 and asyncio.get_running_loop().time() - self._postponed_at > ROUND_S
        )

    async def read(
        self, topics: TopicMap, leader: int, positions: Collection[PartitionOffset]
    ) -> FirstRecords:
        """Return the first record at a leader's positions, or `POSTPONED`. Raises AdapterError."""
        allowance = self._allowances[leader]
        search = RecordSearch(self._client, topics, self._cache, allowance)
        remote: dict[PartitionOffset, int] = {}
        is_complete = False
        async with allowance.lock:
            missing = await run_steps(search.use_cache(positions))
            with suppress(TimeoutError):
                async with asyncio.timeout(_MAX_READ_S):
                    is_complete = await self._search(search, topics, missing, allowance, remote)
        if missing and not is_complete:
            self._postponed_at = asyncio.get_running_loop().time()
        return await run_steps(_results(positions, search.found, remote, is_complete=is_complete))

    async def _search(
        self,
        search: RecordSearch,
        topics: TopicMap,
        missing: Mapping[TopicPartition, Collection[int]],
        allowance: _LeaderAllowance,
        remote: dict[PartitionOffset, int],
    ) -> bool:
        """Search a chunk of partitions at a time, and return False if cut short. Adds to `remote`.

        The order is random, so that a small allowance does not always go to the same groups.
        """
        for keys in step_chunks(_shuffled(missing)):
            if not allowance.available():
                return False
            starts = await self._local_starts(topics, keys)
            positions = (PartitionOffset(*key, offset) for key in keys for offset in _shuffled(missing[key]))
            if not await search.run(await run_steps(_avoid_tiered_storage(positions, starts, remote))):
                return False
        return True

    async def _local_starts(
        self, topics: TopicMap, partitions: Collection[TopicPartition]
    ) -> Mapping[TopicPartition, int | AdapterError]:
        by_name = {name: topic for name in {name for name, _ in partitions} if (topic := topics.get(name))}
        return await local_start_offsets(self._client, by_name, partitions)


def _shuffled[T](items: Iterable[T]) -> Iterator[T]:
    """Yield the items in random order. Unlike `random.shuffle`, this does no work for those not yet taken."""
    left = list(items)
    while left:
        index = random.randrange(len(left))
        left[index], left[-1] = left[-1], left[index]
        yield left.pop()


def _avoid_tiered_storage(
    positions: Iterable[PartitionOffset],
    starts: Mapping[TopicPartition, int | AdapterError],
    remote: dict[PartitionOffset, int],
) -> Steps[list[PartitionOffset]]:
    """Return the positions to fetch. `remote` gets the local start offset that stands in for each remote one."""
    local: list[PartitionOffset] = []
    for chunk in step_chunks(positions):
        for position in chunk:
            if isinstance(start := starts.get(position[:2], 0), AdapterError):
                raise start
            if position.offset < start:
                remote[position] = start
            if start != NOTHING_LOCAL:
                local.append(position._replace(offset=max(position.offset, start)))
        yield
    return local


def _results(
    positions: Collection[PartitionOffset],
    found: FirstRecords,
    remote: Mapping[PartitionOffset, int],
    *,
    is_complete: bool,
) -> Steps[FirstRecords]:
    """Return each position's result. A record in tiered storage is at least as old as the first local one."""
    results = FirstRecords()
    for chunk in step_chunks(positions):
        for position in chunk:
            record = found.get(position._replace(offset=remote[position]) if position in remote else position)
            if record is None and not is_complete:
                results[position] = POSTPONED
            elif position in remote:
                results[position] = FirstRecord(position.offset, record.written_ms if record else None, None)
            elif record is not None:
                results[position] = record
        yield
    return results
