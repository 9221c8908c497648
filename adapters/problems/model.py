"""Defines problems as immutable data, without display text or colors."""

from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.adapters.common.errors import FailureKind
from ktui.frozen import frozen


class Severity(StrEnum):
    """The severity of a problem, from worst to mildest: critical (red), warning (amber) and note."""

    RED = "red"
    """Some clients cannot read or write, or will not be able to again without intervention."""
    AMBER = "amber"
    """The next failure will cause harm, or the situation is getting worse."""
    NOTE = "note"
    """The problem is informational and does not mark anything as unhealthy."""


class ProblemKind(StrEnum):
    """The kind of a problem. Equally severe problems are listed in this order."""

    CLUSTER_UNREACHABLE = "cluster-unreachable"
    CLUSTER_MISMATCH = "cluster-mismatch"
    NO_CONTROLLER = "no-controller"
    ZOOKEEPER_UNREACHABLE = "zookeeper-unreachable"
    BROKER_MISSING = "broker-missing"
    BROKER_FENCED = "broker-fenced"
    BROKER_CUT_OFF = "broker-cut-off"
    """The broker is listed as active, but does not reach the quorum or misses the controller's updates."""
    BROKER_ISOLATED = "broker-isolated"
    """The broker is running, but does not replicate with some other brokers."""
    DUPLICATE_ADDRESS = "duplicate-address"
    WRONG_ADDRESS = "wrong-address"
    BROKER_NOT_RESPONDING = "broker-not-responding"
    BROKER_DISK_REPLACED = "broker-disk-replaced"
    BROKER_FLAPPING = "broker-flapping"
    PARTITIONS_OFFLINE = "partitions-offline"
    UNDER_MIN_ISR = "under-min-isr"
    UNCLEAN_ELECTION = "unclean-election"
    INTERNAL_TOPIC_MISSING = "internal-topic-missing"
    LOG_DIRECTORY_FAILED = "log-directory-failed"
    DISK_FULL = "disk-full"
    HANGING_TRANSACTION = "hanging-transaction"
    GROUP_LOSING_RECORDS = "group-losing-records"
    GROUP_STUCK = "group-stuck"
    CONNECTOR_FAILED = "connector-failed"
    TASK_FAILED = "task-failed"
    CONTROLLER_MISSING = "controller-missing"
    ZOOKEEPER_SERVER_MISSING = "zookeeper-server-missing"
    BROKER_CATCHING_UP = "broker-catching-up"
    UNDER_REPLICATED = "under-replicated"
    SLOW_BROKER = "slow-broker"
    MIRROR_STOPPED = "mirror-stopped"
    MIRROR_TASK_FAILED = "mirror-task-failed"
    GROUP_BEHIND = "group-behind"
    LATE_TRANSACTION = "late-transaction"
    OPEN_TRANSACTION = "open-transaction"
    MOVE_STUCK = "move-stuck"
    THROTTLE_LEFT = "throttle-left"
    """A replication throttle is set although no reassignment is running."""
    CERTIFICATE_ENDS = "certificate-ends"
    GROUP_OFF_BY_ONE = "group-off-by-one"
    """The group commits the offset of the record that it processed, instead of the next."""
    ONE_COPY = "one-copy"
    """The topic has one replica, or no more replicas than its min ISR."""
    VERSIONS_DIFFER = "versions-differ"
    UPGRADE_NOT_FINALIZED = "upgrade-not-finalized"
    DELETION_WAITS = "deletion-waits"
    LEADERS_AWAY = "leaders-away"
    """Some partitions are not led by their preferred leader."""


