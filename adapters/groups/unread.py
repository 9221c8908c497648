"""Fetches the first unread record of each partition, whose timestamp gives a group's time lag.

No request returns the timestamp of an offset, so the batch there is fetched. In one Fetch, only the first
partition is guaranteed a batch above the size limit (KIP-74), and only one is read from tiered storage.
Partitions that come back empty are therefore fetched again: first together, with a higher limit, and then one by one.
"""

from __future__ import annotations

import asyncio
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections._bursts import burst
from ktui.adapters.client.protocol.compression import decompress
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
from ktui.adapters.groups.model import PartitionOffset


class FirstRecord(NamedTuple):
    """The first record at or after a given offset of a partition."""

    offset: int
    """The record's offset. If only transaction markers were found, the end offset or where the search stopped."""
    written_ms: int | None
    """The timestamp in milliseconds since the epoch, or None if the record has none or may not be read."""
    stable: int | None
    """The last stable offset, up to which `read_committed` consumers can read."""

    @property
    def is_denied(self) -> bool:
        """Return whether this principal is not authorized to read the partition."""
        return self.stable is None


FirstRecords = dict[PartitionOffset, FirstRecord]

_PARTITION_BYTES: Final = 2_048
"""The fetch size for each partition after the first. It fits small batches and wastes little on large ones."""
_FULL_BATCH_BYTES: Final = 20_480
"""The fetch size of the second attempt. It fits a full batch of the Java producer (`batch.size` is 16 KiB)."""
_SKIP_ABORTED_BYTES: Final = 1 << 20
"""The fetch size while skipping aborted records. A transaction may hold gigabytes."""
_MAX_ABORTED_FETCHES: Final = 16
"""The maximum number of fetches that skip aborted records. The next poll continues from there."""
_PARTITIONS_PER_FETCH: Final = 200
"""The maximum number of partitions in one request."""
_OFFSETS_PER_CHUNK: Final = 20 * _PARTITIONS_PER_FETCH
"""The number of offsets for which requests are prepared before the first is sent."""
_CONCURRENT_FETCHES: Final = 16
"""The number of requests sent together. A broker handles them one after the other."""
_RESPONSE_BYTES: Final = 1 << 20


async def read_first_records(
    client: KafkaClient, topics: TopicMap, places: Iterable[PartitionOffset], *, is_pipelined: bool = False
) -> FirstRecords:
    """Return the first record at each offset, and omit the partitions that cannot be read now.

    With `is_pipelined`, a first request that covers all offsets does not wait for the responses to earlier requests.
    Raises AdapterError if a leader does not respond, or if a quota prevents reading anything.
    """
    pending, found = list(places), FirstRecords()
    try:
        for start in range(0, len(pending), _OFFSETS_PER_CHUNK):
            await _read_into(
                found, client, topics, pending[start : start + _OFFSETS_PER_CHUNK], is_pipelined=is_pipelined
            )
    except ThrottledError:
        if not found:
            raise
    return found


