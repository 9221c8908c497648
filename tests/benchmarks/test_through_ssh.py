"""A cluster behind SSH: scan throughput relative to `ssh -W`, and how soon a dead server is reported."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import median
from typing import Final
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.benchmarks.targets import judge
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.network import sshd
from tests.support.network.non_kafka_servers import LocalServer
from tests.support.network.sshd import NAMES, Sshd
from tests.support.programs.terminal import ROOT, Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(600)]

RECORDS: Final = 400_000
VALUE: Final = b"x" * 800
SIZE: Final = RECORDS * len(VALUE)
RUNS: Final = 5
REPORTED_WITHIN_S: Final = 3.0
AWAY_S: Final = 8.0
"""Long enough for ktui to back off its retries."""


@dataclass(frozen=True)
class RemoteBroker:
    """A broker whose host name only the SSH server can resolve."""

    node: SingleNode
    gate: Sshd

    @property
    def env(self) -> dict[str, str]:
        return {**os.environ, "PATH": self.gate.path, "PYTHONPATH": f"{ROOT}/src"}

    @property
    def words(self) -> list[str]:
        return ["-b", self.node.outer, "--via", self.gate.via]

    def ssh(self, *words: str) -> list[str]:
        """Return an ssh command that uses its own connection."""
        host, _, port = self.gate.address.rpartition(":")
        return ["ssh", "-S", "none", "-p", port, *words[:-1], host, *words[-1:]]

    def seconds(self, command: list[str]) -> float:
        begun = time.monotonic()
        done = subprocess.run(
            command, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, timeout=60, check=False
        )
        assert done.returncode == 0, done.stderr
        return time.monotonic() - begun


@pytest.fixture(scope="module")
def far(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RemoteBroker]:
    if (reason := sshd.skip_reason()) is not None:
        pytest.skip(reason)
    with (
        Sshd(tmp_path_factory.mktemp("gate")) as gate,
        single_node(SandboxMode.KRAFT, tmp_path_factory.mktemp("far"), outer_host=NAMES[0]) as node,
    ):
        yield RemoteBroker(node, gate)


def test_topic_scan_through_ssh_is_nearly_as_fast_as_a_raw_ssh_transfer(
    far: RemoteBroker, report: Report
) -> None:
    topic = f"scanned-{uuid4().hex[:8]}"
    Librdkafka(far.node.inner).create(topic, 3)
    pen = TrackingProducer(far.node.inner, topic)
    for _ in range(RECORDS):
        pen.write(None, VALUE)
    pen.flush()
    scan = ktui("tail", topic, "--where", '"not there"', *far.words)
    scans, alone = [], []
    with LocalServer(lambda client: (client.sendall(bytes(SIZE)), client.close())[-1]) as source:
        for _ in range(RUNS):
            scans.append(far.seconds(scan) - far.seconds([*scan, "--from", "latest"]))
            bare = far.ssh("-W", source.address, "")[:-1]
            alone.append(far.seconds(bare) - far.seconds(far.ssh("true")))
    report("scan through ssh", f"{SIZE / median(scans) / 1e6:.0f} MB/s")
    report("ssh -W alone", f"{SIZE / median(alone) / 1e6:.0f} MB/s")
    judge(report, "scan, beside ssh -W", median(scans) / median(alone), limit=1.25)


def test_ssh_outage_and_recovery_are_shown_promptly(far: RemoteBroker, report: Report) -> None:
    with Terminal(ktui(*far.words), env=far.env, columns=120, rows=40) as console:
        console.wait_for("● OK")
        far.gate.end()
        reported_s = console.wait_for("cannot open an SSH connection to 127.0.0.1: Connection refused")
        time.sleep(AWAY_S)
        far.gate.start()
        whole_s = console.wait_for("● OK")
    report("a dead SSH server is shown after", f"{reported_s:.1f} s", f"< {REPORTED_WITHIN_S:.0f} s")
    assert reported_s < REPORTED_WITHIN_S
    # The backoff doubles, so the wait for the next attempt can be as long as the outage so far.
    judge(report, "recovery, beside the outage", whole_s / (reported_s + AWAY_S), target=0.35, limit=1.25)
