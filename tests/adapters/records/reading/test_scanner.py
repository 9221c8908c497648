"""A tail holds a bounded amount of records, however well they compress."""

import asyncio

import pytest

from ktui.adapters.records.reading import budget, scan, time_order
from ktui.adapters.records.reading.start import stream_tail
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.partition import StoredBatch
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

GZIP = 1
SIZE = 20_000
COUNT = 40


@pytest.mark.slow
@pytest.mark.parametrize("ages", [(0, 0, 0), (0, 1_000, 2_000), (2_000, 0, 1_000)])
@pytest.mark.parametrize("fetch_bytes", [1_000, 1 << 20])
def test_tail_pauses_within_a_response_and_still_delivers_every_record_in_order(
    ages, fetch_bytes, monkeypatch
):
    """All partitions are on one broker, so a paused partition must not keep it from reading an older one."""
    monkeypatch.setattr(time_order, "MAX_HELD_BYTES", 3 * SIZE)
    monkeypatch.setattr(scan, "_STEP_BYTES", SIZE)
    monkeypatch.setattr(budget, "_UNLIMITED_FETCH_BYTES", fetch_bytes)
    add = time_order.TimestampMerger.add
    held = []

    def add_and_measure(order, partition, records):
        add(order, partition, records)
        held.append(len(order))

    monkeypatch.setattr(time_order.TimestampMerger, "add", add_and_measure)

    async def run():
        cluster = TwoBrokerCluster()
        delivered = []
        for partition, log in enumerate(cluster.create("t", len(ages))):
            for offset in range(COUNT):
                at = 10**12 + ages[partition] + 3 * offset + partition
                data = batch([SampleRecord(offset, at, None, bytes(SIZE), [])], codec=GZIP)
                log.batches.append(StoredBatch(range(offset, offset + 1), data))
        spec = TailSpec("t", EARLIEST, follows=False, bytes_per_s=None)
        async with stream_tail(cluster, spec) as (engine, records):
            async for some in records:
                delivered += [(each.timestamp, each.partition, each.offset) for each in some]
                await asyncio.sleep(0.01)
        assert engine.view.account.is_complete
        assert engine.view.account.offsets.records == len(ages) * COUNT
        return delivered

    delivered = run_virtual(run(), monkeypatch)
    assert delivered == sorted(set(delivered))
    assert len(delivered) == len(ages) * COUNT
    assert max(held) <= 7


@pytest.mark.slow
@pytest.mark.parametrize("timestamp", [-1, 10**12])
@pytest.mark.parametrize(("per_batch", "receiving_s"), [(1, 0), (10, 0.3)])
def test_busy_partition_does_not_hold_back_others_with_the_same_timestamp(
    timestamp, per_batch, receiving_s, monkeypatch
):
    """The backlog is in partition order. New records cannot be, because the first partition has no end."""
    monkeypatch.setattr(time_order, "_STEP_RECORDS", 5)
    monkeypatch.setattr(time_order, "_STEP_RECORDS_PER_PARTITION", 1)
    delivered = []

    async def follow(cluster):
        async with stream_tail(cluster, TailSpec("t", EARLIEST)) as (_, records):
            async for some in records:
                delivered.extend((each.partition, each.offset) for each in some)
                await asyncio.sleep(receiving_s)

    async def run():
        cluster = TwoBrokerCluster()
        busy, quiet = cluster.create("t", 2)
        for log in (busy, quiet):
            log.append_at(timestamp, timestamp)
        following = asyncio.create_task(follow(cluster))
        await asyncio.sleep(2)
        for step in range(100):
            busy.append_at(*[timestamp] * per_batch)
            if step == 30:
                quiet.append_at(timestamp)
            await asyncio.sleep(0.05)
        following.cancel()
        await asyncio.wait([following])

    run_virtual(run(), monkeypatch)
    assert delivered[:4] == [(0, 0), (0, 1), (1, 0), (1, 1)]
    assert (1, 2) in delivered
