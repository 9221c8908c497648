"""From the connection options, and the profile that they name, to a target."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

import click
from click.core import ParameterSource

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.tui.profiles.opening import profile_target
from ktui.tui.profiles.opening import route_of as route_of

if TYPE_CHECKING:
    from ktui.tui.profiles.profile import Profile

ADDRESSES: Final = ("bootstrap_server", "bootstrap_controller", "zookeeper")
NO_ADDRESS: Final = dict.fromkeys((*ADDRESSES, "command_config", "controller_command_config", "zk_config"))
"""A profile has its own."""
OF_ONE_CLUSTER: Final = {
    "via": None, "allow_writes": False, "live_log": None, "expect_cluster_id": None,
}  # fmt: skip
"""What was typed for the cluster that one leaves. `--read-only` is about this console, wherever it goes."""


def target_of(given: dict[str, Any]) -> ConnectionConfig:
    """ConfigError for what cannot be used. What was typed counts more than the profile, and that more than
    the environment; addresses that were typed take the place of all of the profile's."""
    profile = _profile(given["profile"]) if given["profile"] else None
    typed = _typed(given, profile)
    if profile is None:
        return _bare(typed)
    return _of_profile(profile, typed)


def _profile(name: str) -> Profile:
    from ktui.tui.profiles.config import read_config

    return read_config().profile(name)


def _typed(given: dict[str, Any], profile: Profile | None) -> dict[str, Any]:
    """The options without those from the environment that a profile named on the command line overrides."""
    if profile is None or _source("profile") is not ParameterSource.COMMANDLINE:
        return given
    return without_environment(given)


def without_environment(given: dict[str, Any]) -> dict[str, Any]:
    """What was typed, and the usual values."""
    return {
        name: None if _source(name) is ParameterSource.ENVIRONMENT else value for name, value in given.items()
    }


def is_typed(name: str) -> bool:
    """Whether an option stands on the command line."""
    return _source(name) is ParameterSource.COMMANDLINE


def _source(name: str) -> ParameterSource | None:
    """Where an option's value came from; it may stand before the command's name or after it."""
    context: click.Context | None = click.get_current_context()
    found: ParameterSource | None = None
    while context is not None and found is not ParameterSource.COMMANDLINE:
        found = context.get_parameter_source(name) or found
        context = context.parent
    return found


def _bare(given: dict[str, Any]) -> ConnectionConfig:
    servers, controllers = given["bootstrap_server"], given["bootstrap_controller"]
    via = route_of(given["via"])
    return ConnectionConfig(
        bootstrap_servers=parse_addresses(servers, "--bootstrap-server") if servers else (),
        bootstrap_controllers=parse_addresses(controllers, "--bootstrap-controller") if controllers else (),
        zookeeper=given["zookeeper"] or None,
        command_config=given["command_config"],
        controller_command_config=given["controller_command_config"],
        zk_config=given["zk_config"],
        via=via,
        typed_words=("--via", via.written) if via is not None else (),
        live_log=bool(given["live_log"]),
        is_read_only=given["read_only"],
        allows_writes=given["allow_writes"],
        expect_cluster_id=given["expect_cluster_id"],
        timeout_s=given["timeout_s"],
    )


def _of_profile(profile: Profile, given: dict[str, Any]) -> ConnectionConfig:
    typed = _bare(given)
    addresses = typed if any(given[name] for name in ADDRESSES) else profile
    # Nobody is asked for a secret that a file of the command line takes the place of.
    own = profile_target(
        replace(
            profile,
            client=None if typed.command_config else profile.client,
            controller_client=None if typed.controller_command_config else profile.controller_client,
        )
    )
    return replace(
        own,
        bootstrap_servers=addresses.bootstrap_servers,
        bootstrap_controllers=addresses.bootstrap_controllers,
        zookeeper=addresses.zookeeper,
        command_config=typed.command_config or own.command_config,
        controller_command_config=typed.controller_command_config or own.controller_command_config,
        zk_config=typed.zk_config or own.zk_config,
        via=typed.via or own.via,
        typed_words=(*typed.typed_words, *_overriding_words(given)),
        places={} if typed.via else own.places,
        expect_cluster_id=typed.expect_cluster_id or own.expect_cluster_id,
        live_log=own.live_log if given["live_log"] is None else typed.live_log,
        is_read_only=typed.is_read_only or (own.is_read_only and not typed.allows_writes),
        allows_writes=typed.allows_writes or own.allows_writes,
        timeout_s=typed.timeout_s,
    )


def _overriding_words(given: dict[str, Any]) -> list[str]:
    """The addresses and files that were given beside a profile, as options."""
    return [
        word for name in NO_ADDRESS if given[name] for word in (f"--{name.replace('_', '-')}", given[name])
    ]
