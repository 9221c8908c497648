"""The `ktui mirror` commands, which only read."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.reports.gaps import allow_incomplete_option
from ktui.tui.cli.two_clusters import resolve_clusters, source_and_target_options
lazy from ktui.tui.cli.mirror.status import show_status


@click.group(cls=CommandGroup)
def mirror() -> None:
    """Check MirrorMaker's lag and failover readiness."""


@mirror.command(cls=StrictCommand)
@source_and_target_options("The cluster that is copied.", "The standby cluster.")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def status(
    target: ConnectionConfig, *, source_profile: str | None, target_profile: str | None, as_json: bool
) -> None:
    """Show MirrorMaker's lag, and which groups can fail over.

    Finds the MirrorMaker 2 flows from the source to the target. If the source is down or omitted, shows what the
    target alone knows. The connection options can replace either --source or --target.

    Exits 1 if a flow has stopped, has a failed task or has lost records, 2 if a check could not run or there is no
    flow, and otherwise 0.
    """
    clusters = resolve_clusters(target, source_profile, target_profile)
    run_command(lambda: show_status(*clusters, as_json=as_json))
