"""Apply topic and partition records one by one, and produce new immutable partition tables after each batch."""

from array import array
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import (
    NOT_LOADED,
    ROW_BYTES,
    Column,
    TableDelta,
    column,
    count_partitions,
    differing_rows,
)
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, UNREPORTED_REPLICA_SET, lookup_replicas
from ktui.adapters.cluster.topic_names import INTERNAL_TOPICS
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.kraft.decoding.records import (
    ISR_UNCHANGED,
    LEADER_UNCHANGED,
    PartitionChanged,
    PartitionChangeRun,
    PartitionRun,
    PartitionSet,
)

_UNKNOWN: Final = (NOT_LOADED, NOT_LOADED, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, UNREPORTED_REPLICA_SET, -1)
_CLOCK_CHECK_INTERVAL: Final = 64
_INT: Final = array("i").itemsize
_COLUMNS: Final = len(Column)
_REPLICAS = int(Column.REPLICAS)
_ISR = int(Column.ISR)
_VERSION = int(Column.VERSION)

_NO_REASSIGNMENTS: Final[Mapping[int, tuple[bool, tuple[int, ...] | None]]] = {}
type LeaderIsrChange = tuple[int, int, tuple[int, int]]
"""A table's index, a partition index, and the (leader, ISR) pair as in `PartitionChangeRun`."""


class PartitionTableBuilder:
    """A mutable copy of a topic's columnar partition table, to which partitions can be added."""

    __slots__ = ("_added", "_table", "_values", "rows")

    def __init__(self, table: bytes) -> None:
        self.rows = count_partitions(table)
        """The number of rows in the table, excluding those added beyond its end."""
        self._table = table
        self._values: array[int] | None = None
        self._added: dict[int, list[int]] = {}

    @property
    def has_holes(self) -> bool:
        """Return whether partitions were added beyond the table's end, so that some indexes may be missing."""
        return bool(self._added)

    @property
    def values(self) -> array[int]:
        """Return the table as a writable array, column after column, copying it on first use."""
        values = self._values
        if values is None:
            values = self._values = array("i", self._table)
        return values

    def put_run(self, first: int, table: bytes) -> None:
        """Set consecutive partitions from a packed table, starting at index `first`."""
        is_untouched = self._values is None and not self._added
        if is_untouched and first == 0 and len(table) >= len(self._table):
            self.rows = count_partitions(table)
            self._table = table
        elif is_untouched and first == self.rows:
            parts = (part for col in Column for part in (column(self._table, col), column(table, col)))
            self._table = b"".join(parts)
            self.rows = count_partitions(self._table)
        else:
            values = memoryview(table).cast("i")
            rows = count_partitions(table)
            for offset in range(rows):
                self._put_row(first + offset, values[offset::rows].tolist())

    def put(self, partition: PartitionSet) -> None:
        """Set all fields of one partition."""
        self._put_row(partition.partition, [
            partition.leader, partition.leader_epoch, partition.replicas, partition.isr,
            UNREPORTED_REPLICA_SET, partition.epoch,
        ])  # fmt: skip

    def change(self, change: PartitionChanged) -> bool:
        """Apply a change to a partition, and return whether the partition exists.

        A change that names a leader increments the leader epoch, even if the leader is the same (KIP-500),
        unless the change states the new epoch (KIP-1279).
        """
        index = change.partition
        if index < self.rows:
            row = self.values[index :: self.rows].tolist()
        elif index in self._added:
            row = self._added[index]
        else:
            return False
        if change.leader is not None:
            row[Column.LEADER] = change.leader
            row[Column.LEADER_EPOCH] += 1
        if change.leader_epoch is not None:
            row[Column.LEADER_EPOCH] = change.leader_epoch
        if change.replicas is not None:
            row[Column.REPLICAS] = change.replicas
        if change.isr is not None:
            row[Column.ISR] = change.isr
        row[Column.VERSION] += 1
        self._put_row(index, row)
        return True

    def build(self) -> bytes:
        """Return the packed table, with missing partition indexes marked as not loaded."""
        if not self._added:
            return self._table if self._values is None else self._values.tobytes()
        before = self.rows
        rows = max(self._added) + 1
        values = array("i")
        for col in Column:
            values.extend(self.values[col * before : (col + 1) * before])
            values.extend([_UNKNOWN[col]] * (rows - before))
        for index, row in self._added.items():
            values[index::rows] = array("i", row)
        return values.tobytes()

    def _put_row(self, index: int, row: list[int]) -> None:
        """Write a partition's row into the table, or store it separately if it lies beyond the end."""
        if index < self.rows:
            self.values[index :: self.rows] = array("i", row)
        else:
            self._added[index] = row


