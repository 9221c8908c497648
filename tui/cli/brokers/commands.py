"""The `ktui broker` commands, which list, diagnose and unregister brokers, check for safe stops and set log levels."""

from dataclasses import replace

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.csv_output import csv_option, require_one_format
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.metrics_option import metrics_option, with_metrics
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.param_types import Seconds
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.brokers import safe_to_stop
lazy from ktui.tui.cli.brokers.listing import describe_brokers, list_brokers
lazy from ktui.tui.cli.brokers.log_levels import handle_log_level
lazy from ktui.tui.cli.brokers.why import diagnose_brokers


@click.group(cls=CommandGroup)
def broker() -> None:
    """List and diagnose brokers, check safe stops and set log levels."""


@broker.command("list")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def _list_brokers(target: ConnectionConfig, *, as_json: bool, as_csv: bool) -> None:
    """List brokers with their state, leaders, replicas and disk usage.

    Includes brokers that are down but have replicas, and exits 0 even then. For a health check, use 'ktui status'.
    For KRaft controllers, use 'ktui quorum describe'.
    """
    require_address(target)
    run_command(lambda: list_brokers(target, as_json=as_json, as_csv=as_csv))


@broker.command("describe")
@click.argument("ids", metavar="ID...", nargs=-1, required=True, type=click.IntRange(min=0))
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def _describe_brokers(target: ConnectionConfig, ids: tuple[int, ...], *, as_json: bool) -> None:
    """Show a broker's state, replicas and log directories."""
    require_address(target)
    run_command(lambda: describe_brokers(target, ids, as_json=as_json))


unregister = ChangeCommand(
    "unregister",
    "unregister-broker",
    """Unregister a decommissioned broker (KRaft only).

    The broker must already be down. Use this command only if the broker will not come back.
    """,
)
broker.add_command(unregister)


class _LogLevelCommand(ChangeCommand):
    """The `log-level` command, which lists as well as changes, and therefore has output formats."""

    def invoke(self, ctx: click.Context) -> object:
        require_one_format(ctx.params)
        return super().invoke(ctx)


log_level = _LogLevelCommand(
    "log-level",
    "set-log-level",
    """List or set the log levels of a broker.

    Without LEVEL, list the loggers whose name contains LOGGER. LEVEL is TRACE, DEBUG, INFO, WARN, ERROR or FATAL,
    or INHERIT to follow the parent logger. A level lasts until the broker restarts.

    With --for, the command keeps running and then restores the previous level. It also restores the level on Ctrl-C,
    SIGTERM and SIGHUP. If that fails, it prints the command that restores the level.
    """,
    runs=lambda: handle_log_level,
    besides=(
        click.Option(["--json", "as_json"], is_flag=True, help="Print the list or the change as JSON."),
        click.Option(["--csv", "as_csv"], is_flag=True, help="Print the list as CSV."),
    ),
)
broker.add_command(log_level)
broker.aliases["may-stop"] = "safe-to-stop"


@broker.command("safe-to-stop", cls=StrictCommand, strict_options={"--rack"})
@click.argument("ids", metavar="[ID]...", nargs=-1, type=click.IntRange(min=0))
@click.option(
    "--rack", metavar="RACK", help="Check if all brokers in this rack are safe to stop at the same time."
)
@click.option(
    "--margin",
    type=click.IntRange(min=0),
    default=0,
    metavar="N",
    help="Require N in-sync replicas above min ISR, for topics that have enough replicas.",
)
@click.option(
    "--accept-outage",
    "accepted_topics",
    multiple=True,
    metavar="PATTERN",
    help="Accept the outage that every restart causes for these topics, e.g. 'test-*' (repeatable).",
)
@click.option(
    "--wait",
    "wait_s",
    type=Seconds(min=0),
    metavar="DURATION",
    help="Wait up to this long for the nodes to become safe to stop, e.g. 90s or 30m.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def check_safe_to_stop(
    target: ConnectionConfig,
    *,
    ids: tuple[int, ...],
    rack: str | None,
    margin: int,
    accepted_topics: tuple[str, ...],
    wait_s: float | None,
    as_json: bool,
) -> None:
    """Check if brokers or controllers are safe to stop.

    The given nodes are checked as if they stopped at the same time. Without an ID, each node is checked separately.

    Exits 0 for yes, 1 for no, and 2 if the answer is unknown. A yes requires evidence for every precondition, and
    any that could not be verified are listed. A no explains what would break and what to wait for. Waiting does
    not help a topic that has one replica or needs all of its replicas: the answer is no until you accept its outage.

    Alias: ktui broker may-stop
    """
    require_address(target)
    target = replace(target, limits=target.limits.with_accepted_outages(accepted_topics))
    run_command(
        lambda: safe_to_stop.check_safe_to_stop(
            target, ids, rack=rack, margin=margin, wait_s=wait_s, as_json=as_json
        )
    )


@broker.command()
@click.argument("broker_id", metavar="[ID]", required=False, type=click.IntRange(min=0))
@click.option(
    "--for",
    "duration_s",
    type=Seconds(min=2, max=3_600),
    metavar="DURATION",
    help="Stop measuring after this long.  [default: 10s, or until each metrics endpoint was read twice]",
)
@metrics_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def why(
    target: ConnectionConfig,
    *,
    broker_id: int | None,
    duration_s: float | None,
    broker_metrics: str | None,
    as_json: bool,
) -> None:
    """Find slow brokers and the cause.

    Times a small request to each broker, which reveals stalls but not slow disks or replication. With the brokers'
    metrics, it also splits the latency of writes into phases. No records are written.

    Exits 1 if a broker is slow, or else 2 if a broker could not be measured.
    """
    target = with_metrics(require_address(target), broker_metrics)
    run_command(lambda: diagnose_brokers(target, broker_id, duration_s=duration_s, as_json=as_json))
