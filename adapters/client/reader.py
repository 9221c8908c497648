"""`PartitionReader` and its `Fetcher`: the one way to fetch records outside the tail and the metadata log."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple, TypeGuard

from ktui.adapters.client.batches.aborted import AbortedTransactionFilter
from ktui.adapters.client.batches.record_batch import RecordBatch, parse_batches
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap, unknown_topic
from ktui.adapters.client.protocol.error_codes import ErrorCode, ThrottledError
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch_error, fetch_topics
from ktui.adapters.client.requests.fetch_wire import (
    FetchedPartition,
    FetchOptions,
    PartitionFetch,
    TopicFetch,
)
from ktui.adapters.client.requests.list_offsets import local_topic_partitions
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.types import OffsetRange, OffsetSpec, TopicDescription, TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, ProtocolError, RequestError

MAX_THROTTLE_S: Final = 3.0
"""How long one fetch waits for a quota by default."""
BRIEF_THROTTLE_S: Final = 1.0
"""How long to wait for a quota in reads that are optional or are repeated anyway."""
_REMOTE_WAIT_MS: Final = 1_000
"""Kafka 3.6 and 3.7 cancel a read from tiered storage when the fetch's maximum wait is over."""


class OffsetOutOfRangeError(RequestError):
    """The offset was deleted, or lies beyond the end of the log."""

    is_retriable = False

    def __init__(self, topic: str, partition: int, offset: int) -> None:
        code = ErrorCode.OFFSET_OUT_OF_RANGE
        super().__init__(code, code.name, f"offset {offset:,} is out of range for {topic}-{partition}")


class ReadableRange(NamedTuple):
    """The offsets of a partition that a reader can fetch now, and those that an open transaction holds back."""

    offsets: range
    held_back: range


class RecordSet(NamedTuple):
    """One partition's share of a Fetch response. Its batches stay compressed until the caller decodes them."""

    offset: int
    """The offset that was requested. The first batch may begin before it."""
    data: bytes
    """The whole response, which `batches` point into."""
    batches: Sequence[RecordBatch]
    visible: Sequence[RecordBatch]
    """`batches` without transaction markers and, when reading committed records, without aborted transactions."""
    header: FetchedPartition
    readable_end: int
    """The last stable offset when reading committed records, and otherwise the high watermark."""
    is_gap: bool = False
    """Whether compaction has removed every batch from `offset` to `readable_end`."""

    @property
    def next_offset(self) -> int:
        """The offset for the next fetch."""
        if self.is_gap:
            return self.readable_end
        return self.batches[-1].last_offset + 1 if self.batches else self.offset

    @property
    def is_held_back(self) -> bool:
        """Whether there are more records, but an open transaction blocks them."""
        return self.readable_end <= self.next_offset < self.header.high_watermark


