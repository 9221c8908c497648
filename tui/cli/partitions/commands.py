"""`ktui partition`: leaders elected, partitions moved, moves watched and cancelled."""

from __future__ import annotations

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.repeated_options import StrictCommand


@click.group()
def partition() -> None:
    """Preferred leaders, and moves from broker to broker."""


elect = ChangeCommand(
    "elect",
    "elect-leaders",
    "Give partitions back to their preferred leaders: orders, orders:0,3.",
    runs="partitions.changing.elect_as_given",
)
partition.add_command(elect)
reassign = ChangeCommand(
    "reassign",
    "reassign",
    "Move partitions: another replication factor, off a broker, or as told one by one.",
    runs="partitions.changing.reassign_as_given",
    besides=(
        click.Option(["--execute", "is_real"], is_flag=True, help="Do it; without, the plan is shown."),
        click.Option(["--no-wait"], is_flag=True, help="Do not wait until the partitions have arrived."),
    ),
)
partition.add_command(reassign)


class _Reassignments(StrictCommand):
    def is_strict(self, ctx: click.Context) -> bool:
        return bool(ctx.params["clear_throttle"])


@partition.command("reassignments", cls=_Reassignments)
@click.option("--clear-throttle", is_flag=True, help="Take off a throttle that a move has left behind.")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def reassignments(target: ConnectionConfig, *, clear_throttle: bool, as_json: bool) -> None:
    """The moves that are running, and how far they are."""
    from ktui.tui.cli.partitions.changing import clear_throttle as clear
    from ktui.tui.cli.partitions.reading import reassignments

    require_address(target)
    run_command(lambda: clear(target) if clear_throttle else reassignments(target, as_json=as_json))


cancel = ChangeCommand(
    "cancel",
    "cancel-reassignment",
    "Stop moves: the partitions stay on the brokers that they had.",
    runs="partitions.changing.cancel_as_given",
)
partition.add_command(cancel)
