"""Incremental counting of dead-letter records by cause."""

from __future__ import annotations

import tracemalloc
from pathlib import Path

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.dlq import causes as module
from ktui.adapters.dlq.causes import CauseCounter, CauseReport, detect_dead_letter_writer
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_dead_letters import DLQ, NOW_MS, InMemoryDeadLetters, with_dead_letters
from tests.support.clusters.simulated.partition import ZSTD
from tests.support.clusters.simulated.presets import TwoBrokerCluster

NOWHERE = Path("/nonexistent")


@pytest.fixture
def fake_cluster() -> InMemoryDeadLetters:
    return with_dead_letters(FakeAdmin(), 5)


async def step(counter: CauseCounter, fake_cluster: InMemoryDeadLetters, within_s: float = 60) -> CauseReport:
    return await counter.step(fake_cluster.admin, NOWHERE, "a", within_s=within_s)


async def test_dead_letter_causes_are_listed_most_frequent_first(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    fake_cluster.fail(5, "too late")
    fake_cluster.put((DLQ, 0), b"k", b"no headers")
    fake_cluster.fail(7, "too late", [("ktui-sent-back", b"1")])
    found = await step(CauseCounter(DLQ, ()), fake_cluster)
    assert [
        (one.cause.message, one.count, one.came_back, one.first_ms, one.last_ms) for one in found.causes
    ] == [
        ("no customer #", 5, 0, NOW_MS, NOW_MS + 4),
        ("too late #", 2, 1, NOW_MS + 5, NOW_MS + 7),
        (None, 1, 0, NOW_MS + 6, NOW_MS + 6),
    ]
    assert found.is_complete


async def test_incremental_dead_letter_count_reads_only_new_records_and_counts_each_once(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    counter = CauseCounter(DLQ, ())
    unread = [(await step(counter, fake_cluster, -1)).unread for _ in range(5)]
    assert unread == [4, 3, 2, 1, 0]
    fake_cluster.fail(5)
    fake_cluster.admin.link.sent.clear()
    assert (await step(counter, fake_cluster)).records == 6
    fetches = [read for api, read in fake_cluster.admin.link.sent if api is ApiKey.FETCH]
    assert [read.topics[0].partitions[0].fetch_offset for read in fetches] == [5]


async def test_recreated_dead_letter_topic_is_counted_from_the_start(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    counter = CauseCounter(DLQ, ())
    await step(counter, fake_cluster)
    fake_cluster.admin.put(DLQ, ((1,),), topic_id=b"another one.....")
    assert (await step(counter, fake_cluster)).records == 5


async def test_dead_letter_count_is_incomplete_if_a_partition_has_no_leader(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    fake_cluster.admin.put(DLQ, ((1,), (2,)), topic_id=fake_cluster.admin.topics[DLQ].id, leaderless=(1,))
    found = await step(CauseCounter(DLQ, ()), fake_cluster)
    assert (found.records, found.partitions, found.is_complete) == (5, 1, False)
    assert found.faults == (f"Partition 1 of {DLQ} could not be read to the end: {DLQ}-1 has no leader.",)


async def test_open_transaction_makes_the_dead_letter_count_incomplete_until_it_ends(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    stored = fake_cluster.logs[DLQ, 0][0]
    counter = CauseCounter(DLQ, ())
    stored.state = "open"
    found = await step(counter, fake_cluster)
    assert (found.records, found.is_complete) == (0, False)
    assert "an open transaction holds back 5 offsets" in found.faults[0]
    stored.state = "committed"
    found = await step(counter, fake_cluster)
    assert (found.records, found.is_complete) == (5, True)


async def test_counting_dead_letters_does_not_decompress_all_partitions_at_once() -> None:
    """Each of the 24 partitions has one batch that decompresses to 4 MB."""
    cluster = TwoBrokerCluster()
    for log in cluster.create(DLQ, 24):
        log.append([(None, bytes(40_000))] * 100, codec=ZSTD)
    tracemalloc.start()
    try:
        found = await CauseCounter(DLQ, ()).step(BrokerAdmin(cluster.pool), NOWHERE, "a")
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert (found.records, found.is_complete) == (2_400, True)
    assert peak < 56 << 20


async def test_dead_letter_count_still_reports_a_corrupt_batch_after_a_refresh(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    stored = fake_cluster.logs[DLQ, 0][1]
    counter = CauseCounter(DLQ, ())
    stored.data = stored.data[:-1] + b"?"
    for _ in range(2):
        found = await step(counter, fake_cluster)
        assert (found.records, found.is_complete) == (4, False)
        assert "offset 1 is corrupt" in found.faults[0]


async def test_dead_letter_count_warns_when_it_reaches_its_limit_on_records_or_causes(
    fake_cluster: InMemoryDeadLetters, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_COUNTED_DEAD_LETTERS", 6)
    monkeypatch.setattr(module, "MAX_CAUSES", 1)
    for number in (5, 6):
        fake_cluster.fail(number, "other")
    assert (await step(CauseCounter(DLQ, ()), fake_cluster)).faults == (
        "Only the oldest 6 records were counted.",
        "The list is limited to 1 causes. Records with other causes: 1.",
    )


async def test_kafka_connect_is_recognized_as_the_writer_of_a_dead_letter_topic(
    fake_cluster: InMemoryDeadLetters,
) -> None:
    fake_cluster.put(("orders", 0), b"k", b"v", [("traceparent", b"1")])
    assert await detect_dead_letter_writer(fake_cluster.admin, DLQ) == "Kafka Connect"
    assert await detect_dead_letter_writer(fake_cluster.admin, "orders") is None
