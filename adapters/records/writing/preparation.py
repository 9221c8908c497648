"""Prepares records for their target topic: applies the partitioner, and warns if a copy moves a key."""

from collections.abc import Callable, Sequence

from ktui.adapters.client.types import TopicDescription
from ktui.adapters.records.partitioning.partitioners import partitions_for_keys
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, has_any


class RecordPreparer:
    """The last step before records are written. Each finding is reported once, with the record's line number."""

    def __init__(self, topic: TopicDescription, partitioner: str, warn: Callable[[int, str], None]) -> None:
        self._count = len(topic.partitions)
        self.partitioner = partitioner
        self._warn = warn
        self._has_moved_key = False

    def partitions_for(self, records: NewRecords) -> Sequence[int | None]:
        """Return each record's own partition, else that of its key, else None.

        Warns if the source of a copy had a key in another partition.
        """
        if not has_any(records.keys) or None not in records.partitions:
            return records.partitions
        by_key = partitions_for_keys(self.partitioner, records.keys, self._count)
        placed = [
            by_key.get(key) if partition is None else partition
            for key, partition in zip(records.keys, records.partitions, strict=True)
        ]
        if not self._has_moved_key and has_any(records.source_partitions):
            self._check_moved_keys(records, placed)
        return placed

    def _check_moved_keys(self, records: NewRecords, placed: Sequence[int | None]) -> None:
        for index, source in enumerate(records.source_partitions):
            partition = placed[index]
            if source is None or partition is None or source == partition or source >= self._count:
                continue
            if records.partitions[index] is None:
                self._warn_of_moved_key(records.at(index), partition)
                return

    def _warn_of_moved_key(self, record: NewRecord, partition: int) -> None:
        self._has_moved_key = True
        self._warn(
            record.number,
            f"{self.partitioner} moves this key from partition {record.source_partition} to {partition}. If its "
            "producers choose another partition, its records lose their order. Use --keep-partition if both "
            "topics have the same partition count, or set --partitioner",
        )
