"""Select the clusters to watch from the command-line options."""

import io
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ktui.adapters.client.connections.cluster_options import options_with_zookeeper
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.open_files import raise_open_file_limit
from ktui.adapters.watch.alerts.receivers import Receiver, WebReceiver
from ktui.frozen import frozen
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.connection_notes import print_connection_notes
from ktui.tui.cli.console import primary_address
from ktui.tui.cli.options import require_address
from ktui.tui.cli.target import (
    ADDRESSES,
    NO_ADDRESS,
    is_on_command_line,
    target_from_options,
    without_environment,
)
from ktui.tui.profiles.alert_table import resolve_alert_urls
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.connection import unattended_connection_config
from ktui.tui.profiles.profile import Profile
from ktui.tui.profiles.table import ConfigTable

_SINGLE_CLUSTER_OPTIONS: Final = (
    *NO_ADDRESS, "via", "live_log", "expect_cluster_id", "configs_from_brokers",
)  # fmt: skip


@frozen
class WatchTarget:
    """A cluster selected for watching: its name, a loader for its connection config, and its profile."""

    name: str
    open_target: Callable[[], ConnectionConfig]
    profile: Profile | None = None
    options: Sequence[str] = ()
    """The options that select the cluster in a suggested command."""

    def receivers(self) -> list[Receiver]:
        """Create the alert receivers configured in the profile. Raises ConfigError if one is invalid."""
        return [load() for load in self.receiver_loaders().values()]

    def receiver_loaders(self) -> dict[str, Callable[[], Receiver]]:
        """Return a factory for each of the profile's alert receivers, keyed by setting name.

        Each factory reads the receiver's address when it is called.
        """
        setting = f"profiles.{self.name}.alerts"
        tables = () if self.profile is None else self.profile.alerts
        return {
            f"{setting}[{index}]": partial(_create_receiver, table, setting)
            for index, table in enumerate(tables)
        }


def _create_receiver(table: ConfigTable, setting: str) -> Receiver:
    """Create an HTTP alert receiver from an entry in a profile's `alerts` setting."""
    (address,) = resolve_alert_urls([table])
    return WebReceiver(address, setting)


def select_watch_targets(
    names: Sequence[str], given: dict[str, Any], connect: str | None
) -> list[WatchTarget]:
    """Return the clusters to watch: the named profiles, the address given, or by default all profiles.

    `names` are the values of -p, and `given` holds the other connection options. Raises ConfigError if there is
    no cluster, or if a single-cluster option is used without selecting exactly one.
    """
    names = list(dict.fromkeys(names))
    has_file = given["command_config"] and is_on_command_line("command_config")
    if not names and (given["profile"] or has_file or any(map(given.get, ADDRESSES))):
        return [_target_from_options(given, connect)]
    given = without_environment(given)
    single_cluster_flags = [
        f"--{name.replace('_', '-')}" for name in _SINGLE_CLUSTER_OPTIONS if given.get(name) is not None
    ]
    single_cluster_flags += ["--kafka-connect"] if connect else []
    if single_cluster_flags and len(names) == 1:
        return [_target_from_options({**given, "profile": names[0]}, connect)]
    if single_cluster_flags:
        raise ConfigError(
            f"{single_cluster_flags[0]} applies to a single cluster. Select the cluster with -p or -b, or set the "
            "value in its profile."
        )
    config = read_config()
    profiles = list(map(config.profile, names)) or [
        profile for profile in config.profiles.values() if profile.is_in_all_clusters
    ]
    if not profiles:
        raise ConfigError(
            f"no cluster to watch. Specify brokers with -b HOST:PORT, or add a profile to {config.file}"
        )
    raise_open_file_limit()
    for profile in profiles:
        print_connection_notes(ConnectionConfig(command_config=profile.command_config))
    return [
        WatchTarget(
            profile.name,
            partial(_reload_connection_config, profile, given["timeout_s"]),
            profile,
            ("--profile", profile.name),
        )
        for profile in profiles
    ]


def _reload_connection_config(profile: Profile, timeout_s: float) -> ConnectionConfig:
    """Reread a profile from the config file and return its non-interactive connection config."""
    current = profile if profile.reread is None else profile.reread()
    return replace(unattended_connection_config(current), timeout_s=timeout_s)


def _target_from_options(given: dict[str, Any], connect: str | None) -> WatchTarget:
    """Return the one cluster that the connection options describe, and disable interactive prompts."""
    sys.stdin = io.StringIO()  # Nobody is present to enter a password.
    target = require_address(with_connect(target_from_options(given), connect))
    print_connection_notes(target)
    if target.via is not None:
        target.via.disable_prompts()
    profile = None if target.name is None else read_config().profile(target.name)
    options = tuple(options_with_zookeeper(target))
    return WatchTarget(target.name or primary_address(target), lambda: target, profile, options)
