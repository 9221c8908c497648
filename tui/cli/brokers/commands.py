"""`ktui broker`: may brokers be stopped, and brokers that are gone."""

from __future__ import annotations

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.amounts import Seconds
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.repeated_options import StrictCommand


@click.group()
def broker() -> None:
    """Ask whether brokers may be stopped, or unregister one that is gone for good."""


unregister = ChangeCommand(
    "unregister",
    "unregister-broker",
    "Let the controllers (KRaft) forget a broker that is down and will not come back.",
)
broker.add_command(unregister)


@broker.command("may-stop", cls=StrictCommand, strict_options={"--rack"})
@click.argument("ids", metavar="[ID]...", nargs=-1, type=click.IntRange(min=0))
@click.option("--rack", metavar="R", help="All brokers of this rack, together.")
@click.option(
    "--margin",
    type=click.IntRange(min=0),
    default=0,
    metavar="N",
    help="Keep N copies in sync above the minimum, where a topic has enough copies.",
)
@click.option(
    "--wait",
    "wait_s",
    type=Seconds(min=0),
    metavar="TIME",
    help="Wait up to TIME until they may be stopped: 90, 30m.",
)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def may_stop(
    target: ConnectionConfig,
    *,
    ids: tuple[int, ...],
    rack: str | None,
    margin: int,
    wait_s: float | None,
    as_json: bool,
) -> None:
    """May these brokers or controllers be stopped now, together? Without an ID: each of them by itself.

    Exits 0 for yes, 1 for no, and 2 if the answer is unknown. A yes needs evidence for every precondition, and any
    that could not be verified is listed. A no says what would break and what to wait for. What every restart does,
    however long you wait, is a warning: a topic with one replica is offline meanwhile.
    """
    from ktui.tui.cli.brokers.may_stop import may_stop

    require_address(target)
    run_command(lambda: may_stop(target, ids, rack=rack, margin=margin, wait_s=wait_s, as_json=as_json))
