"""What is wrong: frozen data without a text or a colour."""

from __future__ import annotations

from dataclasses import field
from enum import StrEnum

from ktui.frozen import frozen


class Severity(StrEnum):
    """From worst to best."""

    RED = "red"
    """Somebody cannot read or write, or never will again without a person."""
    AMBER = "amber"
    """The next failure does harm, or it gets worse."""
    NOTE = "note"
    """Worth knowing; colours nothing."""


class Kind(StrEnum):
    """The order is the one in which problems of equal weight are told."""

    CLUSTER_UNREACHABLE = "cluster-unreachable"
    CLUSTER_MISMATCH = "cluster-mismatch"
    NO_CONTROLLER = "no-controller"
    ZOOKEEPER_UNREACHABLE = "zookeeper-unreachable"
    BROKER_MISSING = "broker-missing"
    BROKER_FENCED = "broker-fenced"
    PARTITIONS_OFFLINE = "partitions-offline"
    UNDER_MIN_ISR = "under-min-isr"
    UNCLEAN_ELECTION = "unclean-election"
    INTERNAL_TOPIC_MISSING = "internal-topic-missing"
    LOG_DIRECTORY_FAILED = "log-directory-failed"
    DISK_FULL = "disk-full"
    GROUP_LOSING_RECORDS = "group-losing-records"
    GROUP_STUCK = "group-stuck"
    CONNECTOR_FAILED = "connector-failed"
    TASK_FAILED = "task-failed"
    CONTROLLER_MISSING = "controller-missing"
    UNDER_REPLICATED = "under-replicated"
    GROUP_BEHIND = "group-behind"
    OPEN_TRANSACTION = "open-transaction"
    MOVE_STUCK = "move-stuck"
    THROTTLE_LEFT = "throttle-left"
    CERTIFICATE_ENDS = "certificate-ends"
    GROUP_OFF_BY_ONE = "group-off-by-one"
    ONE_COPY = "one-copy"
    VERSIONS_DIFFER = "versions-differ"
    DELETION_WAITS = "deletion-waits"
    LEADERS_AWAY = "leaders-away"


@frozen
class About:
    """What a problem is about, so that one can go there; all empty: the cluster as a whole."""

    broker: int | None = None
    controller: int | None = None
    controllers: tuple[int, ...] = ()
    """Those that do not answer, where there is no majority."""
    topic: str | None = None
    partitions: tuple[int, ...] = ()
    """Of the topic, the first ones of many."""
    group: str | None = None
    connector: str | None = None
    """Its key."""
    connect: str | None = None
    """The cluster of Kafka Connect, by the address of a worker, where another one has a connector of that name."""
    place: str | None = None
    """A log directory, the day on which certificates end: what tells two problems of one kind apart."""
    shown_at: tuple[str, ...] = ()
    """Who shows such a certificate, the first ones of many."""
    advertised: str | None = None
    """The first advertised address, when none of them is reachable."""


@frozen
class Effect:
    """What it does, in numbers; None and 0: nothing, or not known."""

    offline: int = 0
    """Partitions that can be neither read nor written."""
    refuse_writes: int = 0
    """Partitions below min.insync.replicas."""
    one_from_refusing: int = 0
    """Partitions that refuse writes after one more loss."""
    one_from_offline: int = 0
    """Partitions with one copy left."""
    lack_a_copy: int = 0
    """Partitions that lack a copy and are not counted above."""
    records: int | None = None
    """That wait to be read."""
    growth: float | None = None
    """Of these, in records a second."""
    lost: int | None = None
    """Records that were deleted before they were read."""
    behind_s: float | None = None
    """The age of the first record that waits."""
    tasks: int | None = None
    tasks_running: int | None = None
    may_fail: int | None = None
    """How many more controllers may fail before nothing can be changed; negative: how many are lacking already."""
    used: float | None = None
    """Part of a disk, from 0 to 1."""
    left_s: float | None = None
    """Until it happens."""
    count: int | None = None
    """Of what the kind is about: leaders that are away, topics with one copy."""
    topic: str | None = None
    """The only one that is offline, or else refuses writes, where there is one only."""
    members: int | None = None
    """0 for a group whose consumers are gone."""
    may_have_lost: int = 0
    """Partitions that may have lost records in an unclean election."""

    @property
    def partitions(self) -> int:
        """All that are not well because of it."""
        short = self.one_from_refusing + self.one_from_offline + self.lack_a_copy
        return self.offline + self.refuse_writes + short


NO_EFFECT = Effect()


class Act(StrEnum):
    """What helps. Those of ktui are named as its commands are."""

    START = "start"
    """The broker, the controller or ZooKeeper, outside of ktui."""
    FREE_SPACE = "free-space"
    RENEW = "renew"
    """The certificate."""
    WAIT = "wait"
    """It heals by itself."""
    LOOK = "look"
    """At what it is about: the next step depends on what is seen there."""
    WHY = "why"
    """`ktui group why`."""
    RESTART = "restart"
    """`ktui connector restart`."""
    ELECT = "elect"
    """`ktui partition elect`."""
    REASSIGN = "reassign"
    """`ktui partition reassign`: more copies, or somewhere else."""
    UNREGISTER = "unregister"
    """`ktui broker unregister`."""
    CLEAR_THROTTLE = "clear-throttle"
    """`ktui partition reassignments --clear-throttle`."""
    CHECK_LISTENERS = "check-listeners"
    """Fix `advertised.listeners`, or the route to those addresses."""
    ADD_BROKERS = "add-brokers"
    """Add brokers, or lower the replication factor of the internal topic."""


@frozen
class Problem:
    """One thing that is wrong, the same object as long as nothing of it changes."""

    kind: Kind
    about: About
    severity: Severity
    since: float | None = None
    """From the best witness, in seconds since the epoch; None: it was there when somebody looked first."""
    effect: Effect = NO_EFFECT
    next: Act = Act.LOOK
    reason: str | None = None
    """In the words of whoever told of it."""
    may_follow_from: tuple[str, ...] = ()
    """Keys of problems that would explain this one, the likeliest first."""
    explained_by: str | None = None
    """The key of the one that does. It then counts for nothing."""
    is_at_least: bool = False
    """Whether it may have begun before `since`."""
    is_put_off: bool = False
    """Whether somebody knows of it and leaves it for later."""
    start_first: tuple[int, ...] | None = None
    """For a missing broker that may hold stale replicas: the brokers to start before it; empty if they are unknown."""
    replication_factor: int = 2
    """The one that `Act.REASSIGN` suggests."""
    key: str = field(init=False)
    """The same as long as the problem is the same: what heals and breaks again keeps it."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "key", key_of(self.kind, self.about))

    @property
    def counts(self) -> bool:
        """Whether it is one of those that are wrong: not explained by another, and neither a note nor put off."""
        return self.explained_by is None and self.colours

    @property
    def colours(self) -> bool:
        """Whether what it is about is not well, whatever explains it."""
        return self.severity is not Severity.NOTE and not self.is_put_off


def key_of(kind: Kind, about: About) -> str:
    """`broker-missing:3`, `group-stuck:reports`, `disk-full:2:/var/kafka`."""
    parts = (about.broker, about.controller, about.topic, about.group, about.connector, about.place)
    return ":".join((str(kind), *(str(part) for part in parts if part is not None)))
