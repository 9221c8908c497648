"""The `ktui group` commands, which list, describe, diagnose, reset and delete consumer groups."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.param_types import Seconds
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.groups import listing, reading
lazy from ktui.tui.cli.groups.changing import run_reset_command
lazy from ktui.tui.cli.groups.deleting import run_delete_command
lazy from ktui.tui.cli.groups.history import parse_since, show_history
lazy from ktui.tui.cli.groups.why import diagnose_group


@click.group(cls=CommandGroup)
def group() -> None:
    """Inspect consumer groups, diagnose lag and reset offsets."""


@group.command("list")
@click.argument("patterns", metavar="[PATTERN]...", nargs=-1)
@click.option(
    "--lag",
    "with_lag",
    is_flag=True,
    help="Also show members and consumer lag. This fetches the offsets of every group.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_groups(
    target: ConnectionConfig, patterns: tuple[str, ...], *, with_lag: bool, as_json: bool, as_csv: bool
) -> None:
    """List consumer groups with their type, state and coordinator.

    A PATTERN selects groups by name, and can contain the wildcards * and ?. Only groups that you are authorized to
    describe are listed.
    """
    require_address(target)
    run_command(
        lambda: listing.list_groups(target, patterns, with_lag=with_lag, as_json=as_json, as_csv=as_csv)
    )


@group.command("describe")
@click.argument("groups", metavar="GROUP...", nargs=-1, required=True)
@click.option(
    "--rates",
    "over_s",
    type=Seconds(min=1, max=3_600),
    metavar="DURATION",
    help="Observe the groups for this long, and also show the lag trend and the time to catch up. Use at least "
    "20s to also show each group's status.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def describe_groups(
    target: ConnectionConfig, groups: tuple[str, ...], *, over_s: float | None, as_json: bool
) -> None:
    """Show a group's members, assignments, offsets and lag."""
    require_address(target)
    run_command(lambda: reading.describe_groups(target, groups, over_s=over_s, as_json=as_json))


@group.command("why")
@click.argument("name", metavar="GROUP")
@click.option(
    "--for",
    "most_s",
    type=Seconds(min=0, max=3_600),
    metavar="DURATION",
    help="Observe the group for at most this long.  [default: until the cause is clear, up to 55s]",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def why(target: ConnectionConfig, name: str, *, most_s: float | None, as_json: bool) -> None:
    """Diagnose consumer lag.

    Shows why the group is lagging, when the lag started, and the evidence for each cause.
    """
    require_address(target)
    run_command(lambda: diagnose_group(target, name, most_s=most_s, as_json=as_json))


@group.command("history")
@click.argument("name", metavar="GROUP")
@click.option(
    "--since",
    default="1d",
    show_default=True,
    metavar="TIME",
    help="Start time, e.g. 12h (ago), 'yesterday 20:00' or 2026-01-31T12:00.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def history(target: ConnectionConfig, name: str, *, since: str, as_json: bool) -> None:
    """Show a group's past lag, members and rebalances.

    The history comes from the group's partition of __consumer_offsets, so it includes times when ktui was not
    running. Requires Read on that topic.
    """
    require_address(target)
    since_ms = parse_since(since)
    run_command(lambda: show_history(target, name, since_ms, as_json=as_json))


reset = ChangeCommand(
    "reset",
    "reset-offsets",
    """Reset the committed offsets of consumer groups or share groups.

    This is a dry run unless you add --execute. The groups must have no active members.

    Alias: ktui group reset-offsets
    """,
    runs=lambda: run_reset_command,
    in_place_of={"group": (click.Argument(["groups"], metavar="GROUP...", nargs=-1, required=True),)},
    besides=(
        click.Option(
            ["--export", "exports"],
            is_flag=True,
            help="Print offsets as CSV for --from-file: the planned offsets if you specify a reset "
            "target, or else the current offsets.",
        ),
        click.Option(
            ["--execute", "executes"],
            is_flag=True,
            help="Reset the offsets instead of only showing the plan.",
        ),
        click.Option(
            ["--confirm", CONFIRMED],
            metavar="GROUP",
            multiple=True,
            help="Confirm a risky reset without a prompt, by repeating the group name (once per group).",
        ),
    ),
)
group.add_command(reset)
group.aliases["reset-offsets"] = "reset"


delete = ChangeCommand(
    "delete",
    "delete-groups",
    """Delete empty consumer groups and their offsets.

    Several groups share one plan. If any of them has members or is protected by a safeguard, none is deleted.
    """,
    runs=lambda: run_delete_command,
    besides=(
        click.Option(
            ["--confirm", CONFIRMED],
            multiple=True,
            metavar="NAME",
            help="Confirm without a prompt by repeating the group name (once per group).",
        ),
    ),
)
group.add_command(delete)
delete_offsets = ChangeCommand(
    "delete-offsets",
    "delete-group-offsets",
    """Delete a group's committed offsets for some topics.

    No member of the group may be subscribed to those topics. A share group must have no members.
    """,
)
group.add_command(delete_offsets)
