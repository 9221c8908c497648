"""Following an order through 12 topics of 12 partitions with five million records, beside kcat and grep."""

from __future__ import annotations

import json
import resource
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from statistics import median
from typing import Final, NamedTuple

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.targets import assert_below
from tests.integration.ktui_process import environment
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(1800)]

TOPICS: Final = tuple(f"step-{number:02d}" for number in range(12))
PATTERN: Final = "step-*"
PARTITIONS: Final = 12
ORDERS: Final = 416_670
VALUE: Final = b'{"amount": 12345, "state": "delivered", "note": "nothing that matters very much here"}'
GAPS: Final = {b"order-%07d" % (20_011 * number + 7): TOPICS[1 + number % 10] for number in range(20)}
"""The topic that each key never reaches, because the previous step skips it."""
WITHIN_S: Final = 3.0


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start one broker, on which each step has consumed its topic and produced the next."""
    if shutil.which("kcat") is None:
        pytest.skip("install kcat")
    sandbox = Sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("search"), brokers=1, controllers=1),
        is_guarded=True,
    )
    try:
        sandbox.up()
        for topic in TOPICS:
            Librdkafka(sandbox.bootstrap_servers).create(topic, PARTITIONS, 1)
        _run_pipeline(sandbox.bootstrap_servers)
        yield sandbox.bootstrap_servers
    finally:
        sandbox.down(deletes_data=True)


def _run_pipeline(servers: str) -> None:
    producer = Producer({
        "bootstrap.servers": servers, "linger.ms": 50, "batch.size": 100_000, "acks": 1, "log_level": 0,
        "queue.buffering.max.messages": 2 * ORDERS, "partitioner": "murmur2_random",
    })  # fmt: skip
    for number in range(ORDERS):
        producer.produce(TOPICS[0], VALUE, b"order-%07d" % number)
    for at, topic in enumerate(TOPICS[:-1]):
        assert producer.flush(300) == 0
        for key, value in _consumed(servers, topic):
            producer.produce(TOPICS[at + 1 + (GAPS.get(key) == TOPICS[at + 1])], value, key)
    assert producer.flush(300) == 0


def _consumed(servers: str, topic: str) -> Iterator[tuple[bytes, bytes]]:
    consumer = Consumer(
        {"bootstrap.servers": servers, "group.id": topic, "log_level": 0, "fetch.queue.backoff.ms": 10}
    )
    consumer.assign([TopicPartition(topic, index, 0) for index in range(PARTITIONS)])
    left = ORDERS - list(GAPS.values()).count(topic)
    try:
        while left:
            messages = consumer.consume(min(left, 10_000), 60)
            assert messages
            left -= len(messages)
            yield from ((message.key() or b"", message.value() or b"") for message in messages)
    finally:
        consumer.close()


class Timed(NamedTuple):
    done: subprocess.CompletedProcess[str]
    seconds: float
    processor_s: float


def timed(command: Sequence[str]) -> Timed:
    before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
    done = subprocess.run(
        command, env=environment(), capture_output=True, text=True, timeout=600, check=False
    )
    seconds, after = time.monotonic() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    assert done.returncode == 0, done.stderr
    return Timed(done, seconds, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)


def followed(servers: str, key: bytes) -> Timed:
    ran = timed(
        [sys.executable, "-m", "ktui", "tail", PATTERN, "--key", key.decode(), "--json", "-b", servers]
    )
    records, summary = (
        [json.loads(line) for line in ran.done.stdout.splitlines()],
        json.loads(ran.done.stderr),
    )
    assert [record["topic"] for record in records] == [topic for topic in TOPICS if topic != GAPS[key]]
    assert {(record["key"], record["value"]) for record in records} == {(key.decode(), VALUE.decode())}
    assert summary["no_match_in"] == [GAPS[key]]
    read = [len(topic["partitions_read"]) for topic in summary["topics"]]
    assert read == [PARTITIONS if topic == GAPS[key] else 1 for topic in TOPICS]
    return ran


def grepped(servers: str, key: bytes) -> Timed:
    """Search all topics in parallel, without librdkafka's pause on a full queue."""
    kcat = f"kcat -b {servers} -C -e -q -X queued.min.messages=1000000 -X fetch.wait.max.ms=10 -f '%T %t %k %s\\n'"
    each = f"{kcat} -t $topic | grep -F ' {key.decode()} ' &"
    ran = timed(["sh", "-c", f"(for topic in {' '.join(TOPICS)}; do {each} done; wait) | sort -n"])
    assert [line.split()[1] for line in ran.done.stdout.splitlines()] == [
        one for one in TOPICS if one != GAPS[key]
    ]
    return ran


def test_search_for_a_key_across_twelve_topics_finishes_within_the_time_limit(
    servers: str, report: Report
) -> None:
    theirs = min((grepped(servers, key) for key in list(GAPS)[:2]), key=lambda ran: ran.seconds)
    ours = [followed(servers, key) for key in GAPS]
    usual, slowest = median(ran.seconds for ran in ours), max(ran.seconds for ran in ours)
    processor_s = median(ran.processor_s for ran in ours)
    fetched = median(json.loads(ran.done.stderr)["bytes"] for ran in ours)
    report(
        "a key in 12 topics, 5 M records: median",
        f"{usual:.2f} s",
        f"{processor_s:.2f} s of processor, {fetched / 1e6:.0f} MB",
    )
    report("the slowest of 20 keys", f"{slowest:.2f} s", f"< {WITHIN_S:.0f} s")
    report(
        "the same with kcat and grep", f"{theirs.seconds:.2f} s", f"{theirs.processor_s:.2f} s of processor"
    )
    assert_below(slowest, WITHIN_S)
    assert_below(usual, theirs.seconds)
