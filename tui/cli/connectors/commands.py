"""The `ktui connector` commands, which list, inspect and change Kafka Connect connectors and their offsets."""

from typing import Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.option_values import input_file
from ktui.tui.cli.options import connection_options
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.adapters.changes.operation import Operation
lazy from ktui.tui.cli.connectors import reading
lazy from ktui.tui.cli.connectors.changing import handle_connector_change
lazy from ktui.tui.cli.connectors.configuring import show_offsets, validate_config_file


@click.group(cls=CommandGroup)
def connector() -> None:
    """Manage Kafka Connect connectors."""


@connector.command("list")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_connectors(target: ConnectionConfig, *, connect: str | None, as_json: bool, as_csv: bool) -> None:
    """List connectors, worst first.

    If you also specify the Kafka cluster (-b or -p), the lag of sink connectors is shown.
    """
    target = with_connect(target, connect)
    run_command(lambda: reading.list_connectors(target, as_json=as_json, as_csv=as_csv))


@connector.command("describe")
@click.argument("name", metavar="NAME")
@connect_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def describe_connector(target: ConnectionConfig, name: str, *, connect: str | None, as_json: bool) -> None:
    """Show a connector's tasks, config and errors.

    Secrets are shown as ***.
    """
    target = with_connect(target, connect)
    run_command(lambda: reading.describe_connector(target, name, as_json=as_json))


@connector.command("validate")
@click.argument("name", metavar="NAME")
@click.argument("file", metavar="FILE", callback=input_file)
@connect_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def validate_connector(
    target: ConnectionConfig, name: str, file: str, *, connect: str | None, as_json: bool
) -> None:
    """Validate a connector config without applying it.

    FILE is in Kafka Connect's JSON format or in properties format. If the Connect worker rejects the config, the
    errors are listed and the exit code is 1.
    """
    target = with_connect(target, connect)
    run_command(lambda: validate_config_file(target, name, file, as_json=as_json))


@connector.command("offsets")
@click.argument("name", metavar="NAME")
@connect_option
@click.option(
    "--json",
    "as_json",
    is_flag=True,
    help="Print the offsets as JSON, in the format that set-offsets accepts.",
)
@connection_options
def connector_offsets(target: ConnectionConfig, name: str, *, connect: str | None, as_json: bool) -> None:
    """Show a connector's offsets."""
    target = with_connect(target, connect)
    run_command(lambda: show_offsets(target, name, as_json=as_json))


class _ConnectorChangeCommand(ChangeCommand):
    """A change command that talks to a Connect worker, so it needs no cluster address."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        """Apply the change through the connector's worker."""
        handle_connector_change(operation, target, given)


def _add_change_command(name: str, operation: str, text: str) -> click.Command:
    """Create a connector change command with `--kafka-connect` and `--json`, and add it to the `connector` group."""
    json_option = click.option(
        "--json",
        "as_json",
        is_flag=True,
        help="Print the connector's resulting state as JSON, in the same format as `list`.",
    )
    command = json_option(connect_option(_ConnectorChangeCommand(name, operation, text)))
    connector.add_command(command)
    return command


restart_connector = _add_change_command(
    "restart", "restart-connector", "Restart a failed connector and its failed tasks."
)
pause_connector = _add_change_command("pause", "pause-connector", "Pause a connector and its tasks.")
resume_connector = _add_change_command("resume", "resume-connector", "Resume a paused or stopped connector.")
stop_connector = _add_change_command("stop", "stop-connector", "Stop a connector and shut down its tasks.")
delete_connector = _add_change_command(
    "delete", "delete-connector", "Delete a connector and its config, but keep its offsets."
)
create_connector = _add_change_command(
    "create", "create-connector", "Create a connector from a JSON or properties file."
)
edit_connector = _add_change_command(
    "edit",
    "edit-connector",
    """Update a connector's config.

    Configs that you omit or set to *** keep their current values.
    """,
)
set_connector_offsets = _add_change_command(
    "set-offsets",
    "set-connector-offsets",
    """Set the offsets of a stopped connector.

    FILE is in the format that `ktui connector offsets --json` prints. Offsets that you omit are unchanged.
    """,
)
reset_connector_offsets = _add_change_command(
    "reset-offsets",
    "reset-connector-offsets",
    """Reset the offsets of a stopped connector.

    The connector starts over when it is resumed.
    """,
)
