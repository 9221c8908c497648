"""10,000 topics on a real broker."""

import json

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxSpec
from tests.integration.upgrading import findings, running
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.measured_runs import measure
from tests.support.programs.terminal import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]

TOPICS = 10_000
BATCH = 500


def test_upgrade_check_reads_10_000_topics_in_less_than_100_mb(tmp_path, monkeypatch):
    """Kafka 3.9 makes the check read every topic's configs and every partition's timestamps."""
    monkeypatch.setitem(launch.HEAP_MB, Role.BROKER, 1_024)
    spec = SandboxSpec(
        SandboxMode.KRAFT,
        tmp_path / "kafka",
        1,
        is_combined=True,
        kafka_version="3.9",
        properties={"log.index.size.max.bytes": "1024"},
    )
    with running(spec, has_faults=False) as cluster:
        servers = cluster.sandbox.bootstrap_servers
        admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
        for first in range(0, TOPICS, BATCH):
            topics = [NewTopic(f"topic-{number:05}", 1, 1) for number in range(first, first + BATCH)]
            for created in admin.create_topics(topics, request_timeout=SERVER_PATIENCE_S).values():
                created.result()
            # The controller responds long before the broker has created the logs.
            cluster.client.wait_for_leaders(topics[-1].topic, 1)
        cluster.client.create("zz-small", settings={"segment.bytes": "10000"})
        cluster.expect("upgrade-nodes", "segment-bytes")
        result = measure(ktui("upgrade", "check", "--json", "-b", servers), cluster.real.env)
    report = json.loads(result.output)
    assert not findings(report, "unknown")
    assert findings(report, "blocker") == {"segment-bytes": [{"topic": "zz-small"}]}
    assert result.resident_mb < 100
