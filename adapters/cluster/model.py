"""What is known of a cluster at one moment: frozen values, standard library only.

Times called `…_at` and `since` are seconds since the epoch by this machine's clock.
Unknown is None, and a `Fault` says why; nothing unknown is ever 0.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.elections import CandidatesByTopic, UncleanByTopic
from ktui.adapters.cluster.min_isr import any_strict
from ktui.adapters.cluster.topics import TopicMap
from ktui.frozen import frozen


class Mode(StrEnum):
    """Where the cluster keeps its metadata."""

    KRAFT = "kraft"
    ZOOKEEPER = "zookeeper"
    MIGRATING = "migrating"
    UNKNOWN = "unknown"


class BrokerState(StrEnum):
    """Up: active. Fenced: registered and answering. Missing: expected, not active, not answering."""

    UP = "up"
    FENCED = "fenced"
    SHUTTING_DOWN = "shutting-down"
    MISSING = "missing"


@frozen
class Broker:
    """A broker that is registered, or is named in a replica list, or was seen before."""

    id: int
    host: str | None
    port: int | None
    rack: str | None
    state: BrokerState
    since: float | None = None
    """When this state was first seen. Where it was there at the first look only the metadata log may know."""
    version: str | None = None
    """Kafka release or a range of releases, inferred from its answers."""
    registered_at: float | None = None
    """When it registered, by the cluster's clock (ZooKeeper)."""
    epoch: int | None = None
    """Another one for each registration: the offset of its record (KRaft log), the czxid of its znode (ZooKeeper)."""


@frozen
class Controller:
    """The active controller and who says so."""

    id: int
    epoch: int | None
    source: str
    """"quorum" (the Raft leader), "zookeeper" (/controller) or "metadata" (a broker's word, ZooKeeper mode only)."""
    endpoint: str | None = None
    """host:port where known."""
    since: float | None = None


@frozen
class QuorumReplica:
    """A voter or an observer of the metadata log, as the leader sees it."""

    id: int
    log_end_offset: int | None
    lag_records: int | None
    caught_up_age_s: float | None
    """Seconds since it had all of the log, against the leader's clock; None: not known."""
    endpoint: str | None = None


@frozen
class Quorum:
    """The Raft quorum of a KRaft cluster."""

    leader_id: int
    leader_epoch: int
    high_watermark: int
    voters: tuple[QuorumReplica, ...]
    observers: tuple[QuorumReplica, ...]


@frozen
class AskedController:
    """A controller of a KRaft cluster that was asked by itself, because the quorum is not well."""

    id: int | None
    """None: only its address is known."""
    address: str | None
    answers: bool | None
    """None: it cannot be reached from here, whether it runs or not."""
    since: float | None = None
    """Since when it does or does not; None: it was so when it was first asked."""
    reason: str | None = None
    """Why it does not."""
    leader_id: int | None = None
    """Whom it takes for the leader; None: nobody, or it does not tell."""
    epoch: int | None = None
    log_end: int | None = None
    """As the last leader knew it."""


@frozen
class Migration:
    """A cluster on its way from ZooKeeper to KRaft, as ZooKeeper shows it: the controllers write to both."""

    controller_id: int
    """The KRaft controller that holds `/controller`."""
    controller_epoch: int | None
    """The epoch of the quorum."""
    copied_offset: int | None
    """Offset in the metadata log up to which ZooKeeper has a copy; None: nothing has been copied yet."""
    copied_at: float | None
    zookeeper_brokers: tuple[int, ...] = ()
    """Those that are registered in ZooKeeper: the others run in KRaft mode already."""


