"""Incremental counting of dead-letter records by cause."""

import tracemalloc
from pathlib import Path

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.dlq import causes as module
from ktui.adapters.dlq.causes import CauseCounter, CauseReport, detect_dead_letter_writer
from tests.adapters.changes.scenarios import DLQ, add_dead_letter, with_dead_letters
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS, PRODUCER_ID, ZSTD
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.clusters.simulated.state import SECOND_ID

NOWHERE = Path("/nonexistent")


@pytest.fixture
def cluster() -> SimulatedCluster:
    return with_dead_letters(SimulatedCluster(), 5)


async def step(counter: CauseCounter, cluster: SimulatedCluster, within_s: float = 60) -> CauseReport:
    return await counter.step(cluster.admin, NOWHERE, "a", within_s=within_s)


async def test_dead_letter_causes_are_listed_most_frequent_first(
    cluster: SimulatedCluster,
) -> None:
    add_dead_letter(cluster, 5, "too late")
    cluster.append((DLQ, 0), b"k", b"no headers")
    add_dead_letter(cluster, 7, "too late", [("ktui-sent-back", b"1")])
    found = await step(CauseCounter(DLQ, ()), cluster)
    assert [
        (one.cause.message, one.count, one.came_back, one.first_ms, one.last_ms) for one in found.causes
    ] == [
        ("no customer #", 5, 0, NOW_MS, NOW_MS + 4),
        ("too late #", 2, 1, NOW_MS + 5, NOW_MS + 7),
        (None, 1, 0, NOW_MS + 6, NOW_MS + 6),
    ]
    assert found.is_complete


async def test_incremental_dead_letter_count_reads_only_new_records_and_counts_each_once(
    cluster: SimulatedCluster,
) -> None:
    counter = CauseCounter(DLQ, ())
    unread = [(await step(counter, cluster, -1)).unread for _ in range(5)]
    assert unread == [4, 3, 2, 1, 0]
    add_dead_letter(cluster, 5)
    cluster.log.clear()
    assert (await step(counter, cluster)).records == 6
    fetches = [read for api, read in cluster.requests if api is ApiKey.FETCH]
    assert [read.topics[0].partitions[0].fetch_offset for read in fetches] == [5]


async def test_recreated_dead_letter_topic_is_counted_from_the_start(
    cluster: SimulatedCluster,
) -> None:
    counter = CauseCounter(DLQ, ())
    await step(counter, cluster)
    cluster.topic_ids[DLQ] = SECOND_ID
    assert (await step(counter, cluster)).records == 5


async def test_dead_letter_count_is_incomplete_if_a_partition_has_no_leader(
    cluster: SimulatedCluster,
) -> None:
    cluster.put(DLQ, ((1,), (2,)), leaderless=(1,))
    found = await step(CauseCounter(DLQ, ()), cluster)
    assert (found.records, found.partitions, found.is_complete) == (5, 1, False)
    assert [fault.text for fault in found.faults] == [
        f"Partition 1 of {DLQ} could not be read to the end: {DLQ}-1 has no leader."
    ]


async def test_open_transaction_makes_the_dead_letter_count_incomplete_until_it_ends(
    cluster: SimulatedCluster,
) -> None:
    (log,) = cluster.topics[DLQ]
    counter = CauseCounter(DLQ, ())
    log.open[PRODUCER_ID] = 0
    found = await step(counter, cluster)
    assert (found.records, found.is_complete) == (0, False)
    assert "an open transaction holds back 5 offsets" in found.faults[0].text
    log.end_transaction(commit=True)
    found = await step(counter, cluster)
    assert (found.records, found.is_complete) == (5, True)


@pytest.mark.slow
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
    cluster: SimulatedCluster,
) -> None:
    counter = CauseCounter(DLQ, ())
    cluster.topics[DLQ][0].damage(1)
    for _ in range(2):
        found = await step(counter, cluster)
        assert (found.records, found.is_complete) == (4, False)
        assert "offset 1 is corrupt" in found.faults[0].text


async def test_dead_letter_count_warns_when_it_reaches_its_limit_on_records_or_causes(
    cluster: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_COUNTED_DEAD_LETTERS", 6)
    monkeypatch.setattr(module, "MAX_CAUSES", 1)
    for number in (5, 6):
        add_dead_letter(cluster, number, "other")
    assert (await step(CauseCounter(DLQ, ()), cluster)).faults == (
        FailureReason("Only the oldest 6 records were counted."),
        FailureReason("The list is limited to 1 causes. Records with other causes: 1."),
    )


async def test_kafka_connect_is_recognized_as_the_writer_of_a_dead_letter_topic(
    cluster: SimulatedCluster,
) -> None:
    cluster.append(("orders", 0), b"k", b"v", [("traceparent", b"1")])
    assert await detect_dead_letter_writer(cluster.admin, DLQ) == "Kafka Connect"
    assert await detect_dead_letter_writer(cluster.admin, "orders") is None
