"""Turns topic and partition records into change blocks.

A record has only new values, so a partition's first change in the period lacks the old one.
"""

from array import array
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.events import Stamp, TopicState
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, Column, column
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, intern_replicas, lookup_replicas
from ktui.adapters.events.changes import ABSENT, ChangeBlock, ChangeBlockBuilder
from ktui.adapters.events.incident_tracker import MOVING
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.partition_changes import (
    NO_CAUSES,
    PartitionTransition,
    PossibleCauses,
    RunningMove,
    isr_transitions,
    leader_transitions,
)
from ktui.adapters.events.past.log_assignments import EarlierAssignment, EarlierAssignments
from ktui.adapters.events.reassignments import ending_kind
from ktui.adapters.kraft.decoding import records

_UNCLEAN: Final = PossibleCauses(is_unclean=True)


class BatchBrokers(NamedTuple):
    """The brokers that can or cannot have caused a batch's changes."""

    departing: tuple[int, ...] = ()
    """Those that the batch takes out of service. The controller writes the effects in the same batch."""
    fenced: frozenset[int] = frozenset()
    """Those that an earlier batch has taken out of service, and that have nothing left to lose."""


@dataclass(slots=True)
class _Topic:
    """What the records so far have shown of a topic's partitions. Values that none has set are `NOT_LOADED`."""

    name: str
    leaders: array[int] = field(default_factory=lambda: array("i"))
    isrs: array[int] = field(default_factory=lambda: array("i"))
    replicas: array[int] = field(default_factory=lambda: array("i"))
    inferred: dict[int, EarlierAssignment] = field(default_factory=dict)
    """The partitions whose replicas are only known from a later record."""
    moving: dict[int, tuple[int, ...]] = field(default_factory=dict)
    """The replicas being added by each reassignment that has started in the period and is still in progress."""

    def grow(self, count: int) -> None:
        for values in (self.leaders, self.isrs):
            values.extend([NOT_LOADED] * (count - len(values)))
        self.replicas.extend([EMPTY_REPLICA_SET] * (count - len(self.replicas)))


