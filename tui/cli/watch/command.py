"""The options of `ktui watch`."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from ktui.tui.cli.amounts import Bytes, Seconds
from ktui.tui.cli.connect_option import connect_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import add_connection_options

_NOT_HERE: Final = {"profile": None, "read_only": False, "allow_writes": False}
"""It takes several profiles, and changes nothing."""


def _connection_options(command: Callable[..., None]) -> Callable[..., None]:
    """The usual ones, with a -p that may be given again."""
    made: Any = add_connection_options(command)
    (one,) = (option for option in made.__click_params__ if option.name == "profile")
    made.__click_params__ = [option for option in made.__click_params__ if option.name not in _NOT_HERE]
    several = click.option(
        "-p",
        "--profile",
        "names",
        multiple=True,
        metavar="NAME",
        shell_complete=lambda context, _, begun: one.shell_complete(context, begun),
        help="A profile of config.toml; give it again for more. Without it and without an address: all.",
    )
    return several(command)


@click.command()
@click.option(
    "--listen",
    default="127.0.0.1:9308",
    show_default=True,
    metavar="HOST:PORT",
    help="Where Prometheus finds /metrics, and /metrics/PROFILE. There is no login.",
)
@click.option(
    "--each-partition",
    is_flag=True,
    help="Keep a sample for each partition above 10,000 partitions, instead of one for each topic.",
)
@click.option(
    "--alert",
    "urls",
    multiple=True,
    envvar="KTUI_ALERT",
    metavar="URL",
    help="An Alertmanager (the path ends in /api/v2/alerts) or any webhook; give it again for more. "
    "With a token in it: KTUI_ALERT, or alerts in the profile.",
)
@click.option(
    "--alert-command",
    "commands",
    multiple=True,
    metavar="CMD",
    help="Started without a shell for each alert, which it reads as JSON from its standard input.",
)
@click.option(
    "--record",
    type=click.Path(file_okay=False),
    metavar="FOLDER",
    help="Record each cluster to a folder within it; the console opens that with :earlier.",
)
@click.option(
    "--record-keep",
    type=Seconds(min=3_600),
    metavar="SECONDS",
    help="How long recordings are kept; the default is 14d.",
)
@click.option(
    "--record-max-size",
    type=Bytes(min=1_000_000),
    metavar="SIZE",
    help="The most that is kept of each cluster; the default is 5G.",
)
@click.option("--test-alert", is_flag=True, help="Send one alert to each receiver, and end.")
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
    **given: Any,
) -> None:
    """Watch clusters while nobody looks: metrics for Prometheus, alerts by cause, recordings.

    An alert is told once when its problem has lasted for its hold, and once when it has been well for a minute, also
    over a restart. It runs until it is interrupted, and changes nothing. The signal USR1 tries a refused login again.
    """
    from ktui.adapters.recordings.folders.writer import Keeping
    from ktui.tui.cli.log import start_log
    from ktui.tui.cli.watch import running
    from ktui.tui.cli.watch.choice import choose

    if not record and (record is not None or record_keep or record_max_size):
        raise click.UsageError("name the folder of the recordings with --record FOLDER")
    names = (*_take_from_before(given), *names)
    start_log(given["log_file"], given["log_level"])
    address, common = running.listening_at(listen), running.receivers_of(urls, commands)
    chosen = choose(names, given, connect)
    if test_alert:
        run_command(lambda: running.send_test_alerts(chosen, common, as_json=as_json))
    keeping = Keeping(record_keep or Keeping().seconds, record_max_size or Keeping().bytes)
    plan = running.Plan(address, common, each_partition, as_json, Path(record) if record else None, keeping)
    run_command(lambda: running.watch(chosen, plan))


def _take_from_before(given: dict[str, Any]) -> tuple[str, ...]:
    """Options before the command's name count where they are not given after it; gives the profile typed there."""
    context = click.get_current_context()
    root = context.find_root()
    before: dict[str, Any] = root.obj or {}
    for name in given.keys() & before.keys():
        if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
            given[name] = before[name]
    given |= {**_NOT_HERE, "profile": before.get("profile")}
    return (given["profile"],) if root.get_parameter_source("profile") is ParameterSource.COMMANDLINE else ()
