"""Where partitions begin, by what brokers say of their offsets."""

from __future__ import annotations

from typing import Any

import pytest

from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.count_back import adjust_starts_for_gaps
from ktui.adapters.records.reading.engine import completion_message
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.positioning import assign_start_offsets
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.start import create_topic_lookup
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, Since
from tests.support.clusters.log_cluster import LogCluster


class OldTopic:
    """Its records have no time."""

    async def offsets(self, leaders: dict[int, int], at: Any, **_: Any) -> dict[int, Any]:
        refused = error_for_code(ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, needs="")
        return {partition: 7 if isinstance(at, OffsetSpec) else refused for partition in leaders}


async def test_a_moment_in_records_without_time_is_refused_at_once() -> None:
    run = TailContext(TailSpec("old", start=Since(1)), RecordBuffer(1 << 20, None))
    run.cursors[0] = PartitionCursor(0, leader=1)
    await assign_start_offsets(run, OldTopic())  # type: ignore[arg-type]
    assert run.stopped is StopReason.FAILED
    assert run.sentence is not None
    assert run.sentence.startswith("The records in old have no timestamps")


class Untimed:
    """By partition the moment of all its records, None where it has none; there are ten of them."""

    def __init__(self, times: dict[int, int | None]) -> None:
        self._times = times

    async def offsets(self, leaders: dict[int, int], at: int, **_: Any) -> dict[int, int]:
        return {of: self._offset(self._times[of], at) for of in leaders}

    def _offset(self, time: int | None, at: int) -> int:
        if at in {OffsetSpec.EARLIEST, OffsetSpec.LATEST}:
            return 10 * (at == OffsetSpec.LATEST)
        return -1 if time is None or time < at else 0


@pytest.mark.parametrize(
    ("times", "who"),
    [({0: None, 1: 5, 2: 900}, "Partition 0:"), ({0: None, 1: None}, "Partitions 0, 1:"), ({0: 5}, None)],
)
async def test_it_is_told_where_no_record_has_a_time_to_begin_at(
    times: dict[int, int | None], who: str | None
) -> None:
    run = TailContext(TailSpec("t", start=Since(500)), RecordBuffer(1 << 20, None))
    run.cursors = {of: PartitionCursor(of, leader=1) for of in times}
    await assign_start_offsets(run, Untimed(times))  # type: ignore[arg-type]
    assert [cursor.position for cursor in run.cursors.values()] == [
        0 if time == 900 else 10 for time in times.values()
    ]
    notes = run.view().notes
    assert len(notes) == (who is not None)
    if who is not None:
        assert notes[0].startswith(f"{who} the records have no timestamps")
        assert "Start at an offset instead" in notes[0]


@pytest.mark.parametrize(("count", "first"), [(1, 58), (10, 40), (100, 0)])
async def test_so_many_records_back_where_each_is_a_transaction(count: int, first: int) -> None:
    cluster = LogCluster()
    (log,) = cluster.create("t")
    for _ in range(30):
        log.begin_transaction()
        log.end_transaction(commit=True)
    run = TailContext(TailSpec("t", start=LastRecords(count)), RecordBuffer(1 << 20, None))
    run.topic_id, run.cursors[0] = cluster.topic_ids["t"], PartitionCursor(0, leader=1)
    await assign_start_offsets(run, create_topic_lookup(cluster.pool, cluster, "t"))
    await adjust_starts_for_gaps(run, cluster.pool)
    assert run.cursors[0].position == first


def test_what_could_not_be_read_is_not_said_to_be_read() -> None:
    assert completion_message(0) == "All records were read."
    assert completion_message(2) == "Reached the end, but 2 batches could not be read."
