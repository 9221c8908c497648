"""Prepares records for their target topic: applies the partitioner, and warns if a copy will not be faithful."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, partition_for_key
from ktui.adapters.records.record import TimestampType
from ktui.adapters.records.writing.new_records import NewRecord

_RECENT_MS: Final = 3_600_000
"""The age up to which a record gets no warning when the topic's retention is unknown."""


class RecordPreparer:
    """The last step before records are written. Each warning is reported once, with the record's line number."""

    def __init__(
        self,
        topic: TopicDescription,
        configs: Mapping[str, str],
        partitioner: str,
        warn: Callable[[int, str], None],
    ) -> None:
        self._count = len(topic.partitions)
        self._partitioner = partitioner
        self._warn = warn
        self._max_age_ms, self._age_warning = _age_limit(topic.name, configs)
        self._has_moved_key = False

    def prepare(self, record: NewRecord) -> NewRecord:
        """Report the record's warnings, and return it with its partition unless the writer can choose that."""
        if record.timestamp_ms is not None and time.time() * 1000 - record.timestamp_ms > self._max_age_ms:
            self._max_age_ms = inf
            self._warn(record.number, self._age_warning)
        if record.key is None or record.partition is not None:
            return record
        source = None if self._has_moved_key else record.source_partition
        if source is None and self._partitioner == DEFAULT_PARTITIONER:
            return record
        partition = partition_for_key(self._partitioner, record.key, self._count)
        if source is not None and source != partition and source < self._count:
            self._has_moved_key = True
            self._warn(
                record.number,
                f"{self._partitioner} moves this key from partition {source} to {partition}. If its producers "
                "choose another partition, its records lose their order. Use --keep-partition if both topics "
                "have the same partition count, or set --partitioner",
            )
        return replace(record, partition=partition)


def _age_limit(topic: str, configs: Mapping[str, str]) -> tuple[float, str]:
    """Return the age in milliseconds above which a kept timestamp needs a warning, and that warning."""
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
    return int(retention), (
        f"the timestamp is older than the retention of {topic} (retention.ms={retention}), so Kafka can delete "
        "the record within minutes. Raise retention.ms, or omit --keep-timestamp"
    )
