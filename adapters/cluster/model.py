"""Defines the immutable model of a cluster's metadata, using only the standard library.

Fields named `…_at` or `since` are in seconds since the epoch, by this machine's clock. An unknown value is
None, never 0, and a `ReadFailure` gives the reason.
"""

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.elections import CandidatesByTopic, UncleanByTopic
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError, FailureCause, FailureKind
from ktui.frozen import frozen


class Mode(StrEnum):
    """The cluster's metadata mode: KRaft, ZooKeeper, or migrating from one to the other."""

    KRAFT = "kraft"
    ZOOKEEPER = "zookeeper"
    MIGRATING = "migrating"
    UNKNOWN = "unknown"


class BrokerState(StrEnum):
    """The state of a broker.

    An up broker is active. A fenced broker is registered and responds, but is not active. A missing broker is
    expected, but is neither active nor responding.
    """

    UP = "up"
    FENCED = "fenced"
    SHUTTING_DOWN = "shutting-down"
    MISSING = "missing"


@frozen
class Broker:
    """A broker that is registered, appears in a replica list, or was seen earlier."""

    id: int
    host: str | None
    port: int | None
    rack: str | None
    state: BrokerState
    since: float | None = None
    """The time when this state was first seen. For a state that predates the connection, only the metadata log
    may know it.
    """
    version: str | None = None
    """The Kafka release or range of releases, inferred from the broker's responses, or `KAFKA_COMPATIBLE`."""
    registered_at: float | None = None
    """The time when the broker registered in ZooKeeper, by the cluster's clock."""
    epoch: int | None = None
    """The broker epoch, which is unique per registration: a metadata log offset, or the czxid of the broker's znode.
    """
    silent_since: float | None = None
    """The time since which the broker has not responded to ktui, while the cluster still lists it as active."""
    is_unregistered: bool = False
    """Whether a missing broker is known to have no registration. A stopped KRaft broker keeps its own."""
    is_refusing: bool = False
    """Whether a silent broker refuses connections, instead of ignoring them."""
    first_failed_at: float | None = None
    """The start of an outage that began in an earlier state, such as the silence before a broker is fenced."""

    @property
    def outage_since(self) -> float | None:
        """Return when the broker's current outage began, or None if it has none or the time is unknown."""
        is_down = self.state in (BrokerState.MISSING, BrokerState.FENCED)
        return self.first_failed_at or (self.since if is_down else self.silent_since)

    @property
    def release(self) -> str | None:
        """Return the Apache Kafka release, or None if it is unknown or the server is only compatible."""
        return None if self.version == KAFKA_COMPATIBLE else self.version


@frozen
class Controller:
    """The active controller, and the source that reported it."""

    id: int
    epoch: int | None
    source: str
    """One of "quorum" (the Raft leader), "zookeeper" (/controller) and "metadata" (a broker in ZooKeeper mode)."""
    endpoint: str | None = None
    """The controller's host:port, if known."""
    since: float | None = None
    may_be_earlier: bool = field(default=False, compare=False)
    """Whether `since` is only when ktui could see the cluster again."""


@frozen
class QuorumReplica:
    """A voter or an observer of the metadata log, as the leader sees it."""

    id: int
    log_end_offset: int | None
    lag_records: int | None
    caught_up_age_s: float | None
    """The seconds since the replica was last caught up, by the leader's clock, or None if unknown."""
    endpoint: str | None = None
    directory_id: str | None = None
    """The ID of the node's metadata directory, which tells the disks of one node ID apart.

    It is None before Kafka 3.9, and for the voters of a static quorum.
    """
    fetch_age_s: float | None = None
    """The seconds since the replica last fetched from the leader, by the leader's clock, or None if unknown."""
    is_combined: bool = False
    """Whether this observer is a broker that is known to be a controller too. It is read only if a voter is lacking."""


@frozen
class Quorum:
    """The Raft quorum of a KRaft cluster."""

    leader_id: int
    leader_epoch: int
    high_watermark: int
    voters: tuple[QuorumReplica, ...]
    observers: tuple[QuorumReplica, ...]


