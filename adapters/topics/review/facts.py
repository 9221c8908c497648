"""What a review has read about one topic and about the cluster. The rules decide on these facts alone."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.partitions.model import BrokerLayout
from ktui.adapters.topics.review.log_config import LogConfig
from ktui.adapters.topics.review.model import HOUR_MS, FindingKind, Footprint
from ktui.adapters.topics.users.model import TopicUsers
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.frozen import frozen

LARGE_TOPIC_BYTES: Final = 1 << 30
"""The size from which a topic is worth a look even though its state may well be intended."""
FUTURE_MS: Final = HOUR_MS
"""How far ahead a timestamp must be to count as wrong. Kafka 4 rejects such records by default."""

Records = dict[int, OffsetAndTimestamp]
"""The records that one search found, by partition. A partition without such a record is absent."""


class GroupPosition(NamedTuple):
    """One group's members and committed offsets on one topic."""

    name: str
    has_members: bool
    committed: Mapping[int, int]


class Traffic(NamedTuple):
    """A topic's bytes in and out since the brokers started."""

    bytes_in: float
    bytes_out: float


@frozen
class ClusterFacts:
    """The facts that all topics share."""

    now_ms: int
    idle_ms: int
    sizes: DiskSizes
    groups_gap: str | None = None
    """The reason why some groups may be missing from the topics' facts."""
    brokers: tuple[BrokerLayout, ...] | None = None
    may_have_elr: bool = False
    """Whether the controller may keep eligible leader replicas, which a change of min ISR erases."""

    def is_future(self, timestamp_ms: int) -> bool:
        return timestamp_ms >= self.now_ms + FUTURE_MS


@dataclass(slots=True, eq=False)
class TopicFacts:
    """The facts about one topic. Each stage of the review fills in some, and only where a rule needs them."""

    topic: Topic
    is_managed: bool = False
    error: str | None = None
    """The reason why some offsets could not be read. No rule applies then."""
    config: LogConfig | None = None
    config_error: str | None = None
    failure: AdapterError | None = None
    """The first failed read of offsets or configs that is neither denied nor unsupported."""
    ends: dict[int, int] = field(default_factory=dict)
    """The end offsets. A partition that was never written is absent."""
    starts: dict[int, int] = field(default_factory=dict)
    """The log start offsets. A partition that holds no records is absent."""
    has_grown: bool = False
    """Whether the end offsets were seen to advance within the idle time."""
    windows: dict[int, Records] = field(default_factory=dict)
    """The first records of the last so many milliseconds."""
    future: Records = field(default_factory=dict)
    oldest: Records = field(default_factory=dict)
    overdue: dict[int, FindingKind] = field(default_factory=dict)
    """The partitions whose oldest record is too old, each with the cause that its age suggests."""
    unexpired: Records = field(default_factory=dict)
    """The first records that are younger than `retention.ms`."""
    max_timestamps: dict[int, int] = field(default_factory=dict)
    blocking: dict[int, PartitionTransaction] = field(default_factory=dict)
    """The transaction that keeps each partition from being compacted."""
    groups: list[GroupPosition] = field(default_factory=list)
    traffic: Traffic | None = None
    retained_ms: int | None = None
    """The window that all partitions retain, if `retention.bytes` has deleted records of the last hour."""
    is_committing: dict[str, bool] = field(default_factory=dict)
    """Whether each group that looks abandoned has committed recently. A group is absent if that is unknown."""
    may_hide_records: bool = False
    """Whether a search that found nothing may have missed records after deleted or compacted ones."""
    others: TopicUsers = field(default_factory=TopicUsers)
    """The users that need no group: MirrorMaker and connectors."""

    def note_failure(self, error: AdapterError) -> None:
        """Record a failed read, unless it would fail on a healthy cluster too."""
        if self.failure is None and error.kind not in (FailureKind.DENIED, FailureKind.UNSUPPORTED):
            self.failure = error

    @property
    def name(self) -> str:
        return self.topic.name

    @property
    def replica_count(self) -> int:
        return sum(map(len, map(lookup_replicas, column(self.topic.table, Column.REPLICAS))))

    def leader(self, index: int) -> int:
        return column(self.topic.table, Column.LEADER)[index]

    def leader_bytes(self, sizes: DiskSizes, index: int) -> int | None:
        return sizes.of_replica(self.leader(index), self.name, index)

    def largest_partition_bytes(self, sizes: DiskSizes) -> int | None:
        """Return the size of the largest leader replica that holds records, or None if any is unknown."""
        found = [size for index in self.starts if (size := self.leader_bytes(sizes, index)) is not None]
        return max(found, default=0) if len(found) == len(self.starts) else None

    def share_from(self, index: int, offset: int) -> float:
        """Return the share of a partition's offsets that are at or after `offset`."""
        start = self.starts[index]
        end = self.ends[index]
        return min(max((end - offset) / (end - start), 0.0), 1.0)

    def footprint(self, sizes: DiskSizes, indexes: Iterable[int] | None = None) -> Footprint:
        """Return the size of all replicas of these partitions, or of the whole topic."""
        name = self.name
        replicas = column(self.topic.table, Column.REPLICAS)
        by_broker = sizes.replicas
        by_partition = {}
        is_complete = len(replicas) > 0
        for index in range(len(replicas)) if indexes is None else indexes:
            brokers = lookup_replicas(replicas[index])
            total = 0
            is_complete = is_complete and bool(brokers)
            for broker in brokers:
                try:
                    total += by_broker[broker][name][index]
                except KeyError:
                    is_complete = False
            by_partition[index] = total
        return Footprint(by_partition, is_complete)

    def partial_footprint(self, sizes: DiskSizes, shares: Mapping[int, float]) -> Footprint:
        """Estimate the size of a share of each partition's offsets, assuming records of equal size."""
        whole, is_complete = self.footprint(sizes, shares)
        return Footprint({index: round(size * shares[index]) for index, size in whole.items()}, is_complete)
