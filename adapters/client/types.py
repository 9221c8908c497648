"""The values that the client takes and returns: partitions, topics and offset ranges."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import field
from enum import IntEnum
from typing import NamedTuple

from ktui.adapters.client.doubt import Doubt
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen

type TopicPartition = tuple[str, int]
"""A topic name and a partition index. It is a plain tuple because hot paths build 200,000 of them at a time."""
type Timestamps = int | Mapping[str, int | Mapping[int, int]]
"""The timestamp of a ListOffsets request: one for all partitions, one for each topic, or one for each partition."""


class OffsetSpec(IntEnum):
    """The special timestamps of a ListOffsets request."""

    EARLIEST = -2
    LATEST = -1
    """The offset that the next record will get."""


class OffsetAndTimestamp(NamedTuple):
    """The record that a ListOffsets request found."""

    offset: int
    timestamp_ms: int
    """The record's timestamp, or -1 for the earliest and the latest offset."""


class OffsetSearch(NamedTuple):
    """The results of one ListOffsets query. A partition that is in neither mapping got the offset -1."""

    found: defaultdict[str, dict[int, OffsetAndTimestamp]]
    errors: dict[TopicPartition, AdapterError]


class CoordinatorType(IntEnum):
    """The key types of a FindCoordinator request."""

    GROUP = 0
    TRANSACTION = 1


@frozen
class TopicDescription:
    """A topic and its partitions, from one Metadata response."""

    name: str
    id: bytes | None
    """The topic ID, or None if the broker does not report topic IDs (before Kafka 2.8)."""
    is_internal: bool
    partitions: tuple[Partition, ...]
    max_message_bytes: int | None = field(compare=False, default=None)
    """The topic's max.message.bytes, if the caller has read it. Metadata does not report it."""
    doubt: Doubt | None = field(compare=False, default=None)
    """The reason why other brokers did not confirm the description, if they were asked."""

    @property
    def topic_partitions(self) -> list[TopicPartition]:
        """All of its partitions, in the form that the client takes."""
        return [(self.name, partition.index) for partition in self.partitions]

    @property
    def leaderless(self) -> tuple[int, ...]:
        """The indexes of the partitions that have no leader."""
        return tuple(partition.index for partition in self.partitions if partition.leader < 0)


@frozen
class OffsetRange:
    """The offsets that a partition holds, including those in tiered storage."""

    first: int
    """The log start offset."""
    end: int
    """The high watermark, or the last stable offset if only committed records were requested."""
