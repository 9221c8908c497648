"""The `ktui transaction` commands, which list open transactions, abort hanging ones and fence producers."""

from typing import Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.transactions import reading


@click.group(cls=CommandGroup)
def transaction() -> None:
    """Find and abort hanging transactions, and fence producers."""


@transaction.command("list")
@click.option("--topic", "topics", metavar="TOPIC", multiple=True, help="Check only this topic (repeatable).")
@click.option("--hanging", "only_hanging", is_flag=True, help="List only hanging transactions.")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_transactions(target: ConnectionConfig, **given: Any) -> None:
    """List open transactions, with a verdict for each.

    A transaction is live, completing, hanging or unknown. All partitions are checked, including those of
    __consumer_offsets.

    Exits 1 if a transaction is hanging. Otherwise, exits 2 if a verdict is unknown or a partition could not be
    checked.
    """
    require_address(target)
    run_command(lambda: reading.list_transactions(target, **given))


abort = ChangeCommand(
    "abort",
    "abort-transaction",
    """Abort a hanging transaction on one partition.

    This cannot be undone: read_committed consumers will never see its records. Exits 3 without sending anything
    unless the transaction is provably hanging.
    """,
)
transaction.add_command(abort)
fence = ChangeCommand(
    "fence",
    "fence-producer",
    """Abort a live transaction and fence its producer.

    The transaction is aborted on all its partitions. The producer gets a fatal error, which usually stops the
    application.
    """,
)
transaction.add_command(fence)
