"""Prompts for a cluster when none was specified or the user wants to switch."""

import os
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.authentication.server_properties import find_server_configs
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.relaunch import module_command
from ktui.tui.cli.exits import report_internal_error
from ktui.tui.cli.target import NO_ADDRESS, NO_CLUSTER_OPTIONS, is_on_command_line, target_from_options
from ktui.tui.connect.choices import (
    Choice,
    ChoiceLine,
    KeepCluster,
    RunCommand,
    UseProfile,
    UseServerConfig,
    UseTarget,
)
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.profiles.connection import parse_optional_tunnel
from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal
lazy from ktui.tui.application.notifications import show_interruptions
lazy from ktui.tui.connect.app import ConnectApp
lazy from ktui.tui.profiles.profile import Profile
lazy from ktui.tui.themes.palettes import resolve_appearance

type Options = dict[str, Any]
_SANDBOX: Final = "run a local Kafka cluster"
_DEMO: Final = "replay a recorded incident"
_COMMANDS: Final = {"sandbox": ("Start a sandbox", _SANDBOX), "demo": ("Play the demo", _DEMO)}


def choose_target(given: Options, *, current: ConnectionConfig | None = None) -> ConnectionConfig:
    """Show the cluster picker and return the chosen target.

    Exits the process if the user quits, and replaces the process if the user chooses the sandbox or the demo.
    """
    return _resolve_choice(_run_picker(given, current), given, current)


def choose_other_target(given: Options) -> ConnectionConfig | None:
    """Show the cluster picker from the cluster list. Return the chosen target, or None to go back to the list."""
    choice = _run_picker(given, None, first=(ChoiceLine("Back", "to all clusters", KeepCluster()),))
    return None if isinstance(choice, KeepCluster) else _resolve_choice(choice, given, None)


def _run_picker(
    given: Options, current: ConnectionConfig | None, first: tuple[ChoiceLine, ...] = ()
) -> Choice:
    """Run the cluster picker and return the user's choice. Exits the process on quit or crash."""
    terminal.prepare()

    config = read_config()
    via = parse_optional_tunnel(given["via"]) if current is None else None
    if via is not None:
        via.log_in()
    app = ConnectApp(
        [*first, *picker_entries(config, current)],
        file=config.path,
        taken=frozenset(config.profiles),
        appearance=resolve_appearance(config),
        via=via,
    )
    show_interruptions(app)
    choice = app.run()
    if app.failure is not None:
        terminal.leave(report_internal_error(app.failure))
    if choice is None:
        terminal.leave(app.return_code or 0)
    return choice


def picker_entries(config: Config, current: ConnectionConfig | None) -> Iterator[ChoiceLine]:
    """Yield the picker's entries: the current cluster, profiles, the form, sandbox, demo and local brokers."""
    if current is not None:
        yield ChoiceLine("Back", f"to {safe(_target_name(current))}", KeepCluster())
    for profile in config.profiles.values():
        yield ChoiceLine(safe(profile.name), safe(_describe_profile(profile)), UseProfile(profile.name))
    yield ChoiceLine("Connect to a cluster", "enter an address, and optionally save a profile", None)
    for command, (title, detail) in _COMMANDS.items():
        yield ChoiceLine(title, detail, RunCommand(command))
    for path in find_server_configs():
        yield ChoiceLine("Use broker's credentials", f"read-only  {safe(path)}", UseServerConfig(path))


def _target_name(target: ConnectionConfig) -> str:
    """Return the target's profile name, or else its first address."""
    addresses = target.bootstrap_servers or target.bootstrap_controllers
    return target.name or str(addresses[0] if addresses else target.zookeeper)


def _describe_profile(profile: Profile) -> str:
    """Return a one-line summary of the profile's environment, read-only flag and addresses."""
    addresses = profile.bootstrap_servers or profile.bootstrap_controllers
    location = ", ".join(map(str, addresses)) or f"ZooKeeper {profile.zookeeper}"
    labels = [profile.environment or "", "read-only" if profile.is_read_only else ""]
    return "  ".join(filter(None, (*labels, location)))


def _resolve_choice(choice: Choice, given: Options, current: ConnectionConfig | None) -> ConnectionConfig:
    """Return the target for a choice from the picker, or replace the process if the choice is another command."""
    if current is not None:
        given = {**given, **NO_CLUSTER_OPTIONS}
    match choice:
        case UseTarget(target=target):
            return replace(
                target,
                typed_words=("--via", target.via.suggested_value)
                if target.via and is_on_command_line("via")
                else (),
                is_read_only=given["read_only"],
                expect_cluster_id=given["expect_cluster_id"],
                live_log=bool(given["live_log"]),
                configs_from_brokers=bool(given.get("configs_from_brokers")),
            )
        case UseProfile(name=name):
            return target_from_options({**given, **NO_ADDRESS, "profile": name})
        case UseServerConfig(path=path):
            local = {"profile": None, "via": None, "allow_writes": False, "server_config": path}
            return target_from_options({**given, **NO_ADDRESS, **local})
        case KeepCluster() if current is not None:
            return current
        case RunCommand(name=name):
            os.execv(sys.executable, module_command("ktui", name))
    raise AssertionError(choice)


type ClusterPicker = Callable[[ConnectionConfig | None], ConnectionConfig]
"""A function that takes the current cluster, if any, and returns the cluster that the user chose."""
