"""`ktui quota`: list, set, delete."""

from __future__ import annotations

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def quota() -> None:
    """Limits of users, clients and addresses."""


@quota.command("list")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_quotas(target: ConnectionConfig, *, as_json: bool) -> None:
    """All limits, with whom they are for."""
    from ktui.tui.cli.quotas.reading import list_quotas

    require_address(target)
    run_command(lambda: list_quotas(target, as_json=as_json))


quota.add_command(
    ChangeCommand(
        "set",
        "set-quota",
        "Set limits of a user, a client id, both, or an address; those that are not named stay.",
    )
)
quota.add_command(
    ChangeCommand("delete", "delete-quota", "Delete all limits of one of them, or those that are named.")
)
