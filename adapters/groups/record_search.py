"""Searches for the first record at each of many offsets, with as few fetches as possible.

No request returns the timestamp of an offset, so the batch there is fetched. In one Fetch, only the first
partition is guaranteed a batch above the size limit (KIP-74), and only one is read from tiered storage.
Partitions that come back empty are therefore fetched again: first together, with a higher limit, and then one by one.

A partition's offsets are searched one at a time, because each batch also serves the other offsets in it.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import chain, islice
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.bursts import burst
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, Fetcher, RecordSet
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NotSupportedError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.batch_times import BatchTimes, BatchTimesCache, read_batch_times
from ktui.adapters.groups.model import PartitionOffset


class FirstRecord(NamedTuple):
    """The first record at or after a given offset of a partition."""

    offset: int
    """The record's offset. If only transaction markers were found, the end offset or where the search stopped."""
    written_ms: int | None
    """The timestamp in milliseconds since the epoch, or None if the record has none or may not be read.

    If the record was not read, this can be the timestamp of a later record.
    """
    stable: int | None
    """The last stable offset, up to which `read_committed` consumers can read. None if the record was not read."""

    @property
    def is_denied(self) -> bool:
        """Return whether the record was not read. For a command, this means that it lacks the Read permission."""
        return self.stable is None


FirstRecords = dict[PartitionOffset, FirstRecord]

POSTPONED: Final = FirstRecord(-1, None, None)
"""The result for an offset whose automatic fetch has to wait for spare traffic."""

_PARTITION_BYTES: Final = 2_048
"""The fetch size for each partition after the first. It fits small batches and wastes little on large ones."""
_FULL_BATCH_BYTES: Final = 20_480
"""The fetch size of the second attempt. It fits a full batch of the Java producer (`batch.size` is 16 KiB)."""
_SKIP_ABORTED_BYTES: Final = 1 << 20
"""The fetch size while skipping aborted records. A transaction may hold gigabytes."""
_MAX_ABORTED_FETCHES: Final = 16
"""The maximum number of fetches that skip aborted records. The next poll continues from there."""
PARTITIONS_PER_FETCH: Final = 200
"""The maximum number of partitions in one request."""
_PARTITIONS_PER_WAVE: Final = 20 * PARTITIONS_PER_FETCH
"""The number of partitions for which requests are prepared before the first is sent."""
_CONCURRENT_FETCHES: Final = 16
"""The number of requests sent together. A broker handles them one after the other."""
_RESPONSE_BYTES: Final = 1 << 20