NONE_TOLD: Final = ("topic list", "cluster")
"""What and where of the fault that no topic is told, while the principal may not see everything."""
HIDDEN: Final = ("hidden topics", "cluster")
"""What and where of the fault that there are more topics than may be described."""
NO_BROKER: Final = ("brokers", "cluster")
"""What and where of the fault that no broker answers."""
UNREACHABLE_LISTENERS: Final = ("advertised listeners", "cluster")
"""Identifies the fault that the bootstrap address responds, but no broker is reachable at its advertised address."""
OTHER_CLUSTER: Final = ("brokers", "of another cluster")
"""What and where of the fault that only brokers of another cluster respond."""
CLUSTER_MISMATCH: Final = "cluster mismatch"
"""The `what` of the fault that an address leads to another cluster. Its `where` is that address."""
NO_ZOOKEEPER: Final = ("connection", "zookeeper")
"""What and where of the fault that ZooKeeper does not answer."""
ZOOKEEPER_IS_SILENT: Final = "ZooKeeper is not responding; "
"""How the reason of that fault begins where ZooKeeper answered before."""
MIN_ISR: Final = "min.insync.replicas"
"""The `what` of the fault that the settings of topics cannot be read."""
NOT_REPORTED: Final = "the server does not report this setting"
"""The end of that fault's reason on servers that have no min.insync.replicas."""
REASSIGNMENTS: Final = "reassignments"
"""The `what` of the fault that reassignments cannot be listed."""
VERSIONS: Final = "broker versions"
"""The `what` of the fault that a broker does not answer us, whatever others say of it."""
THROTTLE: Final = "throttle"
"""The `what` of the fault that a move left a throttle behind; its `where` is the broker."""
INTERNAL_TOPIC: Final = "internal topic"
"""The `what` of the fault that an internal topic is missing and cannot be created; its `where` is the topic."""
CERTIFICATE: Final = "certificate"
"""The `what` of the warning that a certificate expires soon."""
OWN_CERTIFICATE: Final = "of this client"
"""The `where` for our own certificate; the others have their broker's address."""


@frozen
class Fault:
    """One thing that could not be read (or will not be for long), where, and why; `what` and `where` identify it."""

    what: str
    where: str
    reason: str
    since: float
    blocks: bool = False
    """Whether nothing at all can be read because of it."""
    until: float | None = None
    """For a warning: when the trouble will begin."""
    is_urgent: bool = False
    """Whether that is soon."""


@frozen
class DirectoryUse:
    """A log directory of a broker; volume sizes in bytes, None where the broker does not tell."""

    path: str
    error: str | None
    total_bytes: int | None
    usable_bytes: int | None
    is_cordoned: bool = False
    full_in_s: float | None = None
    """When it is full if it goes on to grow as it does; None: not within a day, or not known."""


@frozen(eq=False)
class Sizes:
    """Bytes on disk, a store of its own: it changes without the topics changing."""

    revision: int = 0
    by_topic: Mapping[str, int] = field(default_factory=dict)
    """Bytes of the leaders' replicas; a topic is absent while any of its leaders' sizes is not known."""
    directories: Mapping[int, tuple[DirectoryUse, ...]] = field(default_factory=dict)
    """By broker id; a broker that could not be asked is absent."""
    stuck_moves: Mapping[str, float] = field(default_factory=dict)
    """Topics that are being moved and do not get on, with when they last did."""
    replicas: Mapping[int, Mapping[str, Mapping[int, int]]] = field(default_factory=dict)
    """Bytes by broker, topic and partition, as each broker told them last."""
    by_broker: Mapping[int, int] = field(default_factory=dict)
    """The sums of `replicas`; a broker that told of no replica is absent."""

    def of_replica(self, broker: int, topic: str, partition: int) -> int | None:
        return self.replicas.get(broker, {}).get(topic, {}).get(partition)