def fits_one_fetch(positions: Collection[PartitionOffset]) -> bool:
    """Return whether the search at these offsets of one leader starts with exactly one request."""
    return 0 < len(positions) == len({position[:2] for position in positions}) <= _PARTITIONS_PER_FETCH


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
        return min(_PARTITIONS_PER_FETCH, _RESPONSE_BYTES // self.partition_bytes)


class _Search(NamedTuple):
    """The next fetch in the search for the first record at `position`."""

    position: PartitionOffset
    offset: int
    mode: _FetchMode = _FetchMode()


async def _read_into(
    found: FirstRecords,
    client: KafkaClient,
    topics: TopicMap,
    positions: Sequence[PartitionOffset],
    *,
    is_pipelined: bool,
) -> None:
    """Fetch the first record at each position, with any follow-up fetches, and add the results to `found`."""
    searches = [_Search(position, position.offset) for position in positions if topics.get(position.topic)]
    if is_pipelined and searches and fits_one_fetch(positions):
        with burst():
            searches = await _fetch_first_records(client, topics, searches, found)
    while searches:
        requests, searches = _split_into_requests(searches), []
        for start in range(0, len(requests), _CONCURRENT_FETCHES):
            batch = requests[start : start + _CONCURRENT_FETCHES]
            fetches = (_fetch_first_records(client, topics, request, found) for request in batch)
            for result in await asyncio.gather(*fetches, return_exceptions=True):
                if isinstance(result, BaseException):
                    raise result
                searches += result


def _split_into_requests(searches: Iterable[_Search]) -> list[Sequence[_Search]]:
    """Pack the searches into requests of bounded size that have one mode, and no partition twice."""
    repeats: Counter[tuple[_FetchMode, TopicPartition]] = Counter()
    compatible: defaultdict[tuple[_FetchMode, int], list[_Search]] = defaultdict(list)
    for search in searches:
        key = search.mode, search.position[:2]
        compatible[search.mode, repeats[key]].append(search)
        repeats[key] += 1
    return [
        together[start : start + mode.max_partitions]
        for (mode, _), together in compatible.items()
        for start in range(0, len(together), mode.max_partitions)
    ]


async def _fetch_first_records(
    client: KafkaClient, topics: TopicMap, request: Sequence[_Search], found: FirstRecords
) -> list[_Search]:
    """Add the results of one fetch to `found`, and return the searches that must continue."""
    mode = request[0].mode
    offsets = {search.position[:2]: search.offset for search in request}
    fetched = list(filter(None, map(topics.get, {topic for topic, _ in offsets})))
    fetcher = Fetcher(client, fetched, read_committed=mode.reads_committed, max_throttle_s=BRIEF_THROTTLE_S)
    results = await fetcher.fetch(offsets, mode.partition_bytes, _RESPONSE_BYTES)
    follow_ups: list[_Search] = []
    for search in request:
        position = search.position
        part = results[position[:2]]
        if isinstance(part, AuthorizationError):
            found[position] = FirstRecord(position.offset, None, None)
        if isinstance(part, RequestError) and not isinstance(part, ThrottledError):
            continue
        if isinstance(part, AdapterError):
            raise part
        outcome = _advance(search, part, was_alone=len(request) == 1)
        if isinstance(outcome, FirstRecord):
            found[position] = outcome
        elif outcome is not None:
            follow_ups.append(outcome)
    return follow_ups


def _advance(search: _Search, part: RecordSet, *, was_alone: bool) -> FirstRecord | _Search | None:
    """Return the result of a search, or its next fetch, or None if the partition cannot be read now."""
    position, offset, mode = search
    stable, end = part.header.last_stable, part.header.high_watermark
    try:
        record = _find_first_record(part.data, part.visible, position.offset)
        part.require_intact(None if record is None else record[0])
    except (ProtocolError, NotSupportedError):
        return FirstRecord(position.offset, None, stable)
    if record is not None:
        if not mode.reads_committed and _is_in_ended_transaction(part.visible, record[0], stable):
            return _Search(position, offset, mode._replace(reads_committed=True))
        return FirstRecord(*record, stable)
    if part.next_offset >= end:
        return FirstRecord(end, None, stable)
    if mode.reads_committed and part.next_offset >= stable:
        return _Search(position, stable)
    if mode.aborted_fetches == _MAX_ABORTED_FETCHES:
        return FirstRecord(part.next_offset, None, stable)
    if not part.batches:
        retry = mode._replace(empty_fetches=mode.empty_fetches + 1)
        return None if was_alone else _Search(position, offset, retry)
    if mode.reads_committed:
        mode = mode._replace(aborted_fetches=mode.aborted_fetches + 1)
    return _Search(position, part.next_offset, mode)


def _is_in_ended_transaction(batches: Iterable[RecordBatch], offset: int, stable: int) -> bool:
    """Return whether the record at the offset belongs to a transaction that was committed or aborted."""
    return offset < stable and any(
        batch.is_transactional and batch.base_offset <= offset <= batch.last_offset for batch in batches
    )


def _find_first_record(
    data: bytes, batches: Iterable[RecordBatch], offset: int
) -> tuple[int, int | None] | None:
    """Return the offset and timestamp of the first record at or after `offset`, or None if there are only
    markers or nothing.
    """
    for batch in batches:
        if batch.last_offset >= offset and not batch.is_control:
            for at, written_ms in _iter_offsets_and_timestamps(data, batch):
                if at >= offset:
                    return at, None if written_ms is None or written_ms < 0 else written_ms
    return None


def _iter_offsets_and_timestamps(data: bytes, batch: RecordBatch) -> Iterator[tuple[int, int | None]]:
    """Iterate lazily over the offsets and timestamps of a batch's records. Usually only the first is needed."""
    if batch.magic < 2:
        # Imported lazily: the reader is slow to load, and legacy batches are rare.
        from ktui.adapters.client.batches.compiled_reader import iter_record_chunks

        return (
            (record.offset, record.timestamp) for chunk in iter_record_chunks(data, batch) for record in chunk
        )
    body_at = batch.start + HEADER_BYTES
    body = memoryview(data)[body_at : batch.end]
    plain = data[batch.start : body_at] + (decompress(batch.codec, body) if batch.codec else body)
    return ((record.offset, record.timestamp) for record in read_plain_records(plain, batch))
