"""The topics as the log tells them: changes go in record by record, new frozen tables come out batch by batch."""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import ROW_BYTES, Column, TableStep, count, differing_rows
from ktui.adapters.common.steps import StepPace, Steps
from ktui.adapters.metadata_log.decoding.records import (
    ISR_UNCHANGED,
    LEADER_UNCHANGED,
    PartitionChanged,
    PartitionChangeRun,
    PartitionRun,
    PartitionSet,
)
from ktui.adapters.metadata_log.topic_rows import GrowingTable

INTERNAL: Final = frozenset({"__consumer_offsets", "__transaction_state", "__share_group_state"})
"""What brokers mark as internal (`Topic.isInternal` of kafka-clients)."""
_BETWEEN_LOOKS: Final = 64
_INT: Final = array("i").itemsize
_COLUMNS: Final = len(Column)
_REPLICAS, _ISR, _VERSION = int(Column.REPLICAS), int(Column.ISR), int(Column.VERSION)

Change: TypeAlias = tuple[int, int, tuple[int, int]]
"""The number of a table, a partition, and what is told of it as in `PartitionChangeRun`."""


@dataclass(slots=True)
class TopicsChange:
    """What a batch did to the topics."""

    changed: list[TopicState] = field(default_factory=list)
    removed: list[str] = field(default_factory=list)
    """Names that are gone and did not come back."""
    created: list[str] = field(default_factory=list)
    unclean: list[tuple[str, int]] = field(default_factory=list)
    """Partitions that got a leader which may lack records."""
    steps: list[TableStep | None] = field(default_factory=list)
    """How the tables of the changed ones came to be, where it is known."""

    def __bool__(self) -> bool:
        return bool(self.changed or self.removed)


class TopicsImage:
    """All topics. `by_id` is as it was after the last batch; what the current one does waits for `finish`."""

    def __init__(self) -> None:
        self.by_id: dict[bytes, TopicState] = {}
        self.strays = 0
        """Records about topics or partitions that nothing was told of."""
        self._rows: dict[bytes, GrowingTable] = {}
        self._stepped: dict[bytes, Stepped] = {}
        """Topics of which no more than leaders and in-sync sets changed; they are not among the rows."""
        self._moves: dict[bytes, dict[int, tuple[bool, bool]]] = {}
        """Partitions to or from which replicas are moved: (removing, adding)."""
        self._recovering: set[tuple[bytes, int]] = set()
        self._created: dict[bytes, str] = {}
        self._removed: list[str] = []
        self._unclean: list[tuple[bytes, int]] = []

    def create(self, name: str, topic: bytes) -> None:
        self._created[topic] = name
        self.by_id[topic] = TopicState(name, topic, name in INTERNAL, b"", ())
        self._rows[topic] = GrowingTable(b"")

    def remove(self, topic: bytes) -> str | None:
        """The name of the topic that is gone."""
        state = self.by_id.pop(topic, None)
        if state is None:
            self.strays += 1
            return None
        self._rows.pop(topic, None)
        self._stepped.pop(topic, None)
        self._moves.pop(topic, None)
        self._recovering = {key for key in self._recovering if key[0] != topic}
        if self._created.pop(topic, None) is None:
            self._removed.append(state.name)
        return state.name

    def put_run(self, run: PartitionRun) -> None:
        rows = self._rows_of(run.topic)
        if rows is None:
            return
        rows.put_run(run.first, run.table)
        if run.topic in self._moves:
            for index in range(run.first, run.first + count(run.table)):
                self._note_move(run.topic, index, removing=False, adding=False)

    def put(self, partition: PartitionSet) -> None:
        rows = self._rows_of(partition.topic)
        if rows is not None:
            rows.put(partition)
            self._note_move(partition.topic, partition.partition, partition.removing, partition.adding)
            self._note_recovery(partition.topic, partition.partition, partition.is_recovering)

    def change_run(self, run: PartitionChangeRun) -> None:
        """Many changes, written at once."""
        topics = dict.fromkeys(run.topics)
        has_holes = any(self._rows[topic].has_holes for topic in self._rows.keys() & topics.keys())
        if topics.keys() <= self.by_id.keys() and not has_holes:
            numbers = dict(zip(topics, range(len(topics)), strict=True))
            changes = zip(map(numbers.__getitem__, run.topics), run.partitions, run.told, strict=True)
            steps = stepped([self._table_of(topic) for topic in topics], list(changes))
            if steps is not None:
                self._put_steps(dict(zip(topics, steps, strict=True)))
                return
        for topic, index, (leader, isr) in zip(*run, strict=True):
            self.change(_single(topic, index, leader, isr))

    def change(self, change: PartitionChanged) -> None:
        rows = self._rows_of(change.topic)
        if rows is None:
            return
        if not rows.change(change):
            self.strays += 1
            return
        if change.removing is not None or change.adding is not None:
            self._note_move(change.topic, change.partition, change.removing, change.adding)
        if change.is_recovering is not None:
            self._note_recovery(change.topic, change.partition, change.is_recovering)

    def finish(self) -> Steps[TopicsChange]:
        """End of a batch: new tables for what it touched."""
        pace, change = (
            StepPace(),
            TopicsChange(removed=self._names_gone(), created=list(self._created.values())),
        )
        by_id, moves = self.by_id, self._moves
        for number, (topic, table, rows) in enumerate(self._fresh_tables()):
            held, moving = by_id[topic], moves.get(topic)
            moved = tuple(sorted(moving)) if moving else ()
            state = by_id[topic] = TopicState(held.name, topic, held.is_internal, table, moved)
            change.changed.append(state)
            change.steps.append(None if rows is None else TableStep(held.table, rows))
            if number % _BETWEEN_LOOKS == 0 and pace.is_over():
                yield
                pace.restart()
        names = ((self.by_id.get(topic), index) for topic, index in self._unclean)
        change.unclean = [(state.name, index) for state, index in names if state is not None]
        self._rows, self._stepped = {}, {}
        self._created, self._removed, self._unclean = {}, [], []
        return change

    def _fresh_tables(self) -> Iterator[tuple[bytes, bytes, bytes | None]]:
        """Topic, table, and where nothing but leaders and in-sync sets changed, in which rows."""
        for topic, rows in self._rows.items():
            yield topic, rows.joined(), None
        for topic, step in self._stepped.items():
            yield topic, step.table, step.rows

    def _table_of(self, topic: bytes) -> bytes:
        """As it is by now."""
        rows = self._rows.get(topic)
        return rows.joined() if rows is not None else (self._stepped.get(topic) or self.by_id[topic]).table

    def _put_steps(self, steps: dict[bytes, Stepped]) -> None:
        for topic in self._rows.keys() & steps.keys():
            self._rows[topic] = GrowingTable(steps.pop(topic).table)
        again = self._stepped.keys() & steps.keys()
        self._stepped.update(steps)
        for topic in again:
            table = steps[topic].table
            self._stepped[topic] = Stepped(table, differing_rows(self.by_id[topic].table, table))

    def _rows_of(self, topic: bytes) -> GrowingTable | None:
        rows = self._held_rows(topic)
        if rows is None:
            self.strays += 1
        return rows

    def _held_rows(self, topic: bytes) -> GrowingTable | None:
        rows = self._rows.get(topic)
        if rows is None:
            state = self._stepped.pop(topic, None) or self.by_id.get(topic)
            if state is not None:
                rows = self._rows[topic] = GrowingTable(state.table)
        return rows

    def _note_move(self, topic: bytes, index: int, removing: bool | None, adding: bool | None) -> None:
        moves = self._moves.get(topic, _NO_MOVES)
        was = moves.get(index, (False, False))
        now = was[0] if removing is None else removing, was[1] if adding is None else adding
        if any(now):
            self._moves.setdefault(topic, {})[index] = now
        elif any(was):
            del self._moves[topic][index]
            if not self._moves[topic]:
                del self._moves[topic]

    def _note_recovery(self, topic: bytes, index: int, is_recovering: bool) -> None:
        key = topic, index
        if not is_recovering:
            self._recovering.discard(key)
        elif key not in self._recovering:
            self._recovering.add(key)
            self._unclean.append(key)

    def _names_gone(self) -> list[str]:
        back = set(self._created.values())
        return [name for name in self._removed if name not in back]


