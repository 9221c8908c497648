import time

import pytest

from ktui.adapters.rates.exact import MAX_AGE_S, BrokerCounters, ExactRates
from ktui.adapters.rates.keys import CLUSTER, RateMethod
from ktui.adapters.rates.meter import TrafficMeter
from tests.adapters.rates.samples import Cluster, topic


def moving() -> Cluster:
    cluster = Cluster(topic("t", (1, 2)))
    cluster.brokers = {1: True, 2: True}
    for n in range(6):
        cluster.tick({"t": [n * 10, n * 10]})
    return cluster


def feed_counters(cluster: Cluster, *brokers: int) -> None:
    for broker in brokers:
        for at in (0, 2):
            counters = BrokerCounters(1000.0 * at, 10.0 * at, {"t": 300.0 * at}, {"t": 5.0 * at}, 0.5)
            cluster.store.exact.update(broker, counters, cluster.clock - 2 + at)


def test_byte_rates_come_from_broker_metrics_if_all_brokers_provide_metrics() -> None:
    cluster = moving()
    feed_counters(cluster, 1, 2)
    view = cluster.tick({"t": [60, 60]})
    assert view.bytes_per_s("t") == (600, RateMethod.METRICS)
    assert view.bytes_per_s(1) == (1000, RateMethod.METRICS)
    assert view.bytes_per_s(CLUSTER) == (2000, RateMethod.METRICS)
    assert view.bytes_out_per_s(2) == 10
    assert view.bytes_out_per_s(CLUSTER) == 20
    assert view.bytes_out_per_s("t") == 10
    assert view.handler_idle(1) == 0.5


def test_handler_idle_ratio_is_computed_from_the_growth_of_the_idle_time_counter() -> None:
    rates = ExactRates()
    weeks_ns = 2e15
    rates.update(1, BrokerCounters(handler_idle=0.97, handler_idle_ns=weeks_ns), 100.0)
    rates.update(1, BrokerCounters(handler_idle=0.97, handler_idle_ns=weeks_ns + 0.25e9), 105.0)
    assert rates.snapshot(105.0)[1].handler_idle == 0.05
    rates.update(1, BrokerCounters(handler_idle=0.4, handler_idle_ns=1e9), 110.0)
    assert rates.snapshot(110.0)[1].handler_idle == 0.4, "begun anew with its broker"


def test_byte_counter_growth_while_the_host_was_asleep_is_not_reported_as_a_rate(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rates = ExactRates()
    rates.update(1, BrokerCounters(1000.0), 100.0)
    began = time.time()
    monkeypatch.setattr(time, "time", lambda: began + 8 * 3600)
    rates.update(1, BrokerCounters(9e9), 105.0)
    assert rates.snapshot(105.0) == {}
    rates.update(1, BrokerCounters(9e9 + 500), 110.0)
    assert rates.snapshot(110.0)[1].bytes_in == 100


def test_cluster_byte_rate_is_unknown_if_only_some_brokers_provide_metrics() -> None:
    cluster = moving()
    feed_counters(cluster, 1)
    view = cluster.tick({"t": [60, 60]})
    assert view.bytes_per_s(1) == (1000, RateMethod.METRICS)
    assert view.bytes_per_s("t") is view.bytes_per_s(CLUSTER) is view.bytes_per_s(2) is None
    assert view.bytes_out_per_s(CLUSTER) is view.handler_idle(2) is None


def test_broker_byte_rate_is_unknown_if_its_counters_were_reset_or_are_stale() -> None:
    cluster = moving()
    feed_counters(cluster, 1)
    cluster.store.exact.update(1, BrokerCounters(3.0, 1.0, {"t": 1.0}, {}, 0.5), cluster.clock + 1)
    view = cluster.tick({"t": [60, 60]})
    assert view.bytes_per_s(1) is None
    feed_counters(cluster, 1)
    assert cluster.store.exact.snapshot(cluster.clock + MAX_AGE_S + 1) == {}


def test_traffic_that_ktui_generates_is_averaged_over_five_seconds() -> None:
    meter = TrafficMeter()
    assert meter.update(0, 0, 100.0) is None
    for second in range(1, 20):
        own = meter.update(7 * second, 700 * second, 100.0 + second)
    assert own == (7, 700)
    assert meter.update(7 * 19 + 50, 700 * 19, 120.0) == ((7 * 4 + 50) / 5, 560)
