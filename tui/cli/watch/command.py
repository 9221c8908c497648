"""The `ktui watch` command and its options."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from ktui.tui.cli.connect_option import connect_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import add_connection_options
from ktui.tui.cli.param_types import Bytes, Seconds
lazy from ktui.adapters.recordings.directories.writer import RecordingRetention
lazy from ktui.tui.cli.log import start_log
lazy from ktui.tui.cli.watch import runner
lazy from ktui.tui.cli.watch.selection import select_watch_targets

_OMITTED_OPTIONS: Final = {"profile": None, "read_only": False, "allow_writes": False}
"""The standard options that `watch` omits, with their defaults. It takes several profiles and changes nothing."""


def _connection_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the standard connection options to a command, with a repeatable -p and no write options."""
    decorated: Any = add_connection_options(command)
    (profile_option,) = (option for option in decorated.__click_params__ if option.name == "profile")
    decorated.__click_params__ = [
        option for option in decorated.__click_params__ if option.name not in _OMITTED_OPTIONS
    ]
    repeatable_profile = click.option(
        "-p",
        "--profile",
        "names",
        multiple=True,
        metavar="NAME",
        shell_complete=lambda context, _, incomplete: profile_option.shell_complete(context, incomplete),
        help="Watch this profile from config.toml (repeatable).  [default: all profiles, unless you "
        "specify an address]",
    )
    return repeatable_profile(command)


@click.command(cls=CliCommand)
@click.option(
    "--listen",
    default="127.0.0.1:9308",
    show_default=True,
    metavar="HOST:PORT",
    help="Address on which to serve /metrics and /metrics/PROFILE. There is no authentication.",
)
@click.option(
    "--per-partition",
    "--each-partition",
    "each_partition",
    is_flag=True,
    help="Always export per-partition metrics. By default, clusters with more than 10,000 partitions export "
    "per-topic metrics.",
)
@click.option(
    "--interval",
    type=Seconds(min=5, max=60),
    default="5s",
    show_default=True,
    metavar="DURATION",
    help="How often to read offsets and consumer groups. Match your scrape interval to save CPU time. Broker and "
    "partition failures are detected just as quickly.",
)
@click.option(
    "--alert",
    "urls",
    multiple=True,
    envvar="KTUI_ALERT",
    metavar="URL",
    help="Send alerts to this webhook, or to Alertmanager if the path ends in /api/v2/alerts (repeatable). Put a "
    "URL that contains a token in KTUI_ALERT or the profile's alerts setting instead.",
)
@click.option(
    "--alert-command",
    "commands",
    multiple=True,
    metavar="CMD",
    help="Run this command for each alert, without a shell. The command receives the alert as JSON on standard "
    "input.",
)
@click.option(
    "--record",
    type=click.Path(file_okay=False),
    metavar="DIR",
    help="Record each cluster to a subdirectory of DIR. Open the recordings in the console with :earlier.",
)
@click.option(
    "--record-keep",
    type=Seconds(min=3_600),
    metavar="DURATION",
    help="How long to keep recordings.  [default: 14d]",
)
@click.option(
    "--record-max-size",
    type=Bytes(min=1_000_000),
    metavar="SIZE",
    help="Maximum size of each cluster's recordings.  [default: 5G]",
)
@click.option("--test-alert", is_flag=True, help="Send a test alert to each receiver and exit.")
@click.option("--json", "as_json", is_flag=True, help="Print each alert as a line of JSON.")
@connect_option
@_connection_options
def watch(
    *,
    names: tuple[str, ...],
    listen: str,
    each_partition: bool,
    urls: tuple[str, ...],
    commands: tuple[str, ...],
    record: str | None,
    record_keep: float | None,
    record_max_size: int | None,
    test_alert: bool,
    as_json: bool,
    connect: str | None,
    interval: float = 5.0,
    **given: Any,
) -> None:
    """Export Prometheus metrics and send alerts.

    An alert fires once after its pending period, and resolves when the problem has been gone for a minute. Alert
    state survives a restart.

    Runs until interrupted and never changes the cluster. Send SIGUSR1 to retry after an authentication failure.
    """
    if not record and (record is not None or record_keep or record_max_size):
        raise click.UsageError("recording requires a directory. Use --record DIR")
    names = (*_inherit_root_options(given), *names)
    start_log(given["log_file"], given["log_level"])
    address = runner.parse_listen_address(listen)
    common = runner.create_receivers(urls, commands)
    targets = select_watch_targets(names, given, connect)
    if test_alert:
        run_command(lambda: runner.send_test_alerts(targets, common, as_json=as_json))
    keeping = RecordingRetention(
        record_keep or RecordingRetention().seconds, record_max_size or RecordingRetention().bytes
    )
    plan = runner.WatchOptions(
        address, common, each_partition, as_json, Path(record) if record else None, keeping, interval
    )
    run_command(lambda: runner.watch(targets, plan))


def _inherit_root_options(given: dict[str, Any]) -> tuple[str, ...]:
    """Fill `given` with options from before the subcommand, unless they are repeated after it.

    Returns the profile named before the subcommand, as a tuple of at most one name.
    """
    context = click.get_current_context()
    root = context.find_root()
    root_options: dict[str, Any] = root.obj or {}
    for name in given.keys() & root_options.keys():
        if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
            given[name] = root_options[name]
    given |= {**_OMITTED_OPTIONS, "profile": root_options.get("profile")}
    return (given["profile"],) if root.get_parameter_source("profile") is ParameterSource.COMMANDLINE else ()
