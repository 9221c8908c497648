"""A tail holds a bounded amount of records, however well they compress."""

from __future__ import annotations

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