class PartitionEvents:
    """A collector of the partition changes of one batch at a time. `current` has today's topics by ID.

    With `repeats_leaders`, the controller also names the unchanged leader when an ISR shrinks.
    """

    def __init__(
        self, current: Mapping[bytes, TopicState], earlier: EarlierAssignments, *, repeats_leaders: bool
    ) -> None:
        self.unknown: dict[str, None] = {}
        self.brokers = BatchBrokers()
        self.created: set[str] = set()
        """The topics that this batch has created."""
        self._current = current
        self._earlier = earlier
        self._repeats_leaders = repeats_leaders
        self._topics: dict[bytes, _Topic] = {}
        self._assignments: Counter[tuple[int, int]] = Counter()
        """The number of partitions with a known ISR, by replicas and ISR."""
        self._with_moves: dict[str, _Topic] = {}
        """The topics with reassignments in progress, by name."""
        self._names: list[str] = []
        self._rows: dict[PossibleCauses, ChangeBlockBuilder] = {}
        self._added: dict[bytes, range] = {}
        """The partitions that this batch has created."""
        self._deleted: list[str] = []

    def add(self, change: records.MetadataChange) -> None:
        """Apply a record, and ignore it if it is not about partitions."""
        match change:
            case records.TopicCreated():
                self._topics[change.id] = _Topic(change.name)
                self.created.add(change.name)
            case records.PartitionSet():
                self._create(change.topic, change.partition, change.leader, change.replicas, change.isr)
            case records.PartitionRun():
                columns = (
                    column(change.table, each) for each in (Column.LEADER, Column.REPLICAS, Column.ISR)
                )
                for index, values in enumerate(zip(*columns, strict=True), change.first):
                    self._create(change.topic, index, *values)
            case records.PartitionChangeRun():
                for topic_id, index, (leader, isr) in zip(*change, strict=True):
                    if topic := self._find(topic_id, index):
                        self._change(topic, index, leader, isr)
            case records.PartitionChanged():
                if topic := self._find(change.topic, change.partition):
                    self._change_in_full(topic, change)

    def remove(self, topic_id: bytes) -> str | None:
        """Drop a deleted topic, and return its name if that is known."""
        topic = self._topics.pop(topic_id, None)
        self._added.pop(topic_id, None)
        if topic is None:
            self.unknown["names and partitions of deleted topics"] = None
            return None
        self._assignments.subtract(zip(topic.replicas, topic.isrs, strict=True))
        self._with_moves.pop(topic.name, None)
        self._deleted.append(topic.name)
        return topic.name

    def take_blocks(self, stamp: Stamp) -> list[tuple[PossibleCauses, ChangeBlock]]:
        """Return the changes since the last call, by their possible causes."""
        for topic_id, added in self._added.items():
            topic = self._topics[topic_id]
            kind = EventKind.PARTITIONS_ADDED if added.start else EventKind.TOPIC_CREATED
            factor = len(lookup_replicas(topic.replicas[added.start]))
            self._builder(NO_CAUSES).add(kind, topic.name, ABSENT, added.start or ABSENT, added.stop, factor)
        blocks = [(causes, rows.build(stamp)) for causes, rows in self._rows.items()]
        self.created = set()
        self._added = {}
        self._rows = {}
        self._names = []
        return blocks

    def take_deleted(self) -> list[str]:
        """Return the names of the topics that were deleted since the last call."""
        deleted = self._deleted
        self._deleted = []
        return deleted

    def shares(self) -> dict[int, BrokerShare]:
        """Return a share for each broker that is known to be out of some ISR, with only those replicas."""
        missing: Counter[int] = Counter()
        for (replicas, isr), count in self._assignments.items():
            if count > 0 and isr != NOT_LOADED:
                missing.update(dict.fromkeys(_out_of_sync(replicas, isr), count))
        for topic in self._with_moves.values():
            for index, adding in topic.moving.items():
                if topic.isrs[index] == NOT_LOADED:
                    missing.update(adding)
        return {broker: BrokerShare(replicas=count) for broker, count in missing.items()}

    def _find(self, topic_id: bytes, index: int) -> _Topic | None:
        topic = self._topics.get(topic_id)
        if topic is None:
            if (state := self._current.get(topic_id)) is None:
                self.unknown["names and partitions of deleted topics"] = None
                return None
            topic = self._topics[topic_id] = _Topic(state.name)
            topic.replicas.extend(column(state.table, Column.REPLICAS))
            topic.grow(len(topic.replicas))
            topic.inferred.update(self._earlier.of(topic_id))
            for reassigned, earlier in topic.inferred.items():
                topic.grow(reassigned + 1)
                topic.replicas[reassigned] = earlier.replicas
        if index >= len(topic.leaders):
            topic.grow(index + 1)
        return topic

    def _create(self, topic_id: bytes, index: int, leader: int, replicas: int, isr: int) -> None:
        if topic := self._find(topic_id, index):
            topic.leaders[index] = leader
            self._assign(topic, index, replicas, isr)
            added = self._added.get(topic_id, range(index, index + 1))
            self._added[topic_id] = range(min(index, added.start), max(index + 1, added.stop))

    def _assign(self, topic: _Topic, index: int, replicas: int, isr: int) -> None:
        self._assignments[topic.replicas[index], topic.isrs[index]] -= 1
        self._assignments[replicas, isr] += 1
        topic.replicas[index] = replicas
        topic.isrs[index] = isr

    def _change_in_full(self, topic: _Topic, change: records.PartitionChanged) -> None:
        index = change.partition
        leader = records.LEADER_UNCHANGED if change.leader is None else change.leader
        isr = records.ISR_UNCHANGED if change.isr is None else change.isr
        old_replicas = topic.replicas[index]
        replicas = topic.replicas[index] if change.replicas is None else change.replicas
        ending = _ending(topic, change)
        if change.adding or change.removing:
            if index not in topic.moving:
                self._builder(MOVING).add(
                    EventKind.REASSIGNMENT_STARTED, topic.name, index, ABSENT, ABSENT, 0
                )
            if change.adding or index not in topic.moving:
                topic.moving[index] = lookup_replicas(change.adding_replicas)
            self._with_moves[topic.name] = topic
        if change.replicas is not None:
            topic.inferred.pop(index, None)
        self._assign(topic, index, replicas, topic.isrs[index])
        if change.is_recovering and leader >= 0:
            before = topic.leaders[index]
            self._builder(_UNCLEAN).add(EventKind.UNCLEAN_ELECTION, topic.name, index, before, leader, ABSENT)
            topic.leaders[index] = leader
        elif ending and topic.leaders[index] == NOT_LOADED and leader >= 0:
            self._note_named_leader(topic, change, leader, ending)
        self._change(topic, index, leader, isr, is_unclean=bool(change.is_recovering))
        if ending:
            before = ABSENT if topic.moving.pop(index, None) is None else old_replicas
            after = ABSENT if index in topic.inferred else replicas
            self._builder(MOVING).add(ending, topic.name, index, before, after, 0)
            if not topic.moving:
                self._with_moves.pop(topic.name, None)

    def _note_named_leader(
        self, topic: _Topic, change: records.PartitionChanged, leader: int, ending: EventKind
    ) -> None:
        """Take the leader that ends a reassignment for the old one, unless it is a new replica.

        The record names the leader even if that stays.
        """
        index = change.partition
        if leader not in topic.moving.get(index, ()):
            topic.leaders[index] = leader
            if change.isr is not None or ending is not EventKind.REASSIGNMENT_CANCELED:
                self.unknown["some leader moves"] = None

    def _change(self, topic: _Topic, index: int, leader: int, isr: int, *, is_unclean: bool = False) -> None:
        replicas = topic.replicas[index]
        old_leader = topic.leaders[index]
        if leader != records.LEADER_UNCHANGED:
            topic.leaders[index] = leader
            if self._repeats_leaders and old_leader == NOT_LOADED and min(leader, isr) >= 0:
                self.unknown["some leader moves"] = None
                leader = records.LEADER_UNCHANGED
        adding = topic.moving.get(index, ())
        steps = _transitions(replicas, adding, old_leader, topic.isrs[index], leader, isr, self.brokers)
        if isr != records.ISR_UNCHANGED:
            if index in topic.inferred and topic.inferred[index].is_partial:
                seen = (*lookup_replicas(replicas), *lookup_replicas(isr), *self.brokers.departing)
                replicas = intern_replicas(dict.fromkeys(seen))
            self._assign(topic, index, replicas, isr)
        for kind, before, after, causes in steps:
            if is_unclean:
                causes = replace(causes, is_unclean=True)
            elif index in topic.moving:
                causes = causes.with_reassignment(kind, RunningMove.of(adding, topic.isrs[index]))
            self._builder(causes).add(kind, topic.name, index, before, after, ABSENT)

    def _builder(self, causes: PossibleCauses) -> ChangeBlockBuilder:
        if (rows := self._rows.get(causes)) is None:
            rows = self._rows[causes] = ChangeBlockBuilder(self._names)
        return rows


