"""Fetches the records at the committed offsets in the same round trip as the end offsets, before the lag is known."""

import asyncio
from collections.abc import Collection
from contextlib import ExitStack

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.bursts import burst
from ktui.adapters.client.connections.link_pool import FetchLinks
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.groups.log_offsets import (
    LeaderRanges,
    Parts,
    common_partitions,
    fetch_ranges,
    fits_one_request,
    iter_partitions,
)
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.unread import FirstRecords, fits_one_fetch, read_first_records


class EarlyRecords(ExitStack):
    """The early fetch of each leader. Use it as a context manager, which cancels those that were not needed."""

    def __init__(self, pool: LinkPool, *, timeout_s: float) -> None:
        super().__init__()
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._fetches: dict[int, asyncio.Future[FirstRecords]] = {}

    async def fetch_ranges(
        self, topics: TopicMap, leader: int, parts: Parts, committed: Collection[CommittedOffsets]
    ) -> LeaderRanges:
        """Return a leader's offset ranges, and start to fetch its records if one request covers them all.

        More requests could cost more than they save, because only the partitions with lag need one.
        """
        keys = set(iter_partitions(parts))
        positions = {
            PartitionOffset(*key, offsets[key].offset)
            for offsets in committed
            for key in common_partitions(offsets, keys)
        }
        if not fits_one_request(parts) or not fits_one_fetch(positions):
            return await fetch_ranges(self._pool, leader, parts)
        # The fetch goes last: it sees every record below the end offsets, and a quota cannot hold those up.
        with burst():
            ranges = self.enter_context(in_background(fetch_ranges(FetchLinks(self._pool), leader, parts)))
        fetch = read_first_records(self._client, topics, positions, is_pipelined=True)
        self._fetches[leader] = self.enter_context(in_background(fetch))
        return await ranges

    async def read(self, topics: TopicMap, leader: int, positions: set[PartitionOffset]) -> FirstRecords:
        """Return the first records at a leader's positions, and fetch those still missing. Raises AdapterError."""
        early = await self._fetches.pop(leader) if leader in self._fetches else {}
        # A position that was at the end of its partition may have a record by now.
        found = {
            position: record
            for position, record in early.items()
            if position in positions and (record.written_ms is not None or record.is_denied)
        }
        return found | await read_first_records(self._client, topics, positions - found.keys())
