"""Twenty clusters on one screen cost little, and a hung or dead cluster delays no other.

Each profile has its own connections and model, so profiles can share servers. Eighteen point to a real cluster with
producers and consumers, and two to simulated brokers, which cannot coordinate groups.
"""

from __future__ import annotations

import statistics
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.tui.clusters.known import KnownClusters
from ktui.tui.profiles.config import Config, read_config
from tests.benchmarks.process_costs import reference_core_share, resident_mb
from tests.benchmarks.targets import assert_below
from tests.integration.cluster_profiles import configured
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.writers import Writers
from tests.support.clusters.big_cluster import BigCluster
from tests.support.figures import Report
from tests.support.network.non_kafka_servers import black_hole, closed_port
from tests.support.programs.terminal import Terminal, ktui
from tests.tui.clusters.known_clusters import profile

pytestmark = pytest.mark.bench

REAL, MADE_UP = 18, 2
TOPICS, PARTITIONS, GROUPS = 100, 10, 20
WRITTEN: Final = 20
"""The number of topics that receive ten messages per second each."""
SETTLED_S, MEASURED_S = 60.0, 60.0
TARGET_PERCENT: Final = 5.0
CORE_PERCENT, MOST_MB, DELAY_MS = 6.5, 200.0, 100.0
ROUNDS: Final = 15


@contextmanager
def reading(servers: str, topics: list[str]) -> Iterator[None]:
    """Run groups that divide the topics among them and keep up."""
    settings = {
        "bootstrap.servers": servers,
        "log_level": 0,
        "fetch.wait.max.ms": 2_000,
        "fetch.min.bytes": 100_000,
    }
    members = [Consumer({**settings, "group.id": f"group-{number}"}) for number in range(GROUPS)]
    is_over = threading.Event()

    def read() -> None:
        while not is_over.wait(0.5):
            for member in members:
                member.consume(1_000, 0)

    def commit_at_the_start(member: Consumer, partitions: list) -> None:  # type: ignore[type-arg]
        for partition in partitions:
            partition.offset = 0
        member.assign(partitions)
        member.commit(offsets=partitions)

    for number, member in enumerate(members):
        member.subscribe(topics[number::GROUPS], on_assign=commit_at_the_start)
    thread = threading.Thread(target=read, daemon=True)
    thread.start()
    try:
        wait_until(lambda: all(member.assignment() for member in members), 180, "all groups read")
        yield
    finally:
        is_over.set()
        thread.join()
        for member in members:
            member.close()


@pytest.fixture(scope="module")
def twenty_profiles(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    """Start the clusters, and yield the twenty profiles."""
    sandbox = Sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("real"), controllers=1), is_guarded=True
    )
    topics = [f"topic-{number:03}" for number in range(TOPICS)]
    try:
        sandbox.up()
        servers = sandbox.bootstrap_servers
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        for made in admin.create_topics(
            [NewTopic(name, PARTITIONS, 1) for name in topics], request_timeout=180
        ).values():
            made.result()
        Librdkafka(servers).wait_for_leaders(topics[-1], PARTITIONS)
        with (
            BigCluster(TOPICS, PARTITIONS, simulated_broker_count=3, session_timeout_s=30) as crowd,
            reading(servers, topics),
            Writers(servers) as writers,
        ):
            for name in topics[:WRITTEN]:
                writers.write(name, {0: 5.0, 1: 5.0})
            real = [profile(f"real-{number:02}", servers) for number in range(REAL)]
            yield real + [profile(f"made-up-{number}", crowd.bootstrap_servers) for number in range(MADE_UP)]
    finally:
        sandbox.down(deletes_data=True, at_once=True)


@pytest.fixture
def unreachable_profiles() -> Iterator[list[str]]:
    with black_hole() as hung:
        yield [profile("hung", hung.address), profile("dead", closed_port())]


def test_monitoring_twenty_clusters_stays_within_the_cpu_and_memory_limits(
    twenty_profiles: list[str], unreachable_profiles: list[str], tmp_path: Path, report: Report
) -> None:
    reported: set[str] = set()

    def are_all_shown(lines: list[str]) -> bool:
        reported.update(line[3:].split()[0] for line in lines if f"{GROUPS} ok" in line)
        return len(reported) == REAL

    with Terminal(
        ktui(), columns=160, rows=45, env=configured(tmp_path, *twenty_profiles, *unreachable_profiles)
    ) as terminal:
        took_s = terminal.wait_for(are_all_shown, 180)
        time.sleep(SETTLED_S)
        share, resident = reference_core_share(terminal.pid, MEASURED_S), resident_mb(terminal.pid)
        screen = terminal.screen()
    report("twenty clusters: all are listed with their groups", f"{took_s:.1f} s")
    report(
        "twenty clusters: CPU",
        f"{share:.1f} % of a reference core",
        f"< {CORE_PERCENT:g} % (target {TARGET_PERCENT:g})",
    )
    report("twenty clusters: memory", f"{resident:.0f} MB", f"< {MOST_MB:.0f} MB")
    assert screen.count(f"{GROUPS} ok") + screen.count(f" of {GROUPS} ") == REAL, screen
    assert resident < MOST_MB
    assert_below(share, CORE_PERCENT)


async def describe(cluster: LiveCluster) -> None:
    await describe_cluster(cluster.pool.bootstrap_link(Lane.READ, timeout_s=30))


def response_times_ms(known: KnownClusters, names: list[str]) -> dict[str, float]:
    """Time one request to each cluster, while the hung and the dead cluster are being refreshed.

    The requests are sequential, because the clusters share servers and would delay each other.
    """
    for name in known.by_name.keys() - set(names):
        known.by_name[name].refresh(with_login=False)
    took: dict[str, float] = {}
    for name in names:
        feed, began = known.by_name[name].feed, time.monotonic()
        assert feed is not None
        feed.submit(describe).result()
        took[name] = 1000 * (time.monotonic() - began)
    return took


def test_hung_and_dead_clusters_delay_no_other_monitored_cluster(
    twenty_profiles: list[str], unreachable_profiles: list[str], tmp_path: Path, report: Report
) -> None:
    """Rounds with and without the faulty clusters alternate, so that machine load affects both alike."""

    def config_of(profiles: list[str]) -> Config:
        (tmp_path / "config.toml").write_text("".join(profiles))
        return read_config(tmp_path / "config.toml")

    alone, beside = config_of(twenty_profiles), config_of(unreachable_profiles + twenty_profiles)
    known, names = KnownClusters(alone), list(alone.profiles)
    rounds: tuple[list[dict[str, float]], ...] = ([], [])
    try:
        known.apply_config(alone)
        time.sleep(20)
        for _ in range(ROUNDS):
            for config, taken in zip((alone, beside), rounds, strict=True):
                known.apply_config(config)
                time.sleep(0.5)
                taken.append(response_times_ms(known, names))
    finally:
        known.stop()
    without, with_them = (
        {name: statistics.median(one[name] for one in taken) for name in names} for taken in rounds
    )
    delay = max(with_them[name] - without[name] for name in names)
    report("twenty clusters: the slowest answer", f"{max(without.values()):.0f} ms")
    report("most that a hung and a dead one delay another", f"{delay:.0f} ms", f"< {DELAY_MS:.0f} ms")
    assert_below(delay, DELAY_MS)
