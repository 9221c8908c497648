"""Fetches the first unread record of each partition, whose timestamp gives a group's time lag.

No request returns the timestamp of an offset, so the batch there is fetched. In one Fetch, only the first
partition is guaranteed a batch above the size limit (KIP-74), and only one is read from tiered storage.
Partitions that come back empty are therefore fetched again, each in its own request.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.protocol.compression import decompress
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, PartitionReader
from ktui.adapters.cluster.topics import Topic, TopicMap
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
    client: KafkaClient, topics: TopicMap, places: Iterable[PartitionOffset]
) -> FirstRecords:
    """Return the first record at each offset, and omit the partitions that cannot be read now.

    Raises AdapterError if a leader does not respond, or if a quota prevents reading anything.
    """
    pending, found = list(places), FirstRecords()
    try:
        for start in range(0, len(pending), _OFFSETS_PER_CHUNK):
            await _read_into(found, client, topics, pending[start : start + _OFFSETS_PER_CHUNK])
    except ThrottledError:
        if not found:
            raise
    return found


async def _read_into(
    found: FirstRecords, client: KafkaClient, topics: TopicMap, positions: Sequence[PartitionOffset]
) -> None:
    """Fetch the first record at each position, with any follow-up fetches, and add the results to `found`."""
    requests = [
        _FetchRequest(topic, {position: position.offset for position in chunk})
        for name, wanted in _group_by_topic(positions).items()
        if (topic := topics.get(name)) is not None
        for chunk in _split_into_requests(wanted)
    ]
    while requests:
        batch, requests = requests[:_CONCURRENT_FETCHES], requests[_CONCURRENT_FETCHES:]
        results = await asyncio.gather(
            *(_fetch_first_records(client, request, found) for request in batch), return_exceptions=True
        )
        for result in results:
            if isinstance(result, BaseException):
                raise result
            requests += result


class _FetchRequest(NamedTuple):
    """A pending fetch of first records from the partitions of one topic."""

    topic: Topic
    offsets: Mapping[PartitionOffset, int]
    """The offset to fetch from for each requested position. No partition appears twice."""
    reads_committed: bool = False
    """Whether to omit aborted records, which may be all that remains."""
    ahead: int = 0
    """The number of earlier responses that held only aborted records."""


def _group_by_topic(positions: Iterable[PartitionOffset]) -> Mapping[str, list[PartitionOffset]]:
    found: defaultdict[str, list[PartitionOffset]] = defaultdict(list)
    for position in positions:
        found[position.topic].append(position)
    return found


def _split_into_requests(positions: Sequence[PartitionOffset]) -> Iterable[Sequence[PartitionOffset]]:
    """Split the positions into batches in which no partition appears twice."""
    by_partition: defaultdict[int, list[PartitionOffset]] = defaultdict(list)
    for position in positions:
        by_partition[position.partition].append(position)
    for index in range(max(map(len, by_partition.values()))):
        chunk = [
            same_partition[index] for same_partition in by_partition.values() if index < len(same_partition)
        ]
        yield from (
            chunk[start : start + _PARTITIONS_PER_FETCH]
            for start in range(0, len(chunk), _PARTITIONS_PER_FETCH)
        )


async def _fetch_first_records(
    client: KafkaClient, request: _FetchRequest, found: FirstRecords
) -> list[_FetchRequest]:
    """Add the results of one fetch to `found`, and return the fetches that must follow."""
    topic, offsets, committed, ahead = request
    reader = PartitionReader(client, topic, read_committed=committed, max_throttle_s=BRIEF_THROTTLE_S)
    wanted = {position.partition: offset for position, offset in offsets.items()}
    results = await reader.fetch_many(
        wanted, _SKIP_ABORTED_BYTES if ahead else _PARTITION_BYTES, _RESPONSE_BYTES
    )
    follow_ups: list[_FetchRequest] = []
    in_ended_transaction: dict[PartitionOffset, int] = {}
    for position in offsets:
        part = results[position.partition]
        if isinstance(part, AuthorizationError):
            found[position] = FirstRecord(position.offset, None, None)
        if isinstance(part, RequestError) and not isinstance(part, ThrottledError):
            continue
        if isinstance(part, AdapterError):
            raise part
        try:
            record = _find_first_record(part.data, part.visible, position.offset)
        except (ProtocolError, NotSupportedError):
            found[position] = FirstRecord(position.offset, None, part.header.last_stable)
            continue
        if (
            record is not None
            and not committed
            and _is_in_ended_transaction(part.visible, record[0], part.header.last_stable)
        ):
            in_ended_transaction[position] = offsets[position]
        elif record is not None:
            found[position] = FirstRecord(*record, part.header.last_stable)
        elif part.next_offset >= part.header.high_watermark:
            found[position] = FirstRecord(part.header.high_watermark, None, part.header.last_stable)
        elif committed and part.next_offset >= part.header.last_stable:
            follow_ups.append(_FetchRequest(topic, {position: part.header.last_stable}))
        elif ahead == _MAX_ABORTED_FETCHES:
            found[position] = FirstRecord(part.next_offset, None, part.header.last_stable)
        elif part.batches or len(offsets) > 1:
            aborted_fetches = ahead + 1 if committed and part.batches else ahead
            follow_ups.append(_FetchRequest(topic, {position: part.next_offset}, committed, aborted_fetches))
    if in_ended_transaction:
        follow_ups.append(_FetchRequest(topic, in_ended_transaction, reads_committed=True))
    return follow_ups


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
