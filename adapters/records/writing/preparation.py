"""Prepares records for their target topic: applies the partitioner, and warns if a copy will not be faithful."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from math import inf
from typing import Final

from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.records.partitioning.partitioners import partitions_for_keys
from ktui.adapters.records.record import TimestampType
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, has_any

_RECENT_MS: Final = 3_600_000
"""The age up to which a record gets no warning when the topic's retention is unknown."""


class RecordPreparer:
    """The last step before records are written. Each finding is reported once, with the record's line number."""

    def __init__(
        self,
        topic: TopicDescription,
        configs: Mapping[str, str],
        partitioner: str,
        warn: Callable[[int, str], None],
    ) -> None:
        self._count = len(topic.partitions)
        self.partitioner = partitioner
        self._warn = warn
        self._max_age_ms, self._age_warning = _age_limit(topic.name, configs)
        self._has_moved_key = False

    def has_old_timestamp(self, timestamps_ms: Sequence[int | None]) -> bool:
        """Return whether one of the timestamps may not survive."""
        oldest = min([timestamp for timestamp in timestamps_ms if timestamp is not None], default=None)
        return oldest is not None and time.time() * 1000 - oldest > self._max_age_ms

    def check_timestamp(self, record: NewRecord) -> bool:
        """Warn if the record's timestamp may not survive, and return whether it is past the topic's retention."""
        if not self.has_old_timestamp([record.timestamp_ms]):
            return False
        self._max_age_ms = inf
        if self._age_warning:
            self._warn(record.number, self._age_warning)
        return not self._age_warning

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


def _age_limit(topic: str, configs: Mapping[str, str]) -> tuple[float, str]:
    """Return the age in milliseconds above which a kept timestamp is at risk, and a warning unless it expires."""
    if configs.get("message.timestamp.type") == TimestampType.LOG_APPEND:
        return (
            -inf,
            f"--keep-timestamp has no effect, because {topic} has message.timestamp.type=LogAppendTime",
        )
    retention = configs.get("retention.ms")
    if retention is None:
        return _RECENT_MS, (
            f"retention.ms of {topic} could not be read. If the timestamp is older than that, Kafka can delete "
            "the record within minutes"
        )
    if not retention.isdecimal() or topic_settings(configs).has_retention is False:
        return inf, ""
    return int(retention), ""
