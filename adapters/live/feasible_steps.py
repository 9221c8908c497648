"""Replaces a suggested change that its own plan would refuse in the cluster's current state.

The conditions are the functions that the plans call. Only what a snapshot shows is checked, not permissions or guards.
"""

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.displaced_leaders import count_displaced_leaders
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.cluster.problems.quorum_replicas import replicas_of
from ktui.adapters.problems.model import Problem, SuggestedAction
lazy from ktui.adapters.live.feasible_placements import placement_obstacle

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
        return SuggestedAction.INVESTIGATE, "no change is possible until the brokers and a controller respond"
    subject = problem.subject
    match problem.next:
        case SuggestedAction.ELECT if not count_displaced_leaders(snapshot.topics):
            return SuggestedAction.WAIT, "the preferred leaders are not in sync yet"
        case SuggestedAction.REASSIGN | SuggestedAction.FREE_SPACE:
            if reason := placement_obstacle(snapshot, problem):
                return SuggestedAction.INVESTIGATE, reason
        case SuggestedAction.ADD_VOTER if snapshot.quorum is not None and subject.controller is not None:
            if not is_caught_up(replicas_of(snapshot.quorum, subject.controller)[0]):
                return SuggestedAction.WAIT, "it must first catch up with the metadata log"
    return None
