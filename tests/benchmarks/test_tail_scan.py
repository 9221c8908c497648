"""Scanning five million 100-byte records on a real broker for an absent key, compared with other clients."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.adapters.records.decoding.avro_samples import avro, framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.benchmarks.machine_stalls import MachineStalls
from tests.benchmarks.process_costs import quantile
from tests.benchmarks.tail_readers import ABSENT, AVRO_KEY, WANTED_KEY
from tests.benchmarks.targets import assert_below
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(1200)]

RECORDS: Final = 5_000_000
TOPIC: Final = "scanned"
VALUE: Final = b'{"amount": 12345, "state": "delivered", "note": "nothing that matters very much here"}x'
FASTER: Final = 5.0
RESIDENT_MB: Final = 150.0
LAG_P99_S: Final = 0.016
RUNS: Final = 2
ROOT: Final = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start one broker with the filled topic."""
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("scan"), brokers=1, controllers=1)
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        Librdkafka(sandbox.bootstrap_servers).create(TOPIC, 3, 1)
        _fill(sandbox.bootstrap_servers, TOPIC, (b"customer-%04d" % (n % 10_000) for n in range(RECORDS)))
        yield sandbox.bootstrap_servers
    finally:
        sandbox.down(deletes_data=True)


def _fill(servers: str, topic: str, keys: Iterator[bytes]) -> None:
    producer = Producer({
        "bootstrap.servers": servers, "linger.ms": 50, "batch.size": 100_000, "acks": 1, "log_level": 0,
        "queue.buffering.max.messages": 500_000,
    })  # fmt: skip
    for number, key in enumerate(keys):
        while True:
            try:
                producer.produce(topic, VALUE, key)
                break
            except BufferError:
                producer.poll(0.05)
        if number % 5_000 == 0:
            producer.poll(0)
    assert producer.flush(120) == 0


def scan_with(way: str, servers: str, topic: str = TOPIC) -> dict[str, Any]:
    done = subprocess.run(
        [sys.executable, "-m", "tests.benchmarks.tail_readers", way, servers, topic],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": f"{ROOT}:{ROOT / 'src'}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    found: dict[str, Any] = json.loads(done.stdout.splitlines()[-1])
    return found


def test_topic_scan_for_an_absent_key_is_faster_than_aiokafka_and_librdkafka(
    servers: str, report: Report
) -> None:
    ours, theirs, tool = [], [], []
    with MachineStalls() as stalls:
        for _ in range(RUNS):
            ours.append(scan_with("ktui", servers))
            tool.append(scan_with("librdkafka", servers))
        theirs = [scan_with(way, servers) for way in ("aiokafka", "aiokafka-500")]
        ours.append(scan_with("ktui", servers))
    assert {run["records"] for run in ours} == {RECORDS}
    best = min(run["seconds"] for run in ours)
    fastest = min(run["seconds"] * RECORDS / run["records"] for run in theirs)
    listed = min(run["seconds"] for run in tool)
    lags = [lag for run in ours for at, lag in run["lags"] if not stalls.overlaps(at - lag, at)]
    resident = max(run["resident_mb"] for run in ours)
    report("scan of 5 M records, ktui", f"{RECORDS / best / 1e6:.2f} M/s")
    for what, seconds, limit in (("aiokafka", fastest, FASTER), (tool[0]["what"], listed, 1.0)):
        times = f"ktui {seconds / best:.1f}x, limit {limit:.0f}x"
        report(f"the same with {what}", f"{RECORDS / seconds / 1e6:.2f} M/s", times)
    report(
        "lag of the screen's loop, p99", f"{quantile(lags, 0.99) * 1e3:.1f} ms", f"< {LAG_P99_S * 1e3:.0f} ms"
    )
    report("resident", f"{resident:.0f} MB", f"< {RESIDENT_MB:.0f} MB")
    assert resident < RESIDENT_MB
    assert_below(FASTER * best, fastest)
    assert_below(best, listed)
    assert_below(quantile(lags, 0.99), LAG_P99_S)


def compare_commands(report: Report, way: str, servers: str, topic: str, *options: str) -> tuple[int, int]:
    """Time `ktui tail` and another client as whole processes, and return the number of matches of each."""
    command = [
        str(Path(sys.executable).with_name("ktui")),
        "tail",
        topic,
        "-b",
        servers,
        "--all-partitions",
        *options,
    ]
    ours, theirs = [], []
    for _ in range(3):
        started = time.monotonic()
        lines = subprocess.run(command, capture_output=True, check=True).stdout.splitlines()
        ours.append(time.monotonic() - started)
        started = time.monotonic()
        other = scan_with(way, servers, topic)
        theirs.append(time.monotonic() - started if "matched" in other else other["seconds"])
    report(f"ktui tail {topic} --key", f"{min(ours):.2f} s")
    report(
        f"the same with {other['what']}",
        f"{min(theirs):.2f} s",
        f"ktui {min(theirs) / min(ours):.1f}x, limit 2x",
    )
    assert_below(2 * min(ours), min(theirs))
    return len(lines), other.get("matched", 0)


def test_key_command_is_twice_as_fast_as_kcat_for_a_text_key(servers: str, report: Report) -> None:
    assert compare_commands(report, "librdkafka", servers, TOPIC, "--key", ABSENT.decode()) == (0, 0)


def test_key_command_is_twice_as_fast_as_a_fastavro_script_for_an_avro_key(
    servers: str, report: Report
) -> None:
    topic = f"avro-{uuid4().hex[:8]}"
    Librdkafka(servers).create(topic, 3, 1)
    _fill(servers, topic, iter([framed(1, avro("long", n)) for n in range(250_000)] * 4))
    with StubRegistry() as registry:
        registry.add(1, AVRO_KEY)
        options = "--key", str(WANTED_KEY["id"]), "--schema-registry", registry.url
        assert compare_commands(report, "avro-script", servers, topic, *options) == (4, 4)
