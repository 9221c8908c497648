"""`ktui config`: settings of topics and brokers, read, set and taken away."""

from __future__ import annotations

from typing import Any

import click

from ktui.adapters.changes.topics.configs import owners_of
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand, is_given
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def config() -> None:
    """Settings of topics and brokers."""


@config.command("get")
@click.argument("keys", metavar="[K]...", nargs=-1)
@click.option("--all", "is_all", is_flag=True, help="Also show the settings that nobody has set.")
@click.option("--documentation", "is_documented", is_flag=True, help="Show the broker's description of each.")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@click.option("--topic", metavar="T", help="A topic.")
@click.option("--broker", type=click.IntRange(min=0), metavar="ID", help="A broker.")
@click.option("--broker-defaults", is_flag=True, help="The defaults for all brokers.")
@connection_options
def get(
    target: ConnectionConfig,
    keys: tuple[str, ...],
    *,
    is_all: bool,
    is_documented: bool,
    as_json: bool,
    **whose: Any,
) -> None:
    """What is set, and where each value comes from; secret values are never shown."""
    from ktui.tui.cli.settings.reading import get

    ways = [(way, (value,) if way == "topic" else value) for way, value in whose.items() if is_given(value)]
    if len(ways) != 1:
        raise click.UsageError("Give one of --topic, --broker and --broker-defaults.")
    (owner,) = owners_of(*ways[0])
    require_address(target)
    run_command(lambda: get(target, owner, keys, is_all=is_all, is_documented=is_documented, as_json=as_json))


set_ = ChangeCommand("set", "alter-configs", "Set values, one by one; everything else stays.")
config.add_command(set_)
delete = ChangeCommand(
    "delete",
    "alter-configs",
    "Take values away: what they inherit is in force again.",
    in_place_of={
        "sets": (),
        "deletes": (click.Argument(["deletes"], metavar="K...", nargs=-1, required=True),),
    },
)
config.add_command(delete)
