"""Where partitions ended at moments of the past: the offset of the first record that is as young."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.client.connections.link import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.list_offsets import known_offsets
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.ends import Parts, by_leader

_ANSWER_S: Final = 5.0
_NONE: Final = -1
"""No record is as young."""


class PastEnds:
    """Each moment is one question to each leader, and none is asked twice. Leaders that fail know nothing."""

    def __init__(self, pool: BrokerPool, topics: TopicMap, keys: Iterable[TopicPartition]) -> None:
        self._pool = pool
        self._leaders = by_leader(topics, keys)
        self._first: dict[TopicPartition, int] = {}
        self._last: dict[TopicPartition, int] = {}
        self._found: dict[int, dict[TopicPartition, int]] = {}
        self._errors: dict[int, str] = {}
        self.asked = 0
        """Partitions times moments so far: each may have a broker read from its disk."""

    @property
    def errors(self) -> Sequence[str]:
        """Why leaders could not be asked."""
        return tuple(f"broker {leader}: {reason}" for leader, reason in self._errors.items())

    def at(self, at_ms: int) -> Mapping[TopicPartition, int]:
        """Of a moment that was asked for; partitions of which it is not known are absent."""
        return self._found[at_ms]

    def first(self, key: TopicPartition) -> int:
        """Where a partition begins now, if its end is known of any moment."""
        return self._first[key]

    def last(self, key: TopicPartition) -> int | None:
        """Return the end offset now, whatever the timestamps of the records, or None if it is unknown."""
        return self._last.get(key) if key in self._first else None

    async def ask(self, moments: Iterable[int], keys: Collection[TopicPartition] | None = None) -> None:
        """Have the ends of these moments, in ms since the epoch; `keys`: of these partitions alone."""
        wanted = [at_ms for at_ms in moments if at_ms not in self._found]
        for at_ms in wanted:
            self._found[at_ms] = {}
        leaders = self._leaders
        if keys is not None:
            leaders = {leader: _within(parts, keys) for leader, parts in leaders.items()}
        await asyncio.gather(
            *(self._ask(leader, parts, wanted) for leader, parts in leaders.items() if wanted and parts)
        )

    async def _ask(self, leader: int, parts: Parts, moments: Sequence[int]) -> None:
        try:
            if not any((topic, indexes[0]) in self._last for topic, indexes in parts.items()):
                self._first |= await self._offsets(leader, parts, OffsetSpec.EARLIEST)
                self._last |= await self._offsets(leader, parts, OffsetSpec.LATEST)
            for at_ms in moments:
                self.asked += sum(map(len, parts.values()))
                for key, offset in (await self._offsets(leader, parts, at_ms)).items():
                    self._take(at_ms, key, offset)
        except AdapterError as error:
            self._errors[leader] = str(error)

    def _take(self, at_ms: int, key: TopicPartition, offset: int) -> None:
        first, last = self._first.get(key), self._last.get(key)
        if first is None or last is None:
            return
        end = last if offset == _NONE else offset
        # What retention has deleted may have been younger than the moment.
        if end > first or not first:
            self._found[at_ms][key] = end

    async def _offsets(self, leader: int, parts: Parts, at: OffsetSpec | int) -> dict[TopicPartition, int]:
        link = self._pool.link(leader, Lane.TAIL, timeout_s=_ANSWER_S)
        return await known_offsets(link, parts, at)


def _within(parts: Parts, keys: Collection[TopicPartition]) -> Parts:
    found = {name: [index for index in indexes if (name, index) in keys] for name, indexes in parts.items()}
    return {name: indexes for name, indexes in found.items() if indexes}
