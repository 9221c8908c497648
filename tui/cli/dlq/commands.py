"""The `ktui dlq` commands, which group dead letters by cause and send them back."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.dlq.causes import list_causes
lazy from ktui.tui.cli.dlq.send_back import send_back


@click.group(cls=CommandGroup)
def dlq() -> None:
    """Inspect dead-letter queues and send records back."""


@dlq.command("causes")
@click.argument("topic", metavar="TOPIC")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def causes(target: ConnectionConfig, topic: str, *, as_json: bool, as_csv: bool) -> None:
    """Group the records in a dead-letter topic by cause.

    Shows the count and the first and last occurrence of each cause. Exits 2 if some records could not be read.

    Recognizes the headers written by Kafka Connect, Spring, Quarkus, Kafka Streams, share groups, Karafka,
    Watermill and MassTransit.
    """
    require_address(target)
    run_command(lambda: list_causes(target, topic, as_json=as_json, as_csv=as_csv))


dlq.add_command(
    ChangeCommand(
        "send-back",
        "send-back",
        """Send dead letters back to their source topics (redrive).

        This is a dry run unless you add --execute. The error headers are removed, and all other headers are kept.

        Progress is saved on this machine, so you can rerun the command to resume after an interruption. The plan
        warns you if a batch could be sent twice.
        """,
        runs=lambda: send_back,
        besides=(
            click.Option(
                ["--execute", "executes"],
                is_flag=True,
                help="Send the records instead of only showing the plan.",
            ),
            click.Option(
                ["--confirm", CONFIRMED],
                metavar="PHRASE",
                help="Confirm a risky run without a prompt. Pass TOPIC for an expired timestamp or a guessed "
                "partition, 'TOPIC and duplicate records' if someone else has sent the dead letters, or "
                "'TOPIC and replace newer values' to also send those whose key has a newer value in a compacted "
                "topic. A dry run prints the phrase that it needs.",
            ),
            click.Option(["--json", "as_json"], is_flag=True, help="Print the result as JSON."),
        ),
    )
)
