"""Selects the problems in a cluster state that deserve an alert, and decides when they have recovered. No I/O."""

from collections.abc import Callable, Container, Iterator, Mapping
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.disks import growth, reassignment_progress
from ktui.adapters.cluster.health import CLASSES_WORST_FIRST, PartitionClass, PartitionHealth
from ktui.adapters.cluster.mirror_topics import MirrorLog, MirrorTopic
from ktui.adapters.cluster.model import (
    HIDDEN_TOPICS,
    MIN_ISR,
    NO_TOPICS_RETURNED,
    BrokerState,
    ClusterSnapshot,
    Mode,
)
from ktui.adapters.cluster.problems import flapping as flapping_module
from ktui.adapters.cluster.problems.quorum_replicas import is_fetching
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.events.kinds import EventKind as Step
from ktui.adapters.groups.activity.progress import COMMIT_GRACE_S
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.health import FAR_BEHIND_S, has_age
from ktui.adapters.groups.model import EMPTY_STATES, LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.stall_policy import ALERTS
from ktui.adapters.groups.verdict import has_finished_run
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import TRANSACTION_KINDS, Problem, ProblemKind, Severity, problem_key
from ktui.adapters.transactions.model import TRANSACTIONS
from ktui.adapters.watch.alerts.model import BLIND, Observation

type Annotate = Callable[[Problem], Mapping[str, str]]
"""A function that returns the alert annotations for a problem."""

PENDING_PERIODS_S: Final[Mapping[ProblemKind, float]] = {
    ProblemKind.UNCLEAN_ELECTION: 0,
    ProblemKind.BROKER_DISK_REPLACED: 0,
    ProblemKind.CLUSTER_UNREACHABLE: 30,
    ProblemKind.CLUSTER_MISMATCH: 30,
    ProblemKind.NO_CONTROLLER: 30,
    ProblemKind.ZOOKEEPER_UNREACHABLE: 30,
    ProblemKind.PARTITIONS_OFFLINE: 30,
    ProblemKind.UNDER_MIN_ISR: 30,
    ProblemKind.LOG_DIRECTORY_FAILED: 30,
    ProblemKind.BROKER_MISSING: 60,
    ProblemKind.BROKER_FENCED: 60,
    ProblemKind.BROKER_CUT_OFF: 60,
    ProblemKind.DUPLICATE_ADDRESS: 60,
    ProblemKind.WRONG_ADDRESS: 60,
    ProblemKind.BROKER_FLAPPING: 60,
    ProblemKind.CONTROLLER_MISSING: 60,
    ProblemKind.CONNECTOR_FAILED: 60,
    ProblemKind.TASK_FAILED: 60,
    ProblemKind.HANGING_TRANSACTION: 60,
    ProblemKind.LATE_TRANSACTION: 60,
    ProblemKind.SLOW_BROKER: 60,
    ProblemKind.MIRROR_STOPPED: 60,
    ProblemKind.MIRROR_TASK_FAILED: 60,
    ProblemKind.BROKER_NOT_RESPONDING: 300,
    ProblemKind.BROKER_CATCHING_UP: 300,
    ProblemKind.BROKER_ISOLATED: 300,
    ProblemKind.ZOOKEEPER_SERVER_MISSING: 300,
    ProblemKind.UNDER_REPLICATED: 300,
    ProblemKind.DISK_FULL: 300,
    ProblemKind.INTERNAL_TOPIC_MISSING: 300,
    ProblemKind.GROUP_STUCK: 300,
    ProblemKind.GROUP_LOSING_RECORDS: 300,
    ProblemKind.GROUP_BEHIND: 300,
    ProblemKind.OPEN_TRANSACTION: 300,
    ProblemKind.THROTTLE_LEFT: 900,
    ProblemKind.MOVE_STUCK: 900,
    ProblemKind.CERTIFICATE_ENDS: 3_600,
}
"""How long each kind of problem must last before its alert fires. Other kinds are notes and never alert."""
BLIND_PENDING_S: Final = 30.0
PARTLY_BLIND_PENDING_S: Final = 300.0


class _Waiting(StrEnum):
    """A reason for missing data that is not a failure. Compare it by identity."""

    NO_RESPONSE_YET = "no response yet"


