"""What the poller's time lags cost a broker."""

import asyncio
import random
import time

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.cluster.topics import TopicMap, TopicSettings
from ktui.adapters.groups import automatic_records, batch_times
from ktui.adapters.groups.automatic_records import AutomaticRecords
from ktui.adapters.groups.lag import LagSeries, Sample
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.ranges import OffsetRangeCache, WriteTimeEstimate
from ktui.adapters.groups.record_search import POSTPONED
from ktui.adapters.groups.unread import FirstRecord, read_first_records
from tests.support.clusters.simulated.partition import NOW_MS
from tests.support.clusters.simulated.presets import TwoBrokerCluster


class PolledLog:
    """One partition, initially with batches of 100 kB and 100 records. A record's timestamp is its offset."""

    def __init__(self, batches: int = 0) -> None:
        self.cluster = TwoBrokerCluster()
        (self.log,) = self.cluster.create("t")
        for first in range(0, 100 * batches, 100):
            self.log.append_at(*range(first, first + 100), size=1_000)
        self.settings = TopicSettings()
        self.records = AutomaticRecords(self.cluster.pool, timeout_s=5)

    @property
    def topics(self) -> TopicMap:
        return TopicMap.of([self.cluster.topic("t").with_settings(self.settings)])

    @property
    def fetched_offsets(self) -> list[int]:
        return [fetch.topics[0].partitions[0].fetch_offset for fetch in self.cluster.fetches]

    async def poll(self, *offsets: int) -> list[FirstRecord]:
        positions = [PartitionOffset("t", 0, offset) for offset in offsets]
        found = await self.records.read(self.topics, 1, positions)
        return [found[position] for position in positions]


async def test_batch_is_fetched_once_for_all_groups_and_polls() -> None:
    polled = PolledLog(2)
    for offsets in ((50, 60, 150), (0, 99, 100, 199)):
        assert await polled.poll(*offsets) == [(offset, offset, 200) for offset in offsets]
    assert len(polled.fetched_offsets) == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
async def test_shared_batches_give_the_records_that_were_written(seed: int) -> None:
    rng = random.Random(seed)
    polled = PolledLog()
    log = polled.log
    readable = list[int]()
    for _ in range(30):
        start = log.high_watermark
        value = bytes(rng.choice([1, 3_000]))
        if rng.random() < 0.5:
            log.append([(None, value)] * rng.randint(1, 30), codec=rng.randrange(5))
            readable += range(start, log.high_watermark)
        else:
            log.begin_transaction(value=value)
            assert await polled.poll(start) == [(start, NOW_MS + start, start)]
            log.end_transaction(commit=(commits := rng.random() < 0.5))
            readable += [start] * commits
        offsets = [start, *rng.choices(range(log.high_watermark), k=5)]
        for offset, record in zip(offsets, await polled.poll(*offsets), strict=True):
            later = ((at, NOW_MS + at) for at in readable if at >= offset)
            assert record[:2] == next(later, (log.high_watermark, None))


@pytest.mark.parametrize("is_recreated", [True, False], ids=["recreated", "truncated"])
async def test_batches_of_a_replaced_log_are_not_reused(is_recreated: bool) -> None:
    polled = PolledLog(1)
    await polled.poll(0)
    if is_recreated:
        (polled.log,) = polled.cluster.create("t")
    else:
        polled.log.batches = []
        polled.log.leader_epoch = 1
    polled.log.append_at(777)
    assert await polled.poll(0) == [(0, 777, 1)]


async def test_full_cache_drops_its_oldest_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batch_times, "MAX_CACHE_BYTES", 4_000)
    polled = PolledLog(3)
    for offset in (0, 100, 200, 101, 1):
        await polled.poll(offset)
    assert polled.fetched_offsets == [0, 100, 200, 1]


async def test_fetches_are_bounded_without_a_traffic_limit_and_continue_in_the_next_round(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(automatic_records, "ROUND_BYTES", 250_000)
    polled = PolledLog(5)
    offsets = range(0, 500, 100)
    for _ in range(2):
        assert (await polled.poll(*offsets)).count(POSTPONED) == 2
    start_next_round(monkeypatch)
    assert [record.written_ms for record in await polled.poll(*offsets)] == list(offsets)
    assert len(polled.fetched_offsets) == 5


def start_next_round(monkeypatch: pytest.MonkeyPatch) -> None:
    loop = asyncio.get_running_loop()
    clock = loop.time
    monkeypatch.setattr(loop, "time", lambda: clock() + automatic_records.ROUND_S)


async def test_search_through_aborted_records_ends_even_with_one_fetch_per_round(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(automatic_records, "ROUND_BYTES", 1)
    polled = PolledLog()
    offset = 0
    for commit in (False, False, True):
        polled.log.begin_transaction(value=bytes(5_000))
        polled.log.end_transaction(commit=commit)
    for _ in range(6):
        (record,) = await polled.poll(offset)
        offset = max(offset, record.offset)
        start_next_round(monkeypatch)
    assert record == (4, NOW_MS + 4, 6)


async def test_only_cached_batches_are_used_without_spare_traffic(monkeypatch: pytest.MonkeyPatch) -> None:
    polled = PolledLog(2)
    spare = 500
    monkeypatch.setattr(polled.cluster.pool.gate, "spare_bytes", lambda: spare)
    await polled.poll(0)
    assert polled.records.leaves_spare_traffic()
    spare = 0
    assert await polled.poll(1, 100) == [(1, 1, 200), POSTPONED]
    assert [fetch.max_bytes for fetch in polled.cluster.fetches] == [500]
    spare = 500
    assert not polled.records.leaves_spare_traffic()


async def test_only_a_command_reads_tiered_storage() -> None:
    polled = PolledLog(4)
    polled.log.local_start = 200
    polled.log.remote_read_s = 0
    assert await polled.poll(5, 199, 350) == [(5, 200, None), (199, 200, None), (350, 350, 400)]
    assert sorted(polled.fetched_offsets) == [200, 350]
    found = await read_first_records(polled.cluster.client, polled.topics, [PartitionOffset("t", 0, 5)])
    assert list(found.values()) == [(5, 5, 400)]


@pytest.mark.parametrize(("is_tiered", "expected"), [(True, []), (False, [5])])
async def test_topic_config_decides_if_the_broker_reports_no_local_start(
    is_tiered: bool, expected: list[int]
) -> None:
    polled = PolledLog(1)
    polled.cluster.versions[ApiKey.LIST_OFFSETS] = VersionRange(7, 7)
    polled.settings = TopicSettings(is_tiered=is_tiered)
    await polled.poll(5)
    assert polled.fetched_offsets == expected


def test_lower_bound_from_tiered_storage_ends_when_the_group_catches_up(monkeypatch):
    now = time.monotonic()
    series = LagSeries()
    ranges = OffsetRangeCache()
    series.add(Sample(now - 1, 5, 9000, 8995, 0))
    series.next_fetch_offset(None)
    series.set_first_record(FirstRecord(5, int(1000 * (time.time() - 7200)), None))
    assert series.part(("t", 0), None, ranges, is_held=True).behind_s >= 7199

    series.add(Sample(now, 9080, 9100, 20, 0))
    monkeypatch.setattr(OffsetRangeCache, "written", lambda *_: WriteTimeEstimate(now - 2, 1))
    assert series.part(("t", 0), None, ranges, is_held=True).behind_s < 3600
