"""The released one-off readers still work, by their released names."""

from __future__ import annotations

from importlib import import_module
from typing import Any

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.fetch import FetchedTopic
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.positioning import assign_start_offsets
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import create_topic_lookup
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import LastRecords
from tests.support.clusters.log_cluster import NOW_MS, LogCluster


def released(module: str) -> Any:
    return import_module(f"ktui.adapters.{module}")


@pytest.fixture
def cluster() -> LogCluster:
    """Partition 1 has an aborted record at offset 0, and committed ones at 2 and 3."""
    cluster = LogCluster()
    log = cluster.create("t", 2)[1]
    log.begin_transaction()
    log.end_transaction(commit=False)
    log.append([(b"a", b"")])
    log.begin_transaction(b"b")
    log.end_transaction(commit=True)
    return cluster


def link_and_topic(cluster: LogCluster) -> tuple[Link, FetchedTopic]:
    return cluster.pool.link(1, Lane.BULK, timeout_s=1), FetchedTopic("t", cluster.topic_ids["t"])


async def test_legacy_record_readers_skip_aborted_records_unless_reading_uncommitted(
    cluster: LogCluster,
) -> None:
    module, (link, topic) = released("records.reading.next_record"), link_and_topic(cluster)
    assert (await module.next_record(link, topic, partition=1, offset=0, end=5)).key == b"a"
    assert await module.next_record(link, topic, 1, 0, 2) is None
    records, after = await module.fetched_records(link, topic, 1, 0, 9, most_bytes=999, reads_committed=False)
    assert ([record.offset for record in records], after) == ([0, 2, 3], 9)


async def test_legacy_lookups_by_offset_and_by_time_return_the_next_committed_record(
    cluster: LogCluster,
) -> None:
    module, (link, topic) = released("groups.causes.unread_records"), link_and_topic(cluster)
    assert (await module.next_record(link, topic, 1, 0, reads_committed=True)).record.key == b"a"
    assert (await module.next_since(link, topic, 1, since=(NOW_MS + 3) / 1000)).record.key == b"b"


async def test_legacy_lookup_of_the_first_unread_record_skips_an_aborted_record(cluster: LogCluster) -> None:
    where, topics = PartitionOffset("t", 1, 0), TopicMap.of([cluster.topic("t")])
    found = await released("groups.unread").first_records(cluster.pool, 1, topics, [where], timeout_s=1)
    assert found[where].offset == 2


async def test_legacy_readers_skip_aborted_records_when_reading_backwards_from_an_offset(
    cluster: LogCluster,
) -> None:
    lookup, (_, topic) = create_topic_lookup(cluster.pool, cluster, "t"), link_and_topic(cluster)
    around = released("records.reading.around").Around(
        cluster.pool, lookup, topic, 1, Isolation.READ_COMMITTED
    )
    assert [record.key for record in await around.look(3, before=5, after=5)] == [b"a", b"b"]
    assert [record.key for record in await around.before(1, 0, 5, 1)] == [b"b"]
    run = TailContext(TailSpec("t", LastRecords(2)), RecordQueue())
    run.topic_id, run.cursors = topic.id, {index: PartitionCursor(index, leader=1) for index in range(2)}
    await assign_start_offsets(run, lookup)
    await released("records.reading.reaching").reach_back(run, cluster.pool, lookup)
    assert run.cursors[1].position == 2


async def test_legacy_topic_log_returns_the_raw_batch_if_the_offset_is_in_range(
    cluster: LogCluster,
) -> None:
    log = await released("dead_letters.logs").TopicLog.of(BrokerAdmin(cluster.pool, timeout_s=1), "t")
    data, part = await log.fetched(1, 2, 1)
    assert (data[part.start : part.end], part.high_watermark) == (cluster.topics["t"][1].batches[2].data, 5)
    assert await log.fetched(1, 99, 1) is None
