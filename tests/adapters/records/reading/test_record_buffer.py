import asyncio
import random
import tracemalloc

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.lazy_records import BatchOrigin, LazyRecords, MixedRecords
from ktui.adapters.records.reading.budget import BandwidthLimiter, ThroughputMeter
from ktui.adapters.records.reading.record_buffer import RecordBuffer, RecordQueue
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.record_columns import RecordsSize
from tests.support.patience import PATIENCE_S


def record(offset: int, size: int = 10) -> Record:
    key = b"odd" if offset % 2 else b"even"
    return Record("t", 0, offset, 5, TimestampType.CREATE, key, b"v" * size)


@pytest.mark.slow
async def test_full_record_buffer_drops_its_oldest_records_and_reports_how_many() -> None:
    keeper = RecordBuffer(1 << 20, None)
    given = 0
    for start in range(0, 20_000, 100):
        await keeper.take([record(start + n, size=n) for n in range(100)])
        given += 100
        assert keeper.shown + keeper.dropped == given
        window = keeper.window()
        assert len(window) == keeper.shown
        assert window.bytes <= (1 << 20) + (1 << 16)
    assert keeper.dropped > 0
    offsets = [one.offset for one in window]
    assert offsets == list(range(20_000 - len(offsets), 20_000))
    assert window.first == 20_000 - len(offsets)
    assert window.get(19_999) == record(19_999, size=99)


@pytest.mark.slow
async def test_buffer_stays_within_its_memory_limit_when_records_arrive_one_at_a_time() -> None:
    limit = 1 << 20
    buffer = RecordBuffer(limit, None)
    tracemalloc.start()
    try:
        for one in map(record, range(3_000)):
            origin = BatchOrigin("t", 0, TimestampType.CREATE)
            await buffer.take(MixedRecords([origin], [one], RecordsSize(one.kept_bytes(), 10)))
            buffer.window()
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert buffer.dropped
    assert used < limit


@pytest.mark.slow
async def test_lazily_decoded_records_are_buffered_like_eagerly_decoded_records() -> None:
    chance = random.Random(3)
    lazy = RecordBuffer(1 << 18, 1_000)
    eager = RecordBuffer(1 << 18, 1_000)
    offset = 0
    for _ in range(300):
        size = chance.choice([1, 1, 3, 40, 300])
        some = [record(offset + n, chance.choice([0, 10, 999, 1_001])) for n in range(size)]
        offset += size
        raws = [one._replace(headers=()) for one in some]
        is_made = chance.random() < 0.5
        await lazy.take(some if is_made else LazyRecords("t", 0, TimestampType.CREATE, raws))
        await eager.take(some)
        window = lazy.window()
        assert lazy.shown + lazy.dropped == offset == window.end
        assert (window.first, len(window)) == (lazy.dropped, lazy.shown)
        assert window.bytes <= (1 << 18) + (1 << 14)
        number = chance.randrange(window.first, window.end)
        kept = window.get(number)
        assert kept is not None
        assert kept.offset == number
        assert [one.offset for one in window] == list(range(window.first, window.end))
    theirs = {one.offset: one for one in eager.window()}
    both = [one for one in lazy.window() if one.offset in theirs]
    assert len(both) > 100
    assert all(one == theirs[one.offset] for one in both)


async def test_new_value_filter_counts_buffered_records_with_truncated_values_as_uncertain_matches() -> None:
    keeper = RecordBuffer(1 << 20, 100)
    await keeper.take([record(1), record(2, size=101), record(3, size=102)])
    assert keeper.restart(parse_filter("key=odd value*=w", 0)) == 3
    assert (keeper.shown, keeper.unsure) == (0, 2)
    assert parse_filter("value*=w", 0).inspects_values
    assert not parse_filter("key=odd time>=-5m", 1_700_000_000_000).inspects_values


async def test_record_larger_than_the_record_buffer_replaces_all_earlier_records() -> None:
    keeper = RecordBuffer(1 << 16, None)
    await keeper.take([record(1), record(2, size=1 << 20)])
    assert [one.offset for one in keeper.window()] == [2]
    assert keeper.dropped == 1


async def test_record_buffer_truncates_long_values() -> None:
    keeper = RecordBuffer(1 << 20, 100)
    await keeper.take([record(1, size=100), record(2, size=101)])
    whole, cut = keeper.window()
    assert (len(whole.value or b""), whole.cut) == (100, 0)
    assert (len(cut.value or b""), cut.cut, cut.size) == (100, 1, 101 + 4)


async def test_a_new_filter_is_applied_to_buffered_records() -> None:
    keeper = RecordBuffer(1 << 20, None)
    await keeper.take([record(n) for n in range(700)])
    end = keeper.window().end
    assert keeper.restart(parse_filter("key=odd", 0)) == 700
    assert (keeper.shown, keeper.dropped) == (350, 0)
    assert keeper.window().first == end
    assert all(one.key == b"odd" for one in keeper.window())
    assert keeper.restart(None) == 0
    assert (keeper.shown, len(keeper.window())) == (0, 0)


async def test_snapshot_of_the_record_buffer_is_unchanged_when_more_records_arrive() -> None:
    keeper = RecordBuffer(1 << 20, None)
    await keeper.take([record(0)])
    window = keeper.window()
    await keeper.take([record(n) for n in range(1, 600)])
    assert [one.offset for one in window] == [0]


async def test_full_record_queue_blocks_until_records_are_taken_out() -> None:
    handover = RecordQueue()
    given = 0

    async def give() -> None:
        nonlocal given
        for start in range(40):
            await handover.take([record(start, size=1 << 20)])
            given += 1
        handover.close()

    giving = asyncio.create_task(give())
    for _ in range(100):
        await asyncio.sleep(0)
    assert 4 <= given <= 6
    taken = [one.offset async for records in handover for one in records]
    assert taken == list(range(40))
    assert handover.shown == 40
    await giving


async def test_the_bandwidth_limiter_waits_to_stay_within_its_budget() -> None:
    loop = asyncio.get_running_loop()
    budget = BandwidthLimiter(1_000_000)
    started = loop.time()
    spent = 0
    while loop.time() - started < 0.5:
        await budget.ready()
        budget.spend(50_000)
        spent += 50_000
    assert spent <= 1_000_000 * (loop.time() - started) + 250_000 + 50_000
    budget.spend(50_000_000)
    waiting = asyncio.create_task(budget.ready())
    await asyncio.sleep(0)
    budget.set(None)
    await asyncio.wait_for(waiting, PATIENCE_S)
    assert budget.fetch_bytes > budget.partition_bytes >= 1 << 20
    budget.set(1_000)
    assert budget.fetch_bytes == 1 << 14


def test_throughput_meter_averages_only_the_last_few_seconds() -> None:
    meter = ThroughputMeter()
    assert meter.per_s(0, 0.0) == 0.0
    for tenth in range(0, 100):
        meter.mark(tenth * 10, tenth / 10)
    assert abs(meter.per_s(1_000, 10.0) - 100.0) < 1
    for tenth in range(100, 140):
        meter.mark(1_000, tenth / 10)
    assert meter.per_s(1_000, 14.0) == 0.0
