"""The timed tasks. Each prepares its data, and yields a function that runs one version and checks the result."""

from __future__ import annotations

import gzip
import json
import tempfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple
from uuid import uuid4

from confluent_kafka import Consumer, TopicPartition

from tests.benchmarks.peers import commands
from tests.benchmarks.peers.clusters import READY_S, BenchCluster
from tests.benchmarks.peers.consoles import open_console, until_first_row
from tests.benchmarks.peers.exporters import make_groups
from tests.benchmarks.peers.runs import Command, RunCost, run
from tests.benchmarks.peers.tools import Tool
from tests.support.clients.independent import Librdkafka
from tests.support.network.slow_link import SlowLink

PARTITIONS: Final = 3
BACKED_UP: Final = 200_000
ROUND_TRIP_S: Final = 0.3

Measure = Callable[[Tool], float]


def run_checked(command: Command) -> RunCost:
    """Run a command without the user's profiles, and without the state of earlier runs."""
    with tempfile.TemporaryDirectory(prefix="ktui-timed-") as home:
        variables = (f"XDG_{kind}_HOME={home}" for kind in ("CONFIG", "STATE", "CACHE"))
        result = run(replace(command, words=("env", *variables, *command.words)))
    assert isinstance(result, RunCost), f"{' '.join(command.words)}: {result}"
    return result


@contextmanager
def filled_topic(cluster: BenchCluster, records: int) -> Iterator[str]:
    topic = f"filled-{uuid4().hex[:8]}"
    commands.fill(cluster.servers, topic, PARTITIONS, records)
    yield topic
    Librdkafka(cluster.servers).delete(topic)


@contextmanager
def first_row(cluster: BenchCluster) -> Iterator[Measure]:
    def measure(tool: Tool) -> float:
        with open_console(tool, cluster) as terminal:
            return until_first_row(tool, cluster, terminal)

    yield measure


@contextmanager
def status(cluster: BenchCluster) -> Iterator[Measure]:
    def measure(tool: Tool) -> float:
        return run_checked(
            commands.listings({"ktui": tool}, cluster, is_whole=cluster.is_small)["ktui"]
        ).seconds

    yield measure


@contextmanager
def key_search(cluster: BenchCluster) -> Iterator[Measure]:
    with filled_topic(cluster, commands.RECORDS) as topic:
        yield lambda tool: run_checked(commands.tail(tool, cluster, topic, "--all-partitions")).seconds


def back_up(tool: Tool, cluster: BenchCluster, topic: str, file: Path) -> float:
    file.unlink(missing_ok=True)
    words = (*tool.words, "topic", "backup", topic, str(file), "--json", "-b", cluster.servers)
    seconds = run_checked(Command(words, r"^\{")).seconds
    with gzip.open(file, "rt") as lines:
        records = [record for record in map(json.loads, lines) if "offset" in record]
    assert len(records) == len({(each["partition"], each["offset"]) for each in records}) == BACKED_UP
    assert {each["value"] for each in records} == {commands.VALUE.decode()}
    return seconds


@contextmanager
def backup(cluster: BenchCluster) -> Iterator[Measure]:
    with filled_topic(cluster, BACKED_UP) as topic, tempfile.TemporaryDirectory() as directory:
        yield lambda tool: back_up(tool, cluster, topic, Path(directory, "backup.gz"))


def offset_ranges(cluster: BenchCluster, topic: str) -> list[tuple[int, int]]:
    with closing(Consumer({"bootstrap.servers": cluster.servers, "group.id": "unused"})) as consumer:
        return [consumer.get_watermark_offsets(TopicPartition(topic, n), READY_S) for n in range(PARTITIONS)]


@contextmanager
def restore(cluster: BenchCluster) -> Iterator[Measure]:
    def measure(tool: Tool) -> float:
        # A release need not read the backups of a later version.
        file = Path(directory, f"{tool.version}.gz")
        copy = f"restored-{uuid4().hex[:8]}"
        if not file.exists():
            back_up(tool, cluster, topic, file)
        options = ("--as", copy, "--execute", "--json", "-b", cluster.servers)
        result = run_checked(Command((*tool.words, "topic", "restore", str(file), *options), r"^\{"))
        assert offset_ranges(cluster, copy) == expected
        Librdkafka(cluster.servers).delete(copy)
        return result.seconds

    with filled_topic(cluster, BACKED_UP) as topic, tempfile.TemporaryDirectory() as directory:
        expected = offset_ranges(cluster, topic)
        yield measure


@contextmanager
def remote_lag(cluster: BenchCluster) -> Iterator[Measure]:
    def measure(tool: Tool) -> float:
        result = run_checked(Command((*tool.words, "group", "list", "--lag", "--json", "-b", server), r"^\{"))
        assert sum(group["lag"] for group in json.loads(result.output)["groups"]) == total_lag
        return result.seconds

    total_lag = sum(make_groups(cluster).values())
    with SlowLink(ROUND_TRIP_S) as link:
        link.route(cluster.coordinators)
        server = link.route(cluster.servers).split(",")[0]
        yield measure


class Timing(NamedTuple):
    name: str
    cluster: str
    """A key of `BENCH_CLUSTERS`."""
    prepare: Callable[[BenchCluster], AbstractContextManager[Measure]]


TIMINGS: Final = (
    Timing("console", "kraft", first_row),
    Timing("status", "kraft", status),
    Timing("key-search", "kraft", key_search),
    Timing("backup", "kraft", backup),
    Timing("restore", "kraft", restore),
    Timing("remote-lag", "kraft", remote_lag),
    Timing("console-zookeeper", "zookeeper", first_row),
    Timing("status-zookeeper", "zookeeper", status),
    Timing("console-200k", "200k", first_row),
    Timing("status-200k", "200k", status),
    Timing("console-zookeeper-200k", "zookeeper-200k", first_row),
    Timing("console-million", "million", first_row),
)
"""Adjacent timings share their cluster, so those that add topics or groups come last."""
