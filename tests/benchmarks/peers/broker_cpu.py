"""Measures the CPU time that a team's idle consoles cost a broker."""

import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.offset_commits import commit
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import running_sandbox
from tests.support.programs.process_costs import core_share
from tests.support.programs.team import TEAM_SIZE, Team

TOPICS: Final = [f"topic-{number}" for number in range(10)]
PARTITIONS: Final = 12
GROUPS: Final = 30
WARM_UP_S: Final = 60.0
"""The time for the consoles' first reads, and for the JVM to compile the code that serves them."""
SETTLE_S: Final = 5.0
MEASURED_S: Final = 40.0
KAFKA_DEFAULTS: Final = {
    "num.io.threads": "8",
    "num.network.threads": "3",
    "log.retention.check.interval.ms": "300000",
    "log.cleaner.backoff.ms": "15000",
}


@contextmanager
def one_broker(directory: Path) -> Iterator[Sandbox]:
    """Start one combined node, so that the controller's work counts too."""
    spec = SandboxSpec(
        SandboxMode.KRAFT, directory / "cluster", 1, properties=KAFKA_DEFAULTS, is_combined=True
    )
    with running_sandbox(spec, has_faults=True) as made:
        client = Librdkafka(made.bootstrap_servers)
        for topic in TOPICS:
            client.create(topic, PARTITIONS)
        for number in range(GROUPS):
            commit(made, *group_and_topic(number), dict.fromkeys(range(PARTITIONS), 0))
        yield made


def group_and_topic(number: int) -> tuple[str, str]:
    return f"group-{number}", TOPICS[number % len(TOPICS)]


def main() -> None:
    with (
        tempfile.TemporaryDirectory(prefix="ktui-peers-") as directory,
        one_broker(Path(directory)) as sandbox,
    ):
        pid = BrokerProbe(sandbox).pid
        with Team(Path(directory)) as team:
            team.open_consoles([("-b", sandbox.bootstrap_servers)] * TEAM_SIZE, showing="● OK")
            time.sleep(WARM_UP_S)
            with_consoles = core_share(pid, MEASURED_S)
            assert all(console.poll() is None and console.shows("live") for console in team.consoles)
        time.sleep(SETTLE_S)
        alone = core_share(pid, MEASURED_S)
    print(
        f"The broker used {with_consoles:.1f}% of a core with {TEAM_SIZE} idle consoles, and {alone:.1f}% without."
    )
