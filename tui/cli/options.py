"""The connection options shared by the console and by every command that connects to a cluster."""

import os
from collections.abc import Callable
from functools import reduce, wraps
from typing import Any, Final
lazy from dataclasses import replace

import click
from click.core import ParameterSource
lazy from click.shell_completion import CompletionItem

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.connect_option import connect_option
from ktui.tui.cli.context_keys import CHANGE_JSON, DRY_RUN, TARGET
from ktui.tui.cli.log_options import LOG_OPTIONS
from ktui.tui.cli.param_types import Seconds
from ktui.tui.tty.charset import ASCII_VARIABLE
lazy from ktui.adapters.client.connections.cluster_options import cluster_options
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.common.suggestions import naming_cluster
lazy from ktui.tui.cli.change_report import current_report, reporting_changes
lazy from ktui.tui.cli.completion import complete_profile
lazy from ktui.tui.cli.connection_notes import print_connection_notes
lazy from ktui.tui.cli.guarded_clusters import with_known_profiles
lazy from ktui.tui.cli.guesses.errors import check_short_option
lazy from ktui.tui.cli.log import start_log
lazy from ktui.tui.cli.target import target_from_options, with_file_addresses


def complete_profile_lazily(
    context: click.Context, option: click.Parameter, begun: str
) -> list[CompletionItem]:
    """Complete a profile name, importing the completion module only when it is needed."""
    return complete_profile(context, option, begun)


def validate_profile_name(_: click.Context, __: click.Parameter, name: str | None) -> str | None:
    """Reject an empty profile name, which usually comes from an unset shell variable.

    Ignoring it could change another cluster without the profile's guards.
    """
    if name is not None and not name.strip():
        raise click.BadParameter("the name is empty. Specify a profile, or omit the option")
    return name


def _strip_whitespace(_: click.Context, __: click.Parameter, text: str | None) -> str | None:
    """Strip surrounding whitespace, such as the carriage return that a shell reads from a Windows file."""
    return None if text is None else text.strip()


_OPTIONS = (
    click.option(
        "-b",
        "--bootstrap-server",
        metavar="HOST:PORT",
        envvar="KTUI_BOOTSTRAP_SERVER",
        help="Brokers to connect to (comma-separated).",
    ),
    click.option(
        "--bootstrap-controller",
        metavar="HOST:PORT",
        envvar="KTUI_BOOTSTRAP_CONTROLLER",
        help="KRaft controllers to connect to (comma-separated).  [default: discovered from the brokers]",
    ),
    click.option(
        "-z",
        "--zookeeper",
        metavar="HOST:PORT[/CHROOT]",
        envvar="KTUI_ZOOKEEPER",
        help="ZooKeeper servers to connect to (comma-separated). Works without -b.",
    ),
    click.option(
        "-c",
        "--command-config",
        metavar="FILE",
        envvar="KTUI_COMMAND_CONFIG",
        help="Client properties for TLS and SASL, in Java or librdkafka format. Also supplies the brokers "
        "if no other option does.",
    ),
    click.option(
        "--server-config",
        metavar="FILE",
        help="Connect with a broker's own server.properties and credentials. Changes need --allow-writes.",
    ),
    click.option(
        "--controller-command-config",
        metavar="FILE",
        envvar="KTUI_CONTROLLER_COMMAND_CONFIG",
        help="Client properties for controller listeners.  [default: same as for brokers]",
    ),
    click.option(
        "--zk-config",
        metavar="FILE",
        envvar="KTUI_ZK_CONFIG",
        help="ZooKeeper client properties for digest authentication, SASL and TLS.",
    ),
    click.option(
        "--via",
        metavar="ROUTE",
        envvar="KTUI_VIA",
        help="Connect through SSH, a proxy or a command: ssh:[USER@]HOST[:PORT], socks5://HOST:PORT, "
        "http://HOST:PORT or 'COMMAND {host} {port}'.",
    ),
    click.option(
        "-p",
        "--profile",
        metavar="NAME",
        envvar="KTUI_PROFILE",
        callback=validate_profile_name,
        shell_complete=complete_profile_lazily,
        help="Use a profile from config.toml.",
    ),
    click.option(
        "--read-only", is_flag=True, help="Disable all changes. Cannot be turned off from the console."
    ),
    click.option(
        "--allow-writes",
        is_flag=True,
        help="Allow changes with a production or read-only profile, or with --server-config.",
    ),
    click.option(
        "--live-log/--no-live-log",
        default=None,
        help="Follow the KRaft metadata log. Requires ClusterAction on Cluster, a permission that lets a "
        "principal act as any user. Use this option only on hosts that you trust with broker credentials.  "
        "[default: off]",
    ),
    click.option(
        "--configs-from-brokers",
        is_flag=True,
        default=None,
        help="Always read topic configs from ZooKeeper-mode brokers. While ZooKeeper is down, each run can block a "
        "broker thread.",
    ),
    click.option(
        "--expect-cluster-id",
        metavar="ID",
        callback=_strip_whitespace,
        help="Fail if the cluster has a different ID.",
    ),
    click.option(
        "--timeout",
        "timeout_s",
        type=Seconds(min=0.1, max=3600),
        default=10.0,
        show_default=True,
        metavar="DURATION",
        help="How long to wait for each response.",
    ),
    *LOG_OPTIONS,
)