def _single(topic: bytes, index: int, leader: int, isr: int) -> PartitionChanged:
    new_leader = None if leader == LEADER_UNCHANGED else leader
    new_isr = None if isr == ISR_UNCHANGED else isr
    return PartitionChanged(topic, index, new_leader, None, new_isr, None, None, None)


_NO_MOVES: Final[Mapping[int, tuple[bool, bool]]] = {}


# Changes of leaders and in-sync sets, written into the tables of many topics at once.
class Stepped(NamedTuple):
    """A table after changes of leaders and in-sync sets."""

    table: bytes
    rows: bytes
    """Those that were told of, as `partitions.rows_in` reads them."""


def stepped(tables: Sequence[bytes], changes: Collection[Change]) -> list[Stepped] | None:
    """The tables, each of which has a change. None: two changes are about one partition, or it is not there."""
    values = array("i", b"".join(tables))
    sizes = list(map(count, tables))
    ends = list(accumulate(len(table) // _INT for table in tables))
    rows: list[int] = []
    last = -1
    for number, index, (leader_now, isr_now) in sorted(changes):
        size = sizes[number]
        at = ends[number] - _COLUMNS * size + index
        if at <= last or index >= size:
            return None
        last, epoch_at, isr_at = at, at + size, at + _ISR * size
        leader, epoch, isr = values[at], values[epoch_at], values[isr_at]
        epoch_now = epoch
        if leader_now == LEADER_UNCHANGED:
            leader_now = leader
        else:  # one that is told raises its epoch, be it the same (KIP-500)
            epoch_now += 1
            values[at], values[epoch_at] = leader_now, epoch_now
        if isr_now == ISR_UNCHANGED:
            isr_now = isr
        else:
            values[isr_at] = isr_now
        values[at + _VERSION * size] += 1
        rows += (index, leader, epoch, isr, leader_now, epoch_now, isr_now, values[at + _REPLICAS * size])
    return _cut(values.tobytes(), ends, array("i", rows).tobytes(), Counter(each[0] for each in changes))


def _cut(tables: bytes, ends: list[int], rows: bytes, rows_of: Counter[int]) -> list[Stepped]:
    cut, start, first = [], 0, 0
    for number, end in enumerate(ends):
        after = first + ROW_BYTES * rows_of[number]
        cut.append(Stepped(tables[_INT * start : _INT * end], rows[first:after]))
        start, first = end, after
    return cut
