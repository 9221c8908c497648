"""Classify leader and ISR changes as timeline events, with their possible causes."""

from collections.abc import Collection
from typing import Final, NamedTuple

from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import frozen


class RunningMove(NamedTuple):
    """A partition's reassignment at the time of a change."""

    adding: tuple[int, ...]
    is_copying: bool
    """Whether a new replica is still out of sync. Until then, Kafka keeps the original replicas and the leader."""

    @classmethod
    def of(cls, adding: Collection[int], isr: int) -> RunningMove:
        """Return the move that adds these replicas, given the number of the ISR after the change.

        An ISR that is `NOT_LOADED` has not changed since the move began, so no new replica has joined it.
        """
        in_sync = () if isr == NOT_LOADED else lookup_replicas(isr)
        return cls(tuple(adding), not set(adding).issubset(in_sync))


@frozen
class PossibleCauses:
    """The possible causes of a change: the brokers it removed (`away`) or added (`back`), or a reassignment."""

    away: tuple[int, ...] = ()
    back: tuple[int, ...] = ()
    is_moving: bool = False
    is_unclean: bool = False
    """Whether the change is an unclean election or results from one. No broker's departure or return explains those.
    """

    def with_reassignment(self, kind: EventKind, move: RunningMove) -> PossibleCauses:
        """Return the causes of a change in a partition that is being reassigned.

        The reassignment is one of them, unless an original replica returns to the ISR, or leaves too early for that.
        """
        if kind is EventKind.ISR_EXPANDED and set(self.back).isdisjoint(move.adding):
            return self
        if move.is_copying and self.away and set(self.away).isdisjoint(move.adding):
            return self
        return PossibleCauses(self.away, self.back, is_moving=True)


NO_CAUSES: Final = PossibleCauses()
type PartitionTransition = tuple[EventKind, int, int, PossibleCauses]
"""The event kind, the old value, the new value, and the possible causes."""


def leader_transitions(before: int, after: int) -> tuple[PartitionTransition, ...]:
    """Return the event for a leader change, or nothing if the leader is unchanged or either leader is unknown."""
    if before == after or NOT_LOADED in (before, after):
        return ()
    if after == NO_LEADER:
        return ((EventKind.LEADER_LOST, before, after, PossibleCauses(away=(before,))),)
    if before == NO_LEADER:
        return ((EventKind.LEADER_MOVED, before, after, PossibleCauses(back=(after,))),)
    return ((EventKind.LEADER_MOVED, before, after, PossibleCauses((before,), (after,))),)


def isr_transitions(before: int, after: int) -> tuple[PartitionTransition, ...]:
    """Return the shrink and expand events between two ISRs, which are given as replica set numbers.

    The shrink comes first. The order of the replicas is ignored.
    """
    old_isr = lookup_replicas(before)
    new_isr = lookup_replicas(after)
    left = tuple(sorted(set(old_isr) - set(new_isr)))
    joined = tuple(sorted(set(new_isr) - set(old_isr)))
    if not left and not joined:
        return ()
    if not joined:
        return ((EventKind.ISR_SHRANK, before, after, PossibleCauses(away=left)),)
    if not left:
        return ((EventKind.ISR_EXPANDED, before, after, PossibleCauses(back=joined)),)
    between = intern_replicas(broker for broker in old_isr if broker in new_isr)
    return (
        (EventKind.ISR_SHRANK, before, between, PossibleCauses(away=left)),
        (EventKind.ISR_EXPANDED, between, after, PossibleCauses(back=joined)),
    )


def is_outside_isr(leader: int, isr: int) -> bool:
    """Return whether the ISR is known and the leader is not in it."""
    members = lookup_replicas(isr)
    return leader >= 0 and bool(members) and leader not in members
