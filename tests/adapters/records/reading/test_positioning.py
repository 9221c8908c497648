"""Start offsets of partitions, from the offsets that brokers report."""

from typing import Any

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.count_back import adjust_starts_for_gaps
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.start import create_topic_lookup
from ktui.adapters.records.tail_snapshot import PartitionPosition, StopReason, TailCounts, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Since
from tests.adapters.records.reading.start_offsets import look_up_starts
from tests.support.clusters.simulated.presets import TwoBrokerCluster


class OldTopic:
    """A topic whose records have no timestamps."""

    async def offsets(self, leaders: dict[int, int], at: Any, **_: Any) -> dict[int, Any]:
        return dict.fromkeys(leaders, 7)

    async def records_at_time(self, leaders: dict[int, int], *_: Any) -> dict[int, Any]:
        return dict.fromkeys(leaders, error_for_code(ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, needs=""))


async def test_tail_from_a_start_time_fails_if_records_have_no_timestamps() -> None:
    run = TailContext(TailSpec("old", start=Since(1)), RecordBuffer(1 << 20, None))
    run.cursors[0] = PartitionCursor(0, leader=1)
    await look_up_starts(run, TwoBrokerCluster().pool, OldTopic())  # type: ignore[arg-type]
    assert run.stopped is StopReason.FAILED
    assert run.message is not None
    assert run.message.startswith("The records in old have no timestamps")


async def positioned_at(at_ms: int, cluster: TwoBrokerCluster) -> TailContext:
    run = TailContext(TailSpec("t", start=Since(at_ms)), RecordBuffer(1 << 20, None))
    run.topic_id = cluster.topic_ids["t"]
    run.cursors = {index: PartitionCursor(index, leader=1) for index in range(len(cluster.topics["t"]))}
    await look_up_starts(run, cluster.pool, create_topic_lookup(cluster.pool, cluster, "t"))
    return run


@pytest.mark.parametrize(
    ("times", "who"),
    [({0: None, 1: 5, 2: 900}, "Partition 0:"), ({0: None, 1: None}, "Partitions 0, 1:"), ({0: 5}, None)],
)
async def test_tail_from_a_start_time_warns_about_partitions_whose_records_lack_timestamps(
    times: dict[int, int | None], who: str | None
) -> None:
    cluster = TwoBrokerCluster()
    for log, time in zip(cluster.create("t", len(times)), times.values(), strict=True):
        log.append_at(*[time or -1] * 10)
    run = await positioned_at(500, cluster)
    assert [cursor.position for cursor in run.cursors.values()] == [
        0 if time == 900 else 10 for time in times.values()
    ]
    notes = run.view().notes
    assert len(notes) == (who is not None)
    if who is not None:
        assert notes[0].startswith(f"{who} the records have no timestamps")
        assert "Start at an offset instead" in notes[0]


@pytest.mark.parametrize(("is_denied", "position"), [(False, 1), (True, 3)])
async def test_start_time_before_the_oldest_record_resolves_to_the_log_start_if_fetching_is_allowed(
    is_denied: bool, position: int
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.append_at(600)
    log.roll()
    log.append_at(700, 800)
    log.log_start = 1
    cluster.denied = {"t"} if is_denied else set()
    (cursor,) = (await positioned_at(500, cluster)).cursors.values()
    assert (cursor.position, cursor.why_start_unknown is not None) == (position, is_denied)


@pytest.mark.parametrize(("count", "first"), [(1, 58), (10, 40), (100, 0)])
async def test_start_offset_for_the_last_n_records_moves_back_to_allow_for_transaction_markers(
    count: int, first: int
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    for _ in range(30):
        log.begin_transaction()
        log.end_transaction(commit=True)
    run = TailContext(TailSpec("t", start=LastRecords(count)), RecordBuffer(1 << 20, None))
    run.topic_id = cluster.topic_ids["t"]
    run.cursors[0] = PartitionCursor(0, leader=1)
    await look_up_starts(run, cluster.pool, create_topic_lookup(cluster.pool, cluster, "t"))
    await adjust_starts_for_gaps(run, cluster.pool)
    assert run.cursors[0].position == first


@pytest.mark.parametrize(
    ("damaged", "conclusion"),
    [(0, "All records were read."), (2, "Reached the end, but 2 batches could not be read.")],
)
def test_tail_conclusion_reports_unreadable_batches(damaged: int, conclusion: str) -> None:
    places = [PartitionPosition(0, 0, 0, 0, True)]
    tail = TailSnapshot(
        TailSpec("", EARLIEST), counts=TailCounts(damaged=damaged), places=places, stopped=StopReason.END
    )
    assert tail.account.conclusion == conclusion
