"""Looks up the end offsets that partitions had in the past, as the offset of the first record at or after a time."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, TypeVar

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.aliases import method_aliases

T = TypeVar("T")
_RESPONSE_TIMEOUT_S: Final = 5.0
_NO_LATER_RECORD: Final = -1
"""The offset that ListOffsets returns if no record is at or after the timestamp."""


@method_aliases(ask="fetch")
class PastEnds:
    """A cache of the end offsets that partitions had at past times.

    Each timestamp costs one request to each leader and is never requested twice. The offsets of failed leaders
    stay unknown.
    """

    def __init__(self, pool: BrokerPool, topics: TopicMap, keys: Iterable[TopicPartition]) -> None:
        self._client = KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S)
        wanted = set(keys)
        self._leaders = LeaderMap(filter(None, map(topics.get, {name for name, _ in wanted})))
        self._partitions = sorted(key for key in wanted if self._leaders.leader(key) != NO_LEADER)
        self._first: dict[TopicPartition, int] = {}
        self._last: dict[TopicPartition, int] = {}
        self._found: dict[int, dict[TopicPartition, int]] = {}
        self._errors: dict[int, str] = {}
        self.asked = 0
        """The number of lookups so far (partitions times timestamps). Each may make a broker read from disk."""

    @property
    def errors(self) -> Sequence[str]:
        """Return an error message for each leader that could not be queried."""
        return tuple(f"broker {leader}: {reason}" for leader, reason in self._errors.items())

    def at(self, at_ms: int) -> Mapping[TopicPartition, int]:
        """Return the known end offsets at a time that has already been fetched."""
        return self._found[at_ms]

    def first(self, key: TopicPartition) -> int:
        """Return the current start offset of a partition whose end offset is known for some time."""
        return self._first[key]

    def last(self, key: TopicPartition) -> int | None:
        """Return the current end offset, regardless of record timestamps, or None if it is unknown."""
        return self._last.get(key) if key in self._first else None

    async def fetch(self, moments: Iterable[int], keys: Collection[TopicPartition] | None = None) -> None:
        """Fetch and cache the end offsets at these times, in milliseconds since the epoch. `keys` limits the
        partitions.
        """
        wanted = [at_ms for at_ms in moments if at_ms not in self._found]
        for at_ms in wanted:
            self._found[at_ms] = {}
        if not wanted:
            return
        partitions = [key for key in self._partitions if keys is None or key in keys]
        new = [key for key in partitions if key not in self._last]
        for key, offsets in self._collect_values(
            await self._client.offset_ranges(new, self._leaders)
        ).items():
            self._first[key], self._last[key] = offsets.first, offsets.end
        # A partition that fails is not queried again in this call, so a silent broker costs one timeout.
        partitions = [key for key in partitions if key in self._last]
        for at_ms in wanted:
            self.asked += len(partitions)
            found = self._collect_values(await self._client.list_offsets(partitions, at_ms, self._leaders))
            for key, offset in found.items():
                self._store_end(at_ms, key, offset)
            partitions = list(found)

    def _collect_values(self, results: Mapping[TopicPartition, T | AdapterError]) -> dict[TopicPartition, T]:
        """Return the successful results, and record the errors of the leaders that failed."""
        for leader, error in self._leaders.first_errors(results).items():
            if not isinstance(error, RequestError):
                self._errors[leader] = str(error)
        return known_values(results)

    def _store_end(self, at_ms: int, key: TopicPartition, offset: int) -> None:
        """Cache a partition's end offset at a given time, unless retention has made the lookup unreliable."""
        first, last = self._first.get(key), self._last.get(key)
        if first is None or last is None:
            return
        end = last if offset == _NO_LATER_RECORD else offset
        # Records that retention has deleted may have been newer than the timestamp.
        if end > first or not first:
            self._found[at_ms][key] = end
