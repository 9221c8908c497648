"""Run the production-like workload on a temporary cluster of three brokers with Kafka's default timeouts."""

import argparse
import shlex
import signal
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.acl_grants import PRINCIPAL
from tests.support.production.application_acls import KAFKA_ACLS_OPTIONS
from tests.support.production.catalogue import AGGREGATES, AUDIT, ORDERS, STUCK_GROUP, Variant
from tests.support.production.cluster import (
    application_options,
    connection_options,
    production_cluster,
    super_user_options,
)
from tests.support.production.workload import Workload

MAX_MINUTES: Final = 24 * 60


def run(options: argparse.Namespace, directory: Path) -> None:
    variant = Variant.HEALTHY if options.healthy else Variant.ORDINARY
    with (
        production_cluster(options.mode, directory, has_acls=options.acls) as sandbox,
        Workload(sandbox, 60 * options.minutes, options.seed, variant=variant) as workload,
    ):
        print(f"\nCloudEvents with headers, one per batch: {ORDERS.name}")
        print(f"Indented JSON and stack traces: {AUDIT.name}")
        print(f"Values from 20 bytes to 60 kB: {AGGREGATES.name}")
        if variant is Variant.ORDINARY:
            print(f"Stuck on a poison record: {STUCK_GROUP.name}")
        print_commands(sandbox, has_acls=options.acls)
        print(f"\nThe workload runs for {options.minutes:g} minutes, or until Ctrl+C.", flush=True)
        workload.wait()


def print_commands(sandbox: Sandbox, *, has_acls: bool) -> None:
    if has_acls:
        print_command(
            f"Connect as {PRINCIPAL}, with only the ACLs of `{KAFKA_ACLS_OPTIONS}`",
            application_options(sandbox),
        )
        print_command("Connect as the super user", super_user_options(sandbox))
    else:
        print_command("Connect from another terminal", connection_options(sandbox))
    data_dir = str(sandbox.status().data_dir)
    print_command("Kill a broker", ["sandbox", "fault", "kill", "broker-2", "--data-dir", data_dir])


def print_command(purpose: str, arguments: list[str]) -> None:
    print(f"\n{purpose}:\n  .venv/bin/ktui {shlex.join(arguments)}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="dev.py workload", description=__doc__)
    parser.add_argument("--mode", type=SandboxMode, choices=list(SandboxMode), default=SandboxMode.KRAFT)
    parser.add_argument(
        "--minutes",
        type=float,
        default=30,
        help="the time limit (default: %(default)s). An hour takes less than 1 GB of disk space",
    )
    parser.add_argument("--seed", type=int, default=0, help="selects the records and their arrival times")
    parser.add_argument("--healthy", action="store_true", help="run no stuck or slow consumer")
    parser.add_argument(
        "--acls",
        action="store_true",
        help="enable authentication and an authorizer, and print the settings of an application and of the super user",
    )
    options = parser.parse_args()
    if not 0 < options.minutes <= MAX_MINUTES:
        parser.error(f"--minutes must be above 0 and at most {MAX_MINUTES}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt), tempfile.TemporaryDirectory(prefix="ktui-workload-") as directory:
        run(options, Path(directory))


if __name__ == "__main__":
    main()
