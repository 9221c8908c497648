"""Records are merged by timestamp across partitions, and keep their offset order within each."""

import asyncio
import random
import time
from collections import defaultdict
from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.records.lazy_records import LazyRecords
from ktui.adapters.records.reading import delivery, time_order
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.delivery import deliver_records, silent_partitions_message
from ktui.adapters.records.reading.partition_cursor import SILENCE_TIMEOUT_S, PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordQueue
from ktui.adapters.records.reading.time_order import TimestampMerger
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from tests.support.patience import PATIENCE_S


def found(partition: int, first: int, times: list[int], size: int = 0) -> LazyRecords:
    raws: list[Any] = [
        SimpleNamespace(offset=first + at, timestamp=at_ms, key=None, value=b"v" * size, headers=[])
        for at, at_ms in enumerate(times)
    ]
    return LazyRecords("t", partition, TimestampType.CREATE, raws)


def drained(order: TimestampMerger, awaited: set[int]) -> list[Record]:
    given: list[Record] = []
    while (more := order.next(awaited)) is not None:
        given += more
    return given


@pytest.mark.parametrize("seed", range(200))
def test_partitions_are_merged_by_timestamp_while_each_keeps_its_offset_order(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    chance = random.Random(seed)
    times = [
        [chance.randint(-1, 40) for _ in range(chance.randint(0, 30))] for _ in range(chance.randint(1, 5))
    ]
    monkeypatch.setattr(time_order, "_SEGMENT_RECORDS", chance.randint(1, 6))
    monkeypatch.setattr(time_order, "_STEP_RECORDS", chance.randint(1, 12))
    monkeypatch.setattr(time_order, "_STEP_RECORDS_PER_PARTITION", 1)
    order = TimestampMerger()
    given_on = []
    left = dict.fromkeys(range(len(times)), 0)
    while left:
        partition = chance.choice(sorted(left))
        at = left[partition]
        portion = times[partition][at : at + chance.randint(1, 4)]
        if portion:
            order.add(partition, found(partition, at, portion))
        left[partition] += len(portion)
        if left[partition] == len(times[partition]):
            del left[partition]
        given_on += drained(order, set(left))
    places = [record.place for record in given_on]
    assert len(order) == 0
    assert len(places) == sum(map(len, times))
    by_partition = defaultdict(list)
    for partition, offset in places:
        by_partition[partition].append(offset)
    assert all(offsets == sorted(offsets) for offsets in by_partition.values())
    # Equal times are in partition order, so the result does not depend on the order of arrival.
    counted = [(max(times[partition][: offset + 1]), partition) for partition, offset in places]
    assert counted == sorted(counted)


def test_merge_by_timestamp_pauses_a_partition_with_too_many_buffered_bytes() -> None:
    order = TimestampMerger()
    order.advance(0, 5)
    order.add(1, found(1, 0, [9] * 10, size=1 << 20))
    assert order.next({0, 1}) is None
    assert (order.is_full(0), order.is_full(1)) == (False, True)
    order.advance(0, 9)
    assert order.next({0, 1}) is None, "partition 0 may have more records of that time"
    order.advance(0, 10)
    assert len(order.next({0, 1}) or ()) == 10
    assert not order.has_full


def tail_of(receiver: RecordBuffer | RecordQueue, partitions: int = 2) -> TailContext:
    run = TailContext(TailSpec("t", EARLIEST), receiver)
    for partition in range(partitions):
        run.cursors[partition] = PartitionCursor(partition, leader=1, start=0, position=0, end=9)
    return run


class NotifyingBuffer(RecordBuffer):
    """A buffer that signals when it receives records."""

    def __init__(self) -> None:
        super().__init__(1 << 20, None)
        self.was_given = asyncio.Event()

    async def take(self, records: Sequence[Record]) -> None:
        await super().take(records)
        self.was_given.set()


async def test_merge_by_timestamp_stops_waiting_for_an_unresponsive_partition_and_adds_a_notice() -> None:
    keeper = NotifyingBuffer()
    run = tail_of(keeper)
    handing_on = asyncio.create_task(deliver_records(run))
    run.order.add(0, found(0, 0, [7]))
    run.cursors[1].mark_waiting(asyncio.get_running_loop().time())
    run.found.set()
    await asyncio.sleep(0.01)
    assert keeper.shown == 0
    run.cursors[1].silent_since = asyncio.get_running_loop().time() - SILENCE_TIMEOUT_S - 0.1
    run.found.set()
    await asyncio.wait_for(keeper.was_given.wait(), PATIENCE_S)
    assert run.view().notes == (silent_partitions_message([1]),)
    run.finish(StopReason.INTERRUPT, "")
    run.found.set()
    await asyncio.wait_for(handing_on, PATIENCE_S)


@pytest.mark.slow
@pytest.mark.real_time
async def test_time_in_which_ktui_was_suspended_is_no_silence(monkeypatch) -> None:
    monkeypatch.setattr(delivery, "_MAX_LATENESS_S", 0.1)
    keeper = NotifyingBuffer()
    run = tail_of(keeper)
    run.cursors[1].patience_s = 0.4
    run.order.add(0, found(0, 0, [7]))
    handing_on = asyncio.create_task(deliver_records(run))
    await asyncio.sleep(0)
    run.cursors[1].mark_waiting(asyncio.get_running_loop().time())
    time.sleep(0.5)  # noqa: ASYNC251 - the whole process stands still
    run.found.set()
    await asyncio.sleep(0.01)
    assert (keeper.shown, run.view().notes) == (0, ())
    await asyncio.wait_for(keeper.was_given.wait(), PATIENCE_S)
    assert run.view().notes == (silent_partitions_message([1]),)
    handing_on.cancel()


@pytest.mark.slow
def test_step_of_the_merge_finishes_several_segments_of_many_partitions() -> None:
    order = TimestampMerger()
    for partition in range(100):
        for first in range(0, 1_500, 500):
            order.add(
                partition,
                found(partition, first, [100 * n + partition + 1 for n in range(first, first + 500)]),
            )
    steps = list(iter(lambda: order.next(()), None))
    assert sum(map(len, steps)) == 150_000
    assert 3 <= len(steps) <= 50


class NotifyingQueue(RecordQueue):
    """A queue that signals each delivery, and shows whether a delivery is waiting for space."""

    def __init__(self) -> None:
        super().__init__()
        self.deliveries = asyncio.Semaphore(0)
        self.is_blocked = False

    async def take(self, records: Sequence[Record]) -> None:
        self.deliveries.release()
        self.is_blocked = True
        await super().take(records)
        self.is_blocked = False


async def test_merge_by_timestamp_delivers_all_records_in_order_if_the_output_is_read_slowly() -> None:
    handover = NotifyingQueue()
    run = tail_of(handover)
    for cursor in run.cursors.values():
        cursor.patience_s = 0.0
    handing_on = asyncio.create_task(deliver_records(run))
    run.order.advance(1, 11)
    for offsets in (range(6), range(6, 12)):
        for at in offsets:
            run.order.add(0, found(0, at, [at], size=1 << 20))
        run.found.set()
        await asyncio.wait_for(handover.deliveries.acquire(), PATIENCE_S)
    async with asyncio.timeout(PATIENCE_S):
        while not handover.is_blocked:
            await handover.deliveries.acquire()
    assert len(run.order) + run.matched <= 12
    run.order.add(1, found(1, 0, [12]))
    run.finish(StopReason.END, "")
    run.found.set()
    handing_on.add_done_callback(lambda _: handover.close())
    async with asyncio.timeout(PATIENCE_S):
        places = [record.place async for some in handover for record in some]
    assert places == [*((0, at) for at in range(12)), (1, 0)]
    assert not run.view().notes


def test_notice_about_unresponsive_partitions_lists_six_and_counts_the_rest() -> None:
    assert silent_partitions_message(list(range(9))).startswith(
        "Partitions 0, 1, 2, 3, 4, 5 and 3 more returned no data"
    )
