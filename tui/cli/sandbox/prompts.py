"""The prompts and progress messages of the sandbox commands."""

import sys

import click

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxStatus
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.sandbox.text import down_command
lazy from ktui.adapters.sandbox.traffic import write_burst


def offer_to_stop_orphan(box: Sandbox) -> None:
    """Offer to stop a sandbox whose owning process has exited. Without a terminal, only print how to stop it."""
    status = box.status()
    if not status.is_orphaned:
        return
    message = f"an earlier ktui process left a sandbox running in {status.data_dir}"
    if sys.stdin.isatty() and sys.stderr.isatty():
        if click.confirm(f"{message}. Stop it now?", default=True, err=True):
            box.down()
        return
    print_progress(f"{message}. Stop it with `{down_command(status.data_dir)}`")


def write_traffic(status: SandboxStatus) -> None:
    """Produce a few hundred sample records to the sandbox."""
    print_progress("producing sample records")
    count = write_burst(status.bootstrap_servers, status.broker_count)
    print_progress(
        f"produced {count} records. For continuous traffic, run `ktui sandbox` and keep its console open"
    )


def print_progress(message: str) -> None:
    """Print a progress message to standard error."""
    print_error(message)