class PartitionReader:
    """A reader for the partitions of one topic. It never reads from a later topic with the same name.

    It waits out throttling for up to `max_throttle_s` per fetch, and then reports ThrottledError. It follows a
    leader that moves. A leader that does not respond is an error, unless the partition has a new one by then.
    An empty `RecordSet` therefore always comes from a broker that served the fetch.
    """

    def __init__(
        self,
        client: KafkaClient,
        topic: TopicDescription | Topic,
        *,
        read_committed: bool,
        max_throttle_s: float = MAX_THROTTLE_S,
        retry: RetryPolicy | None = None,
    ) -> None:
        """`retry` overrides the client's policy for fetches."""
        self.topic = FetchedTopic(topic.name, topic.id)
        self.partitions = range(topic.partition_count if isinstance(topic, Topic) else len(topic.partitions))
        self._client = client
        self._description = topic
        self._fetcher = Fetcher(
            client, [topic], read_committed=read_committed, max_throttle_s=max_throttle_s, retry=retry
        )
        self._leaders = self._fetcher.leaders
        self._read_committed = read_committed

    @classmethod
    async def open(cls, client: KafkaClient, name: str, *, read_committed: bool) -> PartitionReader:
        """Look the topic up and return a reader for it. Raises AdapterError, also if it does not exist."""
        topic = await client.describe_topic(name)
        if topic is None:
            raise unknown_topic(name)
        return cls(client, topic, read_committed=read_committed)

    async def list_offsets(
        self, partitions: Iterable[int], at: OffsetSpec | int
    ) -> dict[int, int | AdapterError]:
        """Return an offset or an error for each partition. LATEST is the end of what this reader can fetch."""
        read_committed = self._read_committed and at == OffsetSpec.LATEST
        results = await self._client.list_offsets(
            self._topic_partitions(partitions), at, self._leaders, read_committed=read_committed
        )
        return {partition: result for (_, partition), result in results.items()}

    async def first_timestamps(self, partitions: Iterable[int]) -> dict[int, int]:
        """Return the timestamp in ms of each partition's first record, omitting those that cannot be read."""
        name = self.topic.name
        search = await self._client.search_offsets({name: list(partitions)}, 0, self._leaders)
        return {partition: record.timestamp_ms for partition, record in search.found[name].items()}

    async def ranges(
        self, partitions: Iterable[int] | None = None
    ) -> dict[int, ReadableRange | AdapterError]:
        """Return the readable offsets or an error for each of these partitions, or for all of them."""
        keys = self._topic_partitions(self.partitions if partitions is None else partitions)
        logs = {key[1]: log for key, log in (await self._client.offset_ranges(keys, self._leaders)).items()}
        # The last stable offsets come second, so that a record produced in between does not look held back.
        known = [partition for partition, log in logs.items() if isinstance(log, OffsetRange)]
        stable = await self.list_offsets(known, OffsetSpec.LATEST) if self._read_committed else {}
        return {partition: _readable_range(log, stable.get(partition)) for partition, log in logs.items()}

    async def range_of(self, partition: int) -> ReadableRange:
        """Return the readable offsets of one partition. Raises AdapterError."""
        result = (await self.ranges([partition]))[partition]
        if isinstance(result, AdapterError):
            raise result
        return result

    async def fetch(self, partition: int, offset: int, max_bytes: int) -> RecordSet:
        """Fetch from one partition. The first batch comes whole, however large it is. Raises AdapterError."""
        result = (await self.fetch_many({partition: offset}, max_bytes, max_bytes))[partition]
        if isinstance(result, AdapterError):
            raise result
        return result

    async def fetch_many(
        self, offsets: Mapping[int, int], partition_bytes: int, total_bytes: int
    ) -> dict[int, RecordSet | AdapterError]:
        """Fetch from several partitions, with one request per leader.

        Only the first partition of a request may exceed the limits (KIP-74), so the others can come back empty.
        """
        wanted = {(self.topic.name, partition): offset for partition, offset in offsets.items()}
        results = await self._fetcher.fetch(wanted, partition_bytes, total_bytes)
        return {partition: result for (_, partition), result in results.items()}

    def _topic_partitions(self, partitions: Iterable[int]) -> list[TopicPartition]:
        """Pair each partition index with the topic's name."""
        return [(self.topic.name, partition) for partition in partitions]


