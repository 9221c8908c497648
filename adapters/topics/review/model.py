"""The findings of a topic review, with the evidence for each. Unknown values are None."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import field
from enum import StrEnum
from typing import TYPE_CHECKING, Final, NamedTuple

from ktui.adapters.cluster.topics import ReplicaCounts
from ktui.adapters.topics.users.model import TopicUsers
from ktui.frozen import frozen
lazy from ktui.adapters.cluster.topics import Topic
lazy from ktui.adapters.transactions.model import PartitionTransaction

if TYPE_CHECKING:
    from ktui.adapters.client.types import OffsetAndTimestamp
    from ktui.adapters.cluster.model import ReadFailure
    from ktui.adapters.records.key_stats.model import KeyStats
    from ktui.adapters.topics.review.log_config import LogConfig

MINUTE_MS: Final = 60_000
HOUR_MS: Final = 60 * MINUTE_MS
DAY_MS: Final = 24 * HOUR_MS
DEFAULT_IDLE_MS: Final = 30 * DAY_MS


class FindingKind(StrEnum):
    """The kinds of finding. The values appear in JSON output."""

    NEVER_WRITTEN = "never-written"
    EMPTIED = "emptied"
    IDLE = "idle"
    NO_CONSUMER_SEEN = "no-consumer-seen"
    ABANDONED_GROUP = "abandoned-group"
    FUTURE_TIMESTAMP = "future-timestamp"
    LONG_SEGMENTS = "long-segments"
    RETENTION_STOPPED = "retention-stopped"
    RETENTION_BYTES = "retention-bytes"
    KEPT_FOREVER = "kept-forever"
    COMPACTION_BLOCKED = "compaction-blocked"
    COMPACTION_NOT_DUE = "compaction-not-due"
    CLEANER_STALLED = "cleaner-stalled"
    OFFSETS_BLOATED = "offsets-bloated"
    SKEWED = "skewed"
    NO_SPARE_REPLICA = "no-spare-replica"
    UNKNOWN = "unknown"
    """The topic could not be checked."""


@frozen
class Usage:
    """The evidence that a topic is unused, and any signs that it is used after all."""

    replicas: int
    last_write_ms: int | None
    """The largest record timestamp. It is read only for idle topics, and needs Kafka 3.0."""
    groups: tuple[str, ...]
    """The groups that still consume the topic."""
    abandoned_groups: tuple[str, ...]
    bytes_out: float | None
    """The bytes that consumers have fetched since the brokers started, if the brokers' metrics were read."""
    is_fetched: bool
    """Whether `bytes_out` is more than an occasional look at the topic explains."""
    is_dead_letter: bool
    unchecked_groups: tuple[str, ...] = ()
    """The abandoned groups whose recent commits are unknown."""
    may_hide_records: bool = False
    """Whether the absence of recent records could not be verified."""
    others: TopicUsers = field(default_factory=TopicUsers)
    """The users that need no group, and the reasons why there may be more."""


@frozen
class FutureRecords:
    """The first record with a future timestamp in each affected partition."""

    records: Mapping[int, OffsetAndTimestamp]
    """The records by partition. The offset is -1 for a deleted record whose segment is still on disk."""
    latest_ms: int
    """The largest timestamp that is known."""
    largest_partition_bytes: int | None
    holds_expired: bool | None = None
    """Whether these records already keep expired ones from being deleted, or None if that is unknown."""


@frozen
class ExpiredRecords:
    """The evidence that records have outlived `retention.ms`."""

    oldest_ms: int
    """The timestamp of the first record of the finding's partition."""
    leaders: tuple[int, ...]
    """The brokers that lead the affected partitions."""


@frozen
class SizeLimit:
    """The disk space that `retention.bytes` really allows."""

    largest_partition_bytes: int
    worst_case_bytes: int
    capacity_bytes: int | None
    """The size of all the cluster's disks if the worst case exceeds it, and otherwise None."""


@frozen
class Growth:
    """The growth of a topic over all its replicas."""

    records_per_day: int
    bytes_per_day: int | None


@frozen
class LargePartition:
    """The size of one replica of the finding's partition."""

    replica_bytes: int


