"""Tails through outages of real clusters: a restart of all brokers, and an offline partition."""

import json
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from uuid import uuid4

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import TrackingProducer, Watched, assert_same

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.both_kinds]


@contextmanager
def json_tail(cluster: Sandbox, directory: Path, *words: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run `ktui tail --json`, with its output in the files `out` and `err`."""
    command = [sys.executable, "-m", "ktui", "tail", "-b", cluster.bootstrap_servers, "--json", *words]
    with (
        (directory / "out").open("w") as out,
        (directory / "err").open("w") as err,
        subprocess.Popen(command, stdout=out, stderr=err) as process,
    ):
        try:
            yield process
        finally:
            process.kill()


def write_keys(cluster: Sandbox, topic: str, value: bytes) -> TrackingProducer:
    pen = TrackingProducer(cluster.bootstrap_servers, topic)
    for number in range(600):
        pen.write(b"c%d" % number, value)
    pen.flush()
    return pen


def test_tail_filtered_by_key_continues_after_all_brokers_restart(
    new_topic: Callable[..., str], healed: Sandbox, tmp_path: Path
) -> None:
    name = new_topic(3, 3)
    out = tmp_path / "out"
    err = tmp_path / "err"
    before = write_keys(healed, name, b"before")
    with (
        Watched(healed, TailSpec(name, EARLIEST, parse_filter("key=c42", 0))) as watched,
        json_tail(healed, tmp_path, name, "-f", "--from", "earliest", "--key", "c42") as process,
    ):
        watched.wait(lambda view: view.counts.matched == 1)
        wait_until(lambda: "before" in out.read_text(), SERVER_PATIENCE_S, "the first record is printed")
        for node in healed.status().nodes:
            if node.name.startswith("broker"):
                healed.inject_fault(FaultAction.STOP, node.name)
        wait_until(lambda: "Cannot read" in err.read_text(), SERVER_PATIENCE_S, "the outage is reported")
        healed.up()
        after = write_keys(healed, name, b"after")
        view = watched.wait(lambda view: view.counts.matched == 2 or view.stopped)
        assert_same(view, [sent for sent in (*before.sent, *after.sent) if sent.key == b"c42"])
        wait_until(lambda: "after" in out.read_text(), SERVER_PATIENCE_S, "the second record is printed")
        wait_until(lambda: "resumed" in err.read_text(), SERVER_PATIENCE_S, "the recovery is reported")
        process.send_signal(signal.SIGINT)
        process.wait(SERVER_PATIENCE_S)
        *notes, summary = map(json.loads, err.read_text().splitlines())
        assert (summary["stopped"], summary["matched"]) == ("interrupt", 2)
        assert not any("deleted" in note["note"] for note in notes)
        Librdkafka(healed.bootstrap_servers).delete(name)
        assert watched.ended().stopped is StopReason.DELETED


def test_search_of_an_offline_partition_reports_its_result_as_incomplete(
    new_topic: Callable[..., str], healed: Sandbox, tmp_path: Path
) -> None:
    name = new_topic(1, 1)
    with Watched(healed, TailSpec(name)) as watched:
        view = watched.wait(lambda view: view.places and view.places[0].broker is not None)
    healed.inject_fault(FaultAction.STOP, f"broker-{view.places[0].broker}")
    with json_tail(healed, tmp_path, name) as process:
        assert process.wait(2 * SERVER_PATIENCE_S) == 2
    summary = json.loads((tmp_path / "err").read_text().splitlines()[-1])
    assert (summary["complete"], summary["partitions_read"]) == (False, [])
    assert [(gap["kind"], gap["partitions"]) for gap in summary["gaps"]] == [("unavailable", [0])]


@pytest.mark.kraft
def test_tail_reads_a_partition_whose_new_leader_withholds_the_end_offset(
    healed: Sandbox, tmp_path: Path
) -> None:
    """From Kafka 3.7 on, the high watermark does not move while a partition is under min ISR."""
    name = f"withheld-{uuid4().hex[:8]}"
    servers = healed.bootstrap_servers
    client = Librdkafka(servers)
    client.create(name, assignment=[[1, 2]], settings={"min.insync.replicas": "2"})
    replicated = write_keys(healed, name, b"replicated")
    healed.inject_fault(FaultAction.STOP, "broker-2")
    unreplicated = TrackingProducer(servers, name, **{"acks": 1, "enable.idempotence": False})
    unreplicated.write(b"c42", b"unreplicated")
    unreplicated.flush()
    healed.inject_fault(FaultAction.STOP, "broker-1")
    healed.inject_fault(FaultAction.RESTART, "broker-1")
    expected = [sent for sent in replicated.sent if sent.key == b"c42"]

    with Watched(healed, TailSpec(name, EARLIEST, parse_filter("key=c42", 0))) as watched:
        view = watched.wait(lambda view: view.counts.matched)
        assert_same(view, expected)
        assert not view.is_complete
        with json_tail(healed, tmp_path, name, "--key", "c42") as process:
            assert process.wait(2 * SERVER_PATIENCE_S) == 2
        assert json.loads((tmp_path / "out").read_text())["offset"] == expected[0].offset
        summary = json.loads((tmp_path / "err").read_text().splitlines()[-1])
        assert [(gap["kind"], gap["partitions"]) for gap in summary["gaps"]] == [("unavailable", [0])]
        with json_tail(healed, tmp_path, name, "--key", "c42", "--max", "1") as process:
            assert process.wait(2 * SERVER_PATIENCE_S) == 0
        assert json.loads((tmp_path / "out").read_text())["offset"] == expected[0].offset

        healed.up()
        view = watched.wait(lambda view: view.counts.matched == 2 and view.is_complete)
        assert_same(view, [*expected, *unreplicated.sent])
    client.delete(name)