@dataclass(slots=True)
class TopicsChange:
    """The changes that one batch made to the topics."""

    changed: list[TopicState] = field(default_factory=list)
    removed: list[str] = field(default_factory=list)
    """The names of topics that were deleted and not recreated."""
    created: list[str] = field(default_factory=list)
    unclean: list[tuple[str, int]] = field(default_factory=list)
    """The partitions whose newly elected leader may be missing records."""
    steps: list[TableDelta | None] = field(default_factory=list)
    """For each changed topic, its previous table and changed rows, or None if they are unknown."""

    def __bool__(self) -> bool:
        return bool(self.changed or self.removed)


class TopicsImage:
    """All topics in the metadata log, by topic ID.

    `by_id` holds the tables as of the last finished batch. The current batch's partition changes appear after
    `finish`.
    """

    def __init__(self) -> None:
        self.by_id: dict[bytes, TopicState] = {}
        self.strays = 0
        """The number of records that referred to an unknown topic or partition."""
        self._builders: dict[bytes, PartitionTableBuilder] = {}
        self._bulk_updates: dict[bytes, UpdatedTable] = {}
        """The topics in which only leaders and ISRs changed. They have no table builder."""
        self._reassignments: dict[bytes, dict[int, tuple[bool, tuple[int, ...] | None]]] = {}
        """The partitions that are being reassigned, as (is removing replicas, the replicas being added or None)."""
        self._recovering: set[tuple[bytes, int]] = set()
        self._created: dict[bytes, str] = {}
        self._removed: list[str] = []
        self._unclean: list[tuple[bytes, int]] = []

    def create(self, name: str, topic: bytes) -> None:
        """Add an empty topic with the ID `topic`."""
        self._created[topic] = name
        self.by_id[topic] = TopicState(name, topic, name in INTERNAL_TOPICS, b"", ())
        self._builders[topic] = PartitionTableBuilder(b"")

    def remove(self, topic: bytes) -> str | None:
        """Remove a topic by ID and return its name, or return None if it is unknown."""
        state = self.by_id.pop(topic, None)
        if state is None:
            self.strays += 1
            return None
        self._builders.pop(topic, None)
        self._bulk_updates.pop(topic, None)
        self._reassignments.pop(topic, None)
        self._recovering = {key for key in self._recovering if key[0] != topic}
        if self._created.pop(topic, None) is None:
            self._removed.append(state.name)
        return state.name

    def put_run(self, run: PartitionRun) -> None:
        """Set a run of consecutive partitions of one topic, none of which is being reassigned."""
        rows = self._builder_for_record(run.topic)
        if rows is None:
            return
        rows.put_run(run.first, run.table)
        if run.topic in self._reassignments:
            for index in range(run.first, run.first + count_partitions(run.table)):
                self._update_reassignment(run.topic, index, removing=False, adding=False)

    def put(self, partition: PartitionSet) -> None:
        """Set all fields of one partition, including its reassignment and recovery state."""
        rows = self._builder_for_record(partition.topic)
        if rows is not None:
            rows.put(partition)
            self._update_reassignment(
                partition.topic,
                partition.partition,
                partition.removing,
                partition.adding,
                partition.adding_replicas,
            )
            self._update_recovery(partition.topic, partition.partition, partition.is_recovering)

    def change_run(self, run: PartitionChangeRun) -> None:
        """Apply many leader and ISR changes, in bulk if possible and otherwise one by one."""
        topics = dict.fromkeys(run.topics)
        has_holes = any(self._builders[topic].has_holes for topic in self._builders.keys() & topics.keys())
        if topics.keys() <= self.by_id.keys() and not has_holes:
            numbers = dict(zip(topics, range(len(topics)), strict=True))
            changes = zip(map(numbers.__getitem__, run.topics), run.partitions, run.values, strict=True)
            steps = apply_leader_isr_changes([self._current_table(topic) for topic in topics], list(changes))
            if steps is not None:
                self._store_bulk_updates(dict(zip(topics, steps, strict=True)))
                return
        for topic, index, (leader, isr) in zip(*run, strict=True):
            self.change(_to_partition_change(topic, index, leader, isr))

    def change(self, change: PartitionChanged) -> None:
        """Apply a change to one partition, or count it as a stray if the partition is unknown."""
        rows = self._builder_for_record(change.topic)
        if rows is None:
            return
        if not rows.change(change):
            self.strays += 1
            return
        if change.removing is not None or change.adding is not None:
            self._update_reassignment(
                change.topic, change.partition, change.removing, change.adding, change.adding_replicas
            )
        if change.is_recovering is not None:
            self._update_recovery(change.topic, change.partition, change.is_recovering)

    def finish(self) -> Steps[TopicsChange]:
        """End the batch: build new tables for the changed topics and return the changes, yielding to the event loop."""
        pace = StepTimer()
        change = TopicsChange(removed=self._deleted_names(), created=list(self._created.values()))
        by_id = self.by_id
        moves = self._reassignments
        for number, (topic, table, rows) in enumerate(self._updated_tables()):
            previous = by_id[topic]
            moving = moves.get(topic)
            moved = tuple(sorted(moving)) if moving else ()
            adding = tuple((index, moving[index][1] or ()) for index in moved) if moving else ()
            state = by_id[topic] = TopicState(
                previous.name, topic, previous.is_internal, table, moved, adding=adding
            )
            change.changed.append(state)
            change.steps.append(None if rows is None else TableDelta(previous.table, rows))
            if number % _CLOCK_CHECK_INTERVAL == 0 and pace.is_over():
                yield
                pace.restart()
        names = ((self.by_id.get(topic), index) for topic, index in self._unclean)
        change.unclean = [(state.name, index) for state, index in names if state is not None]
        self._builders = {}
        self._bulk_updates = {}
        self._created = {}
        self._removed = []
        self._unclean = []
        return change

    def _updated_tables(self) -> Iterator[tuple[bytes, bytes, bytes | None]]:
        """Yield (topic ID, new table, changed rows) for each changed topic.

        The changed rows are None unless only leaders and ISRs changed.
        """
        for topic, rows in self._builders.items():
            yield topic, rows.build(), None
        for topic, step in self._bulk_updates.items():
            yield topic, step.table, step.rows

    def _current_table(self, topic: bytes) -> bytes:
        """Return a topic's partition table, including the current batch's changes."""
        rows = self._builders.get(topic)
        return (
            rows.build() if rows is not None else (self._bulk_updates.get(topic) or self.by_id[topic]).table
        )

    def _store_bulk_updates(self, updates: dict[bytes, UpdatedTable]) -> None:
        """Store tables that were updated in bulk, merging them with earlier changes in the same batch."""
        for topic in self._builders.keys() & updates.keys():
            self._builders[topic] = PartitionTableBuilder(updates.pop(topic).table)
        updated_twice = self._bulk_updates.keys() & updates.keys()
        self._bulk_updates.update(updates)
        for topic in updated_twice:
            table = updates[topic].table
            self._bulk_updates[topic] = UpdatedTable(table, differing_rows(self.by_id[topic].table, table))

    def _builder_for_record(self, topic: bytes) -> PartitionTableBuilder | None:
        """Return a topic's table builder, or count the record as a stray and return None if the topic is unknown."""
        rows = self._get_or_create_builder(topic)
        if rows is None:
            self.strays += 1
        return rows

    def _get_or_create_builder(self, topic: bytes) -> PartitionTableBuilder | None:
        """Return a topic's table builder, creating it if necessary, or None if the topic is unknown."""
        rows = self._builders.get(topic)
        if rows is None:
            state = self._bulk_updates.pop(topic, None) or self.by_id.get(topic)
            if state is not None:
                rows = self._builders[topic] = PartitionTableBuilder(state.table)
        return rows

    def _update_reassignment(
        self,
        topic: bytes,
        index: int,
        removing: bool | None,
        adding: bool | None,
        added: int = EMPTY_REPLICA_SET,
    ) -> None:
        """Update whether a partition is removing or adding replicas. None leaves a flag unchanged."""
        reassignments = self._reassignments.get(topic, _NO_REASSIGNMENTS)
        is_removing, new_replicas = reassignments.get(index, (False, None))
        if removing is not None:
            is_removing = removing
        if adding is not None:
            new_replicas = lookup_replicas(added) if adding else None
        if is_removing or new_replicas is not None:
            self._reassignments.setdefault(topic, {})[index] = is_removing, new_replicas
        elif index in reassignments:
            del self._reassignments[topic][index]
            if not self._reassignments[topic]:
                del self._reassignments[topic]

    def _update_recovery(self, topic: bytes, index: int, is_recovering: bool) -> None:
        """Update a partition's leader recovery state, and record an unclean election when recovery starts."""
        key = topic, index
        if not is_recovering:
            self._recovering.discard(key)
        elif key not in self._recovering:
            self._recovering.add(key)
            self._unclean.append(key)

    def _deleted_names(self) -> list[str]:
        """Return the names of the topics that this batch deleted and did not recreate."""
        recreated = set(self._created.values())
        return [name for name in self._removed if name not in recreated]


