"""A topic is reported as having no match only after all of it was read."""

import asyncio
from collections import defaultdict

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.start import open_search
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Earliest
from tests.support.clusters.simulated.partition import NOW_MS
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow

KEY = b"c43"
PARTITIONS = 4
EXPECTED = partition_for_key("murmur2", KEY, PARTITIONS)
OTHER = (EXPECTED + 1) % PARTITIONS


def fill(cluster: TwoBrokerCluster, topic: str, prefix: bytes) -> None:
    by_partition = defaultdict(list)
    for key in (b"%s%d" % (prefix, number) for number in range(600)):
        by_partition[partition_for_key("murmur2", key, PARTITIONS)].append((key, b"x"))
    for partition, records in by_partition.items():
        cluster.topics[topic][partition].append(records)


def two_topics(*, payment_in: int | None) -> TwoBrokerCluster:
    """The payment is older than the order, and lies where no sample sees it."""
    cluster = TwoBrokerCluster()
    cluster.create("orders")[0].append([(KEY, b"ordered")], timestamp=NOW_MS + 200)
    payments = cluster.create("payments", PARTITIONS)
    fill(cluster, "payments", b"a")
    if payment_in is not None:
        payments[payment_in].append([(KEY, b"paid")])
    fill(cluster, "payments", b"b")
    return cluster


def search(
    cluster: TwoBrokerCluster,
    monkeypatch: pytest.MonkeyPatch,
    *,
    follows: bool = False,
    partitioner: str | None = None,
) -> tuple[list[bytes | None], TailSnapshot]:
    async def run() -> tuple[list[bytes | None], TailSnapshot]:
        spec = TailSpec("orders,payments", Earliest(), parse_filter("key=c43", 0), follows, partitioner)
        found: list[Record] = []
        async with open_search(cluster, spec) as (running, records):
            asyncio.get_running_loop().call_later(3, records.close)
            async for some in records:
                found += some
        return [record.value for record in found], running.view

    return run_virtual(run(), monkeypatch)


@pytest.mark.parametrize("follows", [False, True])
def test_key_search_reads_the_other_partitions_if_the_predicted_partition_has_no_match(
    monkeypatch: pytest.MonkeyPatch, follows: bool
) -> None:
    values, view = search(two_topics(payment_in=OTHER), monkeypatch, follows=follows)
    assert (values, view.topics_without_matches) == ([b"paid", b"ordered"], ())


def test_partitioner_restricts_each_topic_to_the_partition_of_the_key(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    values, view = search(two_topics(payment_in=EXPECTED), monkeypatch, partitioner="auto")
    assert (values, view.topics[1].partitions_read) == ([b"paid", b"ordered"], (EXPECTED,))


def test_topic_is_listed_as_having_no_matches_after_all_its_partitions_are_searched(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _, view = search(two_topics(payment_in=None), monkeypatch)
    assert (view.topics_without_matches, view.topics[1].counts.seen, view.is_complete) == (
        ("payments",),
        1_200,
        True,
    )


def test_topic_is_not_listed_as_having_no_matches_if_only_one_of_its_partitions_is_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _, view = search(two_topics(payment_in=None), monkeypatch, partitioner="auto")
    assert (view.topics[1].partitions_read, view.topics_without_matches) == ((EXPECTED,), ())


@pytest.mark.parametrize("earlier_records", [0, 1])
def test_search_is_incomplete_if_an_open_transaction_blocks_some_records(
    monkeypatch: pytest.MonkeyPatch, earlier_records: int
) -> None:
    cluster = two_topics(payment_in=None)
    (log,) = cluster.create("payments")
    for _ in range(earlier_records):
        log.append([(b"other", b"x")])
    log.begin_transaction()
    log.append([(KEY, b"paid")])
    _, view = search(cluster, monkeypatch)
    assert (view.topics_without_matches, view.counts.held_back, view.is_complete) == ((), 2, False)
    assert "payments, 2 offsets in partition 0 are blocked by an open transaction" in str(view.message)


def test_search_finds_the_records_of_a_transaction_that_commits_during_the_search(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = two_topics(payment_in=None)
    (log,) = cluster.create("payments")
    log.append([(b"other", b"x")])
    log.begin_transaction(KEY, b"paid")
    cluster.on_next_fetch = lambda: log.end_transaction(commit=True)
    values, view = search(cluster, monkeypatch)
    assert (values, view.counts.held_back, view.is_complete) == ([b"paid", b"ordered"], 0, True)
