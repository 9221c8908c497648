"""Slow brokers on three real brokers, which serve metrics through the JMX exporter, Jolokia and Strimzi's reporter."""

import json
import random
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.brokers.latency.model import BrokerLatency, Doubt
from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.sandbox.spec import FaultAction, MetricsAgent, NodeState, SandboxMode, SandboxSpec
from ktui.tui.cli.metrics_option import with_metrics
from tests.integration.conftest import heal
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.reconfiguration import set_broker_properties
from tests.support.figures import Report
from tests.support.live import Live, target
from tests.support.network.slow_exporter import slow_exporter
from tests.support.network.slow_link import SlowLink
from tests.support.programs.recorder import recording
from tests.support.programs.watch_process import WatchProcess, Webhook, fetch
from tests.support.seeds import chosen_seed

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1_200)]

BROKERS: Final = (1, 2, 3)


@contextmanager
def started(mode: SandboxMode, directory: Path) -> Iterator[Real]:
    spec = SandboxSpec(mode, directory / "kafka", 3, 1, metrics_agents=tuple(MetricsAgent))
    with running_sandbox(spec, has_faults=True) as sandbox:
        real = Real.of(sandbox, directory)
        real.client.create("orders", assignment=[[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        yield real


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    with started(SandboxMode.KRAFT, tmp_path_factory.mktemp("latency")) as cluster:
        yield cluster


@contextmanager
def producing(
    real: Real,
    topic: str = "orders",
    *,
    size: int = 100,
    pause_s: float = 0.07,
    client: str = "shop",
    copies: int = 1,
) -> Iterator[None]:
    """Write with acks=all during the block, from `copies` producers."""
    settings = {
        "bootstrap.servers": real.cluster.bootstrap_servers, "client.id": client, "acks": "all", "log_level": 0,
        "sticky.partitioning.linger.ms": 0,
    }  # fmt: skip
    producers = [Producer(settings) for _ in range(copies)]
    stop = threading.Event()
    value = bytes(random.Random(1).choices(b"abcd", k=size))

    def write() -> None:
        while not stop.wait(pause_s):
            for producer in producers:
                if len(producer) * size < 1_000_000:
                    producer.produce(topic, value)
                producer.poll(0)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        for producer in producers:
            producer.purge(in_flight=False)
            producer.flush(10)
        producers.clear()


@contextmanager
def slowed(real: Real, broker: int) -> Iterator[None]:
    assert (
        real.cluster.inject_fault(FaultAction.SLOW, f"broker-{broker}").nodes[broker - 1].state
        is NodeState.SLOW
    )
    try:
        yield
    finally:
        assert real.cluster.inject_fault(FaultAction.RESUME, f"broker-{broker}").is_fully_running


def restart(real: Real, broker: int, properties: dict[str, str]) -> None:
    set_broker_properties(real.cluster, properties)
    real.cluster.inject_fault(FaultAction.RESTART, f"broker-{broker}")
    set_broker_properties(real.cluster, {})
    heal(real.cluster)
    real.done("partition", "elect", "--all-topic-partitions")


class Why:
    """One run of `ktui broker why --json`."""

    def __init__(self, real: Real, *, metrics: bool | str = True, servers: str | None = None) -> None:
        urls = real.cluster.status().broker_metrics if metrics is True else metrics or ""
        options = ["-b", servers or real.cluster.bootstrap_servers, "--broker-metrics", urls, "--json"]
        command = [sys.executable, "-m", "ktui", "broker", "why", *options]
        self.run = subprocess.run(
            command, env=real.env, capture_output=True, text=True, timeout=600, check=False
        )
        sys.stdout.write(self.run.stderr + " ".join(self.run.stdout.split()) + "\n")
        self.brokers: dict[int, Any] = {
            each["broker"]: each for each in json.loads(self.run.stdout)["brokers"]
        }
        self.verdicts = [each["slow"] for each in self.brokers.values()]
        self.slow = [broker for broker, each in self.brokers.items() if each["slow"]]
        assert self.run.returncode == (1 if self.slow else 0)

    def causes(self, broker: int) -> dict[str, str]:
        return {cause["kind"]: cause["summary"] for cause in self.brokers[broker]["causes"]}


def test_long_polls_of_idle_consumers_do_not_make_a_broker_look_slow(real: Real) -> None:
    real.client.create("quiet", assignment=[[1], [2], [3]])
    settings = {
        "bootstrap.servers": real.cluster.bootstrap_servers,
        "group.id": "idle",
        "fetch.wait.max.ms": 500,
    }
    with closing(Consumer({**settings, "enable.auto.commit": False})) as consumer, producing(real):
        consumer.assign([TopicPartition("quiet", partition, 0) for partition in range(3)])
        assert consumer.poll(10) is None
        why = Why(real)
    assert why.verdicts == [False, False, False]
    assert json.loads(why.run.stdout)["not_checked"] == []
    for metrics in (each["metrics"] for each in why.brokers.values()):
        phases = metrics["produce_ms"]
        total = phases.pop("total")
        assert (metrics["statistic"], next(iter(metrics["topic_shares"]))) == ("mean", "orders")
        assert 0 < total == pytest.approx(sum(phases.values()), rel=0.25, abs=3)


def assert_stalling_broker_is_blamed(real: Real) -> None:
    with producing(real), slowed(real, 2):
        plain = Why(real, metrics=False)
        detailed = Why(real)
        assert all(2 in partition.isr for partition in real.client.topic("orders").values())
    assert plain.slow == detailed.slow == [2]
    for leader in (1, 3):
        assert "waits-for-followers" in detailed.causes(leader)
        assert detailed.brokers[leader]["waits_for"] == [2]


def test_latency_diagnosis_reports_a_stalling_broker_as_slow_until_the_broker_recovers(real: Real) -> None:
    assert_stalling_broker_is_blamed(real)
    after = Why(real)
    assert after.verdicts == [False, False, False]
    assert [each["metrics"]["produce_ms"] for each in after.brokers.values()] == [{}, {}, {}]


def test_latency_diagnosis_reports_a_request_handler_saturated_by_recompression(real: Real) -> None:
    real.client.create("clicks", assignment=[[3]], settings={"compression.type": "gzip"})
    real.done("config", "set", "--broker", "3", "num.io.threads=1")
    try:
        with producing(real, "clicks", size=300_000, pause_s=0.02, copies=3):
            why = Why(real)
    finally:
        real.done("config", "set", "--broker", "3", "num.io.threads=2")
        real.client.delete("clicks")
    assert why.slow == [3]
    assert "clicks" in why.causes(3)["handlers-busy"]


def test_latency_diagnosis_attributes_quota_throttling_to_the_client_and_not_a_broker(real: Real) -> None:
    real.done("quota", "set", "--client", "greedy", "--producer-rate", "20K")
    with producing(real, size=20_000, client="greedy"):
        why = Why(real)
    assert why.slow == []
    for broker in BROKERS:
        assert "greedy" in why.causes(broker)["throttled"]


def test_latency_diagnosis_blames_the_follower_whose_slow_fetches_delay_produce_requests(real: Real) -> None:
    restart(real, 2, {"replica.fetch.min.bytes": "1000000", "replica.fetch.wait.max.ms": "800"})
    try:
        with producing(real):
            why = Why(real)
    finally:
        restart(real, 2, {})
    assert why.slow == [2]
    assert "slow-follower" in why.causes(2)


def test_broker_latency_metrics_are_neither_stale_nor_negative_after_a_broker_restart(real: Real) -> None:
    seen: list[BrokerLatency] = []

    def wait_for_requests(condition: Callable[[int], bool]) -> None:
        wait_until(
            lambda: seen and (now := seen[-1].activity) and condition(now.produce_requests), 200, "metrics"
        )

    with Live(
        with_metrics(target(real.cluster.bootstrap_servers), real.cluster.status().broker_metrics)
    ) as live:
        live.feed.witness = lambda state: seen.extend(filter(None, [state.latency.brokers.get(1)]))
        with producing(real):
            wait_for_requests(lambda count: count > 0)
        restart(real, 1, {})
        restarted = len(seen)
        wait_for_requests(lambda count: count == 0)
    assert not any(each.activity and each.activity.produce_ms for each in seen[restarted:])
    for activity in filter(None, (each.activity for each in seen)):
        assert min([activity.produce_requests, activity.gc_share, *activity.produce_ms.values()]) >= 0


def test_interval_between_metrics_scrapes_is_at_least_ten_times_the_duration_of_a_slow_scrape(
    real: Real,
) -> None:
    port = urlsplit(real.cluster.status().nodes[0].metrics_url).port
    with slow_exporter(20, lambda: fetch(port, "/metrics")) as (url, starts):
        why = Why(real, metrics=f"1={url}")
    first, second = starts
    assert second - first >= 10 * 20
    assert why.brokers[1]["metrics"]["handler_idle"] > 0
    assert "a tenth of the time" in why.run.stderr


def test_watch_command_fires_a_single_alert_for_a_broker_that_stays_slow(real: Real, tmp_path: Path) -> None:
    key = "slow-broker:3"
    servers = real.cluster.bootstrap_servers
    with (
        Webhook() as hook,
        WatchProcess(tmp_path / "home", "-b", servers, "--alert", hook.url),
        recording(real.cluster, tmp_path / "slow.ktui") as recorder,
    ):
        with slowed(real, 3):
            wait_until(lambda: ("firing", key) in hook.alerts, 400, "the alert")
            assert recorder.shows(lambda player: key in player.shown.problems().by_key)
            assert "slow-broker" not in real.done("status", "--json")
        wait_until(lambda: ("resolved", key) in hook.alerts, 400, "the recovery")
    assert [each for each in hook.alerts if "slow" in each[1]] == [("firing", key), ("resolved", key)]


def test_latency_diagnosis_identifies_the_slowed_broker_in_at_least_18_of_20_trials(
    real: Real, report: Report
) -> None:
    """Every fourth trial also reads the metrics."""
    victims = random.Random(chosen_seed()).choices(BROKERS, k=20)
    right = wrong = 0
    with producing(real):
        for trial, victim in enumerate(victims):
            with slowed(real, victim):
                named = set(Why(real, metrics=trial % 4 == 3).slow)
            right = right + (victim in named)
            wrong = wrong + len(named - {victim})
    report("slowed brokers named", f"{right} of 20, {wrong} wrong", "18, 0 wrong")
    assert right >= 18
    assert wrong == 0


def test_healthy_broker_with_constantly_high_network_latency_is_not_reported_as_slow(
    real: Real, report: Report
) -> None:
    status = real.cluster.status()
    states = []
    with SlowLink() as link, producing(real):
        link.extra_rtt_s[status.nodes[1].port] = 0.15
        servers = link.route(status.bootstrap_servers)
        config = with_metrics(target(servers), status.broker_metrics)
        with Live(config) as detailed, Live(replace(config, metrics_urls={})) as plain:
            detailed.feed.witness = plain.feed.witness = states.append
            time.sleep(600)
            unaided, aided = (live.feed.cluster_state.latency.brokers[2] for live in (plain, detailed))
        once = Why(real, metrics=False, servers=servers)
    diagnoses = {id(state.latency): state.latency.brokers.values() for state in states}.values()
    suspicions = sum(any(each.is_slow for each in brokers) for brokers in diagnoses)
    report("momentary slow verdicts in ten healthy minutes", f"{suspicions} of {len(diagnoses)}")
    assert not any(state.problems.of(ProblemKind.SLOW_BROKER) for state in states)
    assert unaided.response.baseline_ms >= 150
    assert (unaided.doubt, aided.is_slow) == (Doubt.STEADILY_HIGH, False)
    assert once.verdicts == [False, None, False]


def test_latency_diagnosis_blames_the_stalling_broker_in_zookeeper_mode(tmp_path: Path) -> None:
    with started(SandboxMode.ZOOKEEPER, tmp_path) as cluster:
        assert_stalling_broker_is_blamed(cluster)