@frozen
class ControllerProbe:
    """The result of querying one KRaft controller directly, which is done while the quorum is unhealthy."""

    id: int | None
    """The node ID, or None if only the address is known."""
    address: str | None
    responds: bool | None
    """Whether the controller responds, or None if ktui may be unable to reach it even when it is running."""
    since: float | None = None
    """The time when it started or stopped responding, or None if that has not changed since the first query."""
    reason: str | None = None
    """The reason why the controller does not respond."""
    leader_id: int | None = None
    """The leader according to this controller, or None if it knows or reports none."""
    epoch: int | None = None
    log_end: int | None = None
    """The controller's log end offset, as the last leader knew it."""
    directory_id: str | None = None
    """The voter's directory ID, as the last leader knew it."""
    is_replaced: bool = False
    """Whether the last leader saw this node with another disk, so that it does not vote even if it responds."""
    is_hung: bool = False
    """Whether the controller accepts connections but does not respond."""
    is_silent: bool = False
    """Whether `responds` is None although a query was refused or timed out, because a firewall may be the cause."""
    is_confirmed_down: bool = False
    """Whether the controller refuses connections while another accepts them, which rules out a firewall."""

    @property
    def can_vote(self) -> bool:
        """Return whether the controller responds and is still the voter that the quorum expects."""
        return bool(self.responds) and not self.is_replaced


@frozen
class Migration:
    """The state of a ZooKeeper to KRaft migration, as read from ZooKeeper. The controllers write to both."""

    controller_id: int
    """The KRaft controller that holds `/controller`."""
    controller_epoch: int | None
    """The epoch of the quorum."""
    copied_offset: int | None
    """The metadata log offset up to which ZooKeeper has a copy, or None if nothing has been copied yet."""
    copied_at: float | None
    zookeeper_brokers: tuple[int, ...] = ()
    """The brokers that are registered in ZooKeeper. The others already run in KRaft mode."""


