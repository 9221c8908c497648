"""A backup against kcat and gzip, a restore against a plain script, and the memory of both."""

from __future__ import annotations

import json
import random
import shlex
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.measured_runs import Run, measure
from tests.benchmarks.targets import judge
from tests.integration.backups import create, producer
from tests.integration.real import Real
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui

pytestmark = [
    pytest.mark.bench,
    pytest.mark.kraft,
    pytest.mark.timeout(3600),
    pytest.mark.skipif(not shutil.which("kcat"), reason="needs kcat"),
]
RECORDS: Final = 1_000_000
PARTITIONS: Final = 6
RUNS: Final = 1
MAX_MB: Final = 200
PLAIN_LOADER: Final = """
import gzip, json, sys
from confluent_kafka import Producer
servers, topic, file = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
for line in gzip.open(file, "rt"):
    record = json.loads(line)
    while "offset" in record:
        try:
            producer.produce(topic, record["value"], record["key"], record["partition"], timestamp=record["timestamp"])
            break
        except BufferError:
            producer.poll(0.01)
producer.flush()
"""


@pytest.fixture
def real(tmp_path: Path) -> Iterator[Real]:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", brokers=1, controllers=1, is_combined=True)
    with running_sandbox(spec) as sandbox:
        yield Real.of(sandbox, tmp_path)
    for file in tmp_path.glob("*.gz"):
        file.unlink()


def filled_topic(real: Real, count: int) -> str:
    """Write JSON values of 500 bytes, with words that gzip shrinks to about a third."""
    chance, topic, writer = (
        random.Random(1),
        create(real, PARTITIONS),
        producer(real, enable_idempotence=True),
    )
    words = [chance.randbytes(4).hex() for _ in range(500)]
    notes = [" ".join(chance.choices(words, k=60))[:471].encode() for _ in range(9_973)]
    for number in range(count):
        writer.produce(
            topic, b'{"id":"%010d","note":"%s"}' % (number, notes[number % len(notes)]), b"%d" % number
        )
        if (number + 1) % 50_000 == 0:
            assert writer.flush(SERVER_PATIENCE_S) == 0
    return topic


def record_count(real: Real, topic: str) -> int:
    return sum(real.bounds(topic, partition)[1] for partition in range(PARTITIONS))


def round_trip(real: Real, topic: str, file: Path, count: int) -> tuple[Run, Run]:
    common = ("--json", "-b", real.cluster.bootstrap_servers)
    backup = measure(shlex.join(ktui("topic", "backup", topic, str(file), *common)))
    restore = measure(
        shlex.join(ktui("topic", "restore", str(file), "--as", file.stem, "--execute", *common))
    )
    assert (json.loads(restore.output)["state"], record_count(real, file.stem)) == ("done", count)
    return backup, restore


def test_backup_and_restore_are_about_as_fast_as_kcat_and_a_plain_producer(
    real: Real, report: Report
) -> None:
    topic, servers, rounds = filled_topic(real, RECORDS), real.cluster.bootstrap_servers, []
    for number in range(RUNS):
        file, loaded = real.state / f"copy-{number}.gz", create(real, PARTITIONS)
        kcat = measure(
            f"kcat -CJeq -b {servers} -t {topic} | gzip -1 > {shlex.quote(str(real.state))}/kcat.gz"
        )
        ours = round_trip(real, topic, file, RECORDS)
        script = measure(shlex.join([sys.executable, "-c", PLAIN_LOADER, servers, loaded, str(file)]))
        assert record_count(real, loaded) == RECORDS
        rounds.append((*ours, kcat, script))
    backup, restore, kcat, script = map(min, zip(*rounds, strict=True))
    report("ktui topic backup", str(backup), "< 200 MB")
    report("kcat -C -J | gzip -1", str(kcat))
    report("ktui topic restore", str(restore), "< 200 MB")
    report("confluent-kafka script", str(script))
    assert max(run.resident_mb for runs in rounds for run in runs[:2]) < MAX_MB
    judge(report, "backup, beside kcat", backup.seconds / kcat.seconds, target=0.9, limit=1.1)
    judge(report, "restore, beside the script", restore.seconds / script.seconds, target=1.0, limit=1.15)


def test_backup_and_restore_of_ten_million_records_use_under_200_mb_of_memory(
    real: Real, report: Report
) -> None:
    backup, restore = round_trip(real, filled_topic(real, 10 * RECORDS), real.state / "copy.gz", 10 * RECORDS)
    report("ktui topic backup", str(backup), "< 200 MB")
    report("ktui topic restore", str(restore), "< 200 MB")
    assert max(backup.resident_mb, restore.resident_mb) < MAX_MB
