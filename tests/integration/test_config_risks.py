"""Every topic config and dynamic broker config of the newest Kafka either has a warning or is known to need none."""

import os
import shutil
import subprocess
from typing import Final

import pytest

from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.real import ROOT

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.skipif(shutil.which("javac") is None, reason="needs a Java compiler"),
]

HARMLESS: Final = {
    "only affects speed or memory": """
        background.threads compression.gzip.level compression.lz4.level compression.zstd.level index.interval.bytes
        group.consumer.assignment.interval.ms group.consumer.assignor.offload.enable group.share.assignment.interval.ms
        group.share.assignor.offload.enable group.streams.assignment.interval.ms group.streams.assignor.offload.enable
        group.coordinator.cached.buffer.max.bytes share.coordinator.cached.buffer.max.bytes log.cleaner.backoff.ms
        log.cleaner.dedupe.buffer.size log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size log.cleaner.threads
        log.cleaner.io.max.bytes.per.second num.io.threads num.network.threads num.recovery.threads.per.data.dir
        num.replica.fetchers preallocate follower.fetch.last.tiered.offset.enable metric.reporters
        remote.log.manager.copier.thread.pool.size remote.log.manager.expiration.thread.pool.size
        remote.log.manager.follower.thread.pool.size""",
    "only affects reads": """
        remote.fetch.max.wait.ms remote.list.offsets.request.timeout.ms remote.log.index.file.cache.total.size.bytes
        remote.log.manager.fetch.max.bytes.per.second remote.log.reader.threads""",
    "never throttles an in-sync replica": """
        follower.replication.throttled.rate follower.replication.throttled.replicas leader.replication.throttled.rate
        leader.replication.throttled.replicas replica.alter.log.dirs.io.max.bytes.per.second""",
    "a local segment is deleted only after its upload": """
        local.retention.bytes local.retention.ms remote.copy.lag.bytes remote.copy.lag.ms""",
    "applies to segments that are already deleted": "file.delete.delay.ms",
    "no value is less durable than the default": "flush.messages flush.ms",
    "rejects only writes that would leave a transaction hanging": "transaction.partition.verification.enable",
}


def warnings_of(key: str) -> list[str]:
    """Return the warnings for deleting an override. A cordon is risky only when it is set."""
    value = "*" if key == "cordoned.log.dirs" else None
    return [warning.text for warning in config_warnings({}, {key: value})]


def test_every_dynamic_kafka_config_has_a_risk_warning_or_is_listed_as_harmless() -> None:
    jars = os.pathsep.join(map(str, class_path(RELEASES[SandboxMode.KRAFT], print)))
    command = [find_java().program, "-cp", jars, str(ROOT / "tests/support/clusters/DynamicConfigs.java")]
    lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
    names = {key: topic_name for _, key, topic_name in map(str.split, lines)}
    assert [key for key, name in names.items() if warnings_of(key) != warnings_of(name)] == []
    assert {name for name in names.values() if not warnings_of(name)} == set(
        " ".join(HARMLESS.values()).split()
    )
