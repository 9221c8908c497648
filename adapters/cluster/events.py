"""Defines every event that a metadata source can emit.

Events carry data in bulk, so there is never one object for each partition of a cluster.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import field
from enum import Enum, StrEnum
from typing import Final

from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.model import (
    Broker,
    Controller,
    ControllerProbe,
    LogDirUsage,
    Migration,
    Mode,
    Quorum,
)
from ktui.adapters.cluster.partitions import Partition, TableDelta
from ktui.adapters.cluster.reassigning import AddingReplicas
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.frozen import frozen

SENSITIVE: Final = "***"
"""The placeholder for a config value that must not be shown."""


class SourceName(StrEnum):
    """The sources from which ktui reads cluster metadata."""

    POLL = "poll"
    ZOOKEEPER = "zookeeper"
    METADATA_LOG = "metadata-log"


@frozen
class Stamp:
    """The source and timing of an event. Times are in seconds since the epoch."""

    source: SourceName
    seen_at: float
    happened_at: float | None = None
    position: int | None = None
    """The metadata log offset or ZooKeeper zxid, if the source has one."""
    batch: int | None = None
    """Events with the same batch happened together."""


class HealthHint(Enum):
    """A hint about a topic's health that a source notes while parsing, so that the partitions need no second scan."""

    HEALTHY = "every partition has all replicas in sync and its preferred leader"
    SHORT = "a partition has a short ISR or no leader"


@frozen
class TopicState:
    """A topic and its partitions as one source reports them. Its configs are reported separately."""

    name: str
    id: bytes | None
    is_internal: bool
    table: bytes
    moving: tuple[int, ...] | None = None
    """The partitions being reassigned, or None if this source does not know, which keeps the previous value."""
    is_deleting: bool = False
    health_hint: HealthHint | None = field(default=None, compare=False)
    """The health hint, or None if neither hint applies or the source did not check."""
    adding: AddingReplicas = ()
    """The replicas that the `moving` partitions are adding."""


@frozen
class ClusterIdentified:
    """An event that reports the cluster's ID, mode and metadata version. A None field keeps its previous value."""

    stamp: Stamp
    cluster_id: str | None
    mode: Mode | None
    metadata_version: str | None = None
    migration: Migration | None = None
    """The migration state according to ZooKeeper. None from that source means that no migration is in progress."""


@frozen
class TopicsReplaced:
    """An event with the full state of new or changed topics, and the names of removed topics."""

    stamp: Stamp
    topics: Sequence[TopicState]
    removed: Sequence[str] = ()
    is_complete: bool = False
    """Whether the source has now reported every topic in the cluster."""
    unclean: Sequence[tuple[str, int]] = ()
    """The partitions that had an unclean leader election, if the source reports this explicitly."""
    steps: Sequence[TableDelta | None] = field(default=(), compare=False)
    """The difference between each topic's table and the one reported before, if known. It is not recorded."""
    permission_changes: Collection[str] = ()
    """The topics that only appeared or disappeared because the Describe permission was granted or revoked."""


@frozen
class PartitionsChanged:
    """An event with the full state of the changed partitions of one topic."""

    stamp: Stamp
    topic: str
    partitions: Sequence[Partition]


@frozen
class MovingChanged:
    """An event that lists all partitions currently being reassigned, by topic."""

    stamp: Stamp
    moving: Mapping[str, tuple[int, ...]]
    adding: Mapping[str, AddingReplicas] = field(default_factory=dict)


@frozen
class EligibleLeadersObserved:
    """An event with the leader candidates outside the ISR, by topic and partition. It replaces earlier ones."""

    stamp: Stamp
    candidates: CandidatesByTopic


@frozen
class SettingsChanged:
    """An event with the current settings of some topics, by topic name."""

    stamp: Stamp
    settings: Mapping[str, TopicSettings]


@frozen
class ConfigsChanged:
    """An event that reports configs set on or removed from one resource. Sensitive values are masked."""

    stamp: Stamp
    resource_type: str
    """One of "topic", "broker", "group" and "client-metrics", or "user" and "client-id" for quotas."""
    resource_name: str
    """The name of the resource, or an empty string for the default of all resources of this type."""
    changes: Mapping[str, str | None]
    """The new values by config name. None means removed, and SENSITIVE replaces a value that must not be shown."""


@frozen
class AclsChanged:
    """An event with added and removed ACLs as text, such as "User:a ALLOW READ on TOPIC LITERAL orders from *"."""

    stamp: Stamp
    added: Sequence[str] = ()
    removed: Sequence[str] = ()


@frozen
class FeaturesChanged:
    """An event with the finalized feature levels that changed, by feature name. Level 0 means removed."""

    stamp: Stamp
    levels: Mapping[str, int]


@frozen
class BrokersChanged:
    """An event that lists all currently registered brokers. The reducer marks other known brokers as missing."""

    stamp: Stamp
    brokers: Sequence[Broker]
    is_complete: bool = False
    """Whether the list includes brokers that are down. If so, an unlisted broker is neither registered nor expected.
    """


@frozen
class VersionsInferred:
    """An event with the inferred Kafka release of each broker, by broker ID."""

    stamp: Stamp
    versions: Mapping[int, str]


@frozen
class ControllerChanged:
    """An event that reports the active controller, or the reason why it is unknown."""

    stamp: Stamp
    controller: Controller | None
    reason: str | None = None
    is_absent: bool = False
    """Whether the cluster has no controller, according to the nodes that should know."""
    is_electing: bool = False
    """Whether the quorum has no leader, but is not known to have lost its majority."""
    leaderless_s: float = 0.0
    """The time since the quorum's leader last responded, in the first report that there is none."""
    kind: FailureKind | None = None
    """The kind that goes with `reason`, or None if there is only the text."""


@frozen
class QuorumObserved:
    """An event with the KRaft quorum as its leader sees it, or None if there is no quorum or no node responds."""

    stamp: Stamp
    quorum: Quorum | None


@frozen
class ControllersProbed:
    """An event with the result of querying each known controller directly, sent while the quorum is unhealthy."""

    stamp: Stamp
    controllers: tuple[ControllerProbe, ...]


@frozen
class LogDirsObserved:
    """An event with one broker's log directories, and its replica sizes in bytes by topic and partition."""

    stamp: Stamp
    broker: int
    directories: tuple[LogDirUsage, ...]
    replica_bytes: Mapping[str, Mapping[int, int]]


@frozen
class SourceState:
    """An event that reports that part of a source has failed, or works again if `reason` is None.

    `what` and `where` identify the part.
    """

    stamp: Stamp
    what: str
    where: str
    reason: str | None
    blocks: bool = False
    until: float | None = None
    is_urgent: bool = False
    kind: FailureKind | None = None


@frozen
class Gap:
    """An event that reports that some changes were missed. The current state is correct, but the history is
    incomplete.
    """

    stamp: Stamp
    reason: str


ClusterEvent = (
    ClusterIdentified
    | TopicsReplaced
    | PartitionsChanged
    | MovingChanged
    | EligibleLeadersObserved
    | SettingsChanged
    | ConfigsChanged
    | AclsChanged
    | FeaturesChanged
    | BrokersChanged
    | VersionsInferred
    | ControllerChanged
    | QuorumObserved
    | ControllersProbed
    | LogDirsObserved
    | SourceState
    | Gap
)
