"""The `ktui quorum` commands, which describe the KRaft quorum and change its voters."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.repeated_options import StrictCommand
lazy from ktui.tui.cli.quorum.changing import handle_add, handle_remove
lazy from ktui.tui.cli.quorum.reading import describe_quorum


@click.group(cls=CommandGroup)
def quorum() -> None:
    """Describe the KRaft quorum, and add or remove voters."""


@quorum.command(cls=StrictCommand)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def describe(target: ConnectionConfig, *, as_json: bool) -> None:
    """Show the leader, voters and observers, with their directory IDs.

    A controller that has a new disk is listed twice, followed by the commands that make it a voter again.
    """
    require_address(target)
    run_command(lambda: describe_quorum(target, as_json=as_json))


def _plan_options(action: str) -> tuple[click.Option, ...]:
    return (
        click.Option(
            ["--execute"], is_flag=True, help=f"{action} the voter instead of only showing the plan."
        ),
        click.Option(["--json", "as_json"], is_flag=True, help="Print the plan as JSON."),
    )


add = ChangeCommand(
    "add",
    "add-voter",
    """Add a controller to the voters of a dynamic quorum.

    The controller must be running as an observer, and be caught up (otherwise exit code 3). ktui looks up its
    directory ID and its listener. Without --execute, it only shows the plan.
    """,
    runs=lambda: handle_add,
    besides=_plan_options("Add"),
)
remove = ChangeCommand(
    "remove",
    "remove-voter",
    """Remove a voter from a dynamic quorum.

    Refuses unless a majority of the remaining voters is running and caught up (exit code 3). Without --execute, it
    only shows the plan.
    """,
    runs=lambda: handle_remove,
    besides=_plan_options("Remove"),
)
quorum.add_command(add)
quorum.add_command(remove)