NO_TOPICS_RETURNED: Final = ("topic list", "cluster")
"""The `what` and `where` of the failure reported when no topics are listed and the principal may lack permissions."""
HIDDEN_TOPICS: Final = ("hidden topics", "cluster")
"""The `what` and `where` of the failure reported when the principal is not allowed to describe some topics."""
NO_BROKER: Final = ("brokers", "cluster")
"""The `what` and `where` of the failure reported when no broker responds."""
UNREACHABLE_LISTENERS: Final = ("advertised listeners", "cluster")
"""The `what` and `where` of the failure reported when the bootstrap address responds, but no advertised address does.
"""
OTHER_CLUSTER: Final = ("brokers", "of another cluster")
"""The `what` and `where` of the failure reported when only brokers of another cluster respond."""
CLUSTER_MISMATCH: Final = "cluster mismatch"
"""The `what` of the failure reported when an address leads to another cluster. Its `where` is that address."""
NO_ZOOKEEPER: Final = ("connection", "zookeeper")
"""The `what` and `where` of the failure reported when ZooKeeper does not respond."""
ZOOKEEPER_NOT_RESPONDING: Final = "ZooKeeper is not responding; "
"""The prefix of the `NO_ZOOKEEPER` failure's reason if ZooKeeper has responded before."""
MIN_ISR: Final = "min.insync.replicas"
"""The `what` of the failure reported when topic configs cannot be read."""
TOPIC_CONFIGS: Final = "topic configs"
"""The `what` of the note that a console shows the last known configs. Its `since` is the time of the oldest."""
REASSIGNMENTS: Final = "reassignments"
"""The `what` of the failure reported when reassignments cannot be listed."""
VERSIONS: Final = "broker versions"
"""The `what` of the failure reported when a broker does not respond to ktui, whatever other nodes report about it."""
CUT_OFF_FAULT: Final = "current metadata"
"""The `what` of the failure reported when a broker responds with stale metadata. Its `where` is the broker."""
HUNG: Final = "hung broker"
"""The `what` of the warning that a broker accepts connections but does not respond. Its `where` is the broker."""
NEVER_REACHED: Final = "unreachable broker"
"""The `what` of the warning that an active broker has never responded, because its name does not resolve or its
connections are closed. It also covers a broker that may be rejecting ktui's certificate. Its `where` is the broker.
"""
MISSING_LISTENER: Final = "missing listener"
"""The `what` of the warning that a running broker may lack ktui's listener. It is urgent if that is proven."""
LEFT_ZOOKEEPER: Final = ("authority", "zookeeper")
"""The `what` and `where` with which ZooKeeper reports that the brokers have left it. No snapshot contains it."""
ZOOKEEPER_ROUTE: Final = "route to ZooKeeper"
"""The `what` of the failure that accompanies `NO_ZOOKEEPER` if nothing else suggests an outage."""
ROUTE_UNCHECKED: Final = "ZooKeeper is either down or unreachable from this machine"
"""The `reason` of that failure, which is then urgent, unless a broker has shown that ZooKeeper works."""
DISCOVERED_ZOOKEEPER: Final = "ZooKeeper"
"""The `what` of the failure reported when a console without `-z` has lost the ensemble that it discovered."""
ZOOKEEPER_SERVER: Final = "ZooKeeper server"
"""The `what` of the failure reported when a voter of a working ensemble does not serve. Its `where` is the address."""
SHARED_ADDRESS: Final = "shared address"
"""The `what` of the warning that several brokers advertise one address. Its `where` is that address."""
WRONG_ADDRESS: Final = "wrong address"
"""The `what` of the warning that a broker's address leads to another broker. Its `where` is the first broker."""
THROTTLE: Final = "throttle"
"""The `what` of the warning that a reassignment left a throttle behind. Its `where` is the broker."""
INTERNAL_TOPIC: Final = "internal topic"
"""The `what` of the failure reported when a missing internal topic cannot be created. Its `where` is the topic."""
CERTIFICATE: Final = "certificate"
"""The `what` of the warning that a certificate expires soon."""
LISTED_AS_PROBLEMS: Final = (
    INTERNAL_TOPIC,
    THROTTLE,
    ZOOKEEPER_ROUTE,
    ZOOKEEPER_SERVER,
    SHARED_ADDRESS,
    WRONG_ADDRESS,
    HUNG,
    NEVER_REACHED,
    MISSING_LISTENER,
)
"""The `what` of the failures that the problem list shows, and that leave no data unread."""
OWN_CERTIFICATE: Final = "of this client"
"""The `where` of a warning about the client certificate. Other certificate warnings use the broker's address."""


@frozen
class ReadFailure:
    """A failure to read part of the cluster's state, or a warning about an upcoming one.

    `what` names the data and `where` names the node or scope. Together they identify the failure.
    """

    what: str
    where: str
    reason: str
    since: float
    blocks: bool = False
    """Whether the failure prevents reading anything at all."""
    until: float | None = None
    """For a warning, the time when the failure will begin."""
    is_urgent: bool = False
    """Whether `until` is near, or a warning without a time needs action."""
    kind: FailureKind | None = None
    """The kind, or None if there is only the text."""
    cause: FailureCause | None = field(default=None, compare=False)
    """The error's cause, which selects the advice. It is not recorded."""

    @classmethod
    def from_error(cls, what: str, where: str, error: Exception, since: float) -> ReadFailure:
        """Return the failure for an error, with its message and kind."""
        if isinstance(error, AdapterError):
            return cls(what, where, str(error), since, kind=error.kind, cause=error.cause)
        return cls(what, where, str(error), since)

    @property
    def broker(self) -> int | None:
        """Return the ID of the broker that could not be read, or None if the failure is not about one broker."""
        node, _, number = self.where.partition(" ")
        return int(number) if node == "broker" and number.isdecimal() else None

    @property
    def is_authentication(self) -> bool:
        """Return whether the server is running, but ktui cannot authenticate with it."""
        return self.kind is not None and self.kind.is_authentication

    @property
    def is_denied(self) -> bool:
        """Return whether the principal lacks a permission."""
        return self.kind is FailureKind.DENIED

    @property
    def is_unsupported(self) -> bool:
        """Return whether the server does not offer this data at all. The data is unknown, but nothing is broken."""
        return not self.blocks and self.kind is FailureKind.UNSUPPORTED


