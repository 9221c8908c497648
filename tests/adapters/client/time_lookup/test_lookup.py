"""Lookups by time in fake logs that brokers search as Kafka does, compared with a full scan."""

import random
from functools import partial
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.client.requests.offsets.wire import MAX_TIMESTAMP
from ktui.adapters.client.time_lookup import lookup as lookup_module
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import (
    InconclusiveLookupError,
    NoRecord,
    TimeResult,
    UntimedRecordsError,
)
from ktui.adapters.client.time_lookup.scan import MAX_READS
from ktui.adapters.client.types import OffsetRange
from ktui.adapters.common.errors import ConnectionLostError
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster

KEY = ("orders", 0)
LARGE = 600_000
"""A record size at which each fetch returns one batch."""


@pytest.fixture(params=["2.8", "3.9"])
def cluster(request: pytest.FixtureRequest) -> TwoBrokerCluster:
    return cluster_of(request.param)


def cluster_of(version: str) -> TwoBrokerCluster:
    cluster = TwoBrokerCluster()
    if version == "2.8":
        cluster.versions[ApiKey.LIST_OFFSETS] = VersionRange(1, 6)
    return cluster


def new_lookup(cluster: TwoBrokerCluster, *, is_exact: bool = True) -> TimeLookup:
    return TimeLookup.for_topics(cluster.client, [cluster.topic("orders")], is_exact=is_exact)


def lookup_without_fetches(cluster: TwoBrokerCluster) -> TimeLookup:
    search = partial(cluster.client.search_offsets, leaders=LeaderMap([cluster.topic("orders")]))
    return TimeLookup(search, None, is_exact=False, local_topics={"orders"})


async def find(lookup: TimeLookup, at_ms: int) -> TimeResult:
    return (await lookup.find([KEY], at_ms))[KEY]


def purged(cluster: TwoBrokerCluster) -> SimulatedPartition:
    """Create a log whose first segment has been deleted, but is still on the disk."""
    (log,) = cluster.create("orders")
    log.append_at(100, 200)
    log.roll()
    log.append_at(300, 400)
    log.log_start = 2
    return log


def fill_randomly(log: SimulatedPartition, rng: random.Random) -> None:
    disorder = rng.choice([0, 0.05, 0.5])
    for number in range(rng.randrange(60)):
        times = [rng.randrange(700) if rng.random() < disorder else 10 * number + n for n in range(3)]
        if rng.random() < 0.15:
            log.append_emptied(max(times))
        else:
            log.append_at(*times[: rng.randint(1, 3)], size=rng.choice([1, 20_000]))
        if rng.random() < 0.2:
            log.roll()
    log.log_start = rng.choice([0, rng.randint(0, log.high_watermark)])


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
async def test_offset_lookup_by_time_matches_a_full_log_scan(cluster: TwoBrokerCluster, seed: int) -> None:
    rng = random.Random(seed)
    logs = cluster.create("orders", 12)
    for log in logs:
        fill_randomly(log, rng)
        log.leader = rng.choice([1, 2])
    shared = new_lookup(cluster)
    false_misses = 0
    for at_ms in rng.sample(range(750), 12):
        lookup = rng.choice([shared, new_lookup(cluster)])
        results = await lookup.find([("orders", index) for index in range(len(logs))], at_ms)
        for index, log in enumerate(logs):
            expected = next((record for record in log.records() if record[1] >= at_ms), None)
            result = results["orders", index]
            assert (None if isinstance(result, NoRecord) else result) == expected
            assert result is not NoRecord.OLDER_RECORD
            false_misses += expected != log.search(at_ms)
    assert false_misses


async def test_lookup_of_a_time_in_a_deleted_segment_returns_the_first_remaining_record(
    cluster: TwoBrokerCluster,
) -> None:
    purged(cluster)
    assert await find(new_lookup(cluster), 50) == (2, 300)


async def test_lookup_by_a_negative_time_returns_the_first_record(cluster: TwoBrokerCluster) -> None:
    purged(cluster)
    assert await find(new_lookup(cluster), -1) == (2, 300)


@pytest.mark.slow
async def test_time_lookup_skips_an_empty_batch_without_scanning_the_whole_log(
    cluster: TwoBrokerCluster,
) -> None:
    (log,) = cluster.create("orders")
    for number in range(2 * MAX_READS):
        log.append_at(1_000 * number, size=LARGE)
    log.append_emptied(100_000)
    log.roll()
    log.append_at(101_000, 102_000)
    assert await find(new_lookup(cluster), 99_000) == (2 * MAX_READS + 1, 101_000)
    assert len(cluster.fetches) < MAX_READS / 2


@pytest.mark.parametrize(
    ("version", "evidence", "fetches"), [("2.8", NoRecord.SCANNED, 1), ("3.9", NoRecord.MAX_TIMESTAMP, 0)]
)
async def test_repeated_time_lookups_past_the_last_record_send_at_most_one_fetch(
    version: str, evidence: NoRecord, fetches: int
) -> None:
    cluster = cluster_of(version)
    (log,) = cluster.create("orders")
    for number in range(5):
        log.append_at(number, size=LARGE)
    lookup = new_lookup(cluster)
    assert [await find(lookup, at_ms) for at_ms in (900, 800)] == [evidence] * 2
    assert (len(cluster.lookups), len(cluster.fetches)) == (3, fetches)


async def test_repeated_time_lookups_in_an_idle_partition_send_one_list_offsets_request() -> None:
    cluster = cluster_of("3.9")
    purged(cluster)
    lookup = lookup_without_fetches(cluster)
    assert [await find(lookup, at_ms) for at_ms in (900, 800)] == [NoRecord.MAX_TIMESTAMP] * 2
    assert cluster.lookups == [MAX_TIMESTAMP]


