"""Pure code that computes the effect of stopping controllers on the KRaft quorum."""

from dataclasses import replace
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, ReasonKind, UnsafeReason
from ktui.adapters.cluster.model import ClusterSnapshot, Mode, QuorumReplica
from ktui.adapters.cluster.problems.controllers import confirmed_down_controllers, quorum_majority
from ktui.adapters.cluster.problems.quorum_lag import has_current_log
from ktui.adapters.cluster.problems.quorum_replicas import controllers_to_add, replaced_voters
from ktui.frozen import frozen

MAX_CAUGHT_UP_AGE_S: Final = 2.0
"""The time for which a voter counts as caught up. After the same time without a leader, voters start an election."""
CONTROLLERS_UNKNOWN: Final = UnsafeReason(ReasonKind.UNKNOWN, unseen=MissingEvidence.CONTROLLERS)


@frozen
class ControllerQuorum:
    """The voters of a KRaft quorum and their health. It has no voters in other cluster modes."""

    voters: frozenset[int] = frozenset()
    able: frozenset[int] = frozenset()
    """The voters that are caught up with the leader's log."""
    silent: frozenset[int] = frozenset()
    """The controllers that were queried directly and do not respond."""
    leader: int | None = None
    general: UnsafeReason | None = None
    """A reason that blocks every stop: there is no active controller, or it is unknown."""
    are_all_known: bool = True
    """Whether a node that is not in `voters` is certainly not a voter."""
    replaced: tuple[tuple[int, str], ...] = ()
    """The ID and directory ID of each voter whose node has returned with another disk."""
    non_voters: tuple[int, ...] = ()
    """The running controllers that do not vote, although the quorum lacks a voter."""

    def is_down(self, node: int) -> bool:
        """Return whether the node certainly runs no controller that the quorum depends on."""
        if node in self.voters:
            return node in self.silent or (self.general is None and node not in self.able)
        return self.are_all_known

    def voter_counts_without(self, stopped: frozenset[int]) -> tuple[int, int]:
        """Return the number of caught-up voters that remain without these nodes, and the total number of voters."""
        return len(self.able - stopped), len(self.voters)

    def majority_loss(self, stopped: frozenset[int]) -> tuple[UnsafeReason, bool] | None:
        """Return the reason and whether it is unavoidable if stopping these nodes loses the majority, or else None."""
        is_alone = len(stopped) == 1
        stopped &= self.voters
        needed = quorum_majority(len(self.voters))
        if not stopped or len(self.able - stopped) >= needed:
            return None
        others = self.voters - stopped
        lagging = others - self.able
        is_too_small = is_alone and not lagging and len(self.voters) - 1 < needed
        # Halfway through a disk replacement, the quorum is too small only until the controller is added again.
        grown = len(self.voters) + len(self.non_voters)
        if is_too_small and grown > quorum_majority(grown):
            return UnsafeReason(ReasonKind.NO_MAJORITY, non_voters=self.non_voters), False
        awaited = lagging if len(others) >= min(needed, len(self.voters) - 1) else ()
        replaced = tuple(voter for voter in self.replaced if voter[0] in awaited)
        reason = UnsafeReason(
            ReasonKind.NO_MAJORITY, waits_for=tuple(sorted(awaited)), replaced_voters=replaced
        )
        return reason, is_too_small


def controller_quorum(snapshot: ClusterSnapshot) -> ControllerQuorum:
    """Derive the quorum's voters, leader and health from a snapshot."""
    polled = frozenset(controller.id for controller in snapshot.controllers if controller.id is not None)
    gone = frozenset(
        controller.id
        for controller in confirmed_down_controllers(snapshot.controllers)
        if controller.id is not None
    )
    if snapshot.has_no_controller:
        no_leader = UnsafeReason(ReasonKind.NO_MAJORITY, waits_for=tuple(sorted(gone)), is_so_now=True)
        are_all_known = snapshot.mode is Mode.ZOOKEEPER or 0 < len(polled) == len(snapshot.controllers)
        return ControllerQuorum(polled, silent=gone, general=no_leader, are_all_known=are_all_known)
    quorum = snapshot.quorum
    if quorum is None:
        is_hidden = snapshot.mode in (Mode.KRAFT, Mode.MIGRATING)
        unknown = CONTROLLERS_UNKNOWN
        if snapshot.is_controller_unsupported:
            # This is not an election, so waiting cannot help.
            unknown = replace(unknown, detail=snapshot.controller_reason, is_permanent=True)
        return ControllerQuorum(general=unknown if is_hidden else None, are_all_known=not is_hidden)
    caught_up = frozenset(
        voter.id for voter in quorum.voters if voter.id == quorum.leader_id or _is_caught_up(snapshot, voter)
    )
    voters = frozenset(voter.id for voter in quorum.voters)
    replaced = tuple(sorted((voter.id, voter.directory_id or "") for voter in replaced_voters(quorum)))
    # A leader that has lost its followers keeps responding for a while (before Kafka 3.7, indefinitely).
    lagging = tuple(sorted(voters - caught_up))
    lost = UnsafeReason(ReasonKind.NO_MAJORITY, waits_for=lagging, is_so_now=True, replaced_voters=replaced)
    general = lost if len(caught_up) < quorum_majority(len(voters)) else None
    return ControllerQuorum(
        voters,
        caught_up,
        gone - caught_up,
        quorum.leader_id,
        general,
        replaced=replaced,
        non_voters=tuple(controllers_to_add(snapshot)),
    )


def _is_caught_up(snapshot: ClusterSnapshot, voter: QuorumReplica) -> bool:
    """Return whether a voter is known to be caught up with the leader's log."""
    if voter.caught_up_age_s is not None:
        return voter.caught_up_age_s <= MAX_CAUGHT_UP_AGE_S
    return has_current_log(snapshot, voter) is True
