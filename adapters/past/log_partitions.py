"""Turns topic and partition records into change blocks.

A record has only new values, so a partition's first change in the period lacks the old one.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.events import Stamp, TopicState
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, Column, column
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, intern_replicas, lookup_replicas
from ktui.adapters.metadata_log.decoding import records
from ktui.adapters.timeline.changes import ABSENT, ChangeBlock, ChangeBlockBuilder
from ktui.adapters.timeline.incident_tracker import MOVING
from ktui.adapters.timeline.kinds import EventKind
from ktui.adapters.timeline.partition_changes import (
    NO_CAUSES,
    PartitionTransition,
    PossibleCauses,
    isr_transitions,
    leader_transitions,
)

_UNCLEAN: Final = PossibleCauses(is_unclean=True)


@dataclass(slots=True)
class _Topic:
    """What the records so far have shown of a topic's partitions. Values that none has set are `NOT_LOADED`."""

    name: str
    leaders: array[int] = field(default_factory=lambda: array("i"))
    isrs: array[int] = field(default_factory=lambda: array("i"))
    replicas: array[int] = field(default_factory=lambda: array("i"))
    """The current assignment, until a record shows that of its time."""
    moving: dict[int, int] = field(default_factory=dict)
    """The replicas before each reassignment in progress."""

    def grow(self, count: int) -> None:
        for values in (self.leaders, self.isrs):
            values.extend([NOT_LOADED] * (count - len(values)))
        self.replicas.extend([EMPTY_REPLICA_SET] * (count - len(self.replicas)))


class PartitionEvents:
    """A collector of the partition changes of one batch at a time. `current` has today's topics by ID.

    With `repeats_leaders`, the controller also names the unchanged leader when an ISR shrinks.
    """

    def __init__(self, current: Mapping[bytes, TopicState], *, repeats_leaders: bool) -> None:
        self.unknown: dict[str, None] = {}
        self._current = current
        self._repeats_leaders = repeats_leaders
        self._topics: dict[bytes, _Topic] = {}
        self._assignments: Counter[tuple[int, int]] = Counter()
        """The number of partitions with a known ISR, by replicas and ISR."""
        self._names: list[str] = []
        self._rows: dict[PossibleCauses, ChangeBlockBuilder] = {}
        self._added: dict[bytes, range] = {}
        """The partitions that this batch has created."""
        self._abandoned: dict[str, int] = {}

    def add(self, change: records.MetadataChange) -> None:
        """Apply a record, and ignore it if it is not about partitions."""
        match change:
            case records.TopicCreated():
                self._topics[change.id] = _Topic(change.name)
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
        self._abandoned[topic.name] = len(topic.moving)
        return topic.name

    def take_blocks(self, stamp: Stamp) -> list[tuple[PossibleCauses, ChangeBlock]]:
        """Return the changes since the last call, by their possible causes."""
        for topic_id, added in self._added.items():
            topic = self._topics[topic_id]
            kind = EventKind.PARTITIONS_ADDED if added.start else EventKind.TOPIC_CREATED
            factor = len(lookup_replicas(topic.replicas[added.start]))
            self._builder(NO_CAUSES).add(kind, topic.name, ABSENT, added.start or ABSENT, added.stop, factor)
        blocks = [(causes, rows.build(stamp)) for causes, rows in self._rows.items()]
        self._added = {}
        self._rows = {}
        self._names = []
        return blocks

    def take_abandoned(self) -> dict[str, int]:
        """Return the number of reassignments that each deletion has ended since the last call."""
        abandoned = self._abandoned
        self._abandoned = {}
        return abandoned

    def shares(self) -> dict[int, BrokerShare]:
        """Return a share for each broker that is known to be out of some ISR, with only those replicas."""
        missing: Counter[int] = Counter()
        for (replicas, isr), count in self._assignments.items():
            if count > 0 and isr != NOT_LOADED:
                missing.update(dict.fromkeys(_out_of_sync(replicas, isr), count))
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
        is_moving = bool(change.adding or change.removing)
        has_ended = not is_moving and (change.replicas, change.adding, change.removing) != (None, None, None)
        replicas = topic.replicas[index] if change.replicas is None else change.replicas
        if is_moving and index not in topic.moving:
            added = lookup_replicas(change.adding_replicas)
            old = intern_replicas(each for each in lookup_replicas(replicas) if each not in added)
            topic.moving[index] = ABSENT if change.replicas is None else old
            self._builder(MOVING).add(EventKind.REASSIGNMENT_STARTED, topic.name, index, ABSENT, ABSENT, 0)
        self._assign(topic, index, replicas, topic.isrs[index])
        if change.is_recovering and leader >= 0:
            before = topic.leaders[index]
            self._builder(_UNCLEAN).add(EventKind.UNCLEAN_ELECTION, topic.name, index, before, leader, ABSENT)
            topic.leaders[index] = leader
        elif change.replicas is not None and topic.leaders[index] == NOT_LOADED and leader >= 0:
            topic.leaders[index] = leader  # A reassignment names the leader even if that stays.
        self._change(topic, index, leader, isr, is_unclean=bool(change.is_recovering))
        if has_ended:
            before = topic.moving.pop(index, ABSENT)
            self._builder(MOVING).add(EventKind.REASSIGNMENT_FINISHED, topic.name, index, before, replicas, 0)

    def _change(self, topic: _Topic, index: int, leader: int, isr: int, *, is_unclean: bool = False) -> None:
        replicas = topic.replicas[index]
        old_leader = topic.leaders[index]
        if leader != records.LEADER_UNCHANGED:
            topic.leaders[index] = leader
            if self._repeats_leaders and old_leader == NOT_LOADED and min(leader, isr) >= 0:
                self.unknown["some leader moves"] = None
                leader = records.LEADER_UNCHANGED
        steps = _transitions(replicas, old_leader, topic.isrs[index], leader, isr)
        if isr != records.ISR_UNCHANGED:
            self._assign(topic, index, replicas, isr)
        for kind, before, after, causes in steps:
            if is_unclean or index in topic.moving:
                causes = replace(causes, is_unclean=is_unclean, is_moving=not is_unclean)
            self._builder(causes).add(kind, topic.name, index, before, after, ABSENT)

    def _builder(self, causes: PossibleCauses) -> ChangeBlockBuilder:
        if (rows := self._rows.get(causes)) is None:
            rows = self._rows[causes] = ChangeBlockBuilder(self._names)
        return rows


def _out_of_sync(replicas: int, isr: int) -> tuple[int, ...]:
    """Return the replicas outside the ISR, or none if the ISR belongs to another assignment."""
    assigned = set(lookup_replicas(replicas))
    in_sync = set(lookup_replicas(isr))
    return tuple(sorted(assigned - in_sync)) if in_sync <= assigned else ()


@lru_cache(maxsize=4_096)
def _transitions(
    replicas: int, old_leader: int, old_isr: int, leader: int, isr: int
) -> tuple[PartitionTransition, ...]:
    """Return the events of one record. Without old values, the replicas outside the new ISR are the suspects."""
    has_isr = isr != records.ISR_UNCHANGED
    away = _out_of_sync(replicas, isr) if has_isr else ()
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
        causes = PossibleCauses(away, () if away else lookup_replicas(isr))
        steps.append((EventKind.ISR_CHANGED, NOT_LOADED, isr, causes))
    return tuple(steps)
