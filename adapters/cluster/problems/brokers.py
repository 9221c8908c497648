"""Detects an unreachable cluster and brokers that are down, and counts the partitions that each broker affects."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.misreported_brokers import brokers_without_listener, hung_brokers, may_lead_unseen
from ktui.adapters.cluster.model import (
    CLUSTER_MISMATCH,
    MISSING_LISTENER,
    NO_BROKER,
    SHARED_ADDRESS,
    VERSIONS,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.cluster.problems.impact import impact_field, lacks_replica, may_refuse_writes
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    broker_health,
    cut_off_since,
    has_fetched_while_missing,
    has_running_controller,
    is_zookeeper_suspected,
)
from ktui.adapters.cluster.problems.replica_deficits import (
    DeficitCounts,
    ReplicaDeficit,
    count_deficits,
    count_offline,
    only_topic_with,
)
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

DOWN_BROKER_KINDS: Final = {
    BrokerState.MISSING: ProblemKind.BROKER_MISSING,
    BrokerState.FENCED: ProblemKind.BROKER_FENCED,
}
"""The problem kind for each state of a down broker.

A broker that is shutting down leaves on purpose and has handed over its leaderships, so it is not listed.
"""
_STALE_WARNING: Final = (
    "this broker's replicas are stale, so starting it first would lose records in an unclean leader election"
)
_MAYBE_STALE_WARNING: Final = (
    "start with the broker that stopped last, or an unclean leader election could lose records"
)
_ALL_STALE_WARNING: Final = (
    "every start order risks electing a stale replica; set unclean.leader.election.enable=false to avoid "
    "losing records"
)
_STARTING: Final = "this node's controller is up, so the broker is probably still starting"
_RUNNING: Final = "it fetches the metadata log, so its process is running; it may still be starting"
_UNREGISTERED: Final = "it fetches the metadata log, but a broker registers only at startup"
_NO_QUORUM_ACCESS: Final = (
    "its metadata is stale; check controller.quorum.bootstrap.servers or controller.quorum.voters, and its "
    "network path to the controllers"
)
_DROPPED: Final = "it responds, but the controller has dropped it; check its network path to ZooKeeper"
_UNINFORMED: Final = (
    "it is registered, but misses the controller's updates; check the network path between them"
)
_SILENT: Final = "still registered, but hung, stopped or cut off from this machine"
_REFUSING: Final = (
    "still registered, but refuses connections from this machine; unless it is starting or stopping, check "
    "advertised.listeners or use --via"
)
_NOT_FENCED: Final = "Kafka still lists it as active; it has stopped, or refuses only this machine"
CLUSTER_UNREACHABLE_KEY: Final = problem_key(ProblemKind.CLUSTER_UNREACHABLE, ProblemSubject())


def check_cluster_unreachable(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem if no broker responds, so that nothing can be read or written from this machine."""
    if (fault := snapshot.listener_fault or snapshot.authentication_fault) is not None:
        build = _authentication_problem if fault.is_authentication else _unreachable_listeners_problem
        yield build(snapshot, fault)
        return
    since = None
    reason = "no broker is registered"
    kind = None
    if snapshot.is_unanswered:
        failure = next(fault for fault in snapshot.faults if (fault.what, fault.where) == NO_BROKER)
        has_responded = SourceName.POLL in snapshot.sources
        since = failure.since if has_responded else None
        reason = failure.reason
        kind = failure.kind
    elif not snapshot.brokers_loaded or any(
        broker.state is not BrokerState.MISSING for broker in snapshot.brokers
    ):
        return  # with no address to query, the registrations show whether any broker is up
    # While the network may be the cause, other clients may be unaffected.
    offline = 0 if kind is not None and kind.is_inconclusive else snapshot.topics.partition_count
    impact = ProblemImpact(offline=offline, count=len(snapshot.brokers) or None)
    if snapshot.has_bootstrap_failed:
        health = snapshot.topics.health  # from ZooKeeper
        impact = ProblemImpact(offline=health.offline, refuse_writes=health.under_min_isr)
    yield Problem(
        kind=ProblemKind.CLUSTER_UNREACHABLE,
        subject=ProblemSubject(),
        severity=Severity.RED,
        since=since,
        impact=impact,
        next=SuggestedAction.START,
        reason=reason,
        failure=kind,
        may_be_running=snapshot.has_bootstrap_failed,
    )


def _authentication_problem(snapshot: ClusterSnapshot, fault: ReadFailure) -> Problem:
    """Return the problem for expired or rejected credentials, which have no impact on the cluster."""
    return Problem(
        ProblemKind.CLUSTER_UNREACHABLE,
        ProblemSubject(),
        Severity.RED,
        fault.since if SourceName.POLL in snapshot.sources else None,
        next=SuggestedAction.AUTHENTICATE,
        reason=fault.reason,
        failure=fault.kind,
    )


