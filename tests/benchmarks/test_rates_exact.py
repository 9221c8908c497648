"""Rates over ten seconds while all CPUs are busy, compared with the broker's log append times."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.rates.sampling import measure
from ktui.adapters.rates.sampling.measure import ThroughputMeasurement, measure_rates
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.support.clients.steady_producer import SteadyProducers
from tests.support.figures import Report
from tests.support.live import target

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(600)]

RATES: Final = {"slow": 10.0, "medium": 1_000.0, "fast": 10_000.0}
PARTITIONS: Final = 6
MEASURED_S: Final = 10.0
WRITTEN_S: Final = 45.0
EXACT: Final = 0.03
EXACT_FROM: Final = 1_000.0


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start one broker with a LogAppendTime topic for each rate."""
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("rates"), brokers=1, controllers=1)
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        settings = {"message.timestamp.type": "LogAppendTime"}
        topics = [NewTopic(name, PARTITIONS, 1, config=settings) for name in RATES]
        admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers})
        for made in admin.create_topics(topics).values():
            made.result()
        yield sandbox.bootstrap_servers
    finally:
        sandbox.down()


@contextmanager
def busy() -> Iterator[None]:
    """Keep every CPU busy."""
    command = [sys.executable, "-c", "while True: pass"]
    burners = [subprocess.Popen(command) for _ in range(os.cpu_count() or 1)]
    try:
        yield
    finally:
        for burner in burners:
            burner.kill()
            burner.wait()


async def measured(servers: str) -> ThroughputMeasurement:
    async with open_cluster(target(servers), with_log_dirs=True) as cluster:
        return await measure_rates(cluster.pool, await cluster.snapshot(), MEASURED_S)


class Log:
    """Looks up the broker's end offsets at given times."""

    def __init__(self, servers: str) -> None:
        self._consumer = Consumer({"bootstrap.servers": servers, "group.id": "none"})
        self._epoch = time.time() - time.monotonic()

    def end(self, topic: str, index: int, clock: float) -> int:
        place = TopicPartition(topic, index, round((clock + self._epoch) * 1000))
        (found,) = self._consumer.offsets_for_times([place], timeout=60)
        return int(found.offset if found.offset >= 0 else self._consumer.get_watermark_offsets(place)[1])

    def rate(self, topic: str, first: Any, second: Any) -> float:
        """Return the true rate between the times of the two samples."""
        total = 0.0
        for index in range(PARTITIONS):
            began, ended = (sample.offsets[topic][index][0] for sample in (first, second))
            total += (self.end(topic, index, ended) - self.end(topic, index, began)) / (ended - began)
        return total


def test_measured_message_rates_stay_accurate_while_all_cpus_are_busy(
    servers: str, report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    samples: list[Any] = []
    monkeypatch.setattr(
        measure, "_warn_if_imprecise", lambda first, second, _: samples.extend((first, second))
    )
    with SteadyProducers(servers, WRITTEN_S, RATES, acks="1"), busy():
        found = asyncio.run(measured(servers)).topics
        log = Log(servers)
        true = {name: log.rate(name, *samples) for name in RATES}
    wrong = {name: (found[name].messages_per_s or 0.0) / rate - 1 for name, rate in true.items()}
    for name, rate in true.items():
        report(
            f"{rate:,.1f} messages a second are read as", f"{rate * (1 + wrong[name]):,.1f}", f"±{EXACT:.0%}"
        )
    assert {
        name: part for name, part in wrong.items() if RATES[name] >= EXACT_FROM and abs(part) > EXACT
    } == {}