async def test_lookup_of_a_time_before_the_log_start_is_inconclusive_if_fetching_is_disabled(
    cluster: TwoBrokerCluster,
) -> None:
    purged(cluster)
    lookup = lookup_without_fetches(cluster)
    assert isinstance(await find(lookup, 50), InconclusiveLookupError)
    assert await find(lookup, 350) == (3, 400)
    assert isinstance(await find(lookup, 150), InconclusiveLookupError)
    assert not cluster.fetches


async def test_exact_time_lookup_needs_read_permission_but_an_approximate_lookup_does_not() -> None:
    cluster = cluster_of("2.8")
    cluster.create("orders")[0].append_at(100, 200)
    cluster.denied.add("orders")
    assert await find(new_lookup(cluster, is_exact=False), 900) is NoRecord.OLDER_RECORD
    result = await find(new_lookup(cluster), 900)
    assert isinstance(result, InconclusiveLookupError)
    assert "Read on topic orders" in str(result)


async def test_approximate_time_lookup_scans_only_a_limited_number_of_partitions(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(lookup_module, "MAX_OPTIONAL_SCANS", 2)
    cluster = cluster_of("2.8")
    for log in cluster.create("orders", 3):
        log.append_at(100)
    results = await new_lookup(cluster, is_exact=False).find([("orders", n) for n in range(3)], 900)
    assert list(results.values()).count(NoRecord.SCANNED) == 2
    assert results["orders", 2] is NoRecord.OLDER_RECORD


@pytest.mark.slow
async def test_time_lookup_in_a_large_log_gives_up_if_a_deleted_record_had_a_future_timestamp(
    cluster: TwoBrokerCluster,
) -> None:
    (log,) = cluster.create("orders")
    log.append_at(10**12)
    log.roll()
    log.log_start = 1
    for number in range(2 * MAX_READS):
        log.append_at(1_000 * number, size=LARGE)
    assert isinstance(await find(new_lookup(cluster), 60_000), InconclusiveLookupError)
    assert len(cluster.fetches) == MAX_READS


async def test_time_lookup_returns_an_error_if_the_records_have_no_timestamps(
    cluster: TwoBrokerCluster,
) -> None:
    cluster.create("orders")[0].append_at(-1, -1)
    assert isinstance(await find(new_lookup(cluster), 900), UntimedRecordsError)


async def test_time_lookup_finds_no_record_in_an_empty_log(cluster: TwoBrokerCluster) -> None:
    purged(cluster).log_start = 4
    assert await find(new_lookup(cluster), 50) is NoRecord.EMPTY_LOG
    assert not cluster.fetches


async def test_time_lookup_past_the_last_record_fetches_nothing_from_tiered_storage() -> None:
    cluster = cluster_of("3.9")
    (log,) = cluster.create("orders")
    log.append_at(100, 200)
    log.local_start = 2
    assert await find(new_lookup(cluster), 900) is NoRecord.TIERED
    assert not cluster.fetches


async def test_time_lookup_fails_only_for_partitions_whose_leader_is_unreachable(
    cluster: TwoBrokerCluster,
) -> None:
    for leader, log in enumerate(cluster.create("orders", 2), 1):
        log.leader = leader
        log.append_at(100)
    cluster.unreachable.add(1)
    results = await new_lookup(cluster).find([KEY, ("orders", 1)], 900)
    assert isinstance(results[KEY], ConnectionLostError)
    assert isinstance(results["orders", 1], NoRecord)


@pytest.mark.parametrize(
    ("deleted_ms", "local"), [(600, []), (600, [50]), (600, [900]), (90, []), (90, [900])]
)
async def test_lookup_by_time_finds_the_remaining_records_if_a_remote_segment_is_partly_deleted(
    deleted_ms: int, local: list[int]
) -> None:
    cluster = cluster_of("3.9")
    (log,) = cluster.create("orders")
    for timestamps in (
        [deleted_ms, 100],
        [deleted_ms + 100, deleted_ms + 200],
        *([at_ms] for at_ms in local),
    ):
        log.append_at(*timestamps)
        log.roll()
    log.log_start = 1
    log.local_start = 4
    log.remote_read_s = 0
    results = await new_lookup(cluster).find_including_tiered({KEY: OffsetRange(1, log.high_watermark)}, 500)
    expected = next((record for record in log.records() if record[1] >= 500), None)
    assert (None if isinstance(results[KEY], NoRecord) else results[KEY]) == expected


async def test_time_lookup_continues_from_the_new_log_start_if_records_are_deleted_during_the_scan(
    cluster: TwoBrokerCluster,
) -> None:
    log = purged(cluster)
    log.append_at(500)
    fetch = cluster.respond

    async def purge_before_the_second_fetch(*args: Any) -> Any:
        log.log_start = 4 if cluster.fetches else 2
        return await fetch(*args)

    cluster.respond = purge_before_the_second_fetch
    assert await find(new_lookup(cluster), 50) == (4, 500)


async def test_time_lookup_returns_a_throttling_error_if_the_broker_throttles_its_fetches(
    cluster: TwoBrokerCluster,
) -> None:
    purged(cluster)
    cluster.throttle(60)
    assert isinstance(await find(new_lookup(cluster), 50), ThrottledError)


async def test_lookup_of_a_time_after_the_last_record_is_cached_on_kafka_2_8() -> None:
    cluster = cluster_of("2.8")
    cluster.create("orders")[0].append_at(100)
    lookup = lookup_without_fetches(cluster)
    assert [await find(lookup, at_ms) for at_ms in (800, 900)] == [NoRecord.OLDER_RECORD] * 2
    assert cluster.lookups == [800, 0]
