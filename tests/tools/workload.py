"""Run the production-like workload on a temporary cluster of three brokers with Kafka's default timeouts."""

from __future__ import annotations

import argparse
import signal
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import SandboxMode
from tests.support.production.cluster import connection_options, production_cluster
from tests.support.production.workload import Workload

MAX_MINUTES: Final = 24 * 60


def run(mode: SandboxMode, directory: Path, minutes: float, seed: int) -> None:
    with production_cluster(mode, directory) as sandbox, Workload(sandbox, 60 * minutes, seed) as workload:
        print(f"The workload runs for {minutes:g} minutes, or until Ctrl+C. In another terminal, try:")
        print("  .venv/bin/ktui", *connection_options(sandbox))
        print("  .venv/bin/ktui sandbox fault kill broker-2 --data-dir", directory, flush=True)
        workload.wait()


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
