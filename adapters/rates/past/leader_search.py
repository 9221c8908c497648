"""Searches the partitions of one leader for their offsets at the boundaries of a query."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Final

from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSpec, TopicPartition
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.rates.past.counting import CLOCK_TOLERANCE_MS, PartitionSearch
from ktui.adapters.rates.past.model import Doubt
from ktui.adapters.rates.past.pacing import PacedBroker
from ktui.adapters.rates.past.time_index import TimeIndex

_WATCH_S: Final = 0.5
"""How long logs that seem idle are watched for records that arrive with old timestamps."""
_RESERVED_SHARE: Final = 0.05
"""The part of an allowance that is kept for checking those records."""


def search_order(boundaries: Sequence[int]) -> list[int]:
    """Return the times to look up: the start, the end, the future, and then the rest from coarse to fine."""
    inner = sorted(range(1, len(boundaries) - 1), key=lambda n: (n & -n, n), reverse=True)
    return [
        boundaries[0],
        boundaries[-1],
        boundaries[-1] + CLOCK_TOLERANCE_MS,
        *(boundaries[n] for n in inner),
    ]


class LeaderSearch:
    """One leader's share of a query. It stores its results and errors in `searches`.

    With an `allowance`, the search is automatic: it makes at most that many lookups, and gives up on a slow broker.
    """

    def __init__(
        self,
        broker: PacedBroker,
        searches: Mapping[TopicPartition, PartitionSearch],
        cache: dict[TopicPartition, TimeIndex],
        allowance: int | None,
    ) -> None:
        self.lookups = 0
        self._broker = broker
        self._searches = searches
        self._cache = cache
        self._allowance = allowance
        self._indexes: dict[TopicPartition, TimeIndex] = {}
        """The partitions that have not failed."""

    async def run(self, boundaries: Sequence[int]) -> None:
        """Look up each boundary in the partitions where it does not follow from earlier lookups."""
        try:
            await self._read_ranges()
            watched_until = time.monotonic() + _WATCH_S
            for at_ms in search_order(boundaries):
                wanted = [key for key, index in self._indexes.items() if index.offset_at(at_ms) is None]
                if self._allowance is not None and (
                    self.lookups + len(wanted) > (1 - _RESERVED_SHARE) * self._allowance
                ):
                    break
                async for key, found in self._look_up(wanted, at_ms):
                    self._indexes[key].add(at_ms, found)
                for search in self._searches.values():
                    search.searched += 1
                await asyncio.sleep(0)
            # Retention may have run in the meantime.
            for key, first in (await self._offsets(list(self._indexes), OffsetSpec.EARLIEST)).items():
                self._indexes[key].first = first
            await self._check_new_records(boundaries, watched_until)
        except AdapterError as error:
            for search in self._searches.values():
                search.error = search.error or f"broker {self._broker.id}: {error}"

    async def _read_ranges(self) -> None:
        firsts = await self._offsets(list(self._searches), OffsetSpec.EARLIEST)
        for key, end in (await self._offsets(list(firsts), OffsetSpec.LATEST)).items():
            cached = self._cache.get(key)
            index = TimeIndex(firsts[key], end) if cached is None else cached.with_range(firsts[key], end)
            self._cache[key] = self._indexes[key] = self._searches[key].index = index

    async def _check_new_records(self, boundaries: Sequence[int], watched_until: float) -> None:
        """Mark the logs that have grown during the search, although they have no record with a recent timestamp."""
        recent_ms = boundaries[-1] - CLOCK_TOLERANCE_MS
        idle = [
            key for key, index in self._indexes.items() if index.end and not index.has_record_since(recent_ms)
        ]
        last_steps_ms = min(recent_ms, boundaries[-3:][0])
        busy = {key[0] for key, index in self._indexes.items() if index.has_record_since(last_steps_ms)}
        if any(topic not in busy for topic, _ in idle):
            await asyncio.sleep(watched_until - time.monotonic())
        ends = await self._offsets(idle, OffsetSpec.LATEST)
        grown = [key for key, end in ends.items() if end > self._indexes[key].end]
        if self._allowance is not None:
            del grown[self._allowance - self.lookups :]
        async for key, found in self._look_up(grown, recent_ms):
            if found is None:
                self._searches[key].doubts |= Doubt.OLD_TIMESTAMPS

    async def _offsets(self, keys: Sequence[TopicPartition], at: OffsetSpec) -> dict[TopicPartition, int]:
        return {key: found.offset async for key, found in self._look_up(keys, at) if found is not None}

    async def _look_up(
        self, keys: Sequence[TopicPartition], at: int
    ) -> AsyncIterator[tuple[TopicPartition, OffsetAndTimestamp | None]]:
        """Yield each partition's result, and drop the partitions that fail. Raises AdapterError."""
        while keys:
            if self._allowance is not None and self._broker.is_slow:
                raise NoResponseError("skipped because it responds slowly")
            # A broker serves the earliest and latest offsets from memory.
            size = len(keys) if isinstance(at, OffsetSpec) else self._broker.batch_size
            batch, keys = keys[:size], keys[size:]
            self.lookups += 0 if isinstance(at, OffsetSpec) else len(batch)
            found, errors = await self._broker.search(batch, at)
            for key in batch:
                if key in errors:
                    self._searches[key].error = f"broker {self._broker.id}: {errors[key]}"
                    self._indexes.pop(key, None)
                else:
                    yield key, found[key[0]].get(key[1])
