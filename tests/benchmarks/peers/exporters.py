"""Measures each exporter's scrape time, CPU use and memory with 200 groups."""

import os
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

import psutil
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.benchmarks.peers.clusters import READY_S, TOPICS, BenchCluster
from tests.benchmarks.peers.figures import TRIALS, Figures, Value
from tests.benchmarks.peers.tools import Tool
from tests.integration.offset_commits import commit
from tests.support.clients.independent import becomes_true
from tests.support.programs.process_costs import resident_mb, typical_core_seconds
from tests.support.programs.terminal import ROOT
from tests.support.programs.watch_process import HOST, fetch, free_port, is_responding

FIRST_RESPONSE_S: Final = 60.0
SCRAPE_S: Final = 15.0
SCRAPES: Final = 4
WRITTEN: Final = 10
"""Records in each partition."""
_LAG: Final = re.compile(r'^kafka_consumergroup_lag\{(.*consumergroup="group-.*)\} (\S+)$', re.MULTILINE)

Lags = dict[frozenset[str], float]
"""Lag by set of labels, because exporters order their labels differently."""


def measure(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures) -> None:
    """Measure the exporters in turn. Every scrape must have the true lag of each group and partition."""
    truth = make_groups(cluster)
    for tool in (tools[name] for name in ("ktui", "kafka_exporter") if name in tools):
        trials = []
        for _ in range(TRIALS):
            with _started(tool, cluster) as (process, port):
                trials.append(_costs(process, port, truth))
        for row in ("scrape", "exporter_idle", "exporter_memory"):
            figures.note(row, tool.name, [costs[row] if costs else "wrong answer" for costs in trials])


def _costs(process: psutil.Process, port: int, truth: Lags) -> dict[str, Value] | None:
    """Return the costs after the first correct scrape, or None if a scrape is wrong."""
    if not becomes_true(
        lambda: is_responding(port, "/") and lags(fetch(port, "/metrics")) == truth, FIRST_RESPONSE_S
    ):
        return None
    before = sum(process.cpu_times()[:2])
    began = time.monotonic()
    waited_ms = []
    for number in range(1, SCRAPES + 1):
        time.sleep(max(0.0, began + number * SCRAPE_S - time.monotonic()))
        started = time.monotonic()
        page = fetch(port, "/metrics")
        waited_ms.append(1000 * (time.monotonic() - started))
        if lags(page) != truth:
            return None
    share = 100 * (sum(process.cpu_times()[:2]) - before) / (time.monotonic() - began)
    return {
        "scrape": statistics.median(waited_ms),
        "exporter_idle": typical_core_seconds(share),
        "exporter_memory": resident_mb(process.pid),
    }


def lags(page: str) -> Lags:
    return {frozenset(labels.split(",")): float(lag) for labels, lag in _LAG.findall(page)}


def make_groups(cluster: BenchCluster) -> Lags:
    """Create groups that each have offsets on all partitions of one topic, and return their lag."""
    assert cluster.sandbox is not None
    commit(cluster.sandbox, "group-000", cluster.first_topic, {0: 0})  # waits for the topic of the offsets
    settings: dict[str, Any] = {"bootstrap.servers": cluster.servers, "log_level": 0}
    admin = AdminClient(settings)
    producer = Producer({**settings, "enable.idempotence": True})
    truth: Lags = {}
    for number in range(TOPICS):
        group = f"group-{number:03}"
        topic = f"topic-{number:03}"
        offsets = [TopicPartition(topic, index, (number + index) % WRITTEN) for index in range(cluster.rows)]
        for one in offsets:
            labels = (f'consumergroup="{group}"', f'topic="{topic}"', f'partition="{one.partition}"')
            truth[frozenset(labels)] = WRITTEN - one.offset
            for _ in range(WRITTEN):
                producer.produce(topic, b"", partition=one.partition)
        admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, offsets)])[group].result(
            READY_S
        )
    if producer.flush(READY_S):
        raise RuntimeError("the records that the groups are behind were not written")
    return truth


@contextmanager
def _started(tool: Tool, cluster: BenchCluster) -> Iterator[tuple[psutil.Process, int]]:
    port = free_port()
    if tool.name == "ktui":
        words = ["watch", "--interval", f"{SCRAPE_S:g}s", "--listen", f"{HOST}:{port}", "-b", cluster.servers]
    else:
        servers = (f"--kafka.server={server}" for server in cluster.servers.split(","))
        words = [f"--web.listen-address={HOST}:{port}", *servers]
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as home:
        env = {**os.environ, "PYTHONPATH": str(ROOT / "src"), "XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home}
        quiet = subprocess.DEVNULL
        with psutil.Popen([*tool.words, *words], env=env, stdin=quiet, stdout=quiet, stderr=quiet) as process:
            try:
                yield process, port
            finally:
                process.kill()
