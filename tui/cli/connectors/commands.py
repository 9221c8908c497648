"""`ktui connector`: what there is, what it does, its configuration and its offsets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options

if TYPE_CHECKING:
    from ktui.adapters.changes.operation import Operation


@click.group()
def connector() -> None:
    """Connectors of Kafka Connect."""


@connector.command("list")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_connectors(target: ConnectionConfig, *, connect: str | None, as_json: bool) -> None:
    """All connectors, worst first. With brokers (-b, -p) the lag of sinks too."""
    from ktui.tui.cli.connectors.reading import list_connectors

    target = with_connect(target, connect)
    run_command(lambda: list_connectors(target, as_json=as_json))


@connector.command("describe")
@click.argument("name", metavar="NAME")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def describe_connector(target: ConnectionConfig, name: str, *, connect: str | None, as_json: bool) -> None:
    """Why it failed, its tasks and configuration; secrets are ***."""
    from ktui.tui.cli.connectors.reading import describe_connector

    target = with_connect(target, connect)
    run_command(lambda: describe_connector(target, name, as_json=as_json))


@connector.command("validate")
@click.argument("name", metavar="NAME")
@click.argument("file", metavar="FILE")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def validate_connector(
    target: ConnectionConfig, name: str, file: str, *, connect: str | None, as_json: bool
) -> None:
    """Have the worker check the configuration in FILE; exits 1 when it is refused, and says what of it.

    FILE is JSON, as Kafka Connect takes it, or properties. Nothing is changed.
    """
    from ktui.tui.cli.connectors.configuring import validate

    target = with_connect(target, connect)
    run_command(lambda: validate(target, name, file, as_json=as_json))


@connector.command("offsets")
@click.argument("name", metavar="NAME")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="One JSON document, which set-offsets takes.")
@connection_options
def connector_offsets(target: ConnectionConfig, name: str, *, connect: str | None, as_json: bool) -> None:
    """How far a connector has come."""
    from ktui.tui.cli.connectors.configuring import show_offsets

    target = with_connect(target, connect)
    run_command(lambda: show_offsets(target, name, as_json=as_json))


class _ConnectorChange(ChangeCommand):
    """The worker is asked, so the cluster need not be named."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        from ktui.tui.cli.connectors.changing import change_as_given

        change_as_given(operation, target, given)


def _change(name: str, operation: str, text: str) -> click.Command:
    afterwards = click.option(
        "--json", "as_json", is_flag=True, help="How it is afterwards, as `list` tells it."
    )
    command = afterwards(connect_option(_ConnectorChange(name, operation, text)))
    connector.add_command(command)
    return command


restart_connector = _change(
    "restart", "restart-connector", "Start anew what has failed: the connector, its tasks, or both."
)
pause_connector = _change("pause", "pause-connector", "Let its tasks do nothing until it is resumed.")
resume_connector = _change("resume", "resume-connector", "Let a connector that was paused or stopped go on.")
stop_connector = _change("stop", "stop-connector", "Take its tasks away until it is resumed.")
delete_connector = _change(
    "delete", "delete-connector", "Forget a connector and its configuration; its offsets stay."
)
create_connector = _change(
    "create", "create-connector", "Make a connector of the configuration in FILE: JSON, or properties."
)
edit_connector = _change(
    "edit",
    "edit-connector",
    "Set values of its configuration; everything else stays, and so does what is given as ***.",
)
set_connector_offsets = _change(
    "set-offsets",
    "set-connector-offsets",
    "Say where a stopped connector goes on. FILE is what `offsets --json` prints; other offsets stay.",
)
reset_connector_offsets = _change(
    "reset-offsets", "reset-connector-offsets", "Let a stopped connector begin anew when it is resumed."
)