NO_RESPONSE_YET: Final = _Waiting.NO_RESPONSE_YET
PARTS: Final[Mapping[str, tuple[str, ...]]] = {
    "topics": ("topics", "some topics", MIN_ISR),
    "groups": ("groups",),
    "connectors": ("connectors",),
    TRANSACTIONS: (TRANSACTIONS,),
    "zookeeper": ("ZooKeeper",),
}
"""The parts that have a `watcher-blind` alert of their own, with the gaps in `not_known` that raise it."""

_TOPIC_READS: Final = ("topics", "topic nodes", "some topics", NO_TOPICS_RETURNED[0], HIDDEN_TOPICS[0])
"""The `what` of the failures that leave the list of topics incomplete."""
_BROKER_KINDS: Final = (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED)
_OUT_OF_SYNC_KINDS: Final = (ProblemKind.BROKER_CATCHING_UP, ProblemKind.BROKER_ISOLATED)
_EXPLAINS_GAP: Final[Mapping[str, tuple[ProblemKind, ...]]] = {
    "topics": (ProblemKind.ZOOKEEPER_UNREACHABLE,),
    "groups": _BROKER_KINDS,
    TRANSACTIONS: _BROKER_KINDS,
    "zookeeper": (ProblemKind.ZOOKEEPER_UNREACHABLE,),
}
"""The problems that explain missing data: ZooKeeper stores topic configs, and a group needs its coordinator."""
_DISK_KINDS: Final = (ProblemKind.LOG_DIRECTORY_FAILED, ProblemKind.DISK_FULL)
_GROUP_KINDS: Final = (
    ProblemKind.GROUP_STUCK,
    ProblemKind.GROUP_LOSING_RECORDS,
    ProblemKind.GROUP_BEHIND,
    ProblemKind.OPEN_TRANSACTION,
)
_CONNECTOR_KINDS: Final = (ProblemKind.CONNECTOR_FAILED, ProblemKind.TASK_FAILED)
_SAME_CAUSE: Final = {
    ProblemKind.BROKER_FENCED: ProblemKind.BROKER_MISSING,
    ProblemKind.BROKER_CUT_OFF: ProblemKind.BROKER_MISSING,
    ProblemKind.BROKER_FLAPPING: ProblemKind.BROKER_MISSING,
    ProblemKind.BROKER_ISOLATED: ProblemKind.BROKER_CATCHING_UP,
    ProblemKind.TASK_FAILED: ProblemKind.CONNECTOR_FAILED,
}
"""The kinds that count as the same cause as another kind.

A broker that keeps crashing alternates between missing and fenced, and one that is cut off is fenced in the metadata
of the others. Failed tasks have not recovered just because their connector failed. An isolated broker looks
like a lagging one until its own ISRs shrink.
"""
_PARTITION_KINDS: Final[Mapping[str, PartitionClass]] = {
    ProblemKind.PARTITIONS_OFFLINE: PartitionClass.OFFLINE,
    ProblemKind.UNDER_MIN_ISR: PartitionClass.UNDER_MIN_ISR,
    ProblemKind.UNDER_REPLICATED: PartitionClass.UNDER_REPLICATED,
}
_LISTED_LATE: Final = frozenset(
    {ProblemKind.GROUP_STUCK, ProblemKind.OPEN_TRANSACTION, ProblemKind.MOVE_STUCK, *_CONNECTOR_KINDS}
)
_MARGIN_S: Final = 120.0
_FOUND_WITHIN_S: Final[Mapping[str, float]] = {
    ProblemKind.DISK_FULL: growth.MIN_HISTORY_S + growth.SAMPLE_INTERVAL_S + _MARGIN_S,
    ProblemKind.MOVE_STUCK: reassignment_progress.STALLED_AFTER_S + _MARGIN_S,
    ProblemKind.BROKER_FLAPPING: flapping_module.WINDOW_S,
    ProblemKind.THROTTLE_LEFT: _MARGIN_S,
    ProblemKind.SLOW_BROKER: _MARGIN_S,
    ProblemKind.MIRROR_STOPPED: _MARGIN_S,
    ProblemKind.MIRROR_TASK_FAILED: _MARGIN_S,
    ProblemKind.INTERNAL_TOPIC_MISSING: _MARGIN_S,
    ProblemKind.CERTIFICATE_ENDS: _MARGIN_S,
    ProblemKind.DUPLICATE_ADDRESS: _MARGIN_S,
    ProblemKind.WRONG_ADDRESS: _MARGIN_S,
    ProblemKind.ZOOKEEPER_SERVER_MISSING: _MARGIN_S,
}
"""How long a watcher that has just started needs to detect each of these kinds again."""


