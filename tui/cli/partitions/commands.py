"""The `ktui partition` commands, which list partitions, elect leaders, balance disks and manage reassignments."""

from typing import Any, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, dry_run_option, require_address
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.reports.gaps import allow_incomplete_option
from ktui.tui.cli.reports.sort_option import sort_option
lazy from ktui.tui.cli.change_report import current_report
lazy from ktui.tui.cli.partitions import reading
lazy from ktui.tui.cli.partitions.balance import handle_balance
lazy from ktui.tui.cli.partitions.changing import clear_throttle as clear
lazy from ktui.tui.cli.partitions.changing import handle_cancel, handle_elect, handle_reassign
lazy from ktui.tui.cli.partitions.listing import PartitionFilter, list_partitions
lazy from ktui.tui.text.partition_states import STATE_TEXTS

_STATES: Final = (
    "offline", "under-min-isr", "stalled", "not-responding", "at-min-isr", "under-replicated", "reassigning",
    "deleting", "not-loaded", "isr-unknown", "ok",
)  # fmt: skip
"""The values of `State`, which takes too long to import for a help page. A test keeps the two in step."""


class _StateChoice(click.Choice):  # type: ignore[type-arg]
    """A state by its name, or as the table prints it, such as `at min ISR`."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        printed = {run.text.lower(): state.value for state, run in STATE_TEXTS.items()}
        return super().convert(printed.get(value.lower(), value), param, ctx)


@click.group(cls=CommandGroup)
def partition() -> None:
    """List and reassign partitions, balance disks and elect leaders."""


@partition.command("list")
@click.argument("names", metavar="[TOPIC]...", nargs=-1)
@click.option(
    "--topic", "topics", multiple=True, metavar="TOPIC", help="The same as the argument (repeatable)."
)
@click.option(
    "--broker",
    "brokers",
    multiple=True,
    type=click.IntRange(min=0),
    metavar="ID",
    help="List the partitions with a replica on this broker (repeatable).",
)
@click.option(
    "--leader",
    "leaders",
    multiple=True,
    type=click.IntRange(min=0),
    metavar="ID",
    help="List the partitions that this broker leads (repeatable).",
)
@click.option(
    "--state",
    "states",
    multiple=True,
    type=_StateChoice(_STATES, case_sensitive=False),
    metavar="STATE",
    help=f"List the partitions in this state (repeatable): {', '.join(_STATES)}. under-replicated and reassigning "
    "include partitions that are also in a worse state.",
)
@click.option(
    "--sizes",
    "with_sizes",
    is_flag=True,
    help="Show the size of each leader's replica or, with one --broker, of that broker's. --sort size implies this.",
)
@sort_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def _list_partitions(
    target: ConnectionConfig, *, with_sizes: bool, sort: str | None, as_json: bool, as_csv: bool, **given: Any
) -> None:
    """List partitions with their leaders, replicas and ISR.

    A TOPIC can contain the wildcards * and ?. A partition must match all of the filters. For offsets, use 'ktui topic
    describe'.
    """
    require_address(target)
    sets = (frozenset(given[name]) for name in ("brokers", "leaders", "states"))
    wanted = PartitionFilter((*given["names"], *given["topics"]), *sets)
    run_command(
        lambda: list_partitions(
            target, wanted, with_sizes=with_sizes, sort=sort, as_json=as_json, as_csv=as_csv
        )
    )


def _confirm_option() -> click.Option:
    text = "Confirm a risky change without a prompt, by repeating the text that ktui asks for."
    return click.Option(["--confirm", CONFIRMED], metavar="TEXT", help=text)


elect = ChangeCommand(
    "elect",
    "elect-leaders",
    """Elect preferred leaders, or run an unclean election.

    Specify whole topics (orders) or individual partitions (orders:0,3). A preferred leader election starts at once.

    An unclean election brings the offline partitions of one topic back on out-of-sync replicas, and permanently
    loses the records that those replicas lack. It is a dry run unless you add --execute.
    """,
    runs=lambda: handle_elect,
    besides=(
        click.Option(["--unclean"], is_flag=True, help="Elect out-of-sync replicas for offline partitions."),
        click.Option(
            ["--execute", "is_real"],
            is_flag=True,
            help="Run the unclean election instead of only showing the plan.",
        ),
        click.Option(
            ["--confirm", CONFIRMED],
            metavar="TOPIC",
            help="Confirm an unclean election without a prompt by repeating the topic name.",
        ),
        click.Option(
            ["--json", "as_json"],
            is_flag=True,
            help="Print the plan as JSON and, without --unclean, the outcome.",
        ),
    ),
)
partition.add_command(elect)
reassign = ChangeCommand(
    "reassign",
    "reassign",
    """Reassign partitions to other brokers.

    Change the replication factor, move all replicas off a broker, or assign replicas manually. This is a dry run
    unless you add --execute.
    """,
    runs=lambda: handle_reassign,
    besides=(
        click.Option(
            ["--ignore-min-isr"],
            is_flag=True,
            help="Remove replicas even if brokers then reject every write with acks=all.",
        ),
        click.Option(
            ["--execute", "is_real"],
            is_flag=True,
            help="Start the reassignment instead of only showing the plan.",
        ),
        click.Option(["--no-wait"], is_flag=True, help="Do not wait for the reassignment to finish."),
        _confirm_option(),
    ),
)
partition.add_command(reassign)
balance = ChangeCommand(
    "balance",
    "balance-disks",
    """Balance disk usage across brokers, or fill a new broker.

    The plan keeps racks, topics and leaders spread, and draws each disk before, at its peak and after.
    This is a dry run unless you add --execute.

    The moves run throttled and a few at a time, so keep ktui running. If it stops, continue with --resume.
    """,
    runs=lambda: handle_balance,
    besides=(
        click.Option(
            ["--execute", "is_real"], is_flag=True, help="Start the balance instead of only showing the plan."
        ),
        click.Option(["--resume"], is_flag=True, help="Continue the unfinished balance of this cluster."),
        click.Option(
            ["--cancel"], is_flag=True, help="Cancel the unfinished balance and remove its throttle."
        ),
        click.Option(
            ["--save-plan", "plan_file"],
            metavar="FILE",
            help="Write the moves to a file in the kafka-reassign-partitions format, replacing an earlier plan.",
        ),
        click.Option(["--json", "as_json"], is_flag=True, help="Print the plan as JSON."),
        _confirm_option(),
    ),
)
partition.add_command(balance)


class _ReassignmentsCommand(StrictCommand):
    """The `show_reassignments` command, which rejects repeated options only when it changes the cluster
    (`--clear-throttle`).
    """

    def is_strict(self, ctx: click.Context) -> bool:
        return bool(ctx.params["clear_throttle"])


@partition.command("reassignments", cls=_ReassignmentsCommand)
@click.option("--clear-throttle", is_flag=True, help="Remove a throttle left over from a reassignment.")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@dry_run_option
@allow_incomplete_option
@connection_options
def show_reassignments(
    target: ConnectionConfig, *, clear_throttle: bool, as_json: bool, as_csv: bool
) -> None:
    """Show the progress of running reassignments."""
    if clear_throttle and as_json:
        current_report().use_json()
    require_address(target)
    run_command(
        lambda: (
            clear(target)
            if clear_throttle
            else reading.show_reassignments(target, as_json=as_json, as_csv=as_csv)
        )
    )


cancel = ChangeCommand(
    "cancel",
    "cancel-reassignment",
    """Cancel running reassignments.

    The partitions stay on their original brokers.
    """,
    runs=lambda: handle_cancel,
    besides=(_confirm_option(),),
)
partition.add_command(cancel)
