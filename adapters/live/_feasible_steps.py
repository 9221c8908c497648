"""Replaces a suggested change that its own plan would refuse in the cluster's current state.

The conditions are the functions that the plans call. Only what a snapshot shows is checked, not permissions or guards.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems._quorum_replicas import replicas_of
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.placement._preconditions import can_reach_factor, missing_racks, polled_brokers
from ktui.adapters.placement.brokers import can_receive, is_measured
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
        case SuggestedAction.REASSIGN:
            factor, topic = problem.replication_factor, snapshot.topics.get(about.topic or "")
            if not can_reach_factor(polled_brokers(snapshot), factor, topic):
                return SuggestedAction.LOOK, f"fewer than {factor} brokers can take replicas now"
        case SuggestedAction.FREE_SPACE if reason := _why_not_balance(snapshot, about.broker):
            return SuggestedAction.LOOK, f"{reason}, so enlarge the disk or lower the retention"
        case SuggestedAction.ADD_VOTER if snapshot.quorum is not None and about.controller is not None:
            if not is_caught_up(replicas_of(snapshot.quorum, about.controller)[0]):
                return SuggestedAction.WAIT, "it must first catch up with the metadata log"
    return None


def _why_not_balance(snapshot: ClusterSnapshot, full: int | None) -> str | None:
    """Return why a balance cannot relieve a broker's disk, or None if it may."""
    brokers = polled_brokers(snapshot)
    if not any(is_measured(broker) for broker in brokers if broker.id == full):
        return "a balance skips a broker that is down"
    if not any(can_receive(broker) for broker in brokers if broker.id != full):
        return "no other broker can take replicas"
    if missing_racks(brokers):
        return "a balance needs broker.rack on all brokers or on none"
    return None
