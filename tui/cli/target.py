"""Builds a `ConnectionConfig` from the connection options and the profile that they select."""

import contextlib
from dataclasses import replace
from typing import Any, Final

import click
from click.core import ParameterSource

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.tui.profiles.connection import parse_optional_tunnel, profile_connection_config
lazy from ktui.adapters.client.authentication.client_file import ClientFile
lazy from ktui.adapters.client.tunnels.tunnel import Tunnel
lazy from ktui.tui.cli.server_config import with_server_config
lazy from ktui.tui.profiles.config import read_config
lazy from ktui.tui.profiles.profile import Profile
lazy from ktui.tui.profiles.safeguards import is_at_own_address

ADDRESSES: Final = ("bootstrap_server", "bootstrap_controller", "zookeeper", "server_config")
NO_ADDRESS: Final = dict.fromkeys((*ADDRESSES, "command_config", "controller_command_config", "zk_config"))
"""Overrides that clear the address and config file options, so that a profile's own values apply."""
NO_CLUSTER_OPTIONS: Final = {
    "via": None, "allow_writes": False, "live_log": None, "expect_cluster_id": None, "configs_from_brokers": None,
}  # fmt: skip
"""Overrides that clear the options meant for one cluster only, for use when switching to another.

`--read-only` is not cleared, because it applies to the console on every cluster.
"""


def target_from_options(given: dict[str, Any], *, reads_secrets: bool = True) -> ConnectionConfig:
    """Build the connection config from the options. Raises ConfigError if they are invalid.

    The command line overrides the profile, which overrides the environment. Any address on the command line
    replaces all of the profile's addresses.
    """
    profile = _load_profile(given["profile"]) if given["profile"] else None
    if profile is not None and not reads_secrets:
        profile = replace(profile, client=None, controller_client=None)
    if given.get("server_config"):
        return _target_with_server_config(profile, without_environment(given))
    options = _effective_options(given, profile)
    if profile is not None:
        return _target_with_profile(profile, options)
    target = _target_without_profile(options)
    with contextlib.suppress(ConfigError):  # `require_address` reports it, if the command needs a cluster.
        target = with_file_addresses(target)
    return target


def with_file_addresses(target: ConnectionConfig) -> ConnectionConfig:
    """Take the brokers from the client properties if nothing else names them. Raises ConfigError."""
    if target.bootstrap_servers or target.zookeeper or not target.command_config:
        return target

    return replace(target, bootstrap_servers=ClientFile(target.command_config).bootstrap_servers())


def _target_with_server_config(profile: Profile | None, given: dict[str, Any]) -> ConnectionConfig:
    """Build a connection config from a broker's file, overridden by the options.

    A profile adds its guards and masks, but only the command line can send the broker's credentials elsewhere.
    """
    options = {**given, "server_config": None}
    if profile is None:
        return with_server_config(_target_without_profile(options), given["server_config"])
    guards = replace(
        profile, bootstrap_servers=(), bootstrap_controllers=(), zookeeper=None, via=None, places={},
        client=None, controller_client=None, command_config=None, controller_command_config=None, zk_config=None,
        allows_writes=False,
    )  # fmt: skip
    return with_server_config(_target_with_profile(guards, options), given["server_config"])


def _load_profile(name: str) -> Profile:
    return read_config().profile(name)


def _effective_options(given: dict[str, Any], profile: Profile | None) -> dict[str, Any]:
    """Return the options, without values from the environment if the command line names a profile."""
    if profile is None or _parameter_source("profile") is not ParameterSource.COMMANDLINE:
        return given
    return without_environment(given)


def without_environment(given: dict[str, Any]) -> dict[str, Any]:
    """Return the options with every value that came from an environment variable set to None."""
    return {
        name: None if _parameter_source(name) is ParameterSource.ENVIRONMENT else value
        for name, value in given.items()
    }


def is_on_command_line(name: str) -> bool:
    """Return whether the option was given on the command line."""
    return _parameter_source(name) is ParameterSource.COMMANDLINE


