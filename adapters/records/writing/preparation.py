"""Prepares records for their target topic: applies the partitioner, and warns if a copy will not be faithful."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from math import inf
from typing import Final

from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.record import TimestampType
from ktui.adapters.records.writing.new_records import NewRecord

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

    def check_timestamp(self, record: NewRecord) -> bool:
        """Warn if the record's timestamp may not survive, and return whether it is past the topic's retention."""
        if record.timestamp_ms is None or time.time() * 1000 - record.timestamp_ms <= self._max_age_ms:
            return False
        self._max_age_ms = inf
        if self._age_warning:
            self._warn(record.number, self._age_warning)
        return not self._age_warning

    def partition_for(self, record: NewRecord, key: bytes) -> int:
        """Return the partition of the record's key, and warn if the source of a copy had it in another."""
        source = None if self._has_moved_key else record.source_partition
        partition = partition_for_key(self.partitioner, key, self._count)
        if source is not None and source != partition and source < self._count:
            self._has_moved_key = True
            self._warn(
                record.number,
                f"{self.partitioner} moves this key from partition {source} to {partition}. If its producers "
                "choose another partition, its records lose their order. Use --keep-partition if both topics "
                "have the same partition count, or set --partitioner",
            )
        return partition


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
