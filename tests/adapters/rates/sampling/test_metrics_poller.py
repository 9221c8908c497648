"""Which metrics endpoints are scraped, and how often."""

from typing import Any

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Quorum, QuorumReplica
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.exact import BrokerCounters, ExactRates
from ktui.adapters.rates.sampling import broker_counters
from tests.support.clusters.stubs import StubPool
from tests.support.network.slow_exporter import slow_exporter

IDLE = "kafka_server_kafkarequesthandlerpool_{}requesthandleravgidle_percent 0.97"


def poller_for(brokers: int = 1, voter: int = 101, **config: Any) -> tuple[Any, list[BrokerCounters]]:
    state = PollState(ConnectionConfig(**config), StubPool(), None, lambda _: None)
    state.brokers = {
        each: Broker(each, "127.0.0.1", each, None, BrokerState.UP) for each in range(1, brokers + 1)
    }
    state.is_oriented.set()
    snapshot = ClusterSnapshot(quorum=Quorum(voter, 1, 0, (QuorumReplica(voter, 0, 0, 0),), ()))
    poller = broker_counters.MetricsPoller(state, ExactRates(), lambda: snapshot)
    readings = []
    poller.on_reading = lambda _, counters, *__: readings.append(counters)
    return poller, readings


@pytest.mark.slow
async def test_next_metrics_scrape_is_postponed_after_a_slow_scrape(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(broker_counters, "_POLL_WAIT_S", 0.05)
    with slow_exporter(0.5, lambda: IDLE.format("")) as (url, starts):
        poller, readings = poller_for(metrics_urls={1: url})
        while not readings:
            await poller.poll()
            assert poller.errors == {}
        await poller.poll()
    assert len(starts) == 1
    assert poller.wait_s(1) > 0


def test_broker_metrics_rates_stay_valid_until_the_next_scrape_is_overdue() -> None:
    exact = ExactRates()
    for clock in (0, 220):
        exact.update(1, BrokerCounters(bytes_in=clock), clock)
    exact.expect_next(1, 205)
    assert (exact.snapshot(440)[1].bytes_in, exact.snapshot(700)) == (1, {})


@pytest.mark.parametrize(("pool", "voter", "idle"), [("", 1, None), ("broker", 1, 0.97), ("", 101, 0.97)])
async def test_handler_idle_ratio_of_a_combined_node_is_unknown_without_a_broker_specific_metric(
    pool: str, voter: int, idle: float | None
) -> None:
    with slow_exporter(0, lambda: IDLE.format(pool)) as (url, _):
        poller, readings = poller_for(voter=voter, metrics_urls={1: url})
        await poller.poll()
    assert [each.handler_idle for each in readings] == [idle]


@pytest.mark.parametrize(("query", "scrapes", "failed"), [("?broker={id}", 2, set()), ("", 0, {1, 2})])
async def test_metrics_url_template_is_rejected_if_it_gives_two_brokers_the_same_url(
    query: str, scrapes: int, failed: set[int]
) -> None:
    with slow_exporter(0, lambda: IDLE.format("")) as (url, starts):
        poller, _ = poller_for(2, metrics_template=url.replace("127.0.0.1", "{host}") + query)
        await poller.poll()
    assert (len(starts), set(poller.errors)) == (scrapes, failed)
