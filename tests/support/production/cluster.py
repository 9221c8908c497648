"""A cluster of three brokers with Kafka's default timeouts."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.support.clusters import factory

DEFAULT_TIMEOUTS: Final = factory.DEFAULT_TIMEOUTS | {
    "group.initial.rebalance.delay.ms": "3000",
    "log.cleaner.backoff.ms": "15000",
    "log.retention.check.interval.ms": "300000",
    "num.io.threads": "8",
}
"""Kafka's defaults for the timeouts and handler threads that the sandbox reduces."""


@contextmanager
def production_cluster(mode: SandboxMode, directory: Path) -> Iterator[Sandbox]:
    spec = SandboxSpec(mode, directory, properties=DEFAULT_TIMEOUTS, is_combined=mode is SandboxMode.KRAFT)
    with factory.running_sandbox(spec, has_faults=True, progress=print) as sandbox:
        yield sandbox


def connection_options(sandbox: Sandbox) -> list[str]:
    return ["-b", sandbox.bootstrap_servers, *(["-z", sandbox.zookeeper] if sandbox.zookeeper else [])]