@frozen(eq=False)
class ClusterSnapshot:
    """One picture of the cluster; compared by identity."""

    revision: int = 0
    taken_at: float = 0.0
    cluster_id: str | None = None
    mode: Mode = Mode.UNKNOWN
    metadata_version: str | None = None
    sources: tuple[str, ...] = ()
    """Which of "poll", "metadata-log" and "zookeeper" have contributed."""
    controller: Controller | None = None
    controller_reason: str | None = None
    """Why the controller is not known, when it is not."""
    has_no_controller: bool = False
    """Whether those who should know say that there is none, rather than that it is not known."""
    quorum: Quorum | None = None
    controllers: tuple[AskedController, ...] = ()
    """What each said itself, by id, when the quorum was not well last; while it is well its leader tells of all."""
    migration: Migration | None = None
    """While the cluster is migrating, and ZooKeeper can be read."""
    brokers: tuple[Broker, ...] = ()
    """By id; the missing ones included."""
    topics: TopicMap = field(default_factory=TopicMap)
    is_loaded: bool = False
    """Whether the topics have been read at least once."""
    brokers_loaded: bool = False
    is_partial: bool = False
    """Whether a command's time was over before all had been read: faults name what is missing."""
    sizes: Sizes = field(default_factory=Sizes)
    faults: tuple[Fault, ...] = ()
    problem_since: Mapping[tuple[str, int], float] = field(default_factory=dict)
    """When a partition's class was first seen as it is now, for partitions that are not OK."""
    leader_candidates: CandidatesByTopic = field(default_factory=dict)
    """The eligible leader replicas and the last known leader of each offline partition."""
    unclean_elections: UncleanByTopic = field(default_factory=dict)
    """The latest unclean election of each partition since ktui connected."""

    def broker(self, broker_id: int) -> Broker | None:
        return next((broker for broker in self.brokers if broker.id == broker_id), None)

    @property
    def sees_no_topic(self) -> bool:
        """Whether no topic is told, and rights that are missing may be why."""
        return not len(self.topics) and any((fault.what, fault.where) == NONE_TOLD for fault in self.faults)

    @property
    def hides_topics(self) -> bool:
        """Whether there are more topics than are told: what is counted of them is not all."""
        return any((fault.what, fault.where) == HIDDEN for fault in self.faults)

    @property
    def is_unanswered(self) -> bool:
        """Whether no broker answers now, whatever controllers or ZooKeeper still say."""
        return any((fault.what, fault.where) == NO_BROKER and fault.blocks for fault in self.faults)

    @property
    def listener_fault(self) -> Fault | None:
        """Return the fault that only the bootstrap address responds, if there is one."""
        found = (fault for fault in self.faults if (fault.what, fault.where) == UNREACHABLE_LISTENERS)
        return None if self.is_unanswered else next(found, None)

    @property
    def reaches_other_cluster(self) -> bool:
        """Whether only brokers of another cluster respond."""
        return any((fault.what, fault.where) == OTHER_CLUSTER for fault in self.faults)

    @property
    def knows_topics(self) -> bool:
        """Whether what is counted of topics is more than what may not be seen."""
        return self.is_loaded and not self.sees_no_topic

    @property
    def knows_min_isr_counts(self) -> bool:
        """Return whether the numbers of partitions under and at min ISR are known.

        A full ISR proves that a partition is neither, unless a broker may require more replicas than there are.
        """
        is_unread = any(fault.what == MIN_ISR for fault in self.faults)
        if is_unread and any_strict(broker.version for broker in self.brokers):
            return False
        return not (self.topics.health.unjudged or self.topics.health.without_replicas)

    @property
    def knows_replicas(self) -> bool:
        """Whether the replica counts in `shares` are complete. Some servers return only leaders."""
        return self.knows_topics and not self.topics.health.without_replicas

    @property
    def shares(self) -> Mapping[int, BrokerShare]:
        return self.topics.shares


_COMPARED: Final = (
    "cluster_id", "mode", "metadata_version", "sources", "controller", "controller_reason", "has_no_controller",
    "controllers", "migration", "brokers", "is_loaded", "brokers_loaded", "faults", "leader_candidates",
    "unclean_elections",
)  # fmt: skip
_BY_IDENTITY: Final = ("topics", "sizes", "problem_since")


def is_same(one: ClusterSnapshot, other: ClusterSnapshot) -> bool:
    """Whether both say the same."""
    return one.quorum == other.quorum and is_same_but_quorum(one, other)


def is_same_but_quorum(one: ClusterSnapshot, other: ClusterSnapshot) -> bool:
    """Whether nothing differs but how far the controllers are with their log, which grows all the time."""
    return all(getattr(one, name) is getattr(other, name) for name in _BY_IDENTITY) and all(
        getattr(one, name) == getattr(other, name) for name in _COMPARED
    )