CONTROL_PLANE_KINDS: Final = (ProblemKind.ZOOKEEPER_UNREACHABLE, ProblemKind.NO_CONTROLLER)
"""The kinds of problem that keep brokers from rejoining, in the order in which they must be fixed."""
TRANSACTION_KINDS: Final = (ProblemKind.HANGING_TRANSACTION, ProblemKind.LATE_TRANSACTION)
"""The kinds of problem that concern a transaction on one partition."""
_OUTAGE_KINDS: Final = frozenset(
    {
        ProblemKind.CLUSTER_UNREACHABLE,
        ProblemKind.CLUSTER_MISMATCH,
        ProblemKind.NO_CONTROLLER,
        ProblemKind.BROKER_MISSING,
        ProblemKind.BROKER_FENCED,
        ProblemKind.BROKER_CUT_OFF,
        ProblemKind.BROKER_ISOLATED,
        ProblemKind.BROKER_NOT_RESPONDING,
        ProblemKind.BROKER_FLAPPING,
        ProblemKind.BROKER_CATCHING_UP,
        ProblemKind.PARTITIONS_OFFLINE,
        ProblemKind.UNDER_MIN_ISR,
        ProblemKind.LOG_DIRECTORY_FAILED,
        ProblemKind.ZOOKEEPER_SERVER_MISSING,
    }
)
"""The kinds of problem in which a part of the cluster has failed, or has not yet recovered."""
_OUTAGE_IF_CRITICAL_KINDS: Final = frozenset(
    {
        ProblemKind.DUPLICATE_ADDRESS,
        ProblemKind.WRONG_ADDRESS,
        ProblemKind.BROKER_DISK_REPLACED,
        ProblemKind.UNCLEAN_ELECTION,
        ProblemKind.INTERNAL_TOPIC_MISSING,
        ProblemKind.DISK_FULL,
    }
)


@frozen
class ProblemSubject:
    """The resource that a problem concerns, for navigation. If all fields are empty, it is the whole cluster."""

    broker: int | None = None
    controller: int | None = None
    controllers: tuple[int, ...] = ()
    """The controllers that do not respond, when the quorum has no majority."""
    topic: str | None = None
    partitions: tuple[int, ...] = ()
    """The affected partitions of the topic, or only the first few if there are many."""
    group: str | None = None
    connector: str | None = None
    """The connector's key."""
    connect: str | None = None
    """The address of a Connect worker, set if another Connect cluster has a connector with the same name."""
    place: str | None = None
    """The detail that distinguishes problems of the same kind, such as a log directory or a certificate expiry date.
    """
    shown_at: tuple[str, ...] = ()
    """The addresses that present the expiring certificate, or only the first few if there are many."""
    advertised: str | None = None
    """The first advertised address, when none of them is reachable."""
    start_offset: int | None = None
    """The first offset of the transaction that holds the partition back."""
    waiting_groups: tuple[str, ...] = ()
    """The groups that wait for that transaction, or only the first few if there are many."""
    directory_id: str | None = None
    """The directory ID that a node had before its disk was replaced."""
    new_directory_id: str | None = None
    peers: tuple[int, ...] = ()
    """The brokers with which an isolated broker does not replicate."""