def _parameter_source(name: str) -> ParameterSource | None:
    """Return the source of an option's value, checking both before and after the command name."""
    context: click.Context | None = click.get_current_context(silent=True)
    found: ParameterSource | None = None
    while context is not None and found is not ParameterSource.COMMANDLINE:
        found = context.get_parameter_source(name) or found
        context = context.parent
    return found


def _target_without_profile(given: dict[str, Any]) -> ConnectionConfig:
    """Build a connection config from the options alone."""
    servers = given["bootstrap_server"]
    controllers = given["bootstrap_controller"]
    via = parse_optional_tunnel(given["via"])
    return ConnectionConfig(
        bootstrap_servers=parse_addresses(servers, "--bootstrap-server") if servers else (),
        bootstrap_controllers=parse_addresses(controllers, "--bootstrap-controller") if controllers else (),
        zookeeper=given["zookeeper"] or None,
        command_config=given["command_config"],
        controller_command_config=given["controller_command_config"],
        zk_config=given["zk_config"],
        via=via,
        typed_words=_via_args(via, given),
        live_log=bool(given["live_log"]),
        is_read_only=given["read_only"],
        allows_writes=given["allow_writes"],
        expect_cluster_id=given["expect_cluster_id"],
        timeout_s=given["timeout_s"],
        is_timeout_typed=is_on_command_line("timeout_s"),
        configs_from_brokers=bool(given.get("configs_from_brokers")),
    )


def _via_args(via: Tunnel | None, given: dict[str, Any]) -> tuple[str, ...]:
    """Return the `--via` option that a suggested command needs. It inherits `KTUI_VIA`, unless it names a profile."""
    is_inherited = _parameter_source("via") is ParameterSource.ENVIRONMENT and not given.get("profile")
    return () if via is None or is_inherited else ("--via", via.suggested_value)


def _target_with_profile(profile: Profile, given: dict[str, Any]) -> ConnectionConfig:
    """Build a connection config from the profile, overridden by the options."""
    overrides = _target_without_profile(given)
    addresses = overrides if any(given.get(name) for name in ADDRESSES) else profile
    # Do not prompt for a secret that a config file on the command line replaces.
    base = profile_connection_config(
        replace(
            profile,
            via=None if overrides.via else profile.via,
            client=None if overrides.command_config else profile.client,
            controller_client=None if overrides.controller_command_config else profile.controller_client,
        )
    )
    target = replace(
        base,
        bootstrap_servers=addresses.bootstrap_servers,
        bootstrap_controllers=addresses.bootstrap_controllers,
        zookeeper=addresses.zookeeper,
        command_config=overrides.command_config or base.command_config,
        controller_command_config=overrides.controller_command_config or base.controller_command_config,
        zk_config=overrides.zk_config or base.zk_config,
        via=overrides.via or base.via,
        typed_words=(*overrides.typed_words, *_override_args(given)),
        places={} if overrides.via else base.places,
        expect_cluster_id=overrides.expect_cluster_id or base.expect_cluster_id,
        live_log=base.live_log if given["live_log"] is None else overrides.live_log,
        is_read_only=overrides.is_read_only or (base.is_read_only and not overrides.allows_writes),
        allows_writes=overrides.allows_writes or base.allows_writes,
        profile_allows_writes=base.allows_writes and not overrides.allows_writes,
        timeout_s=overrides.timeout_s,
        is_timeout_typed=overrides.is_timeout_typed,
        configs_from_brokers=overrides.configs_from_brokers or base.configs_from_brokers,
    )
    if addresses is profile and overrides.via is None and (profile.bootstrap_servers or profile.zookeeper):
        return target

    return target if is_at_own_address(target, profile) else replace(target, remember_cluster=None)


def _override_args(given: dict[str, Any]) -> list[str]:
    """Return the addresses and config files that override the profile, as command-line arguments."""
    return [
        arg for name in NO_ADDRESS if given.get(name) for arg in (f"--{name.replace('_', '-')}", given[name])
    ]
