"""The closed union of what a source can tell. Events are bulk: never one object for each partition of a cluster."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import field
from enum import Enum, StrEnum
from typing import Final

from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.model import (
    AskedController,
    Broker,
    Controller,
    DirectoryUse,
    Migration,
    Mode,
    Quorum,
)
from ktui.adapters.cluster.partitions import Partition, TableStep
from ktui.adapters.cluster.topics import TopicSettings
from ktui.frozen import frozen

SENSITIVE: Final = "***"
"""Stands for a value that must not be shown."""


class SourceName(StrEnum):
    """The ways of learning about a cluster."""

    POLL = "poll"
    ZOOKEEPER = "zookeeper"
    METADATA_LOG = "metadata-log"


@frozen
class Stamp:
    """Where and when an event was learned. Instants are seconds since the epoch."""

    source: SourceName
    seen_at: float
    happened_at: float | None = None
    position: int | None = None
    """Offset in the metadata log or zxid, where the source has one."""
    batch: int | None = None
    """Events with the same batch happened together."""


class Standing(Enum):
    """What a source sees of a topic while it reads it, so that nobody need look again."""

    WELL = "every partition has all replicas in sync and its preferred leader"
    SHORT = "a partition has a short ISR or no leader"


@frozen
class TopicState:
    """A topic as a source of partitions knows it (its settings come from elsewhere)."""

    name: str
    id: bytes | None
    is_internal: bool
    table: bytes
    moving: tuple[int, ...] | None = None
    """None: this source does not know; the value held stays."""
    is_deleting: bool = False
    standing: Standing | None = field(default=None, compare=False)
    """None: neither, or not looked at."""


@frozen
class ClusterIdentified:
    """What kind of cluster this is; None leaves what was known."""

    stamp: Stamp
    cluster_id: str | None
    mode: Mode | None
    metadata_version: str | None = None
    migration: Migration | None = None
    """As ZooKeeper shows it; None there: there is none."""


@frozen
class TopicsReplaced:
    """Topics that are new or changed, whole, and the names of those that are gone."""

    stamp: Stamp
    topics: Sequence[TopicState]
    removed: Sequence[str] = ()
    is_complete: bool = False
    """Whether the source has by now told of every topic of the cluster."""
    unclean: Sequence[tuple[str, int]] = ()
    """Partitions that got a leader which may lack records, where the source says so itself."""
    steps: Sequence[TableStep | None] = field(default=(), compare=False)
    """How the table of each topic came of the one that was told before, where the source knows it; not recorded."""
    by_rights: Collection[str] = ()
    """Names among the topics that are not new, and among the removed that are still there: the right to describe
    them was given or taken away."""


@frozen
class PartitionsChanged:
    """Partitions of one topic, whole."""

    stamp: Stamp
    topic: str
    partitions: Sequence[Partition]


@frozen
class MovingChanged:
    """All partitions of the cluster that are being reassigned, by topic."""

    stamp: Stamp
    moving: Mapping[str, tuple[int, ...]]


@frozen
class EligibleLeadersObserved:
    """The leader candidates outside the ISR, by topic and partition. Replaces those observed before."""

    stamp: Stamp
    candidates: CandidatesByTopic


@frozen
class SettingsChanged:
    """Configuration of topics by name."""

    stamp: Stamp
    settings: Mapping[str, TopicSettings]


@frozen
class ConfigsChanged:
    """Configuration set on or taken off one resource; sensitive values are not told."""

    stamp: Stamp
    resource_type: str
    """"topic", "broker", "group", "client-metrics", "user" or "client-id" (quotas)."""
    resource_name: str
    """Empty: the default of all resources of this type."""
    changes: Mapping[str, str | None]
    """The value by name; None: taken off; SENSITIVE: set to what must not be shown."""


@frozen
class AclsChanged:
    """Access rules as sentences: "User:a ALLOW READ on TOPIC LITERAL orders from *"."""

    stamp: Stamp
    added: Sequence[str] = ()
    removed: Sequence[str] = ()


@frozen
class FeaturesChanged:
    """Finalized levels of features by name, those that changed; 0: taken off."""

    stamp: Stamp
    levels: Mapping[str, int]


@frozen
class BrokersChanged:
    """All brokers that are registered now (the feed adds those that are missing)."""

    stamp: Stamp
    brokers: Sequence[Broker]
    is_whole: bool = False
    """Whether the list includes brokers that are down: then a broker that it lacks is not registered or expected."""


@frozen
class VersionsInferred:
    """Kafka releases by broker id."""

    stamp: Stamp
    versions: Mapping[int, str]


@frozen
class ControllerChanged:
    """The active controller, or None with the reason why it is not known."""

    stamp: Stamp
    controller: Controller | None
    reason: str | None = None
    is_absent: bool = False
    """Whether there is none, as far as those who should know can tell."""


@frozen
class QuorumObserved:
    """The quorum as its leader sees it; None when there is none or nobody answers."""

    stamp: Stamp
    quorum: Quorum | None


@frozen
class ControllersAsked:
    """All controllers that are known, each asked by itself, while the quorum is not well."""

    stamp: Stamp
    controllers: tuple[AskedController, ...]


@frozen
class LogDirsObserved:
    """Log directories of one broker, and the bytes of its replicas by topic and partition index."""

    stamp: Stamp
    broker: int
    directories: tuple[DirectoryUse, ...]
    replica_bytes: Mapping[str, Mapping[int, int]]


@frozen
class SourceState:
    """A part of a source failed (reason) or works (None). `what` and `where` identify the part."""

    stamp: Stamp
    what: str
    where: str
    reason: str | None
    blocks: bool = False
    until: float | None = None
    is_urgent: bool = False


@frozen
class Gap:
    """Changes were missed between two moments; what is shown is right again, the history is not whole."""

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
    | ControllersAsked
    | LogDirsObserved
    | SourceState
    | Gap
)
