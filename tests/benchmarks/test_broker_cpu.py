"""The CPU time that a team's idle consoles cost a broker, beside that of as many idle consumers."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.process_costs import core_share
from tests.integration.offset_commits import commit
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.team import TEAM_SIZE, Team

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

TOPICS: Final = [f"topic-{number}" for number in range(10)]
PARTITIONS: Final = 12
GROUPS: Final = 30
WARM_UP_S: Final = 60.0
"""The time for the consoles' first reads, and for the JVM to compile the code that serves both kinds of client."""
SETTLE_S: Final = 5.0
MEASURED_S: Final = 40.0
KAFKA_DEFAULTS: Final = {
    "num.io.threads": "8",
    "num.network.threads": "3",
    "log.retention.check.interval.ms": "300000",
    "log.cleaner.backoff.ms": "15000",
}


@pytest.fixture
def sandbox(tmp_path: Path) -> Iterator[Sandbox]:
    """Start one combined node, so that the controller's work counts too."""
    spec = SandboxSpec(
        SandboxMode.KRAFT, tmp_path / "cluster", 1, properties=KAFKA_DEFAULTS, is_combined=True
    )
    made = new_sandbox(spec, has_faults=True)
    try:
        client = Librdkafka(made.up().bootstrap_servers)
        for topic in TOPICS:
            client.create(topic, PARTITIONS)
        for number in range(GROUPS):
            commit(made, *group_and_topic(number), dict.fromkeys(range(PARTITIONS), 0))
        yield made
    finally:
        discard(made)


def group_and_topic(number: int) -> tuple[str, str]:
    return f"group-{number}", TOPICS[number % len(TOPICS)]


@contextmanager
def idle_consumers(servers: str) -> Iterator[None]:
    """Run consumers with librdkafka's defaults, each in its own group. They fetch on background threads."""
    with ExitStack() as stack:
        consumers = []
        for group, topic in map(group_and_topic, range(TEAM_SIZE)):
            consumer = stack.enter_context(
                closing(Consumer({"bootstrap.servers": servers, "group.id": group}))
            )
            consumer.subscribe([topic])
            consumers.append(consumer)
        wait_until(
            lambda: all(each.poll(0) is None and len(each.assignment()) == PARTITIONS for each in consumers),
            SERVER_PATIENCE_S,
            "every consumer has its partitions",
        )
        yield


def test_broker_cpu_with_idle_consoles_and_with_idle_consumers(
    sandbox: Sandbox, tmp_path: Path, report: Report
) -> None:
    servers, pid = sandbox.bootstrap_servers, BrokerProbe(sandbox).pid

    def measure(clients: str) -> None:
        time.sleep(SETTLE_S)
        report(f"broker CPU with {clients}", f"{core_share(pid, MEASURED_S):.1f}% of a core")

    with Team(tmp_path) as team:
        team.open_consoles([("-b", servers)] * TEAM_SIZE, showing="● OK")
        with idle_consumers(servers):
            time.sleep(WARM_UP_S)
        measure(f"{TEAM_SIZE} idle consoles")
        assert all(console.poll() is None and console.shows("live") for console in team.consoles)
    with idle_consumers(servers):
        measure(f"{TEAM_SIZE} idle consumers")
    measure("no clients")
