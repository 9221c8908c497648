"""`ktui dlq`: causes, send-back."""

from __future__ import annotations

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def dlq() -> None:
    """Dead letters: why they failed, and sending them back."""


@dlq.command("causes")
@click.argument("topic")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def causes(target: ConnectionConfig, topic: str, *, as_json: bool) -> None:
    """The dead letters of a topic by cause, with count, first and last; exits 1 when not all could be read.

    It knows the headers of Kafka Connect, Spring, Quarkus, Kafka Streams, share groups, Karafka, Watermill and
    MassTransit.
    """
    from ktui.tui.cli.dlq.causes import list_causes

    require_address(target)
    run_command(lambda: list_causes(target, topic, as_json=as_json))


dlq.add_command(
    ChangeCommand(
        "send-back",
        "send-back",
        """Send dead letters back to the topics that they came from; a dry run unless --execute.

        The headers of the failure are taken off, all others are kept. What was sent is remembered on this machine:
        after a break the same command goes on. The plan says when a batch may come twice.""",
        runs="dlq.send_back.send_back",
        besides=(
            click.Option(
                ["--execute", "executes"], is_flag=True, help="Do it; without, what would be done is shown."
            ),
            click.Option(["--json", "as_json"], is_flag=True, help="One JSON document."),
        ),
    )
)
