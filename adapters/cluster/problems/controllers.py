"""Detects a missing active controller, an unreachable ZooKeeper, and quorum voters that are down or lagging."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.misreported_brokers import hung_brokers
from ktui.adapters.cluster.model import (
    ZOOKEEPER_NOT_RESPONDING,
    ZOOKEEPER_SERVER,
    BrokerState,
    ClusterSnapshot,
    ControllerProbe,
    Mode,
    Quorum,
    QuorumReplica,
)
from ktui.adapters.cluster.problems.brokers import CLUSTER_UNREACHABLE_KEY, down_broker_keys
from ktui.adapters.cluster.problems.node_states import NodeCondition, broker_health, brokers_in, voter_health
from ktui.adapters.cluster.problems.quorum_lag import has_current_log, lagging_voters
from ktui.adapters.cluster.problems.quorum_replicas import controllers_to_add, replacement_of
from ktui.adapters.cluster.problems.stalls import count_stalled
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

NO_CONTROLLER_KEY: Final = problem_key(ProblemKind.NO_CONTROLLER, ProblemSubject())
ZOOKEEPER_UNREACHABLE_KEY: Final = problem_key(ProblemKind.ZOOKEEPER_UNREACHABLE, ProblemSubject())

_BROKER_CHECK_S: Final = 12.0
"""The time within which ktui or the controller notices that the broker of a combined node is silent."""
_RECORDED_PREFIX: Final = "ZooKeeper does not answer; "
"""The wording of `ZOOKEEPER_NOT_RESPONDING` in older recordings."""


def check_controllers(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield the problems with ZooKeeper, the active controller and the voters of the KRaft quorum."""
    if snapshot.mode is not Mode.KRAFT:
        yield from _check_zookeeper(snapshot)
        yield from _check_zookeeper_servers(snapshot)
    if not snapshot.has_no_controller and not _is_every_node_silent(snapshot):
        yield from _check_voters(snapshot)
        yield from _check_non_voters(snapshot)
    elif snapshot.mode is Mode.ZOOKEEPER:
        reason = snapshot.controller_reason
        causes = (*_zookeeper_outage_keys(snapshot), CLUSTER_UNREACHABLE_KEY)
        yield Problem(
            ProblemKind.NO_CONTROLLER, ProblemSubject(), Severity.RED, reason=reason, may_follow_from=causes
        )
    else:
        yield _no_leader_problem(snapshot)
        for probe in _controllers_to_recover(snapshot):
            yield _missing_controller_problem(snapshot, probe)


def _is_every_node_silent(snapshot: ClusterSnapshot) -> bool:
    """Return whether no broker and no controller responds, so that none is left to report a lost quorum."""
    is_unanswered = snapshot.is_unanswered and snapshot.authentication_fault is None
    responses = {probe.responds for probe in snapshot.controllers}
    return is_unanswered and snapshot.controller is None and responses == {False}


