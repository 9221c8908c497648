"""A cluster of three brokers with Kafka's default timeouts."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec

DEFAULT_TIMEOUTS: Final = {
    "broker.heartbeat.interval.ms": "2000",
    "broker.session.timeout.ms": "9000",
    "controller.quorum.election.backoff.max.ms": "1000",
    "controller.quorum.election.timeout.ms": "1000",
    "controller.quorum.fetch.timeout.ms": "2000",
    "controller.quorum.request.timeout.ms": "2000",
    "group.initial.rebalance.delay.ms": "3000",
    "initial.broker.registration.timeout.ms": "60000",
    "log.cleaner.backoff.ms": "15000",
    "log.retention.check.interval.ms": "300000",
    "replica.lag.time.max.ms": "30000",
    "num.io.threads": "8",
    "zookeeper.session.timeout.ms": "18000",
}
"""Kafka's defaults for the timeouts and handler threads that the sandbox reduces."""


@contextmanager
def production_cluster(mode: SandboxMode, directory: Path) -> Iterator[Sandbox]:
    spec = SandboxSpec(mode, directory, properties=DEFAULT_TIMEOUTS, is_combined=mode is SandboxMode.KRAFT)
    sandbox = Sandbox(spec, print, is_guarded=True)
    try:
        sandbox.up()
        yield sandbox
    finally:
        sandbox.down(deletes_data=True, at_once=True)


def connection_options(sandbox: Sandbox) -> list[str]:
    return ["-b", sandbox.bootstrap_servers, *(["-z", sandbox.zookeeper] if sandbox.zookeeper else [])]
