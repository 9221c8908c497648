"""`ktui group`: list, describe, set offsets, delete."""

from __future__ import annotations

from copy import copy

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.amounts import Seconds
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address


@click.group()
def group() -> None:
    """Groups: members, committed offsets, lag."""


@group.command("list")
@click.option("--lag", "with_lag", is_flag=True, help="Members and lag too: asks for every group's offsets.")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_groups(target: ConnectionConfig, *, with_lag: bool, as_json: bool) -> None:
    """All groups that this principal may Describe, with type, state and coordinator."""
    from ktui.tui.cli.groups.reading import list_groups

    require_address(target)
    run_command(lambda: list_groups(target, with_lag=with_lag, as_json=as_json))


@group.command("describe")
@click.argument("groups", metavar="G...", nargs=-1, required=True)
@click.option(
    "--rates",
    "over_s",
    type=Seconds(min=1, max=3_600),
    metavar="SECONDS",
    help="Also the trend of the lag, the time to catch up, and the status, which takes at least 20 s.",
)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def describe_groups(
    target: ConnectionConfig, groups: tuple[str, ...], *, over_s: float | None, as_json: bool
) -> None:
    """Members with what is assigned to them; committed offset, end and lag of every partition."""
    from ktui.tui.cli.groups.reading import describe_groups

    require_address(target)
    run_command(lambda: describe_groups(target, groups, over_s=over_s, as_json=as_json))


@group.command("why")
@click.argument("name", metavar="G")
@click.option(
    "--for",
    "most_s",
    type=Seconds(min=0, max=3_600),
    metavar="SECONDS",
    help="Watch no longer than that; default: until it is decided, at most 55 s.",
)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def why(target: ConnectionConfig, name: str, *, most_s: float | None, as_json: bool) -> None:
    """Why a group is behind, since when, and what shows it."""
    from ktui.tui.cli.groups.why import why_group

    require_address(target)
    run_command(lambda: why_group(target, name, most_s=most_s, as_json=as_json))


@group.command("history")
@click.argument("name", metavar="G")
@click.option(
    "--since",
    default="1d",
    show_default=True,
    metavar="TIME",
    help="From when on: 12h (ago), yesterday 20:00, a time.",
)
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def history(target: ConnectionConfig, name: str, *, since: str, as_json: bool) -> None:
    """Its lag, members and rebalances of the past, also when nobody was watching.

    They are read from the group's partition of __consumer_offsets, which needs Read on that topic.
    """
    from ktui.tui.cli.groups.history import moment_of, show_history

    require_address(target)
    since_ms = moment_of(since)
    run_command(lambda: show_history(target, name, since_ms, as_json=as_json))


reset = ChangeCommand(
    "reset",
    "reset-offsets",
    """Set the committed offsets of groups without members; a dry run unless --execute.

    `ktui group reset-offsets` is the same.""",
    runs="groups.changing.reset",
    in_place_of={"group": (click.Argument(["groups"], metavar="G...", nargs=-1, required=True),)},
    besides=(
        click.Option(
            ["--export", "exports"],
            is_flag=True,
            help="Print such a file: the offsets of now, or as they would be set.",
        ),
        click.Option(
            ["--execute", "executes"], is_flag=True, help="Do it; without, what would be done is shown."
        ),
    ),
)
group.add_command(reset)
_by_kafkas_word = copy(reset)
_by_kafkas_word.hidden = True
group.add_command(_by_kafkas_word, "reset-offsets")


delete = ChangeCommand("delete", "delete-group", "Delete a group without members, with all its offsets.")
group.add_command(delete)
delete_offsets = ChangeCommand(
    "delete-offsets",
    "delete-group-offsets",
    "Delete the offsets of a group on topics that none of its members reads.",
)
group.add_command(delete_offsets)
