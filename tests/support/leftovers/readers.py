"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.requests.fetch import FetchedTopic
from ktui.adapters.client.retries import NO_RETRY
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.addresses import Address
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import PartitionPosition, StopReason, TailCounts, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec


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


def completion_message(unreadable: int, held_back: int = 0) -> str:
    """Return the message for a tail that reached its end, mentioning unreadable batches or held-back records."""
    counts, places = (
        TailCounts(damaged=unreadable, held_back=held_back),
        [PartitionPosition(0, 0, 0, 0, True)],
    )
    return TailSnapshot(TailSpec(""), counts=counts, places=places, stopped=StopReason.END).account.conclusion
