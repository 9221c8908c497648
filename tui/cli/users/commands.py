"""`ktui user`: list, set, delete."""

from __future__ import annotations

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def user() -> None:
    """Users with SCRAM credentials."""


@user.command("list")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_users(target: ConnectionConfig, *, as_json: bool) -> None:
    """Names, mechanisms and iterations; the cluster never tells secrets."""
    from ktui.tui.cli.users.reading import list_users

    require_address(target)
    run_command(lambda: list_users(target, as_json=as_json))


set_user = ChangeCommand("set", "set-user", "Make a user, or give it a new password.")
user.add_command(set_user)
delete = ChangeCommand("delete", "delete-user", "Delete a user, or one of its mechanisms.")
user.add_command(delete)
