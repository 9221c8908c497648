"""Measures one-shot commands: cluster status, key search, a dead bootstrap server and controller lookup."""

import json
import os
import shlex
import subprocess
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from confluent_kafka import Producer

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.peers.clusters import BenchCluster
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.runs import WAIT_S, Command, Words, in_parallel, time_interleaved
from tests.benchmarks.peers.tools import Tool
from tests.support.clients.independent import Librdkafka, PlainZooKeeper, quorum_leader, wait_until
from tests.support.programs.terminal import ROOT

RECORDS: Final = 1_000_000
SEARCHED: Final = "searched"
WANTED: Final = "customer-last"
"""The key of the last record of a topic, and of no other."""
FOUND: Final = f'{WANTED}.*"amount": 12345'
VALUE: Final = b'{"amount": 12345, "state": "delivered", "note": "%s"}' % (b"nothing that matters " * 21)
"""A JSON value of about 500 bytes."""
NO_PAUSES: Final = (
    "-X queued.min.messages=1000000 -X queued.max.messages.kbytes=1000000 -X fetch.wait.max.ms=10"
)
"""By default, kcat waits a second whenever its queue is full, and half a second at the end."""
QUESTIONS: Final = 10
KILLED: Final = 1
"""The broker that is first in the bootstrap list."""


def listings(tools: Mapping[str, Tool], cluster: BenchCluster, *, is_whole: bool) -> dict[str, Command]:
    """Return each tool's command to list all partitions. Unless `is_whole`, `ktui status` may exit 1."""
    ours = (*tools["ktui"].words, "status", *cluster.connection_options)
    found = {
        "ktui": Command(ours, f"^Partitions +{cluster.partitions} in", codes=(0,) if is_whole else (0, 1))
    }
    others = {
        "kcat": (("-L", "-m", "60", "-b"), r"partition \d+, leader"),
        "Kafka's tools": (
            ("org.apache.kafka.tools.TopicCommand", "--describe", "--bootstrap-server"),
            r"Partition: \d",
        ),
    }
    for name, (words, answer) in others.items():
        if name in tools:
            found[name] = Command((*tools[name].words, *words, cluster.servers), answer, cluster.partitions)
    return found


def measure_listing(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    commands = listings(tools, cluster, is_whole=cluster.is_small)
    time_interleaved(commands, figures, "listing", runs, memory_row="listing_memory")


def fill(servers: str, topic: str, partitions: int, records: int) -> None:
    """Create a topic with ten thousand keys, and the wanted key in its last record."""
    Librdkafka(servers).create(topic, partitions, 1)
    producer = Producer({
        "bootstrap.servers": servers, "linger.ms": 50, "batch.size": 100_000, "acks": 1, "log_level": 0,
        "queue.buffering.max.messages": 500_000, "partitioner": "murmur2_random",
    })  # fmt: skip
    for number in range(records):
        key = WANTED.encode() if number == records - 1 else b"customer-%04d" % (number % 10_000)
        while True:
            try:
                producer.produce(topic, VALUE, key)
                break
            except BufferError:
                producer.poll(0.05)
        if number % 5_000 == 0:
            producer.poll(0)
    if producer.flush(120):
        raise RuntimeError("the records to be searched were not written")


def tail(tool: Tool, cluster: BenchCluster, topics: str, *options: str, times: int = 1) -> Command:
    return Command(
        (*tool.words, "tail", topics, "--key", WANTED, *options, "-b", cluster.servers), FOUND, times
    )


def kcat_and_grep(tool: Tool, cluster: BenchCluster, topics: Sequence[str]) -> Command:
    """Return a command that searches all topics in parallel."""
    kcat = f"{shlex.join(tool.words)} -C -b {cluster.servers} -o beginning -e -q -K : {NO_PAUSES}"
    return Command(
        in_parallel(f"{kcat} -t {topic} | grep ^{WANTED}:" for topic in topics), FOUND, len(topics)
    )


def search(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Time a key search. No tool knows that the key occurs only once, so none can stop early."""
    fill(cluster.servers, SEARCHED, 3, RECORDS)
    commands = {"ktui": tail(tools["ktui"], cluster, SEARCHED, "--all-partitions")}
    if "kcat" in tools:
        commands["kcat"] = kcat_and_grep(tools["kcat"], cluster, [SEARCHED])
    if java := tools.get("Kafka's tools"):
        consumer = (
            f"{shlex.join(java.words)} org.apache.kafka.tools.consumer.ConsoleConsumer --topic {SEARCHED}"
            f" --bootstrap-server {cluster.servers} --from-beginning --max-messages {RECORDS}"
            " --formatter-property print.key=true --formatter-property key.separator=:"
        )
        commands[java.name] = Command(in_parallel([f"{consumer} | grep ^{WANTED}:"]), FOUND)
    time_interleaved(commands, figures, "search", runs)
    by_key = tail(tools["ktui"], cluster, SEARCHED, "--partitioner", "auto")
    time_interleaved({"ktui": by_key}, figures, "search_one", runs)


def dead_address(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Time the listings while the first bootstrap server is down."""
    cluster.kill(KILLED)
    try:
        time_interleaved(listings(tools, cluster, is_whole=False), figures, "dead_address", runs)
    finally:
        cluster.revive(KILLED)


def controller(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures) -> None:
    """Count how many of ten queries return the controller that the quorum or ZooKeeper reports."""
    questions: dict[str, Callable[[], int | None]] = {
        "ktui": lambda: _json_output(tools["ktui"], ("status", "--json", *cluster.connection_options))[
            "controller"
        ]["id"],
        "kcat": lambda: _json_output(tools["kcat"], ("-L", "-J", "-b", cluster.servers))["controllerid"],
    }
    for name, ask in questions.items():
        if name in tools:
            right = [ask() == true_controller(cluster) for _ in range(QUESTIONS)]
            figures.note("controller", name, right)


def _json_output(tool: Tool, words: Words) -> Any:
    env = {**os.environ, "PYTHONPATH": str(ROOT / "src")}
    done = subprocess.run([*tool.words, *words], env=env, capture_output=True, check=False, timeout=WAIT_S)
    return json.loads(done.stdout)


def true_controller(cluster: BenchCluster) -> int:
    if cluster.mode is SandboxMode.KRAFT:
        return quorum_leader(cluster.coordinators).id
    with PlainZooKeeper(cluster.coordinators) as client:
        wait_until(client.controller, 30, "there is a controller")
        found = client.controller()
        assert found is not None
        return found[0]
