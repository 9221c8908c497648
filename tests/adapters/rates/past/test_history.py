"""Past traffic against counting the records, and the load that reading it puts on brokers."""

import asyncio
import random
from collections.abc import Callable, Coroutine
from functools import partial
from itertools import pairwise
from typing import Any, Final
from uuid import UUID

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.offsets.wire import MAX_TIMESTAMP
from ktui.adapters.rates.past.history import Report, TrafficHistory, TrafficQuery
from ktui.adapters.rates.past.model import Doubt, PastTraffic, TrafficSeries, step_boundaries
from ktui.adapters.rates.past.pacing import MAX_BATCH, MIN_BATCH
from tests.adapters.rates.past.logs import FakeLogs
from tests.support.virtual_time import run_virtual

STEP: Final = 60_000
START: Final = 30_000_000 * STEP
NOW: Final = START + 8 * STEP
Run = Callable[[Coroutine[Any, Any, TrafficSeries]], TrafficSeries]


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Run:
    return partial(run_virtual, monkeypatch=monkeypatch)


def steady(gap_ms: int = STEP // 2) -> list[int]:
    return list(range(START, NOW, gap_ms))


def counts(series: TrafficSeries) -> list[float | None]:
    return [step.messages for step in series.steps]


class Cluster(FakeLogs):
    def __init__(self, *orders: list[int]) -> None:
        super().__init__(orders=list(orders))
        self.history = TrafficHistory(self)  # type: ignore[arg-type]

    async def read(self, step_ms: int = STEP, report: Report | None = None, **options: Any) -> TrafficSeries:
        topic = await KafkaClient(self).describe_topic("orders")
        assert topic is not None
        boundaries = step_boundaries(START, NOW, step_ms)
        query = TrafficQuery([topic], {"orders": topic.topic_partitions}, boundaries, **options)
        return (await self.history.read(query, report)).series["orders"]

    async def read_during(self, change: Callable[[], object], after_s: float) -> TrafficSeries:
        self.delays_s = dict.fromkeys((1, 2, 3), 0.01)
        asyncio.get_running_loop().call_later(after_s, change)
        return await self.read()


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_traffic_history_matches_the_actual_record_counts_at_any_resolution(run: Run, seed: int) -> None:
    rng = random.Random(seed)
    logs = [sorted(rng.choices(range(START - STEP, NOW, 500), k=size)) for size in (0, 1, 5, 30, 200)]
    cluster = Cluster(*logs)
    for step_ms in (STEP, 7_000, 20_000):
        series = run(cluster.read(step_ms))
        assert not series.doubts
        for start, end, messages, _ in series.steps:
            assert start % step_ms == 0
            assert messages == sum(start <= at < end for log in logs for at in log)


def test_traffic_history_skips_offset_lookups_for_periods_without_records(run: Run) -> None:
    cluster = Cluster([], [START - 1], [NOW - 1])
    assert counts(run(cluster.read())) == [0] * 7 + [1]
    assert sorted(cluster.lookups) == [
        ("orders", 1, MAX_TIMESTAMP),
        ("orders", 2, MAX_TIMESTAMP),
        ("orders", 2, START),
    ]


@pytest.mark.slow
def test_traffic_history_is_cached_until_the_partition_log_changes(run: Run) -> None:
    cluster = Cluster(steady()[:8])
    first = run(cluster.read())
    cluster.searches.clear()
    assert run(cluster.read()) == first
    assert not cluster.lookups
    cluster.logs["orders"] = [steady()]
    assert counts(run(cluster.read())) == [2] * 8
    cluster.logs["orders"] = [steady(STEP // 4)]
    cluster.topic_id = UUID(int=2)
    assert counts(run(cluster.read())) == [4] * 8
    cluster.logs["orders"] = [steady(STEP)]
    assert counts(run(cluster.read())) == [1] * 8


@pytest.mark.parametrize("after_s", [0, 0.025])
def test_traffic_history_is_unknown_for_intervals_that_retention_has_deleted(
    run: Run, after_s: float
) -> None:
    cluster = Cluster(steady())
    series = run(cluster.read_during(lambda: cluster.firsts.update({("orders", 0): 5}), after_s))
    assert counts(series) == [None, None, 1, 2, 2, 2, 2, 2]
    assert [step.doubts for step in series.steps] == [Doubt.DELETED] * 3 + [Doubt.NONE] * 5


def test_traffic_history_is_unknown_after_a_record_with_a_future_timestamp(run: Run) -> None:
    series = run(Cluster([*steady()[:5], NOW + 60 * STEP, *steady()[5:]]).read())
    assert counts(series) == [2, 2, 1] + [None] * 5
    assert [step.doubts for step in series.steps] == [Doubt.NONE] * 2 + [Doubt.FUTURE_TIMESTAMP] * 6


def test_all_traffic_history_is_marked_unreliable_if_the_producer_clock_is_ahead(run: Run) -> None:
    series = run(Cluster([at + 3 * STEP for at in steady()]).read())
    assert {step.doubts for step in series.steps} == {Doubt.FUTURE_TIMESTAMP}


@pytest.mark.parametrize(("timestamp", "expected"), [(1_000, None), (NOW, 0)])
def test_traffic_history_is_unknown_if_new_records_arrive_with_old_timestamps(
    run: Run, timestamp: int, expected: int | None
) -> None:
    log = [1_000]
    assert counts(run(Cluster(log).read_during(lambda: log.append(timestamp), 0.3))) == [expected] * 8


@pytest.mark.parametrize(
    "configs", [{"remote.storage.enable": "TRUE"}, {"confluent.tier.enable": "true"}, None]
)
def test_traffic_history_is_not_loaded_automatically_if_the_topic_may_use_tiered_storage(
    run: Run, configs: dict[str, str] | None
) -> None:
    cluster = Cluster(steady())
    cluster.configs["orders"] = configs
    assert counts(run(cluster.read(is_automatic=True))) == [None] * 8
    assert not cluster.lookups
    series = run(cluster.read())
    assert (counts(series), series.doubts) == ([2] * 8, Doubt.NONE if configs else Doubt.UNKNOWN_CONFIG)


@pytest.mark.slow
def test_automatically_loaded_traffic_history_is_coarser_if_it_would_need_too_many_lookups(run: Run) -> None:
    cluster = Cluster(*[steady()] * 900)
    series = run(cluster.read(is_automatic=True))
    assert (counts(series), series.doubts) == ([1_800] * 8, Doubt.COARSE)
    run(cluster.read(is_automatic=True))
    assert 4_000 < cluster.history.lookups == len(cluster.lookups) <= 5_000
    assert max(len(search.lookups) for search in cluster.searches) == MAX_BATCH
    assert cluster.most_in_flight == 1


def test_automatic_loading_of_traffic_history_skips_slow_or_unresponsive_brokers(run: Run) -> None:
    cluster = Cluster(*[steady()] * 3)
    cluster.delays_s[2] = 1.5
    series = run(cluster.read(is_automatic=True, skipped_brokers={3}))
    assert {search.broker for search in cluster.searches} == {1}
    assert (counts(series), series.doubts) == ([2] * 8, Doubt.UNREAD)


@pytest.mark.slow
def test_traffic_history_is_read_from_a_slow_broker_in_small_paced_requests(run: Run) -> None:
    cluster = Cluster(*[steady()] * 60)
    cluster.delays_s[2] = 0.5
    reports: list[PastTraffic] = []
    assert counts(run(cluster.read(report=reports.append))) == [120] * 8
    slow = [search for search in cluster.searches if search.broker == 2]
    assert (len(slow[0].lookups), len(slow[-1].lookups)) == (20, MIN_BATCH)
    assert min(later.at - earlier.at for earlier, later in pairwise(slow)) == pytest.approx(1.0)
    assert counts(reports[0].series["orders"]) == [80] * 8
    assert Doubt.COARSE in [report.series["orders"].doubts for report in reports]
    assert reports[0].progress < reports[-1].progress < 1


def test_traffic_history_queries_a_hung_broker_once_and_still_reads_the_others(run: Run) -> None:
    cluster = Cluster(*[steady()] * 3)
    cluster.silent.add(2)
    series = run(cluster.read())
    assert (counts(series), series.doubts, len(series.errors)) == ([4] * 8, Doubt.UNREAD, 1)
    assert [broker for api, broker, _ in cluster.requests if api is not ApiKey.METADATA].count(2) == 1


def test_traffic_history_is_complete_even_if_the_leader_changes_during_the_query(run: Run) -> None:
    cluster = Cluster(steady())
    series = run(cluster.read_during(lambda: cluster.leaders.update(orders=[2]), 0.055))
    assert (counts(series), series.doubts, series.errors) == ([2] * 8, Doubt.NONE, ())
    assert {search.broker for search in cluster.searches} == {1, 2}


def test_traffic_history_query_waits_for_the_in_flight_request_of_a_cancelled_query(run: Run) -> None:
    cluster = Cluster(steady())
    cluster.delays_s[1] = 1.0

    async def cancel_and_repeat() -> TrafficSeries:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(cluster.read(), 2.5)
        return await cluster.read()

    assert counts(run(cancel_and_repeat())) == [2] * 8
    assert cluster.most_in_flight == 1


def test_traffic_history_is_unknown_if_an_active_topic_has_only_old_timestamps(run: Run) -> None:
    assert counts(run(Cluster([1_000], []).read(active_topics={"orders"}))) == [None] * 8
    assert not run(Cluster([1_000], steady()).read(active_topics={"orders"})).doubts


@pytest.mark.slow
@pytest.mark.parametrize("round_trip_s", [0, 0.3])
@pytest.mark.parametrize("lookup_s", [0.002, 0.02])
def test_automatic_queries_cost_each_broker_half_a_second_at_any_distance(
    run: Run, lookup_s: float, round_trip_s: float
) -> None:
    cluster = Cluster(*[steady()] * 120)
    cluster.lookup_s["orders"] = lookup_s
    cluster.network_s = round_trip_s
    for _ in range(2):
        run(cluster.read(is_automatic=True))
    assert dict(cluster.busy_s) == pytest.approx({1: 0.5, 2: 0.5, 3: 0.5}, abs=0.03)
    assert counts(run(cluster.read())) == [240] * 8
