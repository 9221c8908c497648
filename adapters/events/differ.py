"""Compare topics before and after an event, and produce change rows. Only rows whose columns differ are examined."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.elections import UncleanElection
from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.partitions import (
    Column,
    column,
    count_partitions,
    differing_rows,
    partition_at,
    unpack_changed_rows,
)
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, lookup_replicas
from ktui.adapters.cluster.source_topics import TopicDiff
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.events.changes import ABSENT, ChangeBlock, ChangeBlockBuilder, ChangeRow
from ktui.adapters.events.elections import ElectionTracker
from ktui.adapters.events.kinds import KIND_NUMBERS, EventKind
from ktui.adapters.events.partition_changes import (
    NO_CAUSES,
    PartitionTransition,
    PossibleCauses,
    RunningMove,
    is_outside_isr,
    isr_transitions,
    leader_transitions,
)
from ktui.adapters.events.reassignments import ReassignmentDetector

type RowSink = tuple[Callable[[ChangeRow], None], int, int, int]
"""The destination of a change row: the function that appends it, the kind number, and the before and after values."""
type _Moving = Mapping[int, RunningMove]
type _Combination = tuple[int, int, RunningMove | None]
"""The before and after values, and the partition's reassignment if it has one."""
_UNCLEAN: Final = PossibleCauses(is_unclean=True)


class _RowSinkCache(dict[_Combination, tuple[RowSink, ...]]):
    """A cache of the rows to emit for each combination of values.

    A burst of changes has few distinct combinations, so each is classified only once.
    """

    def __init__(
        self,
        steps: Callable[[int, int], Iterable[PartitionTransition]],
        rows_for: Callable[[PossibleCauses], ChangeBlockBuilder],
    ):
        super().__init__()
        self._steps = steps
        self._rows_for = rows_for

    def __missing__(self, key: _Combination) -> tuple[RowSink, ...]:
        """Classify a new combination of values, and cache the destinations of its rows."""
        before, after, move = key
        sinks = self[key] = tuple(
            (
                self._rows_for(
                    causes if move is None else causes.with_reassignment(kind, move)
                ).values.extend,
                KIND_NUMBERS[kind],
                was,
                now,
            )
            for kind, was, now, causes in self._steps(before, after)
        )
        return sinks


def _adding(topic: Topic) -> dict[int, tuple[int, ...]]:
    """Return the replicas that each moving partition is adding. If the source does not say, any of them may be new."""
    known = dict(topic.adding)
    replicas = column(topic.table, Column.REPLICAS)
    return {
        index: known[index] if index in known else lookup_replicas(replicas[index])
        for index in topic.moving
        if index < len(replicas)
    }


