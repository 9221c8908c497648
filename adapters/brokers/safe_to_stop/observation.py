"""Pure functions that derive the inputs of a rolling restart: node states, and problems that no restart explains."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, StopAssessment
from ktui.adapters.brokers.safe_to_stop.rolling_restart import RestartNodeState
from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, QuorumReplica
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.problems.controllers import confirmed_down_controllers
from ktui.adapters.cluster.problems.quorum_lag import has_current_log
from ktui.adapters.problems.model import Problem, ProblemKind, Severity

CONTROLLER_TIMEOUT_S: Final = 2.5
"""The time without a fetch after which a controller counts as down. It normally fetches twice per second."""
_PARTITION_PROBLEMS: Final = (
    ProblemKind.PARTITIONS_OFFLINE,
    ProblemKind.UNDER_MIN_ISR,
    ProblemKind.UNDER_REPLICATED,
)
_OUT_OF_SYNC_KINDS: Final = (
    ProblemKind.UNDER_REPLICATED,
    ProblemKind.BROKER_CATCHING_UP,
    ProblemKind.BROKER_ISOLATED,
)


def node_statuses(
    snapshot: ClusterSnapshot,
    assessment: StopAssessment | None = None,
    absent: Mapping[int, int] | None = None,
) -> Iterator[RestartNodeState]:
    """Yield the current state of each broker and dedicated controller.

    Without `assessment`, `may_stop` is unknown. `absent` holds the result of `count_displaced_leaders`, if it was
    computed.
    """
    active = None if snapshot.controller is None else snapshot.controller.id
    if snapshot.quorum is not None:
        active = snapshot.quorum.leader_id
    silent = frozenset(_unresponsive_brokers(assessment))

    def may_stop(id: int) -> bool | None:
        verdict = None if assessment is None else assessment.verdict_for(id)
        return None if verdict is None else verdict.may_stop

    for broker in snapshot.brokers:
        share = snapshot.shares.get(broker.id, EMPTY_SHARE)
        is_up = broker.state is BrokerState.UP
        yield RestartNodeState(
            broker.id,
            is_up and broker.id not in silent,
            may_stop(broker.id),
            is_active=broker.id == active,
            since=broker.since,
            copies=share.replicas,
            behind=share.replicas - share.in_sync,
            leaders_away=None if absent is None else absent.get(broker.id, 0),
            is_only_silent=is_up and broker.id in silent,
            epoch=broker.epoch,
        )
    brokers = {broker.id for broker in snapshot.brokers}
    for id, is_up in _controller_liveness(snapshot):
        if id not in brokers:
            yield RestartNodeState(id, is_up, may_stop(id), is_controller=True, is_active=id == active)


def _unresponsive_brokers(assessment: StopAssessment | None) -> Iterator[int]:
    """Yield the brokers that the metadata lists as up but that did not respond to the stop check."""
    for verdict in () if assessment is None else assessment.verdicts:
        for reason in verdict.blocks:
            if reason.unseen is MissingEvidence.BROKERS:
                yield from reason.waits_for


def _controller_liveness(snapshot: ClusterSnapshot) -> Iterator[tuple[int, bool]]:
    """Yield each KRaft controller's ID and whether it is up.

    Up means that it follows the leader's log or, if there is no leader, that it responds. Unreachable controllers
    are left out.
    """
    if snapshot.quorum is not None:
        for voter in snapshot.quorum.voters:
            yield voter.id, voter.id == snapshot.quorum.leader_id or _is_following(snapshot, voter)
        return
    gone = confirmed_down_controllers(snapshot.controllers)
    for controller in snapshot.controllers:
        if controller.id is not None and (controller.responds or controller in gone):
            yield controller.id, bool(controller.responds)


def _is_following(snapshot: ClusterSnapshot, voter: QuorumReplica) -> bool:
    """Return whether a voter has recently caught up with the leader or, if that is unknown, is not known to lag."""
    age_s = voter.caught_up_age_s
    return has_current_log(snapshot, voter) is not False if age_s is None else age_s <= CONTROLLER_TIMEOUT_S


def unexplained_problems(
    problems: Iterable[Problem], snapshot: ClusterSnapshot, restarting: Collection[int]
) -> Iterator[str]:
    """Yield the keys of critical and under-replication problems that the restarting nodes do not explain."""
    for problem in problems:
        about = problem.subject
        is_broken = problem.severity is Severity.RED or problem.kind in _OUT_OF_SYNC_KINDS
        if not is_broken or about.broker in restarting or about.controller in restarting:
            continue
        if not _is_caused_by_restart(problem, snapshot, restarting):
            yield problem.key


def _is_caused_by_restart(problem: Problem, snapshot: ClusterSnapshot, restarting: Collection[int]) -> bool:
    """Return whether this is a partition problem whose partitions all have a replica on a restarting broker."""
    if problem.kind not in _PARTITION_PROBLEMS or not restarting:
        return False
    topic = snapshot.topics.get(problem.subject.topic or "")
    if topic is None:
        return True  # It summarizes many unnamed topics. If it outlasts the restart, it is reported then.
    return all(
        not frozenset(restarting).isdisjoint(partition_at(topic.table, index).replicas)
        for index in problem.subject.partitions
        if index < topic.partition_count
    )
