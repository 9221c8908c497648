"""Edit one topic's partition table while a batch is applied."""

from __future__ import annotations

from array import array
from typing import Final

from ktui.adapters.cluster.partitions import NOT_LOADED, Column, column, count_partitions
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET, UNREPORTED_REPLICA_SET
from ktui.adapters.metadata_log.decoding.records import PartitionChanged, PartitionSet
from ktui.aliases import method_aliases

_UNKNOWN: Final = (NOT_LOADED, NOT_LOADED, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, UNREPORTED_REPLICA_SET, -1)


@method_aliases(joined="build")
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
            self._table, self.rows = table, count_partitions(table)
        elif is_untouched and first == self.rows:
            parts = (part for col in Column for part in (column(self._table, col), column(table, col)))
            self._table = b"".join(parts)
            self.rows = count_partitions(self._table)
        else:
            values, rows = memoryview(table).cast("i"), count_partitions(table)
            for offset in range(rows):
                self._put_row(first + offset, values[offset::rows].tolist())

    def put(self, partition: PartitionSet) -> None:
        """Set all fields of one partition."""
        self._put_row(partition.partition, [
            partition.leader, partition.leader_epoch, partition.replicas, partition.isr, UNREPORTED_REPLICA_SET, partition.epoch,
        ])  # fmt: skip

    def change(self, change: PartitionChanged) -> bool:
        """Apply a change to a partition, and return whether the partition exists.

        A change that names a leader increments the leader epoch, even if the leader is the same (KIP-500).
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
        before, rows = self.rows, max(self._added) + 1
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