def problem_observations(state: ClusterState, annotate: Annotate) -> Iterator[Observation]:
    """Yield an observation for each problem that can raise an alert.

    Problems that another problem explains are included: they fire no alert, but they have not recovered either.
    """
    leaving = {
        event_group.broker
        for event_group in state.timeline
        if event_group.is_open
        and event_group.head is not None
        and event_group.head.kind is Step.BROKER_SHUTTING_DOWN
    }
    sink_groups = {
        connector.key: connector.group
        for connector in state.connectors.unhealthy
        if connector.group is not None
    }
    flapping = {problem.subject.broker for problem in state.problems.of(ProblemKind.BROKER_FLAPPING)}
    for problem in state.problems.problems:
        if problem.affects_health and problem.kind in PENDING_PERIODS_S:
            subject = problem.subject
            is_broker_down = problem.kind in _BROKER_KINDS
            sink_group = sink_groups.get(subject.connector or "")
            yield Observation(
                cause=problem_key(_SAME_CAUSE.get(problem.kind, problem.kind), subject),
                key=problem.key,
                kind=str(problem.kind),
                severity=problem.severity,
                hold_s=PENDING_PERIODS_S[problem.kind],
                annotations=annotate(problem) if problem.counts else {},
                subject=_alert_subject(problem),
                since=problem.since,
                pending_since=_pending_from(problem, state.groups),
                is_explained=not problem.counts,
                is_planned=is_broker_down and subject.broker in leaving,
                is_capped=subject.group is not None or subject.connector is not None,
                related=() if sink_group is None else ((ProblemKind.GROUP_STUCK, sink_group),),
                critical_hold_s=_critical_pending_period_s(problem, flapping),
                state=_group_state(problem),
            )


def _group_state(problem: Problem) -> str:
    """Name the state of a group whose problem has the same key in other states."""
    return "no consumers" if problem.kind is ProblemKind.GROUP_BEHIND and problem.impact.members == 0 else ""


def _pending_from(problem: Problem, groups: GroupsSnapshot) -> float | None:
    """Return the backdated start of a pending period, for a problem that is listed only after it has lasted."""
    if problem.kind not in _LISTED_LATE or problem.since is None:
        return None
    detail = groups.details.get(problem.subject.group or "")
    if detail is None or detail.read_at is None:
        return problem.since
    # An outage that has just ended may have caused a stall that is found late.
    return max(problem.since, detail.read_at + COMMIT_GRACE_S - PENDING_PERIODS_S[problem.kind])


def _alert_subject(problem: Problem) -> str | None:
    """Return the broker, group, topic or flow whose recovery resolves the problem's alert."""
    subject = problem.subject
    if problem.kind in (ProblemKind.MIRROR_STOPPED, ProblemKind.MIRROR_TASK_FAILED):
        return subject.place
    return subject.group or subject.topic if subject.broker is None else str(subject.broker)


def _critical_pending_period_s(problem: Problem, flapping: Container[int | None]) -> float | None:
    """Return the total time for which a problem may be critical, if its own pending period would hide an outage.

    The warning for a broker that catches up takes minutes, and each drop of a flapping broker is too short to escalate.
    """
    is_drop = problem.kind in _BROKER_KINDS and problem.subject.broker in flapping
    if is_drop or problem.kind in _OUT_OF_SYNC_KINDS:
        return PENDING_PERIODS_S[ProblemKind.UNDER_MIN_ISR]
    return None


def blind_observation(reason: str) -> Observation:
    """Return the critical observation for a cluster that cannot be monitored when no listed problem explains why."""
    annotations = {"summary": "ktui watch cannot reach the cluster", "description": reason}
    return Observation(BLIND, BLIND, BLIND, Severity.RED, BLIND_PENDING_S, annotations)


