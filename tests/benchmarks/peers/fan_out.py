"""Measures a key search in twelve topics, and the status of twenty clusters."""

import shlex
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from tests.benchmarks.peers.clusters import BenchCluster
from tests.benchmarks.peers.commands import RECORDS, fill, kcat_and_grep, tail
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.runs import Command, in_parallel, time_interleaved
from tests.benchmarks.peers.tools import Tool
from tests.support.clients.independent import Librdkafka

TOPICS: Final = tuple(f"step-{number:02}" for number in range(12))
PARTITIONS: Final = 12
CLUSTERS: Final = 20


def measure_search(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Search for a key that is in each topic once. For the comparison with kcat, ktui reads all partitions."""
    for topic in TOPICS:
        fill(cluster.servers, topic, PARTITIONS, RECORDS // len(TOPICS))
    commands = {"ktui": tail(tools["ktui"], cluster, "step-*", "--all-partitions", times=len(TOPICS))}
    if "kcat" in tools:
        commands["kcat"] = kcat_and_grep(tools["kcat"], cluster, TOPICS)
    time_interleaved(commands, figures, "search_many", runs)
    by_key = tail(tools["ktui"], cluster, "step-*", "--partitioner", "auto", times=len(TOPICS))
    time_interleaved({"ktui": by_key}, figures, "search_many_one", runs)


def measure_status(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Query one cluster through twenty profiles with separate connections. kcat runs in parallel."""
    partitions = len(Librdkafka(cluster.servers).metadata().partitions)
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as directory:
        config = Path(directory, "ktui", "config.toml")
        config.parent.mkdir()
        profiles = (f'[profiles.c{n}]\nbootstrap_servers = "{cluster.servers}"\n' for n in range(CLUSTERS))
        config.write_text("".join(profiles))
        home = ("env", f"XDG_CONFIG_HOME={directory}", f"XDG_STATE_HOME={directory}")
        ours = (*home, *tools["ktui"].words, "status", "--all-profiles")
        commands = {"ktui": Command(ours, rf" 3/3 +\d+ +{partitions:,}\b", CLUSTERS)}
        if "kcat" in tools:
            theirs = in_parallel(
                [f"{shlex.join(tools['kcat'].words)} -L -m 60 -b {cluster.servers}"] * CLUSTERS
            )
            commands["kcat"] = Command(theirs, r"partition \d+, leader", CLUSTERS * partitions)
        time_interleaved(commands, figures, "clusters", runs)
