"""A key search in a 20 MB partition that is 300 ms away, against kcat reading the same partition."""

from __future__ import annotations

import random
import shutil
import subprocess
import time
from pathlib import Path
from statistics import median
from typing import Final

import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.targets import judge
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui

pytestmark = [
    pytest.mark.bench,
    pytest.mark.kraft,
    pytest.mark.skipif(shutil.which("kcat") is None, reason="needs kcat"),
]

TOPIC: Final = "searched"
RECORDS: Final = 20_000
KEY: Final = f"key-{RECORDS - 1}"
RUNS: Final = 3


def fill(servers: str, topic: str) -> None:
    Librdkafka(servers).create(topic, 1, 1)
    producer, rng = Producer({"bootstrap.servers": servers, "batch.size": 16_384}), random.Random(1)
    for number in range(RECORDS):
        producer.produce(topic, rng.randbytes(500).hex(), f"key-{number}")
    assert producer.flush(SERVER_PATIENCE_S) == 0


def seconds_to_find(command: list[str]) -> float:
    started_at = time.monotonic()
    result = subprocess.run(command, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=True)
    assert KEY in result.stdout
    return time.monotonic() - started_at


def test_record_key_search_on_a_remote_cluster_is_no_slower_than_kcat(tmp_path: Path, report: Report) -> None:
    with single_node(SandboxMode.KRAFT, tmp_path) as node, SlowLink(rtt_s=0.3) as link:
        fill(node.inner, TOPIC)
        servers = link.route(node.outer)
        own = ktui("tail", TOPIC, "--key", KEY, "--json", "-b", servers)
        peer = ["kcat", "-C", "-e", "-q", "-t", TOPIC, "-f", "%k\n", "-b", servers]
        ratio = median(seconds_to_find(own) / seconds_to_find(peer) for _ in range(RUNS))
    judge(report, "key search at 300 ms, against kcat", ratio, target=1.0, limit=1.25)
