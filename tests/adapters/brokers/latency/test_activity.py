"""Latency from two readings. The files in `metrics/` are excerpts of a real Kafka 4.4 broker's output."""

from pathlib import Path

import pytest

from ktui.adapters.brokers.latency.activity import ActivityLog, activity_between
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.metrics_text import parse_jolokia, parse_prometheus
from ktui.adapters.rates.request_counters import Phase


def recorded(name: str) -> BrokerCounters:
    text = (Path(__file__).parent / "metrics" / name).read_text()
    return parse_jolokia(text) if name.endswith(".json") else parse_prometheus(text.splitlines())


def reading(count: int, sum_ms: int, *more: str) -> BrokerCounters:
    name = "kafka_network_requestmetrics_totaltimems"
    labels = '{request="Produce"}'
    return parse_prometheus([f"{name}_count{labels} {count}", f"{name}_sum{labels} {sum_ms}", *more])


@pytest.mark.parametrize(
    ("name", "count", "median", "total"),
    [
        ("jmx-example-rules.txt", 2460, 34, None),
        ("jmx-strimzi-rules.txt", 2456, 34, None),
        ("jmx-no-rules.txt", 2456, 34, 141_891),
        ("strimzi-reporter.txt", 2410, 33, 138_931),
        ("jolokia.json", 2409, 33, 138_889),
    ],
)
def test_produce_latency_is_parsed_from_every_metrics_exporter_format(
    name: str, count: int, median: int, total: int | None
) -> None:
    counters = recorded(name)
    timer = counters.requests.produce[Phase.TOTAL]
    assert (timer.count, timer.median_ms, timer.total_ms) == (count, median, pytest.approx(total))
    assert set(counters.requests.produce) == set(Phase)
    activity = activity_between(counters, counters, 5)
    assert (activity.produce_requests, activity.produce_ms) == (0, {})


def test_produce_latency_falls_back_to_the_median_if_the_mean_cannot_be_computed() -> None:
    activity = activity_between(recorded("jmx-strimzi-rules.txt"), recorded("jmx-example-rules.txt"), 200)
    assert (activity.uses_medians, activity.produce_ms[Phase.TOTAL]) == (True, 34)
    assert (activity.client_shares, activity.throttled_clients) == ((("shop", 1.0),), ())
    assert activity.gc_share == pytest.approx((10.237 - 7.989) / 200)


def test_mean_latency_is_computed_between_two_scrapes_unless_the_broker_restarted() -> None:
    log = ActivityLog()
    log.add(reading(1_000, 1_000), 0, 5)
    log.add(reading(1_010, 3_000), 5, 5)
    assert log.current(5).produce_ms == {Phase.TOTAL: 200}
    assert log.current(60) is None
    log.add(reading(10, 50), 10, 200)
    assert log.current(10) is None
    log.add(reading(20, 80), 210, 200)
    assert log.current(400).produce_ms == {Phase.TOTAL: 3}


def test_traffic_breakdown_includes_a_topic_that_first_appears_in_the_second_scrape() -> None:
    after = BrokerCounters(topic_bytes_in={"old": 110, "new": 90})
    activity = activity_between(BrokerCounters(topic_bytes_in={"old": 100}), after, 5)
    assert activity.topic_shares == (("new", 0.9), ("old", 0.1))


def test_concurrent_garbage_collection_is_not_counted_as_a_broker_pause() -> None:
    def collected(cycles_s: int, pauses_s: int) -> BrokerCounters:
        name = "jvm_gc_collection_seconds_sum"
        return reading(0, 0, f'{name}{{gc="ZGC Cycles"}} {cycles_s}', f'{name}{{gc="ZGC Pauses"}} {pauses_s}')

    assert activity_between(collected(0, 0), collected(90, 1), 100).gc_share == 0.01
