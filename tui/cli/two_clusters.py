"""The `--source` and `--target` options of the commands that read two clusters."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final, NamedTuple
lazy from contextlib import AsyncExitStack

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, ConfigError, WrongClusterError
from ktui.adapters.live.advice import with_advice
from ktui.tui.cli.options import complete_profile_lazily, has_address, validate_profile_name, with_options
from ktui.tui.cli.target import ADDRESSES, is_on_command_line
lazy from ktui.adapters.live.sides import open_side
lazy from ktui.adapters.topics.diff.side import Side
lazy from ktui.tui.cli.connection_notes import print_connection_notes
lazy from ktui.tui.profiles.config import read_config
lazy from ktui.tui.profiles.connection import profile_connection_config

_ONE_CLUSTER_OPTIONS: Final = (*ADDRESSES, "profile", "command_config", "via", "expect_cluster_id")


class NamedCluster(NamedTuple):
    """A cluster with the name that the output uses for it."""

    name: str
    config: ConnectionConfig


def source_and_target_options(source_help: str, target_help: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the options, as the parameters `source_profile` and `target_profile`."""
    return with_options(
        *(
            click.option(
                f"--{role}",
                f"{role}_profile",
                metavar="PROFILE",
                callback=validate_profile_name,
                shell_complete=complete_profile_lazily,
                help=text,
            )
            for role, text in (("source", source_help), ("target", target_help))
        )
    )


def resolve_clusters(
    given: ConnectionConfig, source_profile: str | None, target_profile: str | None
) -> tuple[NamedCluster | None, NamedCluster]:
    """Return the source, if there is one, and the target. The connection options stand in for one omitted profile.

    Raises UsageError or ConfigError.
    """
    if source_profile and target_profile:
        for option in filter(is_on_command_line, _ONE_CLUSTER_OPTIONS):
            flag = f"--{option.replace('_', '-')}"
            raise click.UsageError(
                f"{flag} is ambiguous with both --source and --target. Omit one of the three."
            )
    unnamed = NamedCluster(_display_name(given), given) if has_address(given) else None
    source = _from_profile("--source", source_profile, given) if source_profile else None
    if target_profile:
        return source or unnamed, _from_profile("--target", target_profile, given)
    if unnamed is None:
        raise click.UsageError("no target cluster specified. Use --target PROFILE, or -b HOST:PORT.")
    return source, unnamed


def resolve_target(
    given: ConnectionConfig, source_profile: str | None, target_profile: str | None
) -> NamedCluster:
    """Return the only cluster of a comparison with files. Raises UsageError or ConfigError."""
    if source_profile:
        raise click.UsageError(
            "--source cannot be combined with --source-file. Name the cluster with --target."
        )
    for option in filter(is_on_command_line, _ONE_CLUSTER_OPTIONS if target_profile else ()):
        flag = f"--{option.replace('_', '-')}"
        raise click.UsageError(
            f"{flag} is ambiguous with both --source-file and --target. Omit {flag} or --target."
        )
    return resolve_clusters(given, None, target_profile)[1]


def _display_name(config: ConnectionConfig) -> str:
    addresses = (*config.bootstrap_servers, *config.bootstrap_controllers)
    return config.name or (str(addresses[0]) if addresses else str(config.zookeeper))


def _from_profile(flag: str, name: str, given: ConnectionConfig) -> NamedCluster:
    profiles = read_config()
    try:
        profile = profiles.profile(name)
    except ConfigError as error:
        raise ConfigError(str(error).replace("--profile", flag, 1)) from None
    config = replace(profile_connection_config(profile), timeout_s=given.timeout_s)
    print_connection_notes(config)
    if config.via is not None:
        config.via.log_in()
    return NamedCluster(name, config)


async def open_named(stack: AsyncExitStack, cluster: NamedCluster, *, needs_configs: bool = True) -> Side:
    """Open a cluster. An error names it, and never has exit code 1, which these commands keep for their findings."""
    try:
        return await open_side(stack, *cluster, needs_configs=needs_configs)
    except WrongClusterError:
        raise
    except AdapterError as error:
        raise AdapterError(f"cannot read {cluster.name}: {with_advice(error)}") from error