def unsupported_gaps(state: ClusterState) -> set[str]:
    """Return the gaps in `not_known` for data that the server does not offer. An alert about them could never end."""
    gaps = {"groups"} if state.groups.is_unsupported else set()
    if all(fault.is_unsupported for fault in state.snapshot.faults if fault.what == MIN_ISR):
        gaps.add(MIN_ISR)
    return gaps.intersection(state.problems.not_known)


def partly_blind_observations(state: ClusterState) -> Iterator[Observation]:
    """Yield an observation for each part of the cluster that cannot be checked completely."""
    unknown = set(state.problems.not_known) - unsupported_gaps(state)
    for part, gaps in PARTS.items():
        if not unknown.isdisjoint(gaps):
            is_explained = bool(
                state.problems.of(ProblemKind.CLUSTER_UNREACHABLE, *_EXPLAINS_GAP.get(part, ()))
            )
            key = f"{BLIND}:{part}"
            is_outage = part == "zookeeper" and state.snapshot.discovered_outage is not None
            annotations = {
                "summary": "ZooKeeper seems down"
                if is_outage
                else f"ktui watch has incomplete data for {part}",
                "description": _missing_data_reason(part, state),
            }
            yield Observation(
                key,
                key,
                BLIND,
                Severity.AMBER,
                BLIND_PENDING_S if is_outage else PARTLY_BLIND_PENDING_S,
                annotations,
                is_explained=is_explained,
            )


def _missing_data_reason(part: str, state: ClusterState) -> str:
    """Return the first known reason why the data for one of the `PARTS` is incomplete."""
    groups = state.groups
    snapshot = state.snapshot
    reasons: Mapping[str, list[str | None]] = {
        "topics": [
            *(fault.reason for fault in snapshot.faults if fault.what in _TOPIC_READS),
            *(f"{MIN_ISR} is unknown: {fault.reason}" for fault in snapshot.faults if fault.what == MIN_ISR),
        ],
        "groups": [
            *(item.reason for item in groups.faults),
            *(item.reason for item in groups.details.values()),
        ],
        "connectors": [state.connectors.reason],
        "zookeeper": [
            fault.reason for fault in snapshot.faults if fault.kind is FailureKind.ZOOKEEPER_SUSPECTED
        ],
        TRANSACTIONS: [fault.reason for fault in state.transactions.faults],
    }
    return next(filter(None, reasons[part]), NO_RESPONSE_YET)


def is_confirmed_recovered(
    kind: str, subject: str | None, state: ClusterState, watched_s: float, hidden: Container[str] = ()
) -> bool:
    """Return whether a problem that is no longer listed has really ended, rather than become unobservable.

    `watched_s` is how long the cluster has been responding. `hidden` names the topics that exist but may not be
    described.
    """
    snapshot = state.snapshot
    unknown = state.problems.not_known
    if kind == BLIND:
        return True
    if watched_s < _FOUND_WITHIN_S.get(kind, 0.0) or not snapshot.brokers_loaded:
        return False
    if kind in _GROUP_KINDS:
        name = subject or ""
        return not Availability(snapshot).is_offline(name) and _has_group_recovered(
            name, state.groups, watched_s
        )
    if kind in _CONNECTOR_KINDS:
        return "connectors" not in unknown
    if kind in TRANSACTION_KINDS:
        return subject not in hidden and state.transactions.is_clear(subject)
    if kind == ProblemKind.SLOW_BROKER:
        return all(
            state.latency.has_recovered(each.id) for each in snapshot.brokers if str(each.id) == subject
        )
    if kind in (ProblemKind.MIRROR_STOPPED, ProblemKind.MIRROR_TASK_FAILED):
        log = MirrorLog.HEARTBEATS if kind == ProblemKind.MIRROR_STOPPED else MirrorLog.STATUS
        is_hidden = MirrorTopic(log, subject or "").name in hidden
        return "topics" not in unknown and not is_hidden and state.flows.is_judged(subject, log)
    if kind == ProblemKind.NO_CONTROLLER:
        return snapshot.controller is not None
    if kind == ProblemKind.CONTROLLER_MISSING:
        return snapshot.controller is not None and snapshot.quorum is not None
    if kind == ProblemKind.CLUSTER_UNREACHABLE:
        return True
    if kind in _PARTITION_KINDS and subject in hidden:
        return False
    return "topics" not in unknown and _has_subject_recovered(kind, subject, snapshot)


