"""`ktui status` on 200,000 partitions, healthy and with one of 30 brokers down, against a plain listing.

The simulated brokers either accept connections or refuse them, which `status` must analyse as an outage.
"""

from __future__ import annotations

import json
import statistics
import subprocess
import time
from collections.abc import Iterator
from typing import Any, Final

import pytest
from confluent_kafka.admin import AdminClient

from tests.benchmarks.targets import judge
from tests.support.clients.independent import Librdkafka, time_listing, wait_until
from tests.support.clients.plain_settings import time_settings
from tests.support.clusters.big_cluster import FIRST_SIMULATED_ID, BigCluster
from tests.support.figures import Report
from tests.support.network.slow_link import SlowLink
from tests.support.programs.terminal import ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1200)]

TOPICS: Final = 10_000
TARGET: Final = 1.5
RUNS: Final = 5


@pytest.fixture(scope="module", params=["refusing", "reachable"])
def brokers(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def big(brokers: str) -> Iterator[BigCluster]:
    with BigCluster(TOPICS, 20, are_reachable=brokers == "reachable") as cluster:
        client = Librdkafka(cluster.bootstrap_servers)
        wait_until(
            lambda: len(client.metadata(60).partitions) == cluster.partitions,
            120,
            "all partitions are listed",
        )
        yield cluster


def test_status_of_a_healthy_cluster_is_nearly_as_fast_as_a_metadata_listing(
    big: BigCluster, brokers: str, report: Report
) -> None:
    name = f"30 {brokers} brokers"
    ratio = _compare(big, report, name, big.topic_names, limit=TARGET)
    judge(report, f"status, {name}, beside the listing alone", ratio, target=1.7, limit=2.2)


def test_describing_one_topic_does_not_download_all_cluster_metadata(big: BigCluster, report: Report) -> None:
    """The topic has one partition, because each simulated leader rejects ListOffsets and causes retries."""
    admin = AdminClient({"bootstrap.servers": big.bootstrap_servers, "log_level": 0})
    big.create_topic("small", 1)
    wait_until(lambda: admin.list_topics("small", 60).topics["small"].partitions, 120, "the topic exists")
    with SlowLink() as link:
        command = ktui("topic", "describe", "small", "--json", "-b", link.route(big.bootstrap_servers))
        done = subprocess.run(command, capture_output=True, check=True, timeout=120)
    assert len(json.loads(done.stdout)["topics"][0]["partitions"]) == 1
    report("topic describe, traffic", f"{link.total_bytes() / 1000:.0f} kB", "< 100 kB")
    assert link.total_bytes() < 100_000


def test_status_with_a_fenced_broker_stays_within_its_limit_relative_to_listing_metadata(
    big: BigCluster, brokers: str, report: Report
) -> None:
    assert big.made_up is not None
    big.made_up.silent.add(FIRST_SIMULATED_ID)
    wait_until(lambda: _status(big)["counts"]["under_replicated"], 120, "its partitions are under-replicated")
    affected = sorted({problem["topic"] for problem in _status(big)["problems"]})
    name = f"one of 30 {brokers} brokers fenced"
    ratio = _compare(big, report, name, affected, limit=1.8)
    judge(report, f"status, {name}, beside the listing alone", ratio, target=2.0, limit=3.6)


def _compare(big: BigCluster, report: Report, name: str, topics: list[str], *, limit: float) -> float:
    """Return the ratio to the listing alone. Each run has its own baseline, because machine speed varies."""
    _status(big)  # compiles the bytecode
    ratios, taken, of_listing = [], [], []
    for _ in range(RUNS):
        listing = time_listing(big.bootstrap_servers).seconds
        least = listing + time_settings(big.bootstrap_servers, topics)
        start = time.monotonic()
        _run(big)
        taken.append(time.monotonic() - start)
        ratios.append(taken[-1] / least)
        of_listing.append(taken[-1] / listing)
    report(f"status, {name}", f"{statistics.median(taken):.2f} s")
    ratio = statistics.median(ratios)
    judge(report, f"status, {name}, beside listing and configs", ratio, target=TARGET, limit=limit)
    return statistics.median(of_listing)


def _status(big: BigCluster) -> dict[str, Any]:
    document: dict[str, Any] = json.loads(_run(big, "--json", "--all"))
    return document


def _run(big: BigCluster, *options: str) -> bytes:
    command = ktui("status", "-b", big.bootstrap_servers, *options)
    done = subprocess.run(command, capture_output=True, check=False, timeout=120)
    assert done.returncode in (0, 1), done.stderr  # 2 means that the cluster was not read completely
    return done.stdout
