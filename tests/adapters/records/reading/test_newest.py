"""The cost of previewing the newest records, at sizes that no test cluster has."""

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.records.reading.newest import (
    MAX_PREVIEW_PARTITIONS,
    PREVIEW_RECORDS,
    fetch_recent_records,
)
from tests.support.clusters.simulated.presets import TwoBrokerCluster


@pytest.mark.slow
async def test_record_preview_of_a_large_topic_fetches_from_a_limited_number_of_partitions() -> None:
    cluster = TwoBrokerCluster()
    for index, log in enumerate(cluster.create("t", 500)[1:], 1):
        log.log_start = 100 * index - 20
        log.append([(None, b"")] * 20)
    found = await fetch_recent_records(cluster.pool, cluster.topic("t"))
    assert [one.place for one in found.records] == [(499, 49_899 - back) for back in range(PREVIEW_RECORDS)]
    assert found.left_out == 499 - MAX_PREVIEW_PARTITIONS
    assert await fetch_recent_records(cluster.pool, cluster.topic("t"), found) is found
    assert len(cluster.fetches) == MAX_PREVIEW_PARTITIONS


async def test_record_preview_returns_only_the_newest_few_records_if_records_are_large() -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    for _ in range(100):
        log.append([(None, bytes(20_000))])
    found = await fetch_recent_records(cluster.pool, cluster.topic("t"))
    assert ([one.offset for one in found.records], len(cluster.fetches)) == ([99, 98], 3)


async def test_record_preview_counts_a_partition_as_skipped_if_its_leader_is_unreachable() -> None:
    cluster = TwoBrokerCluster()
    cluster.create("t", 2)[1].leader = 2
    cluster.unreachable = {2}
    assert (await fetch_recent_records(cluster.pool, cluster.topic("t"))).left_out == 1
    cluster.unreachable = {1, 2}
    with pytest.raises(NoResponseError):
        await fetch_recent_records(cluster.pool, cluster.topic("t"))


async def test_record_preview_fetches_again_only_from_partitions_with_new_records() -> None:
    cluster = TwoBrokerCluster()
    logs = cluster.create("t", 3)
    for index, log in enumerate(logs):
        log.append_at(100 + index)
    before = await fetch_recent_records(cluster.pool, cluster.topic("t"))
    logs[1].append_at(200)
    found = await fetch_recent_records(cluster.pool, cluster.topic("t"), before)
    assert [one.timestamp for one in found.records] == [200, 102, 101, 100]
    assert len(cluster.fetches) == 4


async def test_record_preview_does_not_read_tiered_storage() -> None:
    cluster = TwoBrokerCluster()
    for local_start, log in enumerate(cluster.create("t", 2), 1):
        log.append_at(100)
        log.append_at(200)
        log.local_start = local_start
        log.remote_read_s = 0
    found = await fetch_recent_records(cluster.pool, cluster.topic("t"))
    assert ([one.place for one in found.records], found.left_out, len(cluster.fetches)) == ([(0, 1)], 1, 1)