VIEWING_OPTIONS: Final = (
    click.option(
        "--schema-registry",
        metavar="URL",
        envvar="KTUI_SCHEMA_REGISTRY",
        help="Schema Registry (Confluent-compatible) for decoding keys and values.",
    ),
    connect_option,
    click.option("--utc", is_flag=True, help="Show times in UTC (toggle with U)."),
)
"""The options that the console accepts both in a terminal and in a browser."""


def _export_ascii_option(context: click.Context, option: click.Parameter, value: bool | None) -> None:
    """Store the value of `--ascii/--no-ascii` in the environment, if the option was given."""
    if value is not None:
        os.environ[ASCII_VARIABLE] = "1" if value else "0"


ascii_option = click.option(
    "--ascii/--no-ascii",
    default=None,
    callback=_export_ascii_option,
    expose_value=False,
    help="Force or disable ASCII symbols and borders.  [default: detected from the locale and TERM]",
)

dry_run_option: Final = click.option(
    "--dry-run", DRY_RUN, is_flag=True, help="Show the plan without changing anything."
)
"""The option of every command that changes something. `connection_options` stores its value in the target."""

_CONNECTION_PARAMS: Final = frozenset({
    "bootstrap_server", "bootstrap_controller", "zookeeper", "command_config", "controller_command_config",
    "zk_config", "via", "profile", "live_log", "read_only", "allow_writes", "expect_cluster_id", "timeout_s",
    "log_file", "log_level", "server_config", "configs_from_brokers",
})  # fmt: skip


def connection_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the connection options to a command, and pass them to it as a single `target` keyword argument.

    An option before the command name applies unless it is also given after the name.
    """

    @wraps(command)
    def with_target(**given: Any) -> R:
        """Build the target from the options, authenticate to its tunnel if it has one, and call the command."""
        context = click.get_current_context()
        _reject_other_meanings(context)
        root_options: dict[str, Any] = context.find_root().obj or {}
        for name in _CONNECTION_PARAMS & root_options.keys():
            if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
                given[name] = root_options[name]
        makes_changes = DRY_RUN in given
        is_dry_run = _pop_dry_run(context, given)
        target = pop_target(given)
        if is_dry_run:
            target = replace(target, is_dry_run=True)
        context.meta[TARGET] = target
        if target.via is not None:
            target.via.log_in()
        with naming_cluster(cluster_options(target)):
            return _run_change(command, target, given) if makes_changes else command(target=target, **given)

    return add_connection_options(with_target)


def _reject_other_meanings(context: click.Context) -> None:
    """Explain `-p 3`, `-c 10` and `-c KEY=VALUE`, which mean something else in rpk and kcat."""
    for flag, name in (("-p", "profile"), ("-c", "command_config")):
        value = context.params.get(name) or ""
        is_typed = context.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if is_typed and (value.isdecimal() or "=" in value):
            check_short_option(context, flag, value)


def _run_change[R](command: Callable[..., R], target: ConnectionConfig, given: dict[str, Any]) -> R:
    """Call a command that can make changes, with the profiles that may guard its cluster."""
    with reporting_changes():
        if given.pop(CHANGE_JSON, False):
            if given.get("exports"):
                raise click.UsageError("--json and --export cannot be used together.")
            current_report().use_json()
        return command(target=with_known_profiles(target), **given)


def _pop_dry_run(context: click.Context, given: dict[str, Any]) -> bool:
    """Remove `--dry-run` from `given` and return its value. Raises UsageError if `--execute` was also given."""
    is_dry_run = bool(given.pop(DRY_RUN, False))
    if is_dry_run and any(
        given[param.name or ""] for param in context.command.params if "--execute" in param.opts
    ):
        raise click.UsageError("--dry-run and --execute cannot be used together. Nothing was changed.")
    return is_dry_run


def add_connection_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the connection options to a command as separate parameters, without building a target."""
    return with_options(*_OPTIONS)(command)


def with_options[R](*options: Callable[[Any], Any]) -> Callable[[Callable[..., R]], Callable[..., R]]:
    """Combine several click options into one decorator. The help lists them in the given order."""
    return lambda command: reduce(lambda inner, option: option(inner), reversed(options), command)


def pop_target(given: dict[str, Any]) -> ConnectionConfig:
    """Remove the connection options from `given`, start the log and return the target."""
    return prepare_target(pop_connection_options(given))


def pop_connection_options(given: dict[str, Any]) -> dict[str, Any]:
    """Remove the connection options from `given` and return them."""
    return {name: given.pop(name, None) for name in _CONNECTION_PARAMS}


def prepare_target(taken: dict[str, Any]) -> ConnectionConfig:
    """Start the log, then validate the connection options and build the target. Raises ConfigError if they are
    invalid.
    """
    start_log(taken["log_file"], taken["log_level"])
    if taken["read_only"] and taken["allow_writes"]:
        raise ConfigError("--read-only and --allow-writes cannot be used together")
    target = target_from_options(taken)
    if has_address(target):
        print_connection_notes(target)
    return target


def has_address(target: ConnectionConfig) -> bool:
    """Return whether the target has a broker, controller or ZooKeeper address."""
    return bool(target.bootstrap_servers or target.bootstrap_controllers or target.zookeeper)


def require_address(target: ConnectionConfig) -> ConnectionConfig:
    """Return the target. Raises ConfigError if it has no address."""
    if has_address(target):
        return target
    if target.command_config:
        return with_file_addresses(target)
    raise ConfigError(
        "no cluster specified. Use -b HOST:PORT for brokers, -z HOST:PORT for ZooKeeper, or -p NAME "
        "for a profile. You can also set KTUI_BOOTSTRAP_SERVER or KTUI_ZOOKEEPER."
    )