def broker_location(broker: int) -> str:
    """Return the `where` of a failure on one broker. It is a stored key, which `ReadFailure.broker` reads back."""
    return f"broker {broker}"


@frozen
class LogDirUsage:
    """The disk usage of a broker's log directory. Volume sizes are in bytes, or None if the broker does not
    report them.
    """

    path: str
    error: str | None
    total_bytes: int | None
    usable_bytes: int | None
    is_cordoned: bool = False
    full_in_s: float | None = None
    """The seconds until the volume is full at its current growth rate, or None if unknown or more than a day."""


@frozen(eq=False)
class DiskSizes:
    """The sizes on disk of topics, replicas and brokers, stored separately because they change independently."""

    revision: int = 0
    by_topic: Mapping[str, int] = field(default_factory=dict)
    """The total bytes of each topic's leader replicas. A topic is absent while any of their sizes is unknown."""
    directories: Mapping[int, tuple[LogDirUsage, ...]] = field(default_factory=dict)
    """The log directories by broker ID. A broker that could not be queried is absent."""
    stuck_moves: Mapping[str, float] = field(default_factory=dict)
    """The topics whose reassignment has stalled, with the time of their last progress."""
    replicas: Mapping[int, Mapping[str, Mapping[int, int]]] = field(default_factory=dict)
    """The last reported size in bytes, by broker, topic and partition."""
    by_broker: Mapping[int, int] = field(default_factory=dict)
    """The total of `replicas` for each broker. A broker that reported no replicas is absent."""

    def of_replica(self, broker: int, topic: str, partition: int) -> int | None:
        """Return the size of a replica in bytes, or None if it is unknown."""
        return self.replicas.get(broker, {}).get(topic, {}).get(partition)