class TopicDiffer:
    """A collector of the topic and partition changes of one event, grouped by their possible causes."""

    def __init__(
        self,
        stamp: Stamp,
        moves: ReassignmentDetector,
        unclean: Collection[tuple[str, int]] = (),
        elections: ElectionTracker | None = None,
    ) -> None:
        """Start an empty diff. `unclean` lists the partitions whose election the source itself flags as unclean."""
        self._stamp = stamp
        self._moves = moves
        self._elections = elections or ElectionTracker()
        self._infers_unclean = stamp.source is not SourceName.METADATA_LOG
        """Whether unclean elections must be inferred. The metadata log flags them itself."""
        self._flagged: dict[str, list[int]] = {}
        for name, index in unclean:
            self._flagged.setdefault(name, []).append(index)
        self._names: list[str] = []
        self._rows: dict[PossibleCauses, ChangeBlockBuilder] = {}
        self._leader_sinks = _RowSinkCache(leader_transitions, self._builder_for)
        self._isr_sinks = _RowSinkCache(isr_transitions, self._builder_for)
        self.recreated: list[tuple[Topic, Topic]] = []
        self.fresh: list[str] = []
        """The names of topics that were created or recreated."""
        self.gone: list[str] = []
        """Topics that were deleted or recreated."""
        self.unclean: dict[str, dict[int, UncleanElection]] = {}
        """Elections that may have lost records, by topic and partition."""
        self._factors: dict[Topic, int] = {}
        """The replication factors so far. Finding that of a moving topic reads all of its partitions."""

    def add_topic(self, pair: TopicDiff) -> None:
        """Record the changes between the old and new state of one topic."""
        old, new, rows = pair
        if old is None and new is not None:
            self._add_row(NO_CAUSES, EventKind.TOPIC_CREATED, new, -1, ABSENT, new.partition_count)
            self.fresh.append(new.name)
        elif new is None and old is not None:
            self._add_row(NO_CAUSES, EventKind.TOPIC_DELETED, old, -1, old.partition_count, ABSENT)
            self._record_removal(old)
        elif old is not None and new is not None and old is not new:
            if old.id != new.id and old.id is not None and new.id is not None:
                self.recreated.append((old, new))
                self.fresh.append(new.name)
                self._record_removal(old)
            elif not new.is_deleting:  # changes caused by the deletion are not separate events
                self._compare_topic(old, new, rows)

    def _record_removal(self, gone: Topic) -> None:
        """Record that a topic was deleted or recreated, which ends its reassignments."""
        self.gone.append(gone.name)
        self._moves.forget(gone.name)

    def build(self) -> list[tuple[PossibleCauses, ChangeBlock]]:
        """Return the collected changes as one block for each set of possible causes."""
        return [(causes, rows.build(self._stamp)) for causes, rows in self._rows.items()]

    def _add_row(
        self, causes: PossibleCauses, kind: EventKind, topic: Topic, index: int, before: int, after: int
    ) -> None:
        """Add a change row for a topic or partition, with the replication factor as its extra value."""
        if topic not in self._factors:
            self._factors[topic] = topic.replication_factor or 0
        self._builder_for(causes).add(kind, topic.name, index, before, after, self._factors[topic])

    def _builder_for(self, causes: PossibleCauses) -> ChangeBlockBuilder:
        """Return the row builder for a set of possible causes, creating it if necessary."""
        rows = self._rows.get(causes)
        if rows is None:
            rows = self._rows[causes] = ChangeBlockBuilder(self._names)
        return rows

    def _compare_topic(self, old: Topic, new: Topic, rows: bytes | None) -> None:
        """Record the partition and reassignment changes between two states of the same topic."""
        moving: _Moving = {}
        unlisted = self._moves.unlisted(new.name)
        if old.moving or new.moving or unlisted:
            isrs = column(new.table, Column.ISR)
            adding = unlisted | _adding(old) | _adding(new)
            moving = {
                index: RunningMove.of(each, isrs[index])
                for index, each in adding.items()
                if index < len(isrs)
            }
        if old.table is not new.table:
            self._compare_tables(old, new, rows, moving)
        if old.moving != new.moving:
            for step in self._moves.transitions(old, new):
                self._add_row(
                    PossibleCauses(is_moving=True), step.kind, new, step.index, step.before, step.after
                )

    def _compare_tables(self, old: Topic, new: Topic, rows: bytes | None, moving: _Moving) -> None:
        """Record added partitions and changes of replicas, leaders and ISRs, including unclean elections.

        `rows` holds the changed rows if the source already knows them.
        """
        if rows is None:
            old_count = count_partitions(old.table)
            new_count = count_partitions(new.table)
            if new_count > old_count:
                self._add_row(NO_CAUSES, EventKind.PARTITIONS_ADDED, new, -1, old_count, new_count)
            self._compare_replicas(old, new, min(old_count, new_count), moving)
            rows = differing_rows(old.table, new.table)
        name = new.name
        names = self._names
        number = len(names)
        names.append(name)
        unclean = self._add_flagged(old, new) if name in self._flagged else set()
        for index, leader, epoch, isr, leader_now, epoch_now, _, _ in unpack_changed_rows(rows):
            if leader != leader_now and epoch >= 0 and index not in unclean:
                is_suspect = self._infers_unclean and (
                    is_outside_isr(leader_now, isr) or (isr == EMPTY_REPLICA_SET and leader_now >= 0)
                )
                if is_suspect and (verdict := self._elections.judge(old, new, index)):
                    self._add_unclean(verdict, old, new, index)
                    unclean.add(index)
                    continue
                for extend, kind, was, now in self._leader_sinks[leader, leader_now, moving.get(index)]:
                    extend((kind, number, index, was, now, epoch_now))
        for index, _, epoch, isr, _, _, isr_now, _ in unpack_changed_rows(rows):
            if isr != isr_now and epoch >= 0:
                if isr_now == EMPTY_REPLICA_SET:
                    self._elections.isr_emptied(old, index)
                elif isr == EMPTY_REPLICA_SET:
                    self._elections.isr_refilled(name, index)
                if index in unclean:
                    self._add_isr_after_unclean(name, index, isr, isr_now)
                    continue
                for extend, kind, was, now in self._isr_sinks[isr, isr_now, moving.get(index)]:
                    extend((kind, number, index, was, now, ABSENT))

    def _compare_replicas(self, old: Topic, new: Topic, shared: int, moving: Collection[int]) -> None:
        """Record replica list changes in the first `shared` partitions, which may indicate finished reassignments."""
        was = column(old.table, Column.REPLICAS)
        now = column(new.table, Column.REPLICAS)
        epochs = column(old.table, Column.LEADER_EPOCH)
        if was == now:
            return
        for index in range(shared):
            if was[index] != now[index] and epochs[index] >= 0:
                step = self._moves.replicas_changed(
                    new.name, index, was[index], now[index], is_moving=index in moving
                )
                if step is not None:
                    self._add_row(
                        PossibleCauses(is_moving=True), step.kind, new, index, step.before, step.after
                    )

    def _add_flagged(self, old: Topic, new: Topic) -> set[int]:
        """Add the elections that the source itself flags as unclean, and return their partitions."""
        flagged = {index for index in self._flagged[new.name] if index < count_partitions(old.table)}
        for index in sorted(flagged):
            self._add_unclean(EventKind.UNCLEAN_ELECTION, old, new, index)
        return flagged

    def _add_unclean(self, kind: EventKind, old: Topic, new: Topic, index: int) -> None:
        """Add the row of an unclean election, and remember the election if it may have lost records."""
        before = partition_at(old.table, index)
        after = partition_at(new.table, index)
        self._builder_for(_UNCLEAN).add(
            kind, new.name, index, before.leader, after.leader, after.leader_epoch
        )
        # With ELR, the controller also flags a leader that is re-elected after its own crash. It may have lost
        # unflushed records, which its followers then truncate. For an only replica, the election changes nothing.
        if before.replicas == (after.leader,):
            return
        is_certain = kind is EventKind.UNCLEAN_ELECTION
        is_certain = is_certain and not self._elections.was_last_leader(old, index, after.leader)
        self.unclean.setdefault(new.name, {})[index] = UncleanElection(self._stamp.seen_at, is_certain)

    def _add_isr_after_unclean(self, name: str, index: int, before: int, after: int) -> None:
        """Add the ISR change rows that result from an unclean election."""
        for kind, was, now, causes in isr_transitions(before, after):
            self._builder_for(replace(causes, is_unclean=True)).add(kind, name, index, was, now, ABSENT)