def _has_subject_recovered(kind: str, subject: str | None, snapshot: ClusterSnapshot) -> bool:
    """Return whether the snapshot confirms that a topic, broker or disk has recovered from this kind of problem."""
    if kind in _PARTITION_KINDS:
        # Partitions that a lost broker took down are listed under that broker, and no longer under their topic.
        topic = None if subject is None else snapshot.topics.get(subject)
        return topic is None or not _may_have_class_or_worse(_PARTITION_KINDS[kind], topic.health)
    broker = next((candidate for candidate in snapshot.brokers if str(candidate.id) == subject), None)
    if kind == ProblemKind.BROKER_NOT_RESPONDING and broker is not None:
        return broker.state is not BrokerState.MISSING
    if kind == ProblemKind.BROKER_CUT_OFF and broker is not None and broker.state is BrokerState.UP:
        if snapshot.mode is Mode.ZOOKEEPER:
            return snapshot.controller is not None and broker.silent_since is None
        return snapshot.quorum is not None and is_fetching(snapshot.quorum, broker.id) is not False
    if kind in _OUT_OF_SYNC_KINDS and broker is not None:
        # The replicas of a broker that is down or silent are listed under another problem.
        is_running = broker.state is BrokerState.UP and broker.silent_since is None
        return broker.id not in snapshot.shares or (is_running and not snapshot.topics.health.unjudged)
    if kind in _BROKER_KINDS and broker is not None and broker.id in snapshot.shares:
        # Without min.insync.replicas, a broker that is still away may still be blocking writes.
        return broker.state is BrokerState.UP or not snapshot.topics.health.unjudged
    if kind in _DISK_KINDS and broker is not None and broker.id in snapshot.shares:
        directories = snapshot.sizes.directories.get(broker.id)
        if broker.state is not BrokerState.UP or directories is None:
            return False
        # A disk that fills up fails, and then reports no size.
        return kind != ProblemKind.DISK_FULL or not any(directory.error for directory in directories)
    return True


def _may_have_class_or_worse(partition_class: PartitionClass, health: PartitionHealth) -> bool:
    """Return whether any partition may be in the given class or a worse one.

    If min.insync.replicas is unknown, a short ISR may be below it.
    """
    is_unknown = partition_class is PartitionClass.UNDER_MIN_ISR and health.unjudged > 0
    return is_unknown or any(
        map(health.of_class, CLASSES_WORST_FIRST[: CLASSES_WORST_FIRST.index(partition_class) + 1])
    )


def _has_group_recovered(name: str, groups: GroupsSnapshot, watched_s: float) -> bool:
    """Return whether a group's data is fresh and complete enough to confirm that its problem has ended."""
    listed = groups.by_name.get(name)
    detail = groups.details.get(name)
    if listed is None:
        # A watcher that starts during a coordinator move has not seen the group yet.
        return groups.is_listed and not groups.stale_coordinators and watched_s >= _MARGIN_S
    if detail is None or detail.partitions is None or groups.is_unread(name):
        return False
    if detail.standby_of is not None or has_finished_run(detail):
        return True
    detail = as_consumed(detail)
    has_watched = watched_s >= ALERTS.default_timeout_s + _MARGIN_S
    # Records from before the watcher started have only their producer's timestamp, which may be too recent.
    is_dated = has_age(detail) and (has_watched or 2 * (detail.behind_s or 0.0) <= watched_s)
    if detail.status is LagStatus.OK:
        return is_dated or not detail.lag  # Otherwise it may still be an hour behind.
    if is_dated and (detail.behind_s or 0.0) < FAR_BEHIND_S and detail.lost == 0:
        return True  # A scheduled job leaves as soon as it has caught up.
    if (listed.state if detail.description is None else detail.description.state) in EMPTY_STATES:
        # Its consumers are gone: it is not listed as stuck any more, but records wait unless its topics are gone too.
        return not detail.partitions and not detail.is_partial and detail.reason is None
    return (
        has_watched
        and not detail.is_partial
        and all(partition.end is not None for partition in detail.partitions or ())
    )
