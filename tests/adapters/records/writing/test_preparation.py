"""The warnings for records whose timestamp or partition does not survive a copy."""

from __future__ import annotations

import time
from zlib import crc32

import pytest

from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from ktui.adapters.records.writing.preparation import RecordPreparer
from tests.support.clusters.simulated.cluster import SimulatedCluster

WEEK = {"retention.ms": "604800000", "cleanup.policy": "delete"}


def warned_lines(configs: dict[str, str], records: list[NewRecord]) -> list[int]:
    """Return the lines that get a warning, and the negated number of a line that has expired."""
    cluster = SimulatedCluster()
    lines = list[int]()
    cluster.put("orders", ((1,),) * 6)
    preparer = RecordPreparer(
        cluster.describe("orders"), configs, "crc32", lambda line, _: lines.append(line)
    )
    for record in records:
        if preparer.check_timestamp(record):
            lines.append(-record.number)
    preparer.partitions_for(NewRecords.of(records))
    return lines


@pytest.mark.parametrize(
    ("configs", "days"),
    [
        (WEEK, [-8]),
        (WEEK | {"cleanup.policy": "compact,delete"}, [-8]),
        (WEEK | {"cleanup.policy": "compact"}, []),
        (WEEK | {"retention.ms": "-1"}, []),
        (WEEK | {"message.timestamp.type": "LogAppendTime"}, [0]),
        ({}, [6]),
    ],
)
def test_produce_warns_once_if_the_topic_would_expire_records_or_overwrite_their_timestamps(
    configs: dict[str, str], days: list[int]
) -> None:
    now = round(time.time() * 1000)
    kept = [NewRecord(b"v", timestamp_ms=now - age * 86_400_000, number=age) for age in (0, 6, 8, 30)]
    assert warned_lines(configs, [NewRecord(b"v"), *kept]) == days


def test_produce_warns_once_if_copied_keys_hash_to_other_partitions_than_in_the_source() -> None:
    own = crc32(b"k") % 6
    other = (crc32(b"k") + 1) % 6
    records = [
        NewRecord(b"v", b"k", number=1, source_partition=own),
        NewRecord(b"v", b"k", number=2, source_partition=6),
        NewRecord(b"v", None, number=3, source_partition=other),
        NewRecord(b"v", b"k", partition=own, number=4, source_partition=other),
        NewRecord(b"v", b"k", number=5, source_partition=other),
        NewRecord(b"v", b"k", number=6, source_partition=other),
    ]
    assert warned_lines(WEEK, records) == [5]