def _unreachable_listeners_problem(snapshot: ClusterSnapshot, fault: ReadFailure) -> Problem:
    """Return the problem for unreachable advertised listeners.

    The cluster may still serve other clients, so no partition is counted as offline.
    """
    if fault.kind is FailureKind.WAS_REACHABLE:
        return Problem(
            ProblemKind.CLUSTER_UNREACHABLE,
            ProblemSubject(),
            Severity.RED,
            fault.since,
            next=SuggestedAction.START,
            reason=fault.reason,
            failure=fault.kind,
        )
    up = (broker for broker in snapshot.brokers if broker.state is BrokerState.UP)
    addresses = (
        str(Address(broker.host, broker.port)) for broker in up if broker.host and broker.port is not None
    )
    subject = ProblemSubject(advertised=next(addresses, None))
    return Problem(
        ProblemKind.CLUSTER_UNREACHABLE,
        subject,
        Severity.RED,
        next=SuggestedAction.CHECK_LISTENERS,
        reason=fault.reason,
    )


def check_cluster_mismatch(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each bootstrap or advertised address that leads to another cluster."""
    for fault in snapshot.faults:
        if fault.what == CLUSTER_MISMATCH:
            subject = ProblemSubject(place=fault.where)
            reason = f"{fault.where} {fault.reason}"
            yield Problem(ProblemKind.CLUSTER_MISMATCH, subject, Severity.RED, fault.since, reason=reason)


def check_down_brokers(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each missing or fenced broker, with its effect on partitions and a safe start order."""
    unlisted = brokers_without_listener(snapshot.faults)
    down = [each for each in snapshot.brokers if each.state in DOWN_BROKER_KINDS and each.id not in unlisted]
    if not down:
        return
    down_ids = frozenset(broker.id for broker in down)
    deficits = _deficits_by_broker(count_deficits(snapshot.topics), down_ids)
    offline = _deficits_by_broker(count_offline(snapshot.topics, snapshot.leader_candidates), down_ids)
    order = {broker: _brokers_to_start_first(broker, offline[broker], down_ids) for broker in down_ids}
    for broker in down:
        affected = deficits[broker.id]
        impact = replace(
            summarize_deficits(affected), topic=only_unavailable_topic(snapshot.topics, affected)
        )
        severity = Severity.AMBER
        action = SuggestedAction.START if broker.state is BrokerState.MISSING else SuggestedAction.INVESTIGATE
        if impact.offline or impact.refuse_writes:
            severity = Severity.RED
        elif is_drained(snapshot, broker.id):
            # ZooKeeper removes a broker's registration automatically.
            severity = Severity.NOTE
            action = action if snapshot.mode is Mode.ZOOKEEPER else SuggestedAction.UNREGISTER
        first = order[broker.id] if action is SuggestedAction.START else None
        reason = None if first is None else _STALE_WARNING if first else _MAYBE_STALE_WARNING
        if first and _has_start_order_cycle(broker.id, order):
            first = ()
            reason = _ALL_STALE_WARNING
        if severity is not Severity.NOTE and cut_off_since(snapshot, broker.id) is not None and first is None:
            action, reason = _advice_for_stale(snapshot, broker)
        yield Problem(
            kind=DOWN_BROKER_KINDS[broker.state],
            subject=ProblemSubject(broker=broker.id),
            severity=severity,
            since=broker.outage_since,
            impact=impact,
            next=action,
            reason=reason,
            may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
            start_first=first,
            first_may_be_running=any(
                _sign_of_life(snapshot, each) for each in down if each.id in (first or ())
            ),
        )


def check_missing_listeners(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each broker that lacks ktui's listener. It is critical if the broker leads partitions."""
    for fault in snapshot.faults:
        if fault.what == MISSING_LISTENER and fault.is_urgent and (broker := fault.broker) is not None:
            affected = _deficits_by_broker(count_deficits(snapshot.topics), frozenset({broker}))[broker]
            impact = summarize_deficits(affected)
            # ZooKeeper and the metadata log name the leaders that the brokers withhold.
            leads = snapshot.shares.get(broker, EMPTY_SHARE).leaders or may_lead_unseen(snapshot, broker)
            blocks_clients = impact.offline or impact.refuse_writes or leads
            yield Problem(
                ProblemKind.BROKER_MISSING,
                ProblemSubject(broker=broker),
                Severity.RED if blocks_clients else Severity.AMBER,
                impact=impact,
                next=SuggestedAction.ADD_LISTENER,
                reason=fault.reason,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
                may_be_running=True,
            )


def _advice_for_stale(snapshot: ClusterSnapshot, broker: Broker) -> tuple[SuggestedAction, str]:
    """Return the next step and the reason for a broker that responds with stale metadata."""
    if snapshot.mode is Mode.KRAFT:
        return SuggestedAction.CHECK_QUORUM_ACCESS, _NO_QUORUM_ACCESS
    return (
        SuggestedAction.CHECK_CONTROLLER_ACCESS,
        _UNINFORMED if broker.state is BrokerState.UP else _DROPPED,
    )


def mark_if_zookeeper_suspected(snapshot: ClusterSnapshot, problem: Problem) -> Problem:
    """Mark a missing broker as blocked if ZooKeeper may be down and ktui cannot query it directly."""
    is_stopped = problem.kind is ProblemKind.BROKER_MISSING and problem.next not in (
        SuggestedAction.CHECK_CONTROLLER_ACCESS,
        SuggestedAction.ADD_LISTENER,
    )
    if not is_stopped or not (snapshot.may_brokers_lack_zookeeper or is_zookeeper_suspected(snapshot)):
        return problem
    return replace(
        problem, blocked_by=ProblemKind.ZOOKEEPER_UNREACHABLE, failure=FailureKind.ZOOKEEPER_SUSPECTED
    )


def mark_if_starting(snapshot: ClusterSnapshot, problem: Problem) -> Problem:
    """Mark a missing broker whose process is already running. Return any other problem unchanged."""
    if problem.kind is not ProblemKind.BROKER_MISSING or problem.subject.broker is None:
        return problem
    broker = snapshot.broker(problem.subject.broker)
    if broker is None or problem.next is SuggestedAction.ADD_LISTENER:
        return problem
    is_running = has_fetched_while_missing(snapshot, broker)
    doubts = (
        each.reason for each in snapshot.faults if (each.what, each.broker) == (MISSING_LISTENER, broker.id)
    )
    if is_running and (doubt := next(doubts, None)):
        return replace(problem, may_be_running=True, reason="; ".join(filter(None, (doubt, problem.reason))))
    if is_running and broker.is_unregistered:
        return replace(problem, next=SuggestedAction.RESTART_BROKER, reason=problem.reason or _UNREGISTERED)
    if (sign := _sign_of_life(snapshot, broker)) is not None:
        reason = sign if problem.reason in (None, sign) else f"{sign}; {problem.reason}"
        return replace(problem, may_be_running=True, reason=reason)
    if has_running_controller(snapshot, broker):
        return replace(problem, may_be_running=True, reason=problem.reason or _STARTING)
    return replace(problem, may_be_running=True, reason=problem.reason or _RUNNING) if is_running else problem


def _sign_of_life(snapshot: ClusterSnapshot, broker: Broker) -> str | None:
    """Return the reason if ktui's own connections show that a missing broker is running, or else None."""
    if cut_off_since(snapshot, broker.id) is not None:
        return _advice_for_stale(snapshot, broker)[1]
    return hung_brokers(snapshot.faults).get(broker.id)


def check_cut_off_brokers(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each broker that is cut off from the controller, but still listed as active.

    It is critical, because the metadata is then stale and hides what the controller did to the broker's partitions.
    """
    for broker in snapshot.brokers:
        health = broker_health(snapshot, broker)
        if health.condition is NodeCondition.CUT_OFF:
            action, reason = _advice_for_stale(snapshot, broker)
            ends = (broker.id,) if snapshot.controller is None else (broker.id, snapshot.controller.id)
            isolated = (problem_key(ProblemKind.BROKER_ISOLATED, ProblemSubject(broker=end)) for end in ends)
            yield Problem(
                ProblemKind.BROKER_CUT_OFF,
                ProblemSubject(broker=broker.id),
                Severity.RED,
                health.since,
                next=action,
                reason=reason,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY, *isolated),
                is_at_least=True,
            )


def refusing_brokers(snapshot: ClusterSnapshot) -> set[int | None]:
    """Return the brokers that refused a probe or the request for their versions."""
    return {
        fault.broker
        for fault in snapshot.faults
        if fault.what == VERSIONS and fault.kind is FailureKind.REFUSED
    } | {broker.id for broker in snapshot.brokers if broker.is_refusing}


def check_silent_brokers(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a warning for each active broker that does not respond. Other clients may still reach it."""
    refusing = refusing_brokers(snapshot)
    for broker in snapshot.brokers:
        health = broker_health(snapshot, broker)
        if health.condition is NodeCondition.NOT_RESPONDING and health.since is not None:
            yield Problem(
                kind=ProblemKind.BROKER_NOT_RESPONDING,
                subject=ProblemSubject(broker=broker.id),
                severity=Severity.AMBER,
                since=health.since,
                impact=ProblemImpact(may_stall=snapshot.shares.get(broker.id, EMPTY_SHARE).in_sync),
                next=SuggestedAction.CHECK_BROKER,
                reason=_SILENT if broker.id not in refusing else _NOT_FENCED if broker.version else _REFUSING,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
                # Without a version, the broker has never responded, and may have hung before ktui connected.
                is_at_least=broker.version is None,
                failure=FailureKind.REFUSED if broker.id in refusing else None,
            )


def check_shared_addresses(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each address that several brokers advertise. It is a note if it may be a gateway."""
    for fault in snapshot.faults:
        if fault.what == SHARED_ADDRESS:
            yield Problem(
                ProblemKind.DUPLICATE_ADDRESS,
                ProblemSubject(place=fault.where),
                Severity.RED if fault.is_urgent else Severity.NOTE,
                next=SuggestedAction.FIX_ADDRESS if fault.is_urgent else SuggestedAction.INVESTIGATE,
                reason=fault.reason,
                may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
            )


def _brokers_to_start_first(
    broker: int, offline: DeficitCounts, down: Collection[int]
) -> tuple[int, ...] | None:
    """Return the down brokers that have newer data than this broker for its offline partitions.

    The result is None if starting this broker cannot lose records, and empty if it is unknown which replica was
    in sync last.
    """
    stale = [deficit for deficit in offline if len(deficit.out) > 1 and broker not in deficit.last_in_sync]
    if not stale:
        return None
    return tuple(sorted({other for deficit in stale for other in deficit.last_in_sync if other in down}))


def _has_start_order_cycle(broker: int, order: Mapping[int, tuple[int, ...] | None]) -> bool:
    """Check for a cycle in the start order, as when each broker was the last in-sync replica of some partition."""
    seen: set[int] = set()
    pending = {*(order[broker] or ())}
    while pending and broker not in pending:
        seen |= pending
        pending = {earlier for other in pending for earlier in order[other] or ()} - seen
    return bool(pending)


def is_drained(snapshot: ClusterSnapshot, broker: int) -> bool:
    """Return whether the broker is known to hold no replicas while others do, which makes its absence harmless."""
    knows_all = snapshot.knows_topics and not snapshot.hides_topics
    return knows_all and bool(snapshot.shares) and broker not in snapshot.shares


def down_broker_keys(brokers: Collection[Broker], among: Collection[int]) -> tuple[str, ...]:
    """Return the keys of the problems that could explain a failure on the brokers in `among`.

    The first key is that of an unreachable cluster. One follows for each of these brokers that is down.
    """
    kinds = {broker.id: DOWN_BROKER_KINDS.get(broker.state) for broker in brokers}
    candidates = ((kinds.get(broker), broker) for broker in among)
    return (
        CLUSTER_UNREACHABLE_KEY,
        *(
            problem_key(kind, ProblemSubject(broker=broker))
            for kind, broker in candidates
            if kind is not None
        ),
    )


def _deficits_by_broker(deficits: DeficitCounts, down: frozenset[int]) -> Mapping[int, DeficitCounts]:
    """Group the replica deficits by each down broker that is out of sync in them.

    There are thousands of distinct deficits if a third of a large cluster is down.
    """
    found: dict[int, dict[ReplicaDeficit, int]] = {broker: {} for broker in down}
    for deficit, count in deficits.items():
        for broker in down.intersection(deficit.out):
            found[broker][deficit] = count
    return found


def only_unavailable_topic(topics: TopicMap, affected: DeficitCounts) -> str | None:
    """Return the one topic that these deficits leave offline or, if none is offline, under min ISR.

    The result is None if there is no such topic or more than one.
    """
    for partition_class in (PartitionClass.OFFLINE, PartitionClass.UNDER_MIN_ISR):
        if worst := {deficit for deficit in affected if deficit.which is partition_class}:
            return only_topic_with(topics, worst)
    return None


def summarize_deficits(lacks: DeficitCounts) -> ProblemImpact:
    """Return an `ProblemImpact` that counts the affected partitions by consequence, such as offline or rejecting
    writes.
    """
    counts: Counter[str] = Counter()
    for deficit, count in lacks.items():
        counts[impact_field(deficit)] += count
    return ProblemImpact(
        offline=counts["offline"],
        refuse_writes=counts["refuse_writes"],
        one_from_refusing=counts["one_from_refusing"],
        one_from_offline=counts["one_from_offline"],
        lack_a_copy=counts["lack_a_copy"],
        under_replicated=sum(count for deficit, count in lacks.items() if lacks_replica(deficit)),
        may_refuse_writes=sum(count for deficit, count in lacks.items() if may_refuse_writes(deficit)),
    )