class Fetcher:
    """The fetching half of `PartitionReader`, with the same guarantees, for any number of topics."""

    def __init__(
        self,
        client: KafkaClient,
        topics: Sequence[TopicDescription | Topic],
        *,
        read_committed: bool,
        max_throttle_s: float = MAX_THROTTLE_S,
        retry: RetryPolicy | None = None,
    ) -> None:
        self.leaders = LeaderMap(topics)
        self._ids = {topic.name: topic.id for topic in topics}
        self._client = client
        self._read_committed = read_committed
        self._max_throttle_s = max_throttle_s
        self._retry = retry

    async def fetch(
        self, offsets: Mapping[TopicPartition, int], partition_bytes: int, total_bytes: int
    ) -> dict[TopicPartition, RecordSet | AdapterError]:
        """Fetch from these offsets with one request per leader, and return a record set or an error for each."""

        def entry(topic: str, indexes: Sequence[int]) -> TopicFetch:
            partitions = [PartitionFetch(index, offsets[topic, index], partition_bytes) for index in indexes]
            return TopicFetch(topic, self._ids[topic], partitions)

        async def send(
            link: Link, led: Mapping[str, Sequence[int]], wait_ms: int = 0
        ) -> dict[TopicPartition, RecordSet | AdapterError]:
            options = FetchOptions(wait_ms, total_bytes, self._read_committed)
            data, parts = await self._fetch_within_quota(
                link, [entry(*item) for item in led.items()], options
            )
            sets = {
                key: self._parse_record_set(data, key[0], part, offsets[key])
                for key, part in parts.items()
                if key in offsets
            }
            if not any(part.end > part.start for part in parts.values()):
                sets.update(await self._find_gaps(link, sets))
                if not wait_ms and any(map(_expects_records, sets.values())):
                    return await send(link, led, _REMOTE_WAIT_MS)
            return sets

        return await self._client.on_leaders(ApiKey.FETCH, offsets, send, self.leaders, retry=self._retry)

    async def _fetch_within_quota(
        self, link: Link, wanted: Sequence[TopicFetch], options: FetchOptions
    ) -> tuple[bytes, Mapping[TopicPartition, FetchedPartition]]:
        """Repeat a fetch while it is throttled: a broker then responds with a throttle time and no partitions."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + self._max_throttle_s
        while True:
            try:
                response, parts = await fetch_topics(link, wanted, options)
            except ThrottledError as error:  # The connection is still muted after an earlier fetch.
                throttle_s = error.throttle_s
            else:
                if response.parts or response.throttle_ms <= 0:
                    return response.data, parts
                throttle_s = response.throttle_ms / 1000
            if loop.time() + throttle_s > deadline:
                raise ThrottledError(throttle_s)
            await asyncio.sleep(throttle_s)

    async def _find_gaps(
        self, link: Link, sets: Mapping[TopicPartition, RecordSet | AdapterError]
    ) -> dict[TopicPartition, RecordSet]:
        """Find the partitions of an empty response that have no records left to read, and return them marked as gaps.

        A leader returns the next batch from its disk whatever its size, so an empty response means that there
        is none. It also returns no records when tiered storage is slow or when it redirects to a follower, and
        that proves nothing.
        """
        empty = {partition: result for partition, result in sets.items() if _expects_records(result)}
        if not empty:
            return {}
        offsets = {partition: record_set.offset for partition, record_set in empty.items()}
        local = await local_topic_partitions(link, offsets)
        return {partition: empty[partition]._replace(is_gap=True) for partition in local}

    def _parse_record_set(
        self, data: bytes, topic: str, part: FetchedPartition, offset: int
    ) -> RecordSet | AdapterError:
        """Build a `RecordSet` from one partition of a Fetch response, or return the partition's error."""
        if part.error == ErrorCode.OFFSET_OUT_OF_RANGE:
            return OffsetOutOfRangeError(topic, part.partition, offset)
        if part.error:
            return fetch_error(topic, part.error)
        try:
            batches = parse_batches(data, part.start, part.end)
        except ProtocolError as error:
            return error
        aborted = AbortedTransactionFilter(part.aborted if self._read_committed else ())
        visible = [batch for batch in batches if not aborted.hides(batch)]
        end = part.last_stable if self._read_committed and part.last_stable >= 0 else part.high_watermark
        return RecordSet(offset, data, batches, visible, part, end)


def _expects_records(result: RecordSet | AdapterError) -> TypeGuard[RecordSet]:
    """Return whether the leader served the fetch itself, and may have more records to return."""
    return (
        isinstance(result, RecordSet)
        and result.next_offset < result.readable_end
        and result.header.preferred < 0
    )


def _readable_range(
    log: OffsetRange | AdapterError, stable: int | AdapterError | None
) -> ReadableRange | AdapterError:
    """Split a partition's offsets at the last stable offset, or return the error that either lookup gave."""
    if isinstance(log, AdapterError):
        return log
    if isinstance(stable, AdapterError):
        return stable
    end = log.end if stable is None else max(log.first, stable)
    return ReadableRange(range(log.first, end), range(end, log.end))