@frozen(eq=False)
class ClusterSnapshot:
    """An immutable snapshot of the cluster's metadata. Snapshots are compared by identity."""

    revision: int = 0
    taken_at: float = 0.0
    cluster_id: str | None = None
    mode: Mode = Mode.UNKNOWN
    metadata_version: str | None = None
    sources: tuple[str, ...] = ()
    """The sources that have contributed: any of "poll", "metadata-log" and "zookeeper"."""
    controller: Controller | None = None
    controller_reason: str | None = None
    """The reason why the controller is unknown, if it is."""
    has_no_controller: bool = False
    """Whether the cluster is known to have no controller, as opposed to the controller being unknown."""
    quorum: Quorum | None = None
    controllers: tuple[ControllerProbe, ...] = ()
    """Each controller's own response from when the quorum was last unhealthy, sorted by ID.

    While the quorum is healthy, its leader reports on all controllers.
    """
    migration: Migration | None = None
    """The migration state, while the cluster is migrating and ZooKeeper can be read."""
    brokers: tuple[Broker, ...] = ()
    """All brokers, including missing ones, sorted by ID."""
    topics: TopicMap = field(default_factory=TopicMap)
    is_loaded: bool = False
    """Whether the topics have been read at least once."""
    brokers_loaded: bool = False
    is_partial: bool = False
    """Whether a command timed out before everything was read. `faults` names the missing parts."""
    sizes: DiskSizes = field(default_factory=DiskSizes)
    faults: tuple[ReadFailure, ...] = ()
    problem_since: Mapping[tuple[str, int], float] = field(default_factory=dict)
    """The time when each unhealthy partition was first seen in its current class."""
    leader_candidates: CandidatesByTopic = field(default_factory=dict)
    """The eligible leader replicas and the last known leader of each offline partition."""
    unclean_elections: UncleanByTopic = field(default_factory=dict)
    """The latest unclean election of each partition since ktui connected."""
    reported_topics: TopicMap | None = None
    """The topics as Kafka reports them, if they differ from `topics` by still listing missing brokers."""
    controller_failure_kind: FailureKind | None = None
    """The kind that goes with `controller_reason`, or None if there is only the text."""

    def broker(self, broker_id: int) -> Broker | None:
        return next((broker for broker in self.brokers if broker.id == broker_id), None)

    @property
    def hosts(self) -> dict[int, str | None]:
        """Return each broker's advertised host."""
        return {broker.id: broker.host for broker in self.brokers}

    @property
    def is_compatible_server(self) -> bool:
        """Return whether a broker speaks the Kafka protocol, but matches no Apache Kafka release."""
        return any(broker.version == KAFKA_COMPATIBLE for broker in self.brokers)

    @property
    def is_controller_unsupported(self) -> bool:
        """Return whether the controller is unknown because this is a compatible server that never reports one."""
        return self.is_compatible_server and self.controller_failure.is_unsupported

    @property
    def controller_failure(self) -> ReadFailure:
        """Return why the controller is unknown. The reason is empty if the controller is known."""
        reason = self.controller_reason or ""
        return ReadFailure("controller", "cluster", reason, self.taken_at, kind=self.controller_failure_kind)

    @property
    def sees_no_topic(self) -> bool:
        """Return whether no topics are visible, possibly because of missing permissions."""
        return not len(self.topics) and any(
            (fault.what, fault.where) == NO_TOPICS_RETURNED for fault in self.faults
        )

    @property
    def hides_topics(self) -> bool:
        """Return whether some topics are hidden from the principal, which makes all topic counts incomplete."""
        return any((fault.what, fault.where) == HIDDEN_TOPICS for fault in self.faults)

    @property
    def is_unanswered(self) -> bool:
        """Return whether no broker is responding, regardless of what the controllers or ZooKeeper report."""
        return any((fault.what, fault.where) == NO_BROKER and fault.blocks for fault in self.faults)

    @property
    def authentication_fault(self) -> ReadFailure | None:
        """Return the failure if `is_unanswered` only because ktui cannot authenticate. The cluster may be healthy."""
        found = (fault for fault in self.faults if (fault.what, fault.where) == NO_BROKER)
        return next((fault for fault in found if fault.is_authentication), None)

    @property
    def has_bootstrap_failed(self) -> bool:
        """Return whether ZooKeeper lists live brokers, but ktui has never got past the bootstrap servers."""
        return (
            self.sources == ("zookeeper",)
            and self.is_unanswered
            and any(broker.state is BrokerState.UP for broker in self.brokers)
        )

    @property
    def is_metadata_frozen(self) -> bool:
        """Return whether there is no controller or no ZooKeeper, so that no leader or ISR can change."""
        return self.has_no_controller or (
            self.zookeeper_fault is not None and not self.only_ktui_lacks_zookeeper
        )

    @property
    def has_timed_out(self) -> bool:
        """Return whether the snapshot is partial for another reason than configs that ktui chose not to request."""
        kinds = {fault.kind for fault in self.faults}
        return self.is_partial and (FailureKind.TIMEOUT in kinds or FailureKind.WITHHELD not in kinds)

    @property
    def lacks_strict_min_isr(self) -> bool:
        """Return whether min ISR is unread on a Kafka release where even a full ISR can be below it."""
        is_unread = any(fault.what == MIN_ISR and not fault.is_unsupported for fault in self.faults)
        return is_unread and min_isr_strictness(broker.version for broker in self.brokers) is True

    @property
    def configs_read_at(self) -> float | None:
        """Return when the oldest topic configs were read, or None if they are kept up to date."""
        return next((fault.since for fault in self.faults if fault.kind is FailureKind.NOT_REFRESHED), None)

    @property
    def discovered_outage(self) -> ReadFailure | None:
        """Return the failure if an ensemble that was not given with `-z` seems to be down."""
        wanted = DISCOVERED_ZOOKEEPER, FailureKind.ZOOKEEPER_SUSPECTED
        return next((fault for fault in self.faults if (fault.what, fault.kind) == wanted), None)

    @property
    def zookeeper_fault(self) -> ReadFailure | None:
        """Return the failure if the cluster needs ZooKeeper, and ktui cannot reach it."""
        found = (fault for fault in self.faults if (fault.what, fault.where) == NO_ZOOKEEPER and fault.blocks)
        return None if self.mode is Mode.KRAFT else next(found, None)

    @property
    def only_ktui_lacks_zookeeper(self) -> bool:
        """Return whether only ktui is known to be cut off from ZooKeeper."""
        return any(fault.what == ZOOKEEPER_ROUTE for fault in self.faults)

    @property
    def may_brokers_lack_zookeeper(self) -> bool:
        """Return whether ktui is cut off from ZooKeeper, and no broker has confirmed that it works."""
        return any(fault.what == ZOOKEEPER_ROUTE and fault.is_urgent for fault in self.faults)

    @property
    def listener_fault(self) -> ReadFailure | None:
        """Return the failure reported when only the bootstrap address responds, or None if there is none."""
        found = (fault for fault in self.faults if (fault.what, fault.where) == UNREACHABLE_LISTENERS)
        return None if self.is_unanswered else next(found, None)

    @property
    def reaches_other_cluster(self) -> bool:
        """Return whether only brokers of another cluster respond."""
        return any((fault.what, fault.where) == OTHER_CLUSTER for fault in self.faults)

    @property
    def knows_topics(self) -> bool:
        """Return whether the topics are loaded, and the list is not empty merely because of missing permissions."""
        return self.is_loaded and not self.sees_no_topic

    @property
    def knows_min_isr_counts(self) -> bool:
        """Return whether the numbers of partitions under and at min ISR are known.

        A full ISR proves that a partition is neither, unless a broker may require more replicas than there are.
        """
        is_unread = any(fault.what == MIN_ISR for fault in self.faults)
        if is_unread and min_isr_strictness(broker.version for broker in self.brokers) is not False:
            return False
        health = self.topics.health
        return not (health.unjudged or health.without_replicas or self.has_ambiguous_min_isr)

    @property
    def has_ambiguous_min_isr(self) -> bool:
        """Return whether a min.insync.replicas exceeds the replica count on a server that may or may not cap it."""
        return self.is_compatible_server and any(
            0 < (topic.replication_factor or 0) < (topic.settings.min_isr or 0) for topic in self.topics
        )

    @property
    def knows_replicas(self) -> bool:
        """Return whether the replica counts in `shares` are complete. Some servers return only leaders."""
        return self.knows_topics and not self.topics.health.without_replicas

    @property
    def shares(self) -> Mapping[int, BrokerShare]:
        """Return the number of leaders, replicas and in-sync replicas on each broker."""
        return self.topics.shares


_COMPARED_BY_VALUE: Final = (
    "cluster_id", "mode", "metadata_version", "sources", "controller", "controller_reason", "has_no_controller",
    "controllers", "migration", "brokers", "is_loaded", "brokers_loaded", "faults", "leader_candidates",
    "unclean_elections", "controller_failure_kind",
)  # fmt: skip
_COMPARED_BY_IDENTITY: Final = ("topics", "sizes", "problem_since")


def is_same_snapshot(one: ClusterSnapshot, other: ClusterSnapshot) -> bool:
    """Return whether two snapshots describe the same cluster state."""
    return one.quorum == other.quorum and is_same_except_quorum(one, other)


def is_same_except_quorum(one: ClusterSnapshot, other: ClusterSnapshot) -> bool:
    """Return whether two snapshots are the same apart from the quorum, whose log offsets grow constantly."""
    return all(getattr(one, name) is getattr(other, name) for name in _COMPARED_BY_IDENTITY) and all(
        getattr(one, name) == getattr(other, name) for name in _COMPARED_BY_VALUE
    )