@frozen
class ProblemImpact:
    """The impact of a problem, in numbers. None or 0 means that there is no such impact or that it is unknown."""

    offline: int = 0
    """The number of partitions that can be neither read nor written."""
    refuse_writes: int = 0
    """The number of partitions under min ISR."""
    one_from_refusing: int = 0
    """The number of partitions at min ISR, which will reject writes if they lose another replica."""
    one_from_offline: int = 0
    """The number of partitions with only one in-sync replica left."""
    lack_a_copy: int = 0
    """The number of under-replicated partitions that are not counted above."""
    records: int | None = None
    """The consumer lag, in records."""
    growth: float | None = None
    """The growth of the lag, in records per second."""
    lost: int | None = None
    """The number of records that were deleted before they were consumed."""
    behind_s: float | None = None
    """The age of the first unconsumed record."""
    tasks: int | None = None
    tasks_running: int | None = None
    may_fail: int | None = None
    """The number of further controllers that can fail before the majority is lost. If negative, the shortfall."""
    used: float | None = None
    """The used fraction of a disk, from 0 to 1."""
    left_s: float | None = None
    """The seconds until the predicted failure."""
    count: int | None = None
    """The number of affected items, such as non-preferred leaders or single-replica topics, depending on the kind."""
    topic: str | None = None
    """The topic that is offline, or failing that rejects writes, if there is only one such topic."""
    members: int | None = None
    """The number of group members, which is 0 if all consumers have stopped."""
    may_have_lost: int = 0
    """The number of partitions that may have lost records in an unclean election."""
    held_back: int | None = None
    """The number of offsets that an open transaction keeps from `read_committed` consumers."""
    groups_waiting: int | None = None
    stalled: int = 0
    """The number of partitions whose `acks=all` writes wait for a broker that no controller can take out of the ISR."""
    may_stall: int = 0
    """The number of partitions whose ISR contains a broker that does not respond to ktui or to the leader."""
    under_replicated: int = 0
    """The number of under-replicated partitions, including those in a worse state. Older recordings lack it."""
    may_refuse_writes: int = 0
    """The number of partitions in `one_from_offline` whose min ISR is unknown."""
    config_age_s: float | None = None
    """The age of the saved configs on which `refuse_writes` rests, or None if they are current."""

    @property
    def partitions(self) -> int:
        """Return the total number of partitions that are unhealthy because of the problem."""
        short = self.one_from_refusing + self.one_from_offline + self.lack_a_copy
        return self.offline + self.refuse_writes + short


NO_EFFECT = ProblemImpact()


class SuggestedAction(StrEnum):
    """The suggested next step for a problem. Steps that ktui can perform are named after its commands."""

    START = "start"
    """Start the broker, the controller or ZooKeeper, outside ktui."""
    FREE_SPACE = "free-space"
    RENEW = "renew"
    """Renew the certificate."""
    WAIT = "wait"
    """Wait for the problem to resolve itself."""
    INVESTIGATE = "look"
    """Inspect the affected resource, since the next step depends on its state."""
    WHY = "why"
    """Run `ktui group why`."""
    RESTART = "restart"
    """Run `ktui connector restart`."""
    ELECT = "elect"
    """Run `ktui partition elect`."""
    REASSIGN = "reassign"
    """Run `ktui partition reassign` to add replicas or move them."""
    UNREGISTER = "unregister"
    """Run `ktui broker unregister`."""
    CLEAR_THROTTLE = "clear-throttle"
    """Run `ktui partition reassignments --clear-throttle`."""
    ABORT = "abort"
    """Run `ktui transaction abort`."""
    CHECK_UPGRADE = "check-upgrade"
    """Run `ktui upgrade check`."""
    CHECK_BROKER = "check-broker"
    """Check the broker's process, and the network path to it."""
    CHECK_LISTENERS = "check-listeners"
    """Fix `advertised.listeners`, or the route to those addresses."""
    ADD_BROKERS = "add-brokers"
    """Add brokers, or lower the replication factor of the internal topic."""
    AUTHENTICATE = "authenticate"
    """Renew ktui's own credentials. The cluster may be healthy."""
    DIAGNOSE_BROKER = "diagnose-broker"
    """Run `ktui broker why`."""
    RESTART_BROKER = "restart-broker"
    """Restart the broker's process, outside ktui, because it registers only at startup."""
    CHECK_QUORUM_ACCESS = "check-quorum-access"
    """Fix the controller addresses in the broker's config, or its network path to them."""
    REPLACE_VOTER = "replace-voter"
    """Remove the voter with the old directory ID, then add the node again, with `ktui quorum`."""
    ADD_VOTER = "add-voter"
    """Run `ktui quorum add`."""
    CHECK_MIRROR = "check-mirror"
    """Run `ktui mirror status`."""
    CHECK_NETWORK = "check-network"
    """Check the network path between nodes that are running."""
    CHECK_CONTROLLER_ACCESS = "check-controller-access"
    """Restore a ZooKeeper-mode broker's network path to ZooKeeper and the controller."""
    FIX_ADDRESS = "fix-address"
    """Give each broker its own address in `advertised.listeners`."""
    FIX_ROUTE = "fix-route"
    """Correct the port forward, proxy route or address mapping that leads to another broker."""
    ADD_LISTENER = "add-listener"
    """Give a broker the listener that ktui uses, or connect through another one."""