class _FetchMode(NamedTuple):
    """The options of a fetch. Partitions with equal options share a request."""

    reads_committed: bool = False
    """Whether to omit aborted records, which may be all that remains."""
    aborted_fetches: int = 0
    """The number of earlier responses that held only aborted records."""
    empty_fetches: int = 0
    """The number of earlier responses that held nothing, because the batch was too large or in tiered storage."""

    @property
    def partition_bytes(self) -> int:
        if self.aborted_fetches:
            return _SKIP_ABORTED_BYTES
        return _FULL_BATCH_BYTES if self.empty_fetches == 1 else _PARTITION_BYTES

    @property
    def max_partitions(self) -> int:
        if self.empty_fetches > 1:
            return 1
        return min(PARTITIONS_PER_FETCH, _RESPONSE_BYTES // self.partition_bytes)


class _Search(NamedTuple):
    """The next fetch in the search for the first record at `position`."""

    position: PartitionOffset
    offset: int
    mode: _FetchMode = _FetchMode()
    stable: int | None = None
    """The last stable offset in the previous response."""


class _Allowance(Protocol):
    def available(self) -> int:
        """Return the bytes that the next fetch may ask for."""

    def spend(self, size: int) -> None: ...


class RecordSearch:
    """One search for the first records at any number of offsets. It collects the results in `found`."""

    def __init__(
        self,
        client: KafkaClient,
        topics: TopicMap,
        cache: BatchTimesCache,
        allowance: _Allowance | None = None,
    ) -> None:
        self.found = FirstRecords()
        self._client = client
        self._topics = topics
        self._cache = cache
        self._allowance = allowance
        self._waiting: dict[TopicPartition, dict[int, None]] = {}

    def use_cache(self, positions: Iterable[PartitionOffset]) -> Steps[dict[TopicPartition, dict[int, None]]]:
        """Add the cached records to `found`, and return each partition's other offsets in their given order."""
        missing: dict[TopicPartition, dict[int, None]] = {}
        pace = StepTimer()
        for position in positions:
            if (topic := self._topics.get(position.topic)) is None:
                continue
            if times := self._cache.find(topic, position.partition, position.offset):
                self.found[position] = _first_record(times, position.offset)
            else:
                missing.setdefault(position[:2], {})[position.offset] = None
            if pace.is_over():
                yield
                pace.restart()
        return missing

    async def run(self, positions: Iterable[PartitionOffset], *, is_pipelined: bool = False) -> bool:
        """Search as `read_first_records` does, and return False if the allowance or a quota cut that short."""
        self._waiting = await run_steps(self.use_cache(positions))
        try:
            while searches := self._next_wave():
                if is_pipelined and not self._waiting and len(_split_into_requests(searches)) == 1:
                    with burst():
                        searches = await self._fetch(searches, _RESPONSE_BYTES)
                is_pipelined = False
                if not await self._complete(searches):
                    return False
        except ThrottledError:
            if not self.found:
                raise
            return False
        return True

    def _next_wave(self) -> list[_Search]:
        """Take one waiting offset from each partition."""
        searches = []
        for key in list(islice(self._waiting, _PARTITIONS_PER_WAVE)):
            offset, _ = self._waiting[key].popitem()
            if not self._waiting[key]:
                del self._waiting[key]
            mode = _FetchMode(reads_committed=key[0] in self._cache.transactional_topics)
            searches.append(_Search(PartitionOffset(*key, offset), offset, mode))
        return searches

    async def _complete(self, searches: list[_Search]) -> bool:
        """Fetch until each search has ended, or return False when the allowance runs out."""
        together = 1 if self._allowance else _CONCURRENT_FETCHES
        while searches:
            requests = _split_into_requests(searches)
            searches = []
            for start in range(0, len(requests), together):
                max_bytes = self._allowance.available() if self._allowance else _RESPONSE_BYTES
                if not max_bytes:
                    self._save_progress(searches, *requests[start:])
                    return False
                fetches = (self._fetch(request, max_bytes) for request in requests[start : start + together])
                for result in await asyncio.gather(*fetches, return_exceptions=True):
                    if isinstance(result, BaseException):
                        raise result
                    searches += result
        return True

    def _save_progress(self, *unfinished: Iterable[_Search]) -> None:
        """Report how far the searches have skipped markers and aborted records, for the next poll to continue."""
        for position, offset, _, stable in chain(*unfinished):
            if offset > position.offset:
                self.found[position] = FirstRecord(offset, None, stable)

    async def _fetch(self, request: Sequence[_Search], max_bytes: int) -> list[_Search]:
        """Add the results of one fetch to `found`, and return the searches that must continue."""
        mode = request[0].mode
        offsets = {search.position[:2]: search.offset for search in request}
        topics = list(filter(None, map(self._topics.get, {topic for topic, _ in offsets})))
        fetcher = Fetcher(
            self._client, topics, read_committed=mode.reads_committed, max_throttle_s=BRIEF_THROTTLE_S
        )
        results = await fetcher.fetch(offsets, mode.partition_bytes, min(max_bytes, _RESPONSE_BYTES))
        follow_ups: list[_Search] = []
        for search in request:
            position = search.position
            part = results[position[:2]]
            if isinstance(part, AuthorizationError):
                for offset in (position.offset, *self._waiting.pop(position[:2], ())):
                    self.found[position._replace(offset=offset)] = FirstRecord(offset, None, None)
            if isinstance(part, RequestError) and not isinstance(part, ThrottledError):
                continue
            if isinstance(part, AdapterError):
                raise part
            if self._allowance:
                self._allowance.spend(part.header.end - part.header.start + part.probed_bytes)
            outcome = await run_steps(self._advance(search, part, was_alone=len(request) == 1))
            if isinstance(outcome, FirstRecord):
                self.found[position] = outcome
            elif outcome is not None:
                follow_ups.append(outcome._replace(stable=part.header.last_stable))
        return follow_ups

    def _advance(
        self, search: _Search, part: RecordSet, *, was_alone: bool
    ) -> Steps[FirstRecord | _Search | None]:
        """Return the result of a search, or its next fetch, or None if the partition cannot be read now."""
        position = search.position
        mode = search.mode
        batches = (
            batch for batch in part.visible if batch.last_offset >= position.offset and not batch.is_control
        )
        try:
            for batch in batches:
                if _may_be_aborted(batch, part, mode):
                    self._cache.transactional_topics.add(position.topic)
                    return search._replace(mode=mode._replace(reads_committed=True))
                times = yield from read_batch_times(part, batch, position.offset)
                if position.offset in times.covered:
                    record = _first_record(times, position.offset)
                    part.require_intact(record.offset)
                    self._share(position[:2], times)
                    yield from self._share_later_batches(search, part, batches)
                    return record
            part.require_intact()
        except ProtocolError, NotSupportedError:
            return FirstRecord(position.offset, None, part.header.last_stable)
        return _continue_after(search, part, was_alone=was_alone)

    def _share_later_batches(
        self, search: _Search, part: RecordSet, batches: Iterable[RecordBatch]
    ) -> Steps[None]:
        """Decode those of a response's other batches that a waiting offset needs."""
        key = search.position[:2]
        reached = range(part.offset, part.next_offset)
        wanted = [offset for offset in self._waiting.get(key, ()) if offset in reached]
        for batch in batches if wanted else ():
            is_wanted = any(batch.base_offset <= offset <= batch.last_offset for offset in wanted)
            if is_wanted and not _may_be_aborted(batch, part, search.mode):
                with suppress(ProtocolError, NotSupportedError):  # The offset's own search handles this.
                    self._share(key, (yield from read_batch_times(part, batch, batch.base_offset)))

    def _share(self, key: TopicPartition, times: BatchTimes) -> None:
        """Use a batch for the waiting offsets that it covers, and keep it for later searches."""
        if topic := self._topics.get(key[0]):
            self._cache.add(topic, key[1], times)
        waiting = self._waiting.get(key, {})
        for offset in [offset for offset in waiting if offset in times.covered]:
            self.found[PartitionOffset(*key, offset)] = _first_record(times, offset)
            del waiting[offset]
        if not waiting:
            self._waiting.pop(key, None)


def _first_record(times: BatchTimes, offset: int) -> FirstRecord:
    return FirstRecord(*times.first_from(offset), times.stable)


def _split_into_requests(searches: Iterable[_Search]) -> list[Sequence[_Search]]:
    """Pack searches in different partitions into requests of bounded size that have one mode."""
    by_mode: defaultdict[_FetchMode, list[_Search]] = defaultdict(list)
    for search in searches:
        by_mode[search.mode].append(search)
    return [
        together[start : start + mode.max_partitions]
        for mode, together in by_mode.items()
        for start in range(0, len(together), mode.max_partitions)
    ]


def _continue_after(search: _Search, part: RecordSet, *, was_alone: bool) -> FirstRecord | _Search | None:
    """Return what `_advance` does, for a response without a record."""
    position, offset, mode, _ = search
    stable = part.header.last_stable
    end = part.header.high_watermark
    if 0 <= end <= part.next_offset:
        return FirstRecord(end, None, stable)
    if mode.reads_committed and part.is_held_back:
        return _Search(position, part.next_offset)
    if mode.aborted_fetches == _MAX_ABORTED_FETCHES:
        return FirstRecord(part.next_offset, None, stable)
    if not part.batches:
        retry = mode._replace(empty_fetches=mode.empty_fetches + 1)
        return None if was_alone else _Search(position, offset, retry)
    is_one_marker = len(part.batches) == 1 and part.batches[0].is_control
    if mode.reads_committed and not is_one_marker:
        mode = mode._replace(aborted_fetches=mode.aborted_fetches + 1)
    return _Search(position, part.next_offset, mode)


def _may_be_aborted(batch: RecordBatch, part: RecordSet, mode: _FetchMode) -> bool:
    """Return whether the batch's transaction has ended, and the response does not say how."""
    return batch.is_transactional and not mode.reads_committed and batch.base_offset < part.header.last_stable