def _check_zookeeper(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem if ZooKeeper is unreachable. It is only a warning if the brokers still reach it."""
    if (fault := snapshot.zookeeper_fault) is None:
        return
    kind = ProblemKind.ZOOKEEPER_UNREACHABLE
    subject = ProblemSubject()
    since = fault.since if SourceName.ZOOKEEPER in snapshot.sources else None
    reason = fault.reason.removeprefix(ZOOKEEPER_NOT_RESPONDING).removeprefix(_RECORDED_PREFIX)
    if snapshot.only_ktui_lacks_zookeeper:
        yield Problem(
            kind,
            subject,
            Severity.AMBER,
            since,
            next=SuggestedAction.CHECK_NETWORK,
            reason=reason,
            may_be_running=not snapshot.may_brokers_lack_zookeeper,
        )
    else:
        impact = ProblemImpact(stalled=count_stalled(snapshot))
        # Only a refused connection shows that ZooKeeper is stopped.
        is_stopped = fault.kind is FailureKind.REFUSED
        yield Problem(
            kind=kind,
            subject=subject,
            severity=Severity.RED,
            since=since,
            impact=impact,
            next=SuggestedAction.START,
            reason=reason,
            may_be_running=not is_stopped,
        )


def _zookeeper_outage_keys(snapshot: ClusterSnapshot) -> tuple[str, ...]:
    """Return ZooKeeper's problem as a possible cause, unless it affects only ktui."""
    return () if snapshot.only_ktui_lacks_zookeeper else (ZOOKEEPER_UNREACHABLE_KEY,)


def _check_zookeeper_servers(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each voter that does not serve. It is a warning if the next failure loses the majority."""
    for fault in snapshot.faults:
        if fault.what == ZOOKEEPER_SERVER:
            yield Problem(
                ProblemKind.ZOOKEEPER_SERVER_MISSING,
                ProblemSubject(place=fault.where),
                Severity.AMBER if fault.is_urgent else Severity.NOTE,
                next=SuggestedAction.START,
                reason=fault.reason,
                may_follow_from=(ZOOKEEPER_UNREACHABLE_KEY,),
                may_be_running=True,
            )


def unresponsive_controllers(probes: Sequence[ControllerProbe]) -> list[ControllerProbe]:
    """Return the controllers that do not respond, although they should be reachable from this machine."""
    return [probe for probe in probes if probe.responds is False]


def confirmed_down_controllers(probes: Sequence[ControllerProbe]) -> list[ControllerProbe]:
    """Return the unresponsive controllers, unless a firewall in front of all controllers would look the same."""
    is_route_open = len(probes) == 1 or any(probe.responds for probe in probes)
    return [probe for probe in unresponsive_controllers(probes) if is_route_open or probe.is_confirmed_down]


def _controllers_to_recover(snapshot: ClusterSnapshot) -> list[ControllerProbe]:
    """Return the unresponsive controllers, except one whose node runs the last broker that responds."""
    up = brokers_in(snapshot, NodeCondition.UP)
    return [probe for probe in unresponsive_controllers(snapshot.controllers) if up != {probe.id}]


def quorum_majority(voters: int) -> int:
    """Return the number of voters that make a majority."""
    return voters // 2 + 1


def _no_leader_problem(snapshot: ClusterSnapshot) -> Problem:
    """Return the problem for a KRaft quorum without a leader, including how many voters it lacks for a majority."""
    probes = snapshot.controllers
    down = _controllers_to_recover(snapshot)
    responding = sum(1 for probe in probes if probe.responds)
    shortfall = quorum_majority(len(probes)) - sum(probe.can_vote for probe in probes) if probes else 0
    # Only a leader reports replaced disks. If ktui never saw one, a controller that responds may have no vote.
    are_voters_confirmed = any(probe.log_end is not None for probe in probes)
    return Problem(
        kind=ProblemKind.NO_CONTROLLER,
        subject=ProblemSubject(controllers=tuple(probe.id for probe in down if probe.id is not None)),
        severity=Severity.RED,
        since=_majority_lost_at(probes, down),
        impact=ProblemImpact(
            may_fail=-shortfall if down and shortfall > 0 else None,
            count=len(probes) or None,
            stalled=count_stalled(snapshot),
        ),
        next=SuggestedAction.START
        if down and (shortfall > 0 or not are_voters_confirmed)
        else SuggestedAction.WAIT
        if _has_elected_leader(probes)
        else SuggestedAction.INVESTIGATE,
        reason=snapshot.controller_reason,
        may_follow_from=()
        if responding
        else (CLUSTER_UNREACHABLE_KEY,),  # no node is left to report a leader
        may_be_running=any(_may_be_hung(snapshot, probe) for probe in down),
    )


def _has_elected_leader(probes: Sequence[ControllerProbe]) -> bool:
    """Return whether a majority follows a responding leader. Voters that respond to ktui may not reach each other."""
    voters = [probe for probe in probes if probe.can_vote]
    votes = Counter(probe.leader_id for probe in voters if probe.leader_id is not None)
    return any(votes[probe.id] >= quorum_majority(len(probes)) for probe in voters if probe.id is not None)


def _may_be_hung(snapshot: ClusterSnapshot, probe: ControllerProbe) -> bool:
    """Return whether the controller or the broker of its combined node is hung, or that broker is still active."""
    if probe.is_hung or probe.id in hung_brokers(snapshot.faults):
        return True
    broker = None if probe.id is None else snapshot.broker(probe.id)
    return broker is not None and broker.state is BrokerState.UP


def _majority_lost_at(probes: Sequence[ControllerProbe], down: Sequence[ControllerProbe]) -> float | None:
    """Return the time of the controller failure that cost the quorum its majority, or None if it has one or
    that is unknown.
    """
    spare = len(probes) - quorum_majority(len(probes))
    if not down or len(down) <= spare:
        return None
    return sorted(down, key=lambda probe: probe.since or 0.0)[spare].since


def _missing_controller_problem(
    snapshot: ClusterSnapshot, probe: ControllerProbe, impact: ProblemImpact | None = None
) -> Problem:
    """Return the problem for a controller that does not respond."""
    subject = ProblemSubject(controller=probe.id, place=probe.address if probe.id is None else None)
    return Problem(
        kind=ProblemKind.CONTROLLER_MISSING,
        subject=subject,
        severity=Severity.AMBER,
        since=probe.since,
        impact=impact or ProblemImpact(),
        next=SuggestedAction.START,
        reason=probe.reason,
        may_follow_from=(NO_CONTROLLER_KEY, *_combined_node_keys(snapshot, probe.id)),
        may_be_running=_may_be_hung(snapshot, probe),
    )


def _combined_node_keys(snapshot: ClusterSnapshot, controller: int | None) -> tuple[str, ...]:
    """Return the keys of the broker with the same node ID, if any, so that a combined node is reported once."""
    if controller is None or snapshot.broker(controller) is None:
        return ()
    kinds = (ProblemKind.BROKER_CUT_OFF, ProblemKind.BROKER_NOT_RESPONDING)
    subject = ProblemSubject(broker=controller)
    return (
        *down_broker_keys(snapshot.brokers, (controller,))[1:],
        *(problem_key(kind, subject) for kind in kinds),
    )


def _check_voters(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each voter that is unresponsive or lagging while the quorum has a leader."""
    quorum = snapshot.quorum
    lagging = lagging_voters(snapshot)
    if quorum is None or not lagging:
        return
    caught_up = _count_caught_up(snapshot, quorum)
    majority = quorum_majority(len(quorum.voters))
    lost = (voter for voter in lagging if _failed_probe(snapshot, voter) or replacement_of(quorum, voter))
    running = len(quorum.voters) - sum(1 for _ in lost)
    # A leader that has lost its majority commits nothing, but resigns only after a timeout.
    may_fail = running - majority if running < majority else max(0, caught_up - majority)
    impact = ProblemImpact(may_fail=may_fail)
    for voter in lagging:
        problem = _lagging_voter_problem(snapshot, quorum, voter, impact)
        is_early = (
            may_fail >= 0 and _awaits_broker_check(snapshot, voter) and not replacement_of(quorum, voter)
        )
        yield replace(problem, severity=Severity.NOTE) if is_early else problem


def _lagging_voter_problem(
    snapshot: ClusterSnapshot, quorum: Quorum, voter: QuorumReplica, impact: ProblemImpact
) -> Problem:
    if (probe := _failed_probe(snapshot, voter)) is not None:
        return _missing_controller_problem(snapshot, probe, impact)
    if (replacement := replacement_of(quorum, voter)) is not None:
        return _replaced_voter_problem(snapshot, voter, replacement, impact)
    subject = ProblemSubject(controller=voter.id)
    causes = _combined_node_keys(snapshot, voter.id)
    problem = Problem(
        ProblemKind.CONTROLLER_MISSING, subject, Severity.AMBER, impact=impact, may_follow_from=causes
    )
    if (health := voter_health(snapshot, voter)).condition is not NodeCondition.DOWN:
        return problem
    is_hung = voter.id in hung_brokers(snapshot.faults)
    return replace(problem, since=health.since, next=SuggestedAction.START, may_be_running=is_hung)


def _awaits_broker_check(snapshot: ClusterSnapshot, voter: QuorumReplica) -> bool:
    """Return whether a combined node has only just fallen behind, so that its broker may be the real subject."""
    broker = snapshot.broker(voter.id)
    leader = snapshot.controller
    silent_s = voter.caught_up_age_s
    if broker is None or not broker_health(snapshot, broker).is_up:
        return False
    if voter.log_end_offset is None and leader is not None and leader.since is not None:
        silent_s = snapshot.taken_at - leader.since
    return silent_s is not None and silent_s <= _BROKER_CHECK_S


def suspect_combined_nodes(snapshot: ClusterSnapshot) -> Iterator[int]:
    """Yield the brokers that still count as up, although their node has just dropped out of the quorum."""
    quorum = snapshot.quorum
    if quorum is None:
        return
    for voter in quorum.voters:
        if voter.id != quorum.leader_id and _awaits_broker_check(snapshot, voter):
            is_current = has_current_log(snapshot, voter)
            if is_current is False or (is_current is None and not _has_responded(snapshot, quorum, voter)):
                yield voter.id


def _has_responded(snapshot: ClusterSnapshot, quorum: Quorum, voter: QuorumReplica) -> bool:
    """Return whether a voter has responded to ktui, not counting a response from before the last election."""
    return any(
        probe.id == voter.id
        and probe.responds
        and (probe.epoch is None or probe.epoch >= quorum.leader_epoch)
        for probe in snapshot.controllers
    )


def _count_caught_up(snapshot: ClusterSnapshot, quorum: Quorum) -> int:
    return sum(
        1 for voter in quorum.voters if voter.id == quorum.leader_id or has_current_log(snapshot, voter)
    )


def _check_non_voters(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each running controller that does not vote, although the quorum lacks a voter.

    That is the state after the voter of a replaced disk has been removed. It is a warning only if the voters are
    too few to tolerate any failure. Beside more voters, the controller may be a spare, or about to be retired.
    """
    quorum = snapshot.quorum
    if quorum is None:
        return
    majority = quorum_majority(len(quorum.voters))
    for node in controllers_to_add(snapshot):
        yield Problem(
            ProblemKind.CONTROLLER_MISSING,
            ProblemSubject(controller=node),
            Severity.AMBER if len(quorum.voters) == majority else Severity.NOTE,
            impact=ProblemImpact(may_fail=max(0, _count_caught_up(snapshot, quorum) - majority)),
            next=SuggestedAction.ADD_VOTER,
            reason="it is only an observer: add it, or stop it if it was retired",
            may_follow_from=_combined_node_keys(snapshot, node),
        )


def _replaced_voter_problem(
    snapshot: ClusterSnapshot, voter: QuorumReplica, replacement: QuorumReplica, impact: ProblemImpact
) -> Problem:
    """Return the problem for a voter whose node has returned with another disk, and is now only an observer."""
    return Problem(
        ProblemKind.CONTROLLER_MISSING,
        ProblemSubject(
            controller=voter.id, directory_id=voter.directory_id, new_directory_id=replacement.directory_id
        ),
        Severity.AMBER,
        impact=impact,
        next=SuggestedAction.REPLACE_VOTER,
        reason=f"it no longer votes: its directory ID changed from {voter.directory_id} to {replacement.directory_id}",
        may_follow_from=_combined_node_keys(snapshot, voter.id),
    )


def _failed_probe(snapshot: ClusterSnapshot, voter: QuorumReplica) -> ControllerProbe | None:
    """Return the voter's failed direct query, or None if it responds or ktui cannot reach any controller."""
    return next(
        (probe for probe in confirmed_down_controllers(snapshot.controllers) if probe.id == voter.id), None
    )
