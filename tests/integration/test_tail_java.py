"""Tails of records from Kafka's Java console producer, and fetching from a follower."""

import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.records.filters.conditions import KeyIs
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.tail_snapshot import TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.tails import TrackingProducer, Watched, as_sent, assert_same, read, whole

RECORDS: Final = 300


def write_with_java(cluster: Sandbox, name: str, codec: str) -> list[tuple[object, ...]]:
    """Write keys, headers and null values, and return the records without their offsets."""
    lines = []
    written = []
    for number in range(RECORDS):
        key = f"c{number % 40}"
        value = f"{codec} {number}" if number % 9 else "NULL"
        lines.append(f"trace:{number},kind:java\t{key}\t{value}")
        headers = (("trace", b"%d" % number), ("kind", b"java"))
        written.append((key.encode(), None if value == "NULL" else value.encode(), headers))
    runtime = Runtime(
        find_java(), SandboxMode.ZOOKEEPER, class_path(RELEASES[SandboxMode.ZOOKEEPER], lambda line: None)
    )
    properties = ("parse.key=true", "parse.headers=true", "null.marker=NULL")
    command = [
        *java_command(runtime, "-Xmx128m"), "kafka.tools.ConsoleProducer",
        "--bootstrap-server", cluster.bootstrap_servers, "--topic", name, "--compression-codec", codec,
        *(word for one in properties for word in ("--property", one)),
    ]  # fmt: skip
    done = subprocess.run(
        command, input="\n".join(lines), env=server_environment(), capture_output=True, text=True, timeout=120,
        check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    return written


CODECS: Final = [
    "snappy",
    *(pytest.param(codec, marks=pytest.mark.extended) for codec in ("none", "gzip", "lz4", "zstd")),
]


@pytest.mark.extended
@pytest.mark.parametrize("codec", CODECS)
def test_tail_reads_records_of_the_java_producer_with_every_codec(
    cluster: Sandbox, new_topic: Callable[..., str], codec: str
) -> None:
    name = new_topic(6)
    written = write_with_java(cluster, name, codec)
    view = read(cluster, whole(name))
    found = [as_sent(record) for record in view.window]
    assert sorted(map(repr, (one[2:] for one in found))) == sorted(map(repr, written))
    assert_same(view, found)
    by_key = read(cluster, whole(name, filter=Filter((KeyIs(b"c7"),))))
    assert [as_sent(record) for record in by_key.window] == [one for one in found if one.key == b"c7"]
    assert by_key.evidence.partitioner == "murmur2"


@pytest.mark.extended
@pytest.mark.integration
@pytest.mark.kraft
def test_tail_fetches_from_a_follower_in_its_rack_until_that_broker_dies(tmp_path: Path) -> None:
    selector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
    spec = SandboxSpec(
        SandboxMode.KRAFT, tmp_path / "racks", controllers=1, properties={"replica.selector.class": selector}
    )
    with running_sandbox(spec, has_faults=True) as sandbox:
        Librdkafka(sandbox.bootstrap_servers).create("racked", assignment=[[1, 2, 3], [2, 3, 1]])
        pen = TrackingProducer(sandbox.bootstrap_servers, "racked")
        for number in range(200):
            pen.write(b"%d" % number, b"v")
        pen.flush()
        with Watched(sandbox, TailSpec("racked", EARLIEST, rack="r3")) as watched:
            view = watched.wait(lambda view: view.counts.matched == 200 and view.state is TailState.WAITING)
            assert {place.broker for place in view.places} == {3}
            assert_same(view, pen.sent)
            sandbox.inject_fault(FaultAction.KILL, "broker-3")
            for number in range(200):
                pen.write(b"%d" % number, b"v")
            pen.flush()
            view = watched.wait(lambda view: view.counts.matched == 400)
            assert_same(view, pen.sent)
            wait_until(lambda: {p.broker for p in watched.view.places} <= {1, 2}, 30, "others are read")
