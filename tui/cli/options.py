"""The connection options that the console and every command on a cluster share."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import reduce, wraps
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click
from click.core import ParameterSource

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.amounts import Seconds
from ktui.tui.cli.connect_option import connect_option
from ktui.tui.cli.log_options import LOG_OPTIONS
from ktui.tui.tty.charset import ASCII_VARIABLE

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

    from ktui.adapters.client.connections.config import ConnectionConfig

R = TypeVar("R")


def _complete_profile(context: click.Context, option: click.Parameter, begun: str) -> list[CompletionItem]:
    from ktui.tui.cli.completion import complete_profile

    return complete_profile(context, option, begun)


def _named(_: click.Context, __: click.Parameter, name: str | None) -> str | None:
    """An empty one is a variable that is not set: without its guards another cluster could be changed."""
    if name is not None and not name.strip():
        raise click.BadParameter("it is empty; name a profile, or leave the option out")
    return name


def _without_blanks(_: click.Context, __: click.Parameter, text: str | None) -> str | None:
    """As a shell reads an id from a file of Windows."""
    return None if text is None else text.strip()


_OPTIONS = (
    click.option(
        "-b", "--bootstrap-server", metavar="H:P[,H:P]", envvar="KTUI_BOOTSTRAP_SERVER", help="Brokers."
    ),
    click.option(
        "--bootstrap-controller",
        metavar="H:P[,H:P]",
        envvar="KTUI_BOOTSTRAP_CONTROLLER",
        help="KRaft controllers; otherwise they are asked for.",
    ),
    click.option(
        "-z",
        "--zookeeper",
        metavar="H:P[,H:P][/chroot]",
        envvar="KTUI_ZOOKEEPER",
        help="ZooKeeper ensemble; alone it is enough.",
    ),
    click.option(
        "-c",
        "--command-config",
        metavar="FILE",
        envvar="KTUI_COMMAND_CONFIG",
        help="A Java client.properties file (security.protocol, sasl.*, ssl.*).",
    ),
    click.option(
        "--controller-command-config",
        metavar="FILE",
        envvar="KTUI_CONTROLLER_COMMAND_CONFIG",
        help="The same for controller listeners; default: as for brokers.",
    ),
    click.option(
        "--zk-config",
        metavar="FILE",
        envvar="KTUI_ZK_CONFIG",
        help="ZooKeeper digest, SASL, TLS (names of zookeeper-client.properties).",
    ),
    click.option(
        "--via",
        metavar="WAY",
        envvar="KTUI_VIA",
        help="Reach everything through ssh:[USER@]H[:P], socks5://H:P, http://H:P, or 'COMMAND {host} {port}'.",
    ),
    click.option(
        "-p",
        "--profile",
        metavar="NAME",
        envvar="KTUI_PROFILE",
        callback=_named,
        shell_complete=_complete_profile,
        help="A profile of config.toml in the user's configuration folder.",
    ),
    click.option("--read-only", is_flag=True, help="Lock changes; cannot be undone from inside."),
    click.option(
        "--allow-writes", is_flag=True, help="Start unlocked also where the profile says production."
    ),
    click.option(
        "--live-log/--no-live-log",
        default=None,
        help="Follow the metadata log of KRaft controllers. Needs ClusterAction on Cluster: whoever has that "
        "can act as anyone, so use it only where such a login is at home.  [default: off]",
    ),
    click.option(
        "--expect-cluster-id",
        metavar="ID",
        callback=_without_blanks,
        help="Refuse to go on with any other cluster.",
    ),
    click.option(
        "--timeout",
        "timeout_s",
        type=Seconds(min=0.1, max=3600),
        default=10.0,
        show_default=True,
        metavar="SECONDS",
        help="How long a command waits for each answer.",
    ),
    *LOG_OPTIONS,
)

VIEWING_OPTIONS: Final = (
    click.option(
        "--schema-registry",
        metavar="URL",
        envvar="KTUI_SCHEMA_REGISTRY",
        help="Confluent-compatible schema registry for keys and values.",
    ),
    connect_option,
    click.option("--utc", is_flag=True, help="Show times in UTC; the key U switches."),
)
"""Of the console, in a terminal and in a browser."""


def _say_ascii(context: click.Context, option: click.Parameter, value: bool | None) -> None:
    if value is not None:
        os.environ[ASCII_VARIABLE] = "1" if value else "0"


ascii_option = click.option(
    "--ascii/--no-ascii",
    default=None,
    callback=_say_ascii,
    expose_value=False,
    help="Draw signs and frames in ASCII, or never.  [default: as locale and TERM say]",
)

_NAMES: Final = frozenset({
    "bootstrap_server", "bootstrap_controller", "zookeeper", "command_config", "controller_command_config",
    "zk_config", "via", "profile", "live_log", "read_only", "allow_writes", "expect_cluster_id", "timeout_s",
    "log_file", "log_level",
})  # fmt: skip


def connection_options(command: Callable[..., R]) -> Callable[..., R]:
    """Add the options and hand them to the command as one `target: Target` keyword.

    What was given before the command's name counts where it is not given after it.
    """

    @wraps(command)
    def with_target(**given: Any) -> R:
        context = click.get_current_context()
        before: dict[str, Any] = context.find_root().obj or {}
        for name in _NAMES & before.keys():
            if context.get_parameter_source(name) is not ParameterSource.COMMANDLINE:
                given[name] = before[name]
        target = take_target(given)
        if target.via is not None:
            target.via.log_in()
        return command(target=target, **given)

    return add_connection_options(with_target)


def add_connection_options(command: Callable[..., R]) -> Callable[..., R]:
    """Add the options as they are."""
    return with_options(*_OPTIONS)(command)


def with_options(*options: Callable[[Any], Any]) -> Callable[[Callable[..., R]], Callable[..., R]]:
    """Several options as one decorator; the help lists them in this order."""
    return lambda command: reduce(lambda inner, option: option(inner), reversed(options), command)


def take_target(given: dict[str, Any]) -> ConnectionConfig:
    """Take the connection options out of what was given; starts the log as they say."""
    return target_from(take_connection(given))


def take_connection(given: dict[str, Any]) -> dict[str, Any]:
    """Take the connection options out of what was given."""
    return {name: given.pop(name) for name in _NAMES}


def target_from(taken: dict[str, Any]) -> ConnectionConfig:
    """The target of these options; starts the log as they say."""
    from ktui.tui.cli.log import start_log
    from ktui.tui.cli.target import target_of

    start_log(taken["log_file"], taken["log_level"])
    if taken["read_only"] and taken["allow_writes"]:
        raise ConfigError("--read-only and --allow-writes exclude each other")
    return target_of(taken)


def has_address(target: ConnectionConfig) -> bool:
    """Whether it says of a cluster where it is."""
    return bool(target.bootstrap_servers or target.bootstrap_controllers or target.zookeeper)


def require_address(target: ConnectionConfig) -> ConnectionConfig:
    """The target; ConfigError when it has no address."""
    if has_address(target):
        return target
    raise ConfigError(
        "no cluster given: name brokers with -b HOST:PORT or ZooKeeper with -z HOST:PORT "
        "(or set KTUI_BOOTSTRAP_SERVER, KTUI_ZOOKEEPER), or name a profile with -p NAME"
    )
