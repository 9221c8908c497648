"""What Prometheus waits for the metrics of 200 groups, and what the exporter costs meanwhile."""

from __future__ import annotations

import os
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Final

import psutil
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.places import READY_S, TOPICS, Place
from tests.benchmarks.peers.tools import Tool
from tests.benchmarks.process_costs import resident_mb, usual_cores
from tests.integration.test_watch_metrics import commit
from tests.support.clients.independent import wait_until
from tests.support.programs.terminal import ROOT
from tests.support.programs.watch_process import HOST, answers, fetch, free_port

SCRAPE_S: Final = 15.0
SCRAPES: Final = 4


def measure(tools: Mapping[str, Tool], place: Place, figures: Figures) -> None:
    """One exporter after the other; each group has an offset in each partition of one topic."""
    _make_groups(place)
    for tool in (tools[name] for name in ("ktui", "kafka_exporter") if name in tools):
        with _serving(tool, place) as (process, port):
            before, began, waited_ms = sum(process.cpu_times()[:2]), time.monotonic(), []
            for _ in range(SCRAPES):
                asked = time.monotonic()
                fetch(port, "/metrics")
                waited_ms.append(1000 * (time.monotonic() - asked))
                time.sleep(max(0.0, asked + SCRAPE_S - time.monotonic()))
            share = 100 * (sum(process.cpu_times()[:2]) - before) / (time.monotonic() - began)
            figures.note("scrape", tool.name, waited_ms)
            figures.note("exporter_idle", tool.name, usual_cores(share))
            figures.note("exporter_memory", tool.name, resident_mb(process.pid))


def _make_groups(place: Place) -> None:
    assert place.sandbox is not None
    commit(place.sandbox, "group-000", place.first_topic, {0: 0})  # waits for the topic of the offsets
    admin = AdminClient({"bootstrap.servers": place.servers, "log_level": 0})
    for number in range(TOPICS):
        offsets = [TopicPartition(f"topic-{number:03}", index, 0) for index in range(place.rows)]
        group = ConsumerGroupTopicPartitions(f"group-{number:03}", offsets)
        for done in admin.alter_consumer_group_offsets([group]).values():
            done.result(READY_S)


@contextmanager
def _serving(tool: Tool, place: Place) -> Iterator[tuple[psutil.Process, int]]:
    """From when its page has the lag of every group."""
    port = free_port()
    if tool.name == "ktui":
        words = ["watch", "--listen", f"{HOST}:{port}", "-b", place.servers]
    else:
        servers = (f"--kafka.server={server}" for server in place.servers.split(","))
        words = [f"--web.listen-address={HOST}:{port}", *servers]

    def has_all() -> bool:
        lags = fetch(port, "/metrics").count("kafka_consumergroup_lag{") if answers(port, "/") else 0
        return lags >= TOPICS * place.rows

    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as home:
        env = {**os.environ, "PYTHONPATH": str(ROOT / "src"), "XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home}
        quiet = subprocess.DEVNULL
        with psutil.Popen([*tool.words, *words], env=env, stdin=quiet, stdout=quiet, stderr=quiet) as process:
            try:
                wait_until(has_all, READY_S, f"{tool.name} tells the lag of all groups")
                yield process, port
            finally:
                process.kill()