def _ending(topic: _Topic, change: records.PartitionChanged) -> EventKind | None:
    """Return how a record ends a reassignment, or None if it does not. Call this before applying the record."""
    index = change.partition
    adding = topic.moving.get(index)
    if change.adding or change.removing:
        return None
    if change.adding is None and change.removing is None:
        # A reassignment that has nothing to copy takes a single record.
        return EventKind.REASSIGNMENT_FINISHED if change.replicas is not None and adding is None else None
    if adding is None:
        return _ending_without_start(change, topic.isrs[index])
    during = topic.replicas[index]
    return ending_kind(during, adding, during if change.replicas is None else change.replicas)


def _ending_without_start(change: records.PartitionChanged, old_isr: int) -> EventKind:
    """Return how a reassignment from before the period has ended, as far as its last record shows that.

    A completion drops the replicas being removed, and follows an ISR expansion. A cancellation drops those being added.
    """
    if change.removing is None:
        is_canceled = change.replicas is not None
    elif change.adding is None:
        is_canceled = change.replicas is None
    elif change.isr is None:
        is_canceled = True
    elif old_isr != NOT_LOADED:
        is_canceled = set(lookup_replicas(change.isr)) <= set(lookup_replicas(old_isr))
    else:
        return EventKind.REASSIGNMENT_ENDED
    return EventKind.REASSIGNMENT_CANCELED if is_canceled else EventKind.REASSIGNMENT_FINISHED


def _out_of_sync(replicas: int, isr: int) -> tuple[int, ...]:
    """Return the replicas outside the ISR, or none if the ISR belongs to another assignment."""
    assigned = set(lookup_replicas(replicas))
    in_sync = set(lookup_replicas(isr))
    return tuple(sorted(assigned - in_sync)) if in_sync <= assigned else ()


@lru_cache(maxsize=4_096)
def _transitions(
    replicas: int,
    adding: tuple[int, ...],
    old_leader: int,
    old_isr: int,
    leader: int,
    isr: int,
    brokers: BatchBrokers,
) -> tuple[PartitionTransition, ...]:
    """Return the events of one record.

    Without old values, the suspects are the departing brokers, or else the replicas that may just have left the ISR.
    """
    has_isr = isr != records.ISR_UNCHANGED
    in_sync = lookup_replicas(isr) if has_isr else ()
    away = tuple(broker for broker in brokers.departing if broker != leader and broker not in in_sync)
    if has_isr and not away and old_isr != NOT_LOADED:
        away = tuple(sorted(set(lookup_replicas(old_isr)).difference(in_sync)))
    elif has_isr and not away:
        away = tuple(each for each in _out_of_sync(replicas, isr) if each not in (*brokers.fenced, *adding))
    steps: list[PartitionTransition] = []
    if leader != records.LEADER_UNCHANGED and old_leader != NOT_LOADED:
        steps += leader_transitions(old_leader, leader)
    elif leader == NO_LEADER:
        causes = PossibleCauses(away=away or lookup_replicas(replicas))
        steps.append((EventKind.LEADER_LOST, NOT_LOADED, leader, causes))
    elif leader != records.LEADER_UNCHANGED:
        steps.append((EventKind.LEADER_MOVED, NOT_LOADED, leader, PossibleCauses(away, (leader,))))
    if has_isr and old_isr != NOT_LOADED:
        steps += isr_transitions(old_isr, isr)
    elif has_isr:
        causes = PossibleCauses(away, () if away else in_sync)
        steps.append((EventKind.ISR_CHANGED, NOT_LOADED, isr, causes))
    return tuple(steps)
