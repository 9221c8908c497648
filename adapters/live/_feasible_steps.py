"""Replaces a suggested change that its own plan would refuse in the cluster's current state."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster._cordons import open_brokers
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.problems._quorum_replicas import replicas_of
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.problems.model import Problem, SuggestedAction
from ktui.adapters.restarts.observation import count_displaced_leaders

_NEED_CONTROLLER: Final = frozenset(
    {
        SuggestedAction.ADD_VOTER,
        SuggestedAction.CLEAR_THROTTLE,
        SuggestedAction.ELECT,
        SuggestedAction.FREE_SPACE,
        SuggestedAction.REASSIGN,
        SuggestedAction.UNREGISTER,
    }
)


def with_feasible_step(snapshot: ClusterSnapshot, problem: Problem) -> Problem:
    """Return the problem, with a step that changes nothing and the reason if its own step cannot work now."""
    if problem.next not in _NEED_CONTROLLER or (obstacle := _obstacle(snapshot, problem)) is None:
        return problem
    step, reason = obstacle
    return replace(problem, next=step, reason="; ".join(filter(None, (problem.reason, reason))))


def _obstacle(snapshot: ClusterSnapshot, problem: Problem) -> tuple[SuggestedAction, str] | None:
    if snapshot.has_no_controller or snapshot.is_unanswered:
        return SuggestedAction.LOOK, "no change is possible until the brokers and a controller respond"
    about = problem.about
    match problem.next:
        case SuggestedAction.ELECT if not count_displaced_leaders(snapshot.topics):
            return SuggestedAction.WAIT, "the preferred leaders are not in sync yet"
        case SuggestedAction.REASSIGN if problem.replication_factor > len(open_brokers(snapshot)):
            return (
                SuggestedAction.LOOK,
                f"fewer than {problem.replication_factor} brokers can take replicas now",
            )
        case SuggestedAction.FREE_SPACE if reason := _why_not_balance(snapshot, about.broker):
            return SuggestedAction.LOOK, f"{reason}, so enlarge the disk or lower the retention"
        case SuggestedAction.ADD_VOTER if snapshot.quorum is not None and about.controller is not None:
            if not is_caught_up(replicas_of(snapshot.quorum, about.controller)[0]):
                return SuggestedAction.WAIT, "it must first catch up with the metadata log"
    return None


def _why_not_balance(snapshot: ClusterSnapshot, full: int | None) -> str | None:
    """Return why a balance cannot relieve a broker's disk, or None if it may."""
    racks = {broker.id: broker.rack for broker in snapshot.brokers if broker.state is BrokerState.UP}
    if full not in racks:
        return "a balance skips a broker that is down"
    if not open_brokers(snapshot) - {full}:
        return "no other broker can take replicas"
    if None in racks.values() and any(racks.values()):
        return "a balance needs broker.rack on all brokers or on none"
    return None