@frozen
class UnevenReplicas:
    """The in-sync replicas of compacted partitions that are much larger than their peers."""

    brokers: tuple[int, ...]
    """The brokers that hold such replicas. The first has the largest excess in the finding's partition."""
    largest_bytes: int
    smallest_bytes: int


@frozen
class Skew:
    """The distribution of a topic's recent records over its partitions."""

    window_ms: int
    records: tuple[int, ...]
    """The number of offsets that each partition has advanced in the window."""
    sample: KeyStats | None = None
    """A sample that names the cause, without its keys. It is taken only for the most skewed topics."""
    sample_error: str | None = None

    @property
    def share(self) -> float:
        """Return the busiest partition's share of the records."""
        return max(self.records) / sum(self.records)

    @property
    def ratio(self) -> float:
        """Return the records of the busiest partition divided by the mean."""
        return self.share * len(self.records)

    @property
    def busiest(self) -> int:
        return self.records.index(max(self.records))


@frozen
class Replication:
    """A topic's replica counts and its `min.insync.replicas`."""

    counts: ReplicaCounts
    min_isr: int
    safe_factor: int
    """The lowest replication factor above the min ISR that takes no replica from any partition."""
    eligible: tuple[int, ...] = ()
    """The brokers that are out of sync, and may hold eligible leader replicas."""
    lacks_brokers: bool = False
    """Whether too few brokers can take replicas for `safe_factor`."""


@frozen
class Unchecked:
    """The reason why a topic could not be checked."""

    reason: str


type Evidence = (
    "Usage | FutureRecords | ExpiredRecords | SizeLimit | Growth | PartitionTransaction | LargePartition"
    " | UnevenReplicas | Skew | Replication | Unchecked"
)


class Footprint(NamedTuple):
    """The disk space that a finding is about, summed over all replicas."""

    by_partition: Mapping[int, int]
    """The bytes of the replicas whose size is known."""
    is_complete: bool

    @property
    def known_bytes(self) -> int:
        return sum(self.by_partition.values())

    @property
    def bytes(self) -> int | None:
        """Return the total, or None if the size of any replica is unknown."""
        return self.known_bytes if self.is_complete else None

    @property
    def largest(self) -> int:
        """Return the index of the partition with the most bytes."""
        return max(self.by_partition, key=self.by_partition.__getitem__)


@frozen
class Finding:
    """One kind of waste in one topic."""

    topic: str
    kind: FindingKind
    footprint: Footprint
    evidence: Evidence
    config: LogConfig | None = None
    partition: int | None = None
    """The most affected partition, or None if the finding is about the whole topic."""
    offset: int | None = None
    is_reclaimable: bool = True
    """Whether the fix frees the footprint, or a part of it."""


class EndOffsets(NamedTuple):
    """The sum of a topic's end offsets. A later review compares it to detect writes, whatever their timestamps."""

    topic_id: bytes | None
    total: int
    grew_at_ms: int | None


@frozen(eq=False)
class TopicReview:
    """The result of one review."""

    reviewed_at_ms: int
    idle_ms: int
    topic_count: int
    findings: tuple[Finding, ...]
    """The findings, largest first."""
    unknown: tuple[Finding, ...]
    """The topics that could not be checked, or not completely."""
    faults: tuple[ReadFailure, ...]
    end_offsets: Mapping[str, EndOffsets]
    gaps: tuple[ReadFailure, ...] = ()
    """The failures that may have left findings out, apart from reads that are denied or unsupported."""

    @property
    def is_complete(self) -> bool:
        return not (self.faults or self.unknown)

    def predates(self, topic: Topic) -> bool:
        """Return whether the topic has been deleted and created again since the review, so no finding applies."""
        reviewed = self.end_offsets.get(topic.name)
        return bool(reviewed and reviewed.topic_id and topic.id and reviewed.topic_id != topic.id)


def reclaimable_bytes(findings: Iterable[Finding]) -> int | None:
    """Return the most bytes that the fixes can free, or None if a size is unknown.

    Several findings can be about the same records, so only the largest counts for each partition.
    """
    largest: dict[tuple[str, int], int] = {}
    for finding in findings:
        if not finding.is_reclaimable:
            continue
        if not finding.footprint.is_complete:
            return None
        for index, size in finding.footprint.by_partition.items():
            largest[finding.topic, index] = max(size, largest.get((finding.topic, index), 0))
    return sum(largest.values())
