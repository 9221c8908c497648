"""The `ktui quota` commands, which list, set and delete client quotas."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.quotas import reading


@click.group(cls=CommandGroup)
def quota() -> None:
    """Manage client quotas."""


@quota.command("list")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_quotas(target: ConnectionConfig, *, as_json: bool, as_csv: bool) -> None:
    """List the quotas of users, client IDs and IP addresses."""
    require_address(target)
    run_command(lambda: reading.list_quotas(target, as_json=as_json, as_csv=as_csv))


quota.add_command(
    ChangeCommand(
        "set",
        "set-quota",
        """Set quotas for a user, client ID or IP address.

        You can combine a user with a client ID. Quotas that you omit are unchanged.
        """,
    )
)
quota.add_command(
    ChangeCommand(
        "delete",
        "delete-quota",
        """Delete quotas for a user, client ID or IP address.

    Deletes all quotas of the entity unless you select specific quotas with --quota.
    """,
    )
)
