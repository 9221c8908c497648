"""Looks up the end offsets that partitions had in the past, as the offset of the first record at or after a time."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import InconclusiveLookupError, KnownResult, NoRecord
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.rates.past.time_index import TimeIndex

_RESPONSE_TIMEOUT_S: Final = 5.0


class PastEnds:
    """A cache of the end offsets that partitions had at past times.

    A timestamp normally costs one request to each leader, which omits idle partitions. The offsets of failed leaders
    and inconclusive lookups stay unknown.
    """

    def __init__(self, pool: BrokerPool, topics: TopicMap, keys: Iterable[TopicPartition]) -> None:
        self._client = KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S)
        wanted = set(keys)
        own = list(filter(None, map(topics.get, {name for name, _ in wanted})))
        self._leaders = LeaderMap(own)
        self._lookup = TimeLookup.for_topics(self._client, own, self._leaders, is_exact=False)
        self._partitions = sorted(key for key in wanted if self._leaders.leader(key) != NO_LEADER)
        self._indexes: dict[TopicPartition, TimeIndex] = {}
        self._found: dict[int, dict[TopicPartition, int]] = {}
        self._errors: dict[int, str] = {}
        self.lookups = 0
        """The number of times looked up so far, summed over the partitions. Each may make a broker read from disk."""

    @property
    def errors(self) -> Sequence[str]:
        """Return an error message for each leader that could not be queried."""
        return tuple(f"broker {leader}: {reason}" for leader, reason in self._errors.items())

    def at(self, at_ms: int) -> Mapping[TopicPartition, int]:
        """Return the known end offsets at a time that has already been fetched."""
        return self._found[at_ms]

    def first(self, key: TopicPartition) -> int:
        """Return the current start offset of a partition whose end offset is known for some time."""
        return self._indexes[key].first

    def last(self, key: TopicPartition) -> int | None:
        """Return the current end offset, regardless of record timestamps, or None if it is unknown."""
        return self._indexes[key].end if key in self._indexes else None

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
        new = [key for key in partitions if key not in self._indexes]
        for key, offsets in self._collect_values(
            await self._client.offset_ranges(new, self._leaders)
        ).items():
            self._indexes[key] = TimeIndex(offsets.first, offsets.end)
        # A partition that fails is not queried again in this call, so a silent broker costs one timeout.
        partitions = [key for key in partitions if key in self._indexes]
        for at_ms in wanted:
            failed = await self._look_up(
                [key for key in partitions if self._indexes[key].offset_at(at_ms) is None], at_ms
            )
            ends = {
                key: end for key in partitions if (end := self._indexes[key].offset_at(at_ms)) is not None
            }
            self._found[at_ms] = {
                key: end for key, end in ends.items() if not self._indexes[key].follows_deletion(end)
            }
            partitions = [key for key in partitions if key not in failed]

    async def may_have_records(self, keys: Sequence[TopicPartition]) -> list[TopicPartition]:
        """Return those of some other partitions of the same topics that are not known to be empty."""
        ranges = await self._client.offset_ranges(keys, self._leaders) if keys else {}
        return [
            key for key, found in ranges.items() if isinstance(found, AdapterError) or found.end > found.first
        ]

    async def _look_up(self, keys: Sequence[TopicPartition], at_ms: int) -> set[TopicPartition]:
        """Add the first record at or after a time to each partition's index, and return the partitions that failed."""
        self.lookups += len(keys)
        results = await self._lookup.find(keys, at_ms)
        known: dict[TopicPartition, KnownResult] = self._collect_values(results)
        for key, result in known.items():
            self._indexes[key].add(at_ms, None if isinstance(result, NoRecord) else result)
        return {
            key for key in results.keys() - known if not isinstance(results[key], InconclusiveLookupError)
        }

    def _collect_values[T](
        self, results: Mapping[TopicPartition, T | AdapterError]
    ) -> dict[TopicPartition, T]:
        """Return the successful results, and record the errors of the leaders that failed."""
        for leader, error in self._leaders.first_errors(results).items():
            if not isinstance(error, RequestError):
                self._errors[leader] = str(error)
        return known_values(results)
