"""The released one-off readers, on top of `PartitionReader`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from ktui._adapters.changes.admin import AdminClient
from ktui._adapters.changes.offsets_at_time import require_offsets_at_time
from ktui._adapters.client.client import KafkaClient
from ktui._adapters.client.connections.lane import Lane
from ktui._adapters.client.connections.link import Link
from ktui._adapters.client.connections.pool import BrokerPool
from ktui._adapters.client.leaders import unknown_topic
from ktui._adapters.client.reader import PartitionReader
from ktui._adapters.client.requests.fetch import FetchedTopic
from ktui._adapters.client.retries import NO_RETRY
from ktui._adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui._adapters.cluster.partitions import Partition
from ktui._adapters.cluster.topics import TopicMap
from ktui._adapters.common.addresses import Address
from ktui._adapters.groups.causes.unread_records import NextRecordResult, read_next, read_next_since
from ktui._adapters.groups.model import PartitionOffset
from ktui._adapters.groups.unread import FirstRecords, read_first_records
from ktui._adapters.rates.sampling.offsets_channel import OffsetsLinks
from ktui._adapters.records.reading.context import TailContext
from ktui._adapters.records.reading.count_back import adjust_starts_for_gaps
from ktui._adapters.records.reading.lookup import TopicLookup
from ktui._adapters.records.reading.nearby import NearbyRecords
from ktui._adapters.records.reading.record_stream import RecordStream
from ktui._adapters.records.record import Record
from ktui._adapters.records.tail_snapshot import PartitionPosition, StopReason, TailCounts, TailSnapshot
from ktui._adapters.records.tail_spec import Isolation, TailSpec


class _SingleLinkPool:
    """A pool that sends every request over one link chosen by the caller."""

    def __init__(self, link: Link) -> None:
        self._link = link

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        return self._link

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        return self._link

    def address_of(self, node: int | Address) -> Address:
        return Address("", 0)  # The client only checks that there is one.

    def learn(self, brokers: Mapping[int, Address]) -> None:
        pass


def _single_link_client(link: Link) -> KafkaClient:
    """Create a client that uses only the given link and never retries."""
    return KafkaClient(_SingleLinkPool(link), retry=NO_RETRY)


def _single_link_reader(
    link: Link, topic: FetchedTopic, partition: int, *, read_committed: bool
) -> PartitionReader:
    """Create a reader for a topic's partition that uses only the given link."""
    partitions = tuple(Partition(index, 0, -1, (), (), (), -1) for index in range(partition + 1))
    description = TopicDescription(topic.name, topic.id, False, partitions)
    return PartitionReader(_single_link_client(link), description, read_committed=read_committed)


async def next_record(
    link: Link, topic: FetchedTopic, partition: int, offset: int, end: int
) -> Record | None:
    """Return the first committed record in a range, or None. Raises AdapterError."""
    reader = _single_link_reader(link, topic, partition, read_committed=True)
    stream = RecordStream(reader, partition, range(offset, end), fetch_bytes=1 << 16)
    return next(iter(await stream.first(1, max_reads=50)), None)


async def fetched_records(
    link: Link,
    topic: FetchedTopic,
    partition: int,
    first: int,
    end: int,
    *,
    most_bytes: int,
    reads_committed: bool,
) -> tuple[Sequence[Record], int]:
    """Return the first records of a range, and the offset to continue from. Raises AdapterError."""
    reader = _single_link_reader(link, topic, partition, read_committed=reads_committed)
    stream = RecordStream(reader, partition, range(first, end), fetch_bytes=most_bytes)
    records = await stream.read()
    if stream.fetched is not None and any(damage.is_structural for damage in stream.fetched.damage):
        stream.require_intact()
    return records, end if stream.is_done else stream.position


async def next_unread(
    link: Link, topic: FetchedTopic, partition: int, offset: int, *, reads_committed: bool
) -> NextRecordResult:
    """Return the next record that a consumer group at this offset will read. Raises AdapterError on failure."""
    return await read_next(
        _single_link_reader(link, topic, partition, read_committed=reads_committed), partition, offset
    )


async def next_since(link: Link, topic: FetchedTopic, partition: int, since: float) -> NextRecordResult:
    """Return the first committed record with this timestamp or a later one. Raises AdapterError."""
    return await read_next_since(
        _single_link_reader(link, topic, partition, read_committed=True), partition, since
    )


async def first_records(
    pool: OffsetsLinks, leader: int, topics: TopicMap, places: Iterable[PartitionOffset], *, timeout_s: float
) -> FirstRecords:
    """Return the first record at each offset of this leader's partitions. Raises AdapterError."""
    return await read_first_records(
        _single_link_client(pool.link(leader, Lane.FETCH, timeout_s=timeout_s)), topics, places
    )


async def reach_back(run: TailContext, pool: BrokerPool, lookup: TopicLookup) -> None:
    """Move the start of a tail back by a number of records."""
    del lookup
    await adjust_starts_for_gaps(run, pool)


def completion_message(unreadable: int, held_back: int = 0) -> str:
    """Return the message for a tail that reached its end, mentioning unreadable batches or held-back records."""
    counts, places = (
        TailCounts(damaged=unreadable, held_back=held_back),
        [PartitionPosition(0, 0, 0, 0, True)],
    )
    return TailSnapshot(TailSpec(""), counts=counts, places=places, stopped=StopReason.END).account.conclusion


class Around:
    """A reader for the records next to an offset in one partition. Its methods raise AdapterError on failure."""

    def __init__(
        self, pool: BrokerPool, lookup: TopicLookup, topic: FetchedTopic, partition: int, isolation: Isolation
    ) -> None:
        self._pool, self._lookup, self._topic, self._partition = pool, lookup, topic, partition
        self._read_committed = isolation is Isolation.READ_COMMITTED

    async def look(self, offset: int, *, before: int, after: int) -> tuple[Record, ...]:
        """Return the record at the offset, if there is one, together with the records before and after it."""
        found = await self._lookup.find()
        if found is None:
            raise unknown_topic(self._topic.name)
        topic = TopicDescription(self._topic.name, self._topic.id, False, found.partitions)
        reader = PartitionReader(KafkaClient(self._pool), topic, read_committed=self._read_committed)
        return await NearbyRecords(reader, self._partition).around(offset, before=before, after=after)

    async def before(self, leader: int, earliest: int, end: int, count: int) -> list[Record]:
        """Return the last `count` records below an offset."""
        link = self._pool.link(leader, Lane.FETCH, timeout_s=10.0)
        reader = _single_link_reader(link, self._topic, self._partition, read_committed=self._read_committed)
        return await NearbyRecords(reader, self._partition).last(range(earliest, end), count)


async def require_timestamps(
    admin: AdminClient,
    topics: Mapping[str, TopicDescription],
    starts: Mapping[TopicPartition, int],
    ends: Mapping[TopicPartition, int],
    undone: str,
) -> None:
    """Raise RequestError unless the records of the partitions are known to have timestamps."""
    ranges = {key: OffsetRange(start, ends[key]) for key, start in starts.items()}
    await require_offsets_at_time(admin.client, list(topics.values()), ranges, 0, undone)
