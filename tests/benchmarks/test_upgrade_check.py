"""`ktui upgrade check` at 10,000 topics, compared with `ktui status` plus one read of all topic configs."""

from __future__ import annotations

import json
import statistics
import subprocess
import time
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxSpec
from tests.benchmarks.targets import judge
from tests.integration.upgrading import findings, running
from tests.support.clients.plain_settings import time_settings
from tests.support.figures import Report
from tests.support.programs.terminal import ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1_800)]

TOPICS: Final = [f"topic-{number:05}" for number in range(10_000)]
BATCH: Final = 500
ROUNDS: Final = 3
PROPERTIES: Final = {"log.index.size.max.bytes": "1024"}


def test_upgrade_check_takes_at_most_twice_as_long_as_reading_the_status_and_topic_configs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, report: Report
) -> None:
    """Kafka 3.9 makes the check read every topic's configs and every partition's timestamps."""
    monkeypatch.setitem(launch.HEAP_MB, Role.BROKER, 1_024)
    spec = SandboxSpec(
        SandboxMode.KRAFT, tmp_path / "kafka", 1, is_combined=True, kafka_version="3.9", properties=PROPERTIES
    )
    with running(spec, has_faults=False) as cluster:
        servers = cluster.sandbox.bootstrap_servers
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        for start in range(0, len(TOPICS), BATCH):
            topics = [NewTopic(name, 1, 1) for name in TOPICS[start : start + BATCH]]
            for created in admin.create_topics(topics, request_timeout=300).values():
                created.result()
        cluster.client.create("zz-small", settings={"segment.bytes": "10000"})
        cluster.expect("upgrade-nodes", "segment-bytes")
        rounds = []
        for _ in range(ROUNDS):
            status_s, _ = timed("status", "--json", "-b", servers)
            check_s, output = timed("upgrade", "check", "--json", "-b", servers)
            assert not findings(json.loads(output), "unknown")
            rounds.append((status_s, time_settings(servers, TOPICS, all_keys=True), check_s))
    status_s, configs_s, check_s = map(statistics.median, zip(*rounds, strict=True))
    report(
        "status, all topic configs, upgrade check", f"{status_s:.1f} s, {configs_s:.1f} s, {check_s:.1f} s"
    )
    judge(report, "upgrade check at 10,000 topics", check_s / (status_s + configs_s), limit=2.0)


def timed(*arguments: str) -> tuple[float, str]:
    began = time.perf_counter()
    output = subprocess.run(ktui(*arguments), capture_output=True, text=True, check=False).stdout
    return time.perf_counter() - began, output