def _to_partition_change(topic: bytes, index: int, leader: int, isr: int) -> PartitionChanged:
    """Convert one (leader, ISR) entry of a run to an individual partition change."""
    new_leader = None if leader == LEADER_UNCHANGED else leader
    new_isr = None if isr == ISR_UNCHANGED else isr
    # Keywords would slow down a call that is made for every partition of a failover.
    return PartitionChanged(topic, index, new_leader, None, new_isr, None, None, None)


class UpdatedTable(NamedTuple):
    """A partition table after a bulk update of leaders and ISRs, with its changed rows."""

    table: bytes
    rows: bytes
    """The changed rows, in the format that `unpack_changed_rows` reads."""


def apply_leader_isr_changes(
    tables: Sequence[bytes], changes: Collection[LeaderIsrChange]
) -> list[UpdatedTable] | None:
    """Apply leader and ISR changes to the tables of many topics at once. Every table must have a change.

    Returns None if a partition is changed twice or does not exist.
    """
    values = array("i", b"".join(tables))
    sizes = list(map(count_partitions, tables))
    ends = list(accumulate(len(table) // _INT for table in tables))
    rows: list[int] = []
    last = -1
    for number, index, (leader_now, isr_now) in sorted(changes):
        size = sizes[number]
        at = ends[number] - _COLUMNS * size + index
        if at <= last or index >= size:
            return None
        last = at
        epoch_at = at + size
        isr_at = at + _ISR * size
        leader = values[at]
        epoch = values[epoch_at]
        isr = values[isr_at]
        epoch_now = epoch
        if leader_now == LEADER_UNCHANGED:
            leader_now = leader
        else:  # naming a leader increments the epoch, even if the leader is the same (KIP-500)
            epoch_now += 1
            values[at] = leader_now
            values[epoch_at] = epoch_now
        if isr_now == ISR_UNCHANGED:
            isr_now = isr
        else:
            values[isr_at] = isr_now
        values[at + _VERSION * size] += 1
        rows += (index, leader, epoch, isr, leader_now, epoch_now, isr_now, values[at + _REPLICAS * size])
    return _split_tables(
        values.tobytes(), ends, array("i", rows).tobytes(), Counter(change[0] for change in changes)
    )


def _split_tables(
    tables: bytes, ends: list[int], rows: bytes, row_counts: Counter[int]
) -> list[UpdatedTable]:
    """Split the concatenated tables and changed rows back into one result per topic."""
    results = []
    start = 0
    first = 0
    for number, end in enumerate(ends):
        after = first + ROW_BYTES * row_counts[number]
        results.append(UpdatedTable(tables[_INT * start : _INT * end], rows[first:after]))
        start = end
        first = after
    return results
