"""The whole console's CPU share and network traffic on a real cluster of 10,000 partitions."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxSpec
from tests.benchmarks.process_costs import reference_core_share, resident_mb
from tests.benchmarks.socket_bytes import SS, SocketBytes
from tests.benchmarks.targets import assert_below
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.steady_producer import SteadyProducers
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(600)]

TOPICS: Final = 1_000
ROWS: Final = 10
REPLICAS: Final = 3
AT_ONCE: Final = 100
MOVING: Final = 100
PER_S: Final = 10.0
BROKERS_SETTLE_S: Final = 60.0
"""Brokers use all CPUs for the first minute after 10,000 partitions are created."""
SETTLES_S: Final = 25.0
MEASURED_S: Final = 40.0
TARGET_PERCENT: Final = 3.0
CORE_PERCENT: Final = 5.5
BYTES_PER_S: Final = 300_000
HEAP_MB: Final = 2_000
CALM: Final = {
    "log.retention.check.interval.ms": "300000",
    "log.cleaner.backoff.ms": "60000",
    "replica.high.watermark.checkpoint.interval.ms": "60000",
    "replica.fetch.min.bytes": "1000000",
    "replica.fetch.wait.max.ms": "1000",
    "num.replica.fetchers": "16",
}
"""Production-like intervals, because a sandbox checks its logs constantly and fences after two seconds.

For each record and waiting follower, a leader iterates over all partitions of that fetcher. With one fetcher that
is 3,333 partitions, and the brokers would use both CPUs.
"""
IN_MEMORY: Final = "/dev/shm" if Path("/dev/shm").is_dir() else None
"""The brokers create 150,000 files, which takes seconds in memory and over ten minutes on a slow disk."""


@pytest.fixture(scope="module")
def big() -> Iterator[Sandbox]:
    """Start three real brokers with 10,000 partitions of three replicas each."""
    with pytest.MonkeyPatch.context() as patch, tempfile.TemporaryDirectory(dir=IN_MEMORY) as folder:
        patch.setitem(launch.HEAP_MB, Role.BROKER, HEAP_MB)
        with running_sandbox(SandboxSpec(SandboxMode.KRAFT, Path(folder), properties=CALM)) as sandbox:
            fill(sandbox.bootstrap_servers)
            time.sleep(BROKERS_SETTLE_S)
            yield sandbox


def name_of(number: int) -> str:
    return f"some.topic-{number:06}"


def fill(servers: str) -> None:
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    for first in range(0, TOPICS, AT_ONCE):
        wanted = [NewTopic(name_of(n), ROWS, REPLICAS) for n in range(first, first + AT_ONCE)]
        for done in admin.create_topics(wanted, request_timeout=120).values():
            done.result(120)
    wait_until(lambda: is_fully_replicated(Librdkafka(servers)), 400, "all partitions are led and in sync")


def is_fully_replicated(client: Librdkafka) -> bool:
    partitions = client.metadata(60).partitions.values()
    return len(partitions) >= TOPICS * ROWS and all(
        seen.leader >= 0 and len(seen.isr) == REPLICAS for seen in partitions
    )


@pytest.mark.skipif(SS is None, reason="the kernel's counters are read by ss")
@pytest.mark.parametrize("screen", ["topics", "overview"])
def test_console_on_10_000_partitions_stays_within_the_cpu_and_traffic_limits(
    big: Sandbox, screen: str, report: Report
) -> None:
    moving = {name_of(number * TOPICS // MOVING): PER_S for number in range(MOVING)}
    seconds = SETTLES_S + MEASURED_S + 10
    terminal = Terminal(ktui("-b", big.bootstrap_servers, "--screen", screen), columns=120, rows=40)
    with SteadyProducers(big.bootstrap_servers, seconds, moving, acks="1") as producers, terminal:
        terminal.wait_for("live", 60)
        with SocketBytes(terminal.pid) as moved, ThreadPoolExecutor(1) as pool:
            time.sleep(SETTLES_S)
            written, counting = terminal.bytes_received, pool.submit(moved.rate, MEASURED_S)
            share, traffic = reference_core_share(terminal.pid, MEASURED_S), counting.result()
            written = terminal.bytes_received - written
        resident = resident_mb(terminal.pid)
    assert len(producers.acknowledged) == MOVING
    report(
        f"the console on {TOPICS * ROWS:,} partitions, {MOVING} topics move, {screen}",
        f"{share:.2f} % of a reference core, {traffic / 1000:.0f} kB/s, {resident:.0f} MB",
        f"< {CORE_PERCENT:g} % (target {TARGET_PERCENT:g}), < {BYTES_PER_S // 1000} kB/s",
    )
    report("    to the terminal", f"{written / MEASURED_S:,.0f} bytes/s")
    assert traffic < BYTES_PER_S
    assert_below(share, CORE_PERCENT)
