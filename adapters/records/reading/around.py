"""The neighbours of a record on its partition, whatever a filter says."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.client.connections.link import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.requests.fetch import FetchedTopic
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.reading.lookup import Lookup
from ktui.adapters.records.reading.next_record import fetched_records
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_spec import Isolation

_ANSWER_S: Final = 10.0
_BYTES: Final = 1 << 18
_MOST_FETCHES: Final = 50
"""After this many fetches it makes do with what it has found."""


class Around:
    """One look at one partition."""

    def __init__(
        self, pool: BrokerPool, lookup: Lookup, topic: FetchedTopic, partition: int, isolation: Isolation
    ) -> None:
        self._pool = pool
        self._lookup = lookup
        self._topic = topic
        self._partition = partition
        self._committed = isolation is Isolation.READ_COMMITTED
        self._left = _MOST_FETCHES

    async def look(self, offset: int, *, before: int, after: int) -> tuple[Record, ...]:
        """The record at the offset, if it is there, with its neighbours before and after it. AdapterError."""
        leader = await self._leader()
        earliest, latest = await self._range(leader)
        newer = await self._forward(leader, max(offset, earliest), latest, after + 1)
        newer = newer[: after + 1] if newer and newer[0].offset == offset else newer[:after]
        older = await self.before(leader, earliest, min(offset, latest), before)
        return (*older, *newer)

    async def _leader(self) -> int:
        found = await self._lookup.find()
        if found is None:
            raise RequestError(
                ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC", "the topic is not there any more"
            )
        row = next((row for row in found.partitions if row.index == self._partition), None)
        if row is None or row.leader < 0:
            raise RequestError(
                ErrorCode.LEADER_NOT_AVAILABLE, "LEADER_NOT_AVAILABLE", "the partition has no leader now"
            )
        return row.leader

    async def _range(self, leader: int) -> tuple[int, int]:
        leaders = {self._partition: leader}
        earliest = (await self._lookup.offsets(leaders, OffsetSpec.EARLIEST))[self._partition]
        latest = (await self._lookup.offsets(leaders, OffsetSpec.LATEST, reads_committed=self._committed))[
            self._partition
        ]
        if not isinstance(earliest, int):
            raise earliest
        if not isinstance(latest, int):
            raise latest
        return earliest, latest

    async def _forward(self, leader: int, first: int, end: int, count: int) -> list[Record]:
        """The first `count` records from an offset on."""
        found: list[Record] = []
        while first < end and len(found) < count and self._left > 0:
            records, first = await self._fetch(leader, first, end)
            found += records
        return found[:count]

    async def before(self, leader: int, earliest: int, end: int, count: int) -> list[Record]:
        """The last `count` records below an offset: farther and farther back, since offsets may have gaps."""
        found: list[Record] = []
        span = count
        while end > earliest and len(found) < count and self._left > 0:
            first = position = max(earliest, end - span)
            part: list[Record] = []
            while position < end and self._left > 0:
                records, position = await self._fetch(leader, position, end)
                part += records
            if position < end:
                break  # What was read of its beginning is not next to what was found.
            found = part + found
            end, span = first, span * 4
        return found[max(0, len(found) - count) :]

    async def _fetch(self, leader: int, first: int, end: int) -> tuple[Sequence[Record], int]:
        """Records of one answer below an offset, and where the next one begins."""
        self._left -= 1
        link = self._pool.link(leader, Lane.BULK, timeout_s=_ANSWER_S)
        return await fetched_records(
            link,
            self._topic,
            self._partition,
            first,
            end,
            most_bytes=_BYTES,
            reads_committed=self._committed,
        )
