"""Run the production-like workload on a temporary cluster of three brokers with Kafka's default timeouts."""

from __future__ import annotations

import argparse
import signal
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.support.production.workload import Workload

MAX_MINUTES: Final = 24 * 60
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
    "zookeeper.session.timeout.ms": "18000",  # The sandbox's ZooKeeper grants at most 10 seconds.
}
"""Kafka's defaults for the timeouts that the sandbox shortens."""


def run(mode: SandboxMode, directory: Path, minutes: float, seed: int) -> None:
    spec = SandboxSpec(mode, directory, properties=DEFAULT_TIMEOUTS, is_combined=mode is SandboxMode.KRAFT)
    sandbox = Sandbox(spec, print, is_guarded=True)
    try:
        sandbox.up()
        with Workload(sandbox, 60 * minutes, seed) as workload:
            zookeeper = f" -z {sandbox.zookeeper}" if sandbox.zookeeper else ""
            print(f"The workload runs for {minutes:g} minutes, or until Ctrl+C. In another terminal, try:")
            print(f"  .venv/bin/ktui -b {sandbox.bootstrap_servers}{zookeeper}")
            print(f"  .venv/bin/ktui sandbox fault kill broker-2 --data-dir {directory}", flush=True)
            workload.wait()
    finally:
        sandbox.down(deletes_data=True, at_once=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="dev.py workload", description=__doc__)
    parser.add_argument("--mode", type=SandboxMode, choices=list(SandboxMode), default=SandboxMode.KRAFT)
    parser.add_argument("--minutes", type=float, default=30, help="the time limit (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0, help="selects the keys and the arrival times")
    options = parser.parse_args()
    if not 0 < options.minutes <= MAX_MINUTES:
        parser.error(f"--minutes must be above 0 and at most {MAX_MINUTES}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), tempfile.TemporaryDirectory(prefix="ktui-workload-") as directory:
        run(options.mode, Path(directory), options.minutes, options.seed)


if __name__ == "__main__":
    main()
