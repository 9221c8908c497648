"""`ktui mirror status` with 5,000 mirrored partitions and a million internal records, compared with kcat."""

from __future__ import annotations

import json
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import product
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.benchmarks.process_costs import resident_mb
from tests.benchmarks.targets import judge
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import TwoProfiles, one_broker, try_commit
from tests.support.figures import Report
from tests.support.mirror_records import checkpoint_record, heartbeat_record, position_record, sync_record
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.bench,
    pytest.mark.timeout(1_800),
    pytest.mark.skipif(shutil.which("kcat") is None, reason="needs kcat"),
]

TOPICS: Final = [f"t{number}" for number in range(50)]
PARTITIONS: Final = list(product(TOPICS, range(100)))
RECORDS: Final = 10
"""The records in each source partition, of which the last is not copied yet in every tenth."""
ROUNDS: Final = {
    "mm2-offset-syncs.b.internal": 120,
    "mm2-offsets.a.internal": 40,
    "a.checkpoints.internal": 40,
}
"""The records per partition in each internal topic, 200 in all."""
SMALL_INDEXES: Final = {"log.index.size.max.bytes": "65536"}


def write(real: Real, topic: str, records: Iterable[tuple[bytes, bytes]]) -> None:
    """Create an internal topic, and fill it in batches of the size that the Java producer uses."""
    real.client.create(topic)
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "batch.size": 16_384})
    for count, (key, value) in enumerate(records):
        producer.produce(topic, value, key)
        if count % 50_000 == 0:
            producer.flush()
    assert producer.flush(SERVER_PATIENCE_S) == 0


def copied(partition: int) -> int:
    return RECORDS - (partition % 10 == 0)


def fill_topics(real: Real, prefix: str, now_ms: int) -> None:
    """Create the topics or, with a prefix, their copies, and a group for each that has consumed five records."""
    servers = {"bootstrap.servers": real.cluster.bootstrap_servers}
    for topic in TOPICS:
        real.client.create(prefix + topic, 100)
    producer = Producer(servers)
    for topic, partition in PARTITIONS:
        for offset in range(copied(partition) if prefix else RECORDS):
            producer.produce(prefix + topic, b"x", partition=partition, timestamp=now_ms + offset)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    wait_until(lambda: try_commit(real, "t0", f"{prefix}t0", 0), SERVER_PATIENCE_S, "groups can commit")
    for topic in TOPICS:
        consumer = Consumer({**servers, "group.id": topic})
        offsets = [TopicPartition(prefix + topic, index, 4 if prefix else 5) for index in range(100)]
        consumer.commit(offsets=offsets, asynchronous=False)
        consumer.close()


def rounds(topic: str) -> Iterator[tuple[str, int, int]]:
    """Yield each partition with the offset of its last copied record, once per round."""
    for _ in range(ROUNDS[topic]):
        yield from ((name, index, copied(index) - 1) for name, index in PARTITIONS)


def fill(pair: TwoProfiles) -> None:
    now_ms = round(time.time() * 1000)
    fill_topics(pair.source, "", now_ms)
    fill_topics(pair.target, "a.", now_ms)
    syncs, positions, checkpoints = ROUNDS
    write(pair.source, syncs, (sync_record(name, index, at, at) for name, index, at in rounds(syncs)))
    write(pair.target, positions, (position_record("a", *entry) for entry in rounds(positions)))
    write(
        pair.target,
        checkpoints,
        (checkpoint_record(t, f"a.{t}", index, 5, 4) for t, index, _ in rounds(checkpoints)),
    )
    write(pair.target, "a.heartbeats", [heartbeat_record("b", "a", now_ms)])
    pair.target.client.create("mm2-status.a.internal")


def measure(
    command: Sequence[str], output: Path, env: Mapping[str, str] | None = None
) -> tuple[float, float]:
    """Run a command, and return its duration in seconds and its peak memory in MB."""
    started, peak_mb = time.monotonic(), 0.0
    with output.open("wb") as file, subprocess.Popen(command, stdout=file, env=env) as process:
        while process.poll() is None:
            with suppress(OSError, StopIteration):  # The process is exiting.
                peak_mb = max(peak_mb, resident_mb(process.pid))
            time.sleep(0.02)
    return time.monotonic() - started, peak_mb


def read_with_kcat(pair: TwoProfiles, output: Path) -> float:
    """Read the internal topics one after the other, printing only a line break per record."""
    total_s = 0.0
    for (topic, count), real in zip(ROUNDS.items(), (pair.source, pair.target, pair.target), strict=True):
        command = ["kcat", "-C", "-q", "-e", "-f", "\\n", "-b", real.cluster.bootstrap_servers, "-t", topic]
        total_s += measure(command, output)[0]
        assert output.stat().st_size == count * len(PARTITIONS)
    return total_s


def test_mirror_status_takes_at_most_twice_as_long_as_kcat(
    tmp_path_factory: pytest.TempPathFactory, tmp_path: Path, report: Report
) -> None:
    command = [
        sys.executable,
        "-m",
        "ktui",
        "mirror",
        "status",
        "--source",
        "prod",
        "--target",
        "standby",
        "--json",
    ]
    with (
        one_broker(tmp_path_factory, properties=SMALL_INDEXES) as source,
        one_broker(tmp_path_factory, properties=SMALL_INDEXES) as target,
    ):
        fill(pair := TwoProfiles(source, target))
        runs = [
            (read_with_kcat(pair, tmp_path / "kcat"), *measure(command, tmp_path / "status.json", pair.env))
            for _ in range(3)
        ]
    kcat_s, status_s, peak_mb = map(statistics.median, zip(*runs, strict=True))
    document = json.loads((tmp_path / "status.json").read_text())
    (flow,) = document["flows"]
    assert document["not_checked"] == []
    assert [topic["lag"] for topic in flow["topics"]] == [10] * len(TOPICS)
    assert [group["duplicates"] for group in flow["groups"]] == [100] * len(TOPICS)
    report("kcat, mirror status", f"{kcat_s:.1f} s, {status_s:.1f} s")
    report("mirror status, peak memory", f"{peak_mb:.0f} MB", "< 200 MB")
    assert peak_mb < 200
    judge(report, "mirror status at 5,000 partitions", status_s / kcat_s, limit=2.0)
