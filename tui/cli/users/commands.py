"""The `ktui user` commands, which list, set and delete SCRAM users."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.users import reading


@click.group(cls=CommandGroup)
def user() -> None:
    """Manage SCRAM users."""


@user.command("list")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_users(target: ConnectionConfig, *, as_json: bool, as_csv: bool) -> None:
    """List SCRAM users with their mechanisms and iterations.

    Kafka never returns passwords.
    """
    require_address(target)
    run_command(lambda: reading.list_users(target, as_json=as_json, as_csv=as_csv))


set_user = ChangeCommand("set", "set-user", "Create a SCRAM user or change a user's password.")
user.add_command(set_user)
delete = ChangeCommand("delete", "delete-user", "Delete a SCRAM user, or its credentials for one mechanism.")
user.add_command(delete)
