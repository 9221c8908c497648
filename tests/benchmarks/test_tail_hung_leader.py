"""The time to a tail's first records while one of three leaders hangs, against the time without a fault."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median
from typing import Final

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.benchmarks.targets import judge
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui
from tests.support.tails import TrackingProducer

pytestmark = [pytest.mark.bench, pytest.mark.kraft, pytest.mark.timeout(600)]

TOPIC: Final = "hung-leader"
RUNS: Final = 5
COMMANDS: Final = {
    "console": ("--screen", "tail", "--topic", TOPIC),
    "tail": ("tail", TOPIC),
    "tail --from -5": ("tail", TOPIC, "--from", "-5"),
    "tail -f --from 1h": ("tail", TOPIC, "-f", "--from", "1h"),
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    """Start brokers whose sessions outlast the test, so that a hung broker stays the leader."""
    properties = {"broker.session.timeout.ms": "600000"}
    directory = tmp_path_factory.mktemp("hung")
    spec = SandboxSpec(
        SandboxMode.KRAFT, directory, brokers=3, controllers=1, is_combined=True, properties=properties
    )
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        fill(sandbox)
        yield sandbox
    finally:
        sandbox.down(deletes_data=True, at_once=True)


def fill(cluster: Sandbox) -> None:
    Librdkafka(cluster.bootstrap_servers).create(TOPIC, assignment=[[1], [2], [3]])
    producer = TrackingProducer(cluster.bootstrap_servers, TOPIC)
    for number in range(24):
        producer.write(None, b"from-broker-%d" % (number % 3 + 1), partition=number % 3)
    producer.flush()


@contextmanager
def hung_leader(cluster: Sandbox) -> Iterator[None]:
    cluster.inject_fault(FaultAction.HANG, "broker-3")
    try:
        yield
    finally:
        cluster.inject_fault(FaultAction.RESUME, "broker-3")


def launch(cluster: Sandbox, name: str) -> Terminal:
    return Terminal(ktui("-b", cluster.bootstrap_servers, *COMMANDS[name]), columns=160)


def first_records_s(cluster: Sandbox, name: str) -> float:
    """Return the seconds from the launch until both healthy leaders' records are shown."""
    began = time.monotonic()
    with launch(cluster, name) as terminal:
        return max(terminal.wait_for(f"from-broker-{broker}", 60, since=began) for broker in (1, 2))


@pytest.mark.parametrize("name", COMMANDS)
def test_hung_leader_barely_delays_the_records_of_the_others(
    cluster: Sandbox, report: Report, name: str
) -> None:
    healthy, hung = [], []
    for _ in range(RUNS):
        healthy.append(first_records_s(cluster, name))
        with hung_leader(cluster):
            hung.append(first_records_s(cluster, name))
    report(f"{name}: hung leader / no fault", f"{median(hung):.2f} / {median(healthy):.2f} s")
    judge(report, "    ratio", median(hung) / median(healthy), target=1.5, limit=2.0)
