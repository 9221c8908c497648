"""Searches the partitions of one leader for their offsets at the boundaries of a query."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import pairwise, product
from random import Random
from typing import Final

from ktui.adapters.client.reader import Fetcher
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import InconclusiveLookupError, NoRecord, TimeResult
from ktui.adapters.client.types import OffsetSearch, OffsetSpec, Timestamps, TopicPartition
from ktui.adapters.common.errors import AdapterError, NoResponseError, NotSupportedError
from ktui.adapters.rates.past.counting import PartitionSearch
from ktui.adapters.rates.past.model import Doubt
from ktui.adapters.rates.past.pacing import PacedBroker
from ktui.adapters.rates.past.time_index import TimeIndex
from ktui.adapters.rates.past.tolerance import tolerance_ms

COARSE_LOOKUPS: Final = 10
"""The lookups that give an active partition steps of two minutes, which are the longest that are drawn."""
_UNEVEN_LOOKUPS: Final = 18
"""The lookups that give an active partition steps of one minute."""
_SAMPLE_SIZE: Final = 30
_SAMPLE_MARGIN: Final = 1.25
"""A sample of partitions can overstate the lookups that all of them need by this factor."""
_WATCH_S: Final = 0.5
"""How long logs that seem idle are watched for records that arrive with old timestamps."""
_RESERVED_SHARE: Final = 0.05
"""The part of an allowance that is kept for checking those records."""
LARGE_BATCHES_FROM_PER_S: Final = 200
"""The rate from which a partition may have large batches, which a broker decompresses for each lookup."""


class _AllowanceSpentError(NoResponseError):
    """An automatic search has no lookups left for a partition. Its counts are merely coarser or missing."""


def search_order(boundaries: Sequence[int]) -> list[int]:
    """Return the times to look up: the start, the end, the future, and then the rest from coarse to fine."""
    inner = sorted(range(1, len(boundaries) - 1), key=lambda n: (n & -n, n), reverse=True)
    return [
        boundaries[0],
        boundaries[-1],
        boundaries[-1] + tolerance_ms(boundaries),
        *(boundaries[n] for n in inner),
    ]


def _is_uneven(index: TimeIndex, times: Sequence[int]) -> bool:
    """Return whether the counts between evenly spaced times differ by more than half, and by more than chance."""
    offsets = [offset for at_ms in times if (offset := index.offset_at(at_ms)) is not None]
    counts = [high - low for low, high in pairwise(offsets)]
    return bool(counts) and max(counts) > 1.5 * min(counts) + 20


class LeaderSearch:
    """One leader's share of a query. It stores its results and errors in `searches`.

    With an `allowance`, the search is automatic: it makes at most that many lookups, stops when the broker's
    budget of time is spent, and gives up on a slow broker.
    """

    def __init__(
        self,
        broker: PacedBroker,
        searches: Mapping[TopicPartition, PartitionSearch],
        cache: dict[TopicPartition, TimeIndex],
        allowance: int | None,
        fetcher: Fetcher | None = None,
        local_topics: Collection[str] = (),
    ) -> None:
        """`fetcher` reads the records that an inconclusive lookup needs. `local_topics` are known not to be tiered."""
        self.lookups = 0
        self._broker = broker
        self._searches = searches
        self._cache = cache
        self._allowance = allowance
        self._new_lookup = partial(TimeLookup, self._send, is_exact=False, local_topics=local_topics)
        self._fetcher = fetcher
        self._indexes: dict[TopicPartition, TimeIndex] = {}
        """The partitions that have not failed."""

    async def run(
        self,
        boundaries: Sequence[int],
        *,
        is_for_sparklines: bool = False,
        stops_when_drawable: bool = False,
        first_topics: Collection[str] = (),
    ) -> None:
        """Look up each boundary in the partitions where it does not follow from earlier lookups."""
        try:
            await self._read_ranges()
            watched_until = time.monotonic() + _WATCH_S
            lookup = self._new_lookup(self._fetcher)
            if is_for_sparklines and await self._has_too_many_active(lookup, boundaries[0]):
                return
            is_spent = False
            for at_ms, keys in self._rounds(
                boundaries, first_topics, stops_when_drawable=stops_when_drawable
            ):
                wanted = [key for key in keys if self._indexes[key].offset_at(at_ms) is None]
                if self._allowance is not None:
                    free = [key for key in wanted if lookup.is_settled(key, at_ms)]
                    cost = len(wanted) - len(free)
                    is_spent |= self.lookups + cost > (1 - _RESERVED_SHARE) * self._allowance
                    wanted = free if is_spent or self._broker.automatic_left_s <= 0 else wanted
                for key, result in (await lookup.find(wanted, at_ms)).items():
                    self._store(key, at_ms, result)
                for key in keys:
                    self._searches[key].searched += 1
                await asyncio.sleep(0)
            # Retention may have run in the meantime.
            for key, first in (await self._offsets(list(self._indexes), OffsetSpec.EARLIEST)).items():
                self._indexes[key].first = first
            await self._check_new_records(boundaries, watched_until)
        except AdapterError as error:
            for search in self._searches.values():
                search.error = search.error or f"broker {self._broker.id}: {error}"

    async def _has_too_many_active(self, lookup: TimeLookup, since_ms: int) -> bool:
        """Return whether the allowance cannot give each active partition steps that are short enough to draw."""
        indexes = self._indexes
        keys = list(self._indexes)
        if self._allowance is None or COARSE_LOOKUPS * len(keys) <= self._allowance:
            return False
        # A sample settles a clear case, and leaves the budget for reading fewer topics.
        sample = Random(0).sample(keys, min(len(keys), _SAMPLE_SIZE))
        for tested, margin in ((sample, _SAMPLE_MARGIN), (keys, 1)):
            wanted = [key for key in tested if key in indexes and indexes[key].offset_at(since_ms) is None]
            for key, result in (await lookup.find(wanted, since_ms)).items():
                self._store(key, since_ms, result)
            known = [indexes[key] for key in tested if key in indexes]
            active = sum(index.offset_at(since_ms) != index.end for index in known)
            needed = self.lookups + (COARSE_LOOKUPS - 1) * active
            if needed * len(keys) > margin * self._allowance * len(tested):
                return True
        return False

    def _rounds(
        self, boundaries: Sequence[int], first_topics: Collection[str], *, stops_when_drawable: bool
    ) -> Iterator[tuple[int, list[TopicPartition]]]:
        """Yield each time with its partitions.

        On a budget, partitions get 8 steps first, and those of uneven topics then 16, which a mark needs.
        The cheap partitions get both before the others get any. `first_topics` get their 8 steps before the rest.
        """
        times = search_order(boundaries)
        indexes = self._indexes
        if self._allowance is not None:
            yield times[0], list(indexes)
            many = LARGE_BATCHES_FROM_PER_S * (boundaries[-1] - times[0]) / 1000
            cheap = {key for key, own in indexes.items() if own.end - (own.offset_at(times[0]) or 0) <= many}
            for group in (cheap, indexes.keys() - cheap):
                first = {key for key in group if key[0] in first_topics}
                for part, at_ms in product((first, group - first), times[:COARSE_LOOKUPS]):
                    yield at_ms, [key for key in indexes if key in part]
                uneven = {
                    key[0] for key in group & indexes.keys() if _is_uneven(indexes[key], boundaries[::8])
                }
                for at_ms in times[:_UNEVEN_LOOKUPS]:
                    yield at_ms, [key for key in indexes if key[0] in uneven]
            if stops_when_drawable:
                return
        yield from ((at_ms, list(indexes)) for at_ms in times)

    async def _read_ranges(self) -> None:
        firsts = await self._offsets(list(self._searches), OffsetSpec.EARLIEST)
        for key, end in (await self._offsets(list(firsts), OffsetSpec.LATEST)).items():
            cached = self._cache.get(key)
            index = TimeIndex(firsts[key], end) if cached is None else cached.with_range(firsts[key], end)
            self._cache[key] = self._indexes[key] = self._searches[key].index = index

    async def _check_new_records(self, boundaries: Sequence[int], watched_until: float) -> None:
        """Mark the logs that have grown during the search, although they have no record with a recent timestamp."""
        recent_ms = boundaries[-1] - tolerance_ms(boundaries)
        idle = [
            key for key, index in self._indexes.items() if index.end and not index.has_record_since(recent_ms)
        ]
        last_steps_ms = min(recent_ms, boundaries[-3:][0])
        busy = {key[0] for key, index in self._indexes.items() if index.has_record_since(last_steps_ms)}
        if any(topic not in busy for topic, _ in idle):
            await asyncio.sleep(watched_until - time.monotonic())
        ends = await self._offsets(idle, OffsetSpec.LATEST)
        grown = [key for key, end in ends.items() if end > self._indexes[key].end]
        for key, result in (await self._new_lookup(None).find(grown, recent_ms)).items():
            if isinstance(result, NoRecord):
                self._searches[key].doubts |= Doubt.OLD_TIMESTAMPS

    def _store(self, key: TopicPartition, at_ms: int, result: TimeResult) -> None:
        """Add the result of a lookup to the partition's index. An inconclusive one does not rule out other times."""
        if isinstance(result, InconclusiveLookupError):
            self._searches[key].error = str(result)
        elif not isinstance(result, AdapterError):
            self._indexes[key].add(at_ms, None if isinstance(result, NoRecord) else result)
        elif not isinstance(result, _AllowanceSpentError):
            self._fail(key, result)

    def _fail(self, key: TopicPartition, error: AdapterError) -> None:
        self._searches[key].error = f"broker {self._broker.id}: {error}"
        self._indexes.pop(key, None)

    async def _offsets(self, keys: Sequence[TopicPartition], at: OffsetSpec) -> dict[TopicPartition, int]:
        """Return the earliest or latest offsets, and drop the partitions that fail. Raises AdapterError."""
        found, errors = await self._send_in_batches(keys, at)
        for key, error in errors.items():
            self._fail(key, error)
        return {key: found[key[0]][key[1]].offset for key in keys if key not in errors}

    async def _send(self, partitions: Mapping[str, Iterable[int]], at: Timestamps) -> OffsetSearch:
        return await self._send_in_batches([(name, n) for name, own in partitions.items() for n in own], at)

    async def _send_in_batches(self, keys: Sequence[TopicPartition], at: Timestamps) -> OffsetSearch:
        """Send ListOffsets at the broker's pace and within the allowance. Raises AdapterError."""
        search = OffsetSearch(defaultdict(dict), {})
        # A broker serves the earliest and latest offsets from memory.
        is_free = isinstance(at, OffsetSpec)
        while keys:
            if self._allowance is not None and self._broker.is_slow:
                raise NoResponseError("skipped because it responds slowly")
            size = len(keys) if is_free else self._broker.batch_size
            if self._allowance is not None and not is_free:
                await self._broker.wait_for_own_work()
                affordable = int(self._broker.automatic_left_s / self._broker.lookup_s)
                size = min(size, self._allowance - self.lookups, affordable)
            if size <= 0:
                search.errors.update(dict.fromkeys(keys, _AllowanceSpentError()))
                break
            batch = keys[:size]
            keys = keys[size:]
            self.lookups += 0 if is_free else len(batch)
            found, errors = await self._broker.search(batch, at)
            if self._allowance is not None and not is_free:
                self._broker.charge(len(batch))
            # Never sent.
            self.lookups -= sum(isinstance(error, NotSupportedError) for error in errors.values())
            search.errors.update(errors)
            for topic, records in found.items():
                search.found[topic] |= records
        return search
