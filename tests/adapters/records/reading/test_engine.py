"""How a tail handles the metadata of its topic."""

from typing import Any, Final

import pytest

from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.records.reading import engine as engine_module
from ktui.adapters.records.reading import nearby
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.engine import TailEngine
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from tests.support.clusters.simulated.presets import TwoBrokerCluster

UNUSED: Final[Any] = None
"""Placeholder for the pool and the lookup."""


def engine() -> TailEngine:
    return TailEngine(TailContext(TailSpec("t"), RecordBuffer(1 << 20, None)), UNUSED, UNUSED)


def topic(number: bytes | None, *, partitions: int = 1, epoch: int = 0) -> TopicDescription:
    return TopicDescription(
        "t", number, False, tuple(Partition(n, 1, epoch, (1,), (1,), (), -1) for n in range(partitions))
    )


def test_tail_can_be_restarted_after_its_topic_is_recreated() -> None:
    tail = engine()
    tail._apply_metadata(topic(b"A", partitions=2, epoch=5))
    tail._apply_metadata(topic(b"B"))
    assert tail.state.stopped is StopReason.DELETED
    tail.state.reset_positions()
    tail.reset(UNUSED, UNUSED)
    tail._apply_metadata(topic(b"B"))
    assert tail.state.stopped is None
    assert [(cursor.partition, cursor.leader_epoch) for cursor in tail.state.cursors.values()] == [(0, 0)]


def test_tail_adopts_a_lower_leader_epoch_after_repeated_unknown_leader_epoch_errors() -> None:
    """Before Kafka 2.8, nothing else reveals a recreated topic."""
    tail = engine()
    tail._apply_metadata(topic(None, epoch=5))
    cursor = tail.state.cursors[0]
    tail._apply_metadata(topic(None))
    assert cursor.leader_epoch == 5
    for _ in range(5):
        cursor.mark_failed(0.0, "UNKNOWN_LEADER_EPOCH", pause_s=0.1)
    tail._apply_metadata(topic(None))
    assert cursor.leader_epoch == 0


def test_tail_without_follow_stops_at_the_new_end_offset_if_the_log_is_truncated(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An unclean leader election truncates the log."""
    tail = engine()
    times = iter((0.0, 14.0, 16.0, 16.1))
    monkeypatch.setattr(engine_module, "_loop_time", lambda: next(times))
    tail.state.spec = TailSpec("t", follows=False)
    cursor = PartitionCursor(0, leader=1, start=0, position=90, stop=100, end=90, high_watermark=90)
    tail.state.cursors[0] = cursor
    for _ in range(2):
        tail._finish_if_done()
        assert tail.state.stopped is None
    for _ in range(2):
        tail._finish_if_done()
    assert tail.state.stopped is StopReason.END
    assert tail.state._notes == [
        "Partition 0 was truncated while reading: its end offset dropped from 100 to 90."
    ]
    assert cursor.was_truncated


@pytest.mark.slow
@pytest.mark.parametrize(("records_per_response", "count"), [(500, 300), (5, 150)])
async def test_reading_the_last_n_records_of_a_log_with_gaps_always_includes_the_newest_record(
    records_per_response: int, count: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every other offset is a gap. With large records, fewer are returned than requested."""
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    for _ in range(1_000):
        log.append([(None, b"v")])
        log.append_gap(1)
    monkeypatch.setattr(nearby, "FETCH_BYTES", records_per_response * len(log.batches[0].data))
    reader = PartitionReader(cluster.client, cluster.topic("t"), read_committed=True)
    found = await nearby.NearbyRecords(reader, 0).last(range(2_000), 300)
    assert [record.offset for record in found] == list(range(2_000 - 2 * count, 2_000, 2))


@pytest.mark.parametrize(
    ("most", "message"), [(1, "Stopped after 1 matching record."), (2, "Stopped after 2 matching records.")]
)
async def test_tail_says_how_many_records_matched_when_it_stops_at_the_record_limit(
    most: int, message: str
) -> None:
    run = TailContext(TailSpec("t", max_records=most), RecordBuffer(1 << 20, None))
    await run.deliver([Record("t", 0, n, 1, TimestampType.CREATE, b"k", b"v") for n in range(3)])
    assert (run.matched, run.message) == (most, message)
