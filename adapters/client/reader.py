"""`PartitionReader` and its `Fetcher`: the one way to fetch records outside the tail and the metadata log."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple, TypeGuard

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.fetching.inspection import Probe
from ktui.adapters.client.fetching.record_set import RecordSet as RecordSet
from ktui.adapters.client.fetching.verifier import PROBE_RESPONSE_BYTES, FetchVerifier, Replica, Response
from ktui.adapters.client.leaders import LeaderMap, unknown_topic
from ktui.adapters.client.protocol.error_codes import ErrorCode, ThrottledError
from ktui.adapters.client.requests.fetch import FetchedTopic, fetch_error, fetch_topics
from ktui.adapters.client.requests.fetch_wire import (
    FetchOptions,
    PartitionFetch,
    TopicFetch,
)
from ktui.adapters.client.requests.list_offsets import local_topic_partitions
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.types import OffsetRange, OffsetSpec, TopicDescription, TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, RequestError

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
        self.client = client
        self.description = topic
        self._fetcher = Fetcher(
            client, [topic], read_committed=read_committed, max_throttle_s=max_throttle_s, retry=retry
        )
        self.leaders = self._fetcher.leaders
        self._read_committed = read_committed
        self._max_throttle_s = max_throttle_s
        self._retry = retry

    def uncommitted(self) -> PartitionReader:
        """Return a reader with the same settings that also reads past the last stable offset."""
        return PartitionReader(
            self.client,
            self.description,
            read_committed=False,
            max_throttle_s=self._max_throttle_s,
            retry=self._retry,
        )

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
        results = await self.client.list_offsets(
            self._topic_partitions(partitions), at, self.leaders, read_committed=read_committed
        )
        return {partition: result for (_, partition), result in results.items()}

    async def first_timestamps(self, partitions: Iterable[int]) -> dict[int, int]:
        """Return the timestamp in ms of each partition's first record, omitting those that cannot be read."""
        name = self.topic.name
        search = await self.client.search_offsets({name: list(partitions)}, 0, self.leaders)
        return {partition: record.timestamp_ms for partition, record in search.found[name].items()}

    async def ranges(
        self, partitions: Iterable[int] | None = None
    ) -> dict[int, ReadableRange | AdapterError]:
        """Return the readable offsets or an error for each of these partitions, or for all of them."""
        keys = self._topic_partitions(self.partitions if partitions is None else partitions)
        logs = {key[1]: log for key, log in (await self.client.offset_ranges(keys, self.leaders)).items()}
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
        self._verifier = FetchVerifier(read_committed=read_committed)

    async def fetch(
        self, offsets: Mapping[TopicPartition, int], partition_bytes: int, total_bytes: int
    ) -> dict[TopicPartition, RecordSet | AdapterError]:
        """Fetch from these offsets with one request per leader, and return a record set or an error for each."""

        async def send(
            link: Link, led: Mapping[str, Sequence[int]]
        ) -> dict[TopicPartition, RecordSet | AdapterError]:
            wanted = {
                (topic, index): Probe(offsets[topic, index], partition_bytes)
                for topic, indexes in led.items()
                for index in indexes
            }
            replica = Replica(
                self.leaders.leader(next(iter(wanted))),
                partial(self._probe, link),
                partial(local_topic_partitions, link),
            )
            for wait_ms in (0, _REMOTE_WAIT_MS):
                options = FetchOptions(wait_ms, total_bytes, self._read_committed)
                data, parts = await self._fetch_within_quota(link, options, wanted)
                sets = await self._verifier.verify(replica, offsets, (data, parts))
                for key in wanted.keys() & parts.keys() - sets.keys():
                    sets[key] = _partition_error(key, parts[key].error, offsets[key])
                has_records = any(part.end > part.start for part in parts.values())
                if has_records or not any(map(_expects_records, sets.values())):
                    break
            return sets

        return await self._client.on_leaders(ApiKey.FETCH, offsets, send, self.leaders, retry=self._retry)

    async def _probe(self, link: Link, probes: Mapping[TopicPartition, Probe], wait_ms: int = 0) -> Response:
        if self._max_throttle_s <= BRIEF_THROTTLE_S:
            wait_ms = (
                0  # A held fetch blocks its connection, so an optional read waits between fetches instead.
            )
        options = FetchOptions(wait_ms, PROBE_RESPONSE_BYTES, self._read_committed)
        return await self._fetch_within_quota(link, options, probes)

    async def _fetch_within_quota(
        self, link: Link, options: FetchOptions, partitions: Mapping[TopicPartition, Probe]
    ) -> Response:
        """Repeat a fetch while it is throttled: a broker then responds with a throttle time and no partitions."""
        by_topic: dict[str, list[PartitionFetch]] = {}
        for (topic, index), (offset, max_bytes) in partitions.items():
            by_topic.setdefault(topic, []).append(PartitionFetch(index, offset, max_bytes))
        wanted = [TopicFetch(topic, self._ids[topic], entries) for topic, entries in by_topic.items()]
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


def _partition_error(key: TopicPartition, code: int, offset: int) -> AdapterError:
    if code == ErrorCode.OFFSET_OUT_OF_RANGE:
        return OffsetOutOfRangeError(*key, offset)
    return fetch_error(key[0], code)


def _expects_records(result: RecordSet | AdapterError) -> TypeGuard[RecordSet]:
    """Return whether the leader served the fetch itself, and returned nothing although more offsets follow."""
    return (
        isinstance(result, RecordSet)
        and result.offset == result.next_offset < result.readable_end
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
