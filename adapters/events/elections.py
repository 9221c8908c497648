"""Decides which leader elections were unclean, and remembers them.

An election is unclean if the new leader was in neither the ISR nor the eligible leader replicas (ELR). The metadata
log flags such elections itself. The other sources only show states, and the ISR may have grown between two of them.
An election is therefore certainly unclean only if nothing can have been missed: the partition had no leader that could
have expanded the ISR, or the partition epoch advanced by exactly one.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from ktui.adapters.cluster.elections import (
    CandidatesByTopic,
    LeaderCandidates,
    UncleanByTopic,
    UncleanElection,
)
from ktui.adapters.cluster.partitions import NO_LEADER, Partition, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.events.kinds import EventKind


class _LastOnlineState(NamedTuple):
    """A partition as last seen with a leader. With ELR, the controller then empties its ISR."""

    partition: Partition
    min_isr: int | None

    def directly_precedes(self, offline: Partition) -> bool:
        """Return whether no other replica can have led the partition since."""
        return offline.leader_epoch == self.partition.leader_epoch + 1


class ElectionTracker:
    """A tracker that classifies leader elections and remembers the unclean ones.

    Only the reducer's thread uses it. `unclean` is replaced, never mutated, because snapshots share it.
    """

    def __init__(self) -> None:
        self.candidates: CandidatesByTopic = {}
        self.unclean: UncleanByTopic = {}
        self._last_led: dict[str, dict[int, _LastOnlineState]] = {}

    def isr_emptied(self, old: Topic, index: int) -> None:
        """Remember the last ISR of a partition that went offline."""
        last = _LastOnlineState(partition_at(old.table, index), old.settings.min_isr)
        self._last_led.setdefault(old.name, {})[index] = last

    def isr_refilled(self, topic: str, index: int) -> None:
        """Drop the remembered ISR of a partition that has a leader again."""
        partitions = self._last_led.get(topic)
        if partitions is not None and partitions.pop(index, None) is not None and not partitions:
            del self._last_led[topic]

    def judge(self, old: Topic, new: Topic, index: int) -> EventKind | None:
        """Classify an election whose winner was not in the previous ISR. Returns None if it was probably clean."""
        before = partition_at(old.table, index)
        after = partition_at(new.table, index)
        clean, is_complete = self._clean_leaders(old.name, before)
        if not clean or after.leader in clean or after.leader_epoch <= before.leader_epoch:
            return None
        is_next_election = after.leader_epoch == before.leader_epoch + 1
        is_next_change = before.leader == NO_LEADER or 0 <= before.version == after.version - 1
        if is_complete and is_next_election and is_next_change:
            return EventKind.UNCLEAN_ELECTION
        # A small partition can be reassigned between two polls, which replaces its whole ISR without any loss.
        if before.leader != NO_LEADER and before.leader not in after.replicas:
            return None
        # An unclean election leaves only the new leader in the ISR.
        if new.settings.allows_unclean_election and clean.isdisjoint(after.isr):
            return EventKind.POSSIBLY_UNCLEAN_ELECTION
        return None

    def was_last_leader(self, old: Topic, index: int, broker: int) -> bool:
        """Return whether this broker was the most recent leader of the partition."""
        before = partition_at(old.table, index)
        last = self._last_led.get(old.name, {}).get(index)
        if last is not None and last.directly_precedes(before):
            return broker == last.partition.leader
        known = self._current_candidates(old.name, before)
        return broker == before.leader or (known is not None and broker in known.last_known)

    def record(self, elections: Mapping[str, Mapping[int, UncleanElection]]) -> None:
        """Add unclean elections, by topic and partition."""
        if elections:
            merged = {name: {**self.unclean.get(name, {}), **new} for name, new in elections.items()}
            self.unclean = {**self.unclean, **merged}

    def drop_topics(self, names: Iterable[str]) -> None:
        """Drop what is known about topics that were deleted or recreated."""
        gone = frozenset(names)
        for name in gone:
            self._last_led.pop(name, None)
        if not gone.isdisjoint(self.unclean):
            self.unclean = {name: found for name, found in self.unclean.items() if name not in gone}

    def _clean_leaders(self, topic: str, before: Partition) -> tuple[frozenset[int], bool]:
        """Return the replicas known to be safe to elect, and whether no other replica can be."""
        known = self._current_candidates(topic, before)
        if known is not None:
            return frozenset((*before.isr, *known.eligible, *known.last_known)), True
        last = self._last_led.get(topic, {}).get(before.index)
        if not before.isr and last is not None:
            # A replica that leaves the ISR stays eligible only if the ISR is then below min.insync.replicas.
            return frozenset(last.partition.isr), last.min_isr == 1 and last.directly_precedes(before)
        return frozenset(before.isr), True

    def _current_candidates(self, topic: str, partition: Partition) -> LeaderCandidates | None:
        """Return a partition's eligible leader replicas, or None unless they were reported for its leader epoch."""
        known = self.candidates.get(topic, {}).get(partition.index)
        return known if known is not None and known.leader_epoch == partition.leader_epoch else None