@frozen
class Problem:
    """One detected problem, with its subject, severity and impact. The same object is reused until it changes."""

    kind: ProblemKind
    subject: ProblemSubject
    severity: Severity
    since: float | None = None
    """The start time in seconds since the epoch, from the best source, or None if it predates the first check."""
    impact: ProblemImpact = NO_EFFECT
    next: SuggestedAction = SuggestedAction.INVESTIGATE
    reason: str | None = None
    """The explanation, as worded by the source that reported the problem."""
    may_follow_from: tuple[str, ...] = ()
    """The keys of the problems that could explain this one, most likely first."""
    explained_by: str | None = None
    """The key of the problem that explains this one. An explained problem is not counted."""
    is_at_least: bool = False
    """Whether the problem may have begun before `since`."""
    is_snoozed: bool = False
    """Whether the user has snoozed the problem."""
    start_first: tuple[int, ...] | None = None
    """The brokers to start before a missing broker that may hold stale replicas. It is empty if they are unknown.

    For a lost quorum of combined nodes, these are the voters that are down, in a safe start order.
    """
    replication_factor: int = 2
    """The replication factor that `SuggestedAction.REASSIGN` suggests."""
    failure: FailureKind | None = None
    """Why the cluster or broker is unreachable. For `SuggestedAction.AUTHENTICATE`, this is the kind of credentials.

    With `blocked_by`, it is the failure that makes ktui suspect a blocker that it cannot confirm.
    """
    blocked_by: ProblemKind | None = None
    """The kind of problem that must be fixed before this problem's next step can work."""
    may_be_running: bool = False
    """Whether a node to start appears to be hung or already starting, so that it should be checked instead."""
    first_may_be_running: bool = False
    """Whether that is true of the node in `blocked_by` or, without one, of a broker in `start_first`."""
    min_isr: int | None = None
    """The min ISR, if it is the reason why a topic with several replicas cannot lose a broker."""
    is_down: bool | None = None
    """Whether a flapping broker is down now. Older recordings lack it."""
    key: str = field(init=False)
    """The problem's stable identifier, which stays the same if the problem resolves and recurs."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "key", problem_key(self.kind, self.subject))

    @property
    def counts(self) -> bool:
        """Return whether the problem is counted: it is not a note, not snoozed and not explained by another problem."""
        return self.explained_by is None and self.affects_health

    @property
    def is_cluster_failure(self) -> bool:
        """Return whether a part of the cluster has failed, unlike a standing warning or an application's problem."""
        is_critical = self.severity is Severity.RED
        if self.kind in (ProblemKind.CONTROLLER_MISSING, ProblemKind.ZOOKEEPER_UNREACHABLE):
            is_failure = is_critical or self.next is SuggestedAction.START
        elif self.kind in _OUTAGE_IF_CRITICAL_KINDS or self.next is SuggestedAction.ADD_LISTENER:
            is_failure = is_critical
        else:
            is_failure = self.kind in _OUTAGE_KINDS
        return is_failure and self.severity is not Severity.NOTE

    @property
    def may_be_network(self) -> bool:
        """Return whether the cluster is unreachable without evidence that its brokers are stopped."""
        return self.failure is not None and self.failure.is_inconclusive

    @property
    def affects_health(self) -> bool:
        """Return whether the problem marks its subject as unhealthy, even if another problem explains it."""
        return self.severity is not Severity.NOTE and not self.is_snoozed


def problem_key(kind: ProblemKind, subject: ProblemSubject) -> str:
    """Return a problem's stable key, such as `broker-missing:3`, `group-stuck:reports` or `disk-full:2:/var/kafka`."""
    parts = (
        subject.broker,
        subject.controller,
        subject.topic,
        subject.group,
        subject.connector,
        subject.place,
    )
    return ":".join((str(kind), *(str(part) for part in parts if part is not None)))
