"""Switches between clusters: shows the cluster list between consoles, and runs the actions that need the plain
terminal.
"""

from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.exits import report_internal_error
from ktui.tui.cli.target import NO_ADDRESS, NO_CLUSTER_OPTIONS, is_on_command_line, target_from_options
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.tty import terminal
lazy from ktui.adapters.live.connect import make_cluster
lazy from ktui.adapters.live.feed import Feed
lazy from ktui.tui.application.notifications import show_interruptions
lazy from ktui.tui.cli.choose_cluster import ClusterPicker, choose_other_target
lazy from ktui.tui.clusters.app import (
    ChooseOther,
    ClusterListState,
    ClustersApp,
    EditProfile,
    NextAction,
    OpenConsole,
)
lazy from ktui.tui.clusters.known import KnownClusters
lazy from ktui.tui.clusters.watched import WatchedCluster
lazy from ktui.tui.connect.choices import UseTarget
lazy from ktui.tui.profiles.editing import edit_profile
lazy from ktui.tui.text.times import TimeFormatter
lazy from ktui.tui.themes.palettes import resolve_appearance

_PROFILE_OVERRIDES: Final = (
    *NO_CLUSTER_OPTIONS,
    "command_config",
    "controller_command_config",
    "zk_config",
    "server_config",
    "connect",
    "schema_registry",
)


class ClusterSwitcher:
    """A coordinator that shows the cluster list between consoles and hands feeds over to them.

    Nothing is loaded and no other cluster is queried until the list is needed.
    """

    def __init__(self, given: dict[str, Any], ask: ClusterPicker) -> None:
        """Store the console's options (`given`) and `ask`, the simple cluster picker that needs no cluster list."""
        self._options = given
        self._picker = ask
        self._known: KnownClusters | None = None
        self._list_position: ClusterListState | None = None
        self._open: WatchedCluster | None = None
        self._previous: WatchedCluster | None = None
        self._has_options = any(given.get(name) not in (None, False, "") for name in _PROFILE_OVERRIDES)
        """True if command-line options apply to the first cluster only, and no cluster has been opened yet."""
        self._has_options |= given["live_log"] is False or is_on_command_line("timeout_s")

    def choose_first(self) -> ConnectionConfig:
        """Prompt for the first cluster when the command line specifies none.

        The simple picker replaces the cluster list for `--via`, because the list would bypass the tunnel. It
        also does for `--allow-writes`, because the list could move another cluster under the cursor just before
        the key press.
        """
        config = read_config()
        is_single_cluster = self._options["via"] or self._options["allow_writes"]
        return (
            self._choose_from_list(config, None)
            if len(_listed_profiles(config)) > 1 and not is_single_cluster
            else self._picker(None)
        )

    def existing_feed(self, target: ConnectionConfig) -> Feed | None:
        """Return the feed that already polls the target, or None if there is none."""
        return None if self._known is None else self._known.find_feed(target)

    def mark_opened(self, feed: Feed, address: str) -> None:
        """Record that a console is about to show the cluster of this feed."""
        if self._known is not None:
            self._lend_to_console(self._known, feed, address)

    def choose_next(self, feed: Feed, address: str) -> ConnectionConfig:
        """Prompt for the next cluster after the user has left a console to switch clusters."""
        current = feed.cluster.target
        message = ""
        try:
            config = _read_valid_config()
        except ConfigError as error:  # The file is being edited, so keep the previous clusters.
            config = Config() if self._known is None else self._known.config
            message = str(error)
        if self._known is None and not message and not _listed_profiles(config):
            feed.stop()
            self._has_options = False
            return self._picker(current)
        self._previous = self._open or self._lend_to_console(self._known_clusters(config), feed, address)
        self._previous.take_back()
        self._open = None
        return self._choose_from_list(config, current, message)

    def stoppable_for(self, feed: Feed) -> terminal.Stoppable:
        """Return the object to stop when the console exits the program: all known clusters, or only this feed."""
        return self._known or feed

    def _lend_to_console(self, known: KnownClusters, feed: Feed, address: str) -> WatchedCluster:
        """Mark the feed's cluster as the one that is open in a console, and return it."""
        self._open = known.lend(feed, address, has_options=self._has_options)
        self._has_options = False
        return self._open

    def _known_clusters(self, config: Config) -> KnownClusters:
        """Return the known clusters, creating them on first use."""
        if self._known is None:
            self._known = KnownClusters(config, is_read_only=bool(self._options["read_only"]))
        return self._known

    def _choose_from_list(
        self, config: Config, current: ConnectionConfig | None, message: str = ""
    ) -> ConnectionConfig:
        """Show the cluster list until the user picks a cluster. Exits the process if the user quits."""
        terminal.prepare()
        terminal.tune_for_responsiveness()
        known = self._known_clusters(config)
        known.apply_config(config)
        while True:
            action = self._run_list_app(known, has_way_back=current is not None, message=message)
            message = ""
            try:
                if (target := self._perform_action(action, known, current)) is not None:
                    if current is None:
                        # Validate it now, because an error in the first console would exit the program.
                        _read_valid_config()
                    return target
                known.apply_config(_read_valid_config())
            except ConfigError as error:
                message = str(error)

    def _run_list_app(self, known: KnownClusters, *, has_way_back: bool, message: str) -> NextAction:
        """Run the cluster list and return the action that the user chose. Exits the process on quit or crash."""
        self._list_position = self._list_position or ClusterListState(
            TimeFormatter(bool(self._options.get("utc")) or known.config.uses_utc)
        )
        appearance = resolve_appearance(known.config)
        app = ClustersApp(
            known, self._list_position, appearance=appearance, has_way_back=has_way_back, message=message
        )
        show_interruptions(app)
        action = app.run()
        if app.failure is not None:
            terminal.leave(report_internal_error(app.failure), known)
        if action is None:
            terminal.leave(app.return_code or 0, known)
        return action

    def _perform_action(
        self, action: NextAction, known: KnownClusters, current: ConnectionConfig | None
    ) -> ConnectionConfig | None:
        """Perform an action from the cluster list. Return the cluster to open, or None to show the list again."""
        match action:
            case OpenConsole(name=name):
                return self._cluster_target(known.by_name[name])
            case EditProfile(name=name):
                edit_profile(known.config.path, name)
            case UseTarget(target=target):
                known.add(
                    _read_valid_config(), replace(target, is_read_only=bool(self._options["read_only"]))
                )
                if self._list_position is not None:
                    self._list_position.chosen = target.name
                    self._list_position.filter = ""
            case ChooseOther():
                chosen = choose_other_target(self._effective_options())
                known.apply_config(_read_valid_config())
                return chosen
            case _:
                return self._previous_target(known, current)
        return None

    def _previous_target(
        self, known: KnownClusters, current: ConnectionConfig | None
    ) -> ConnectionConfig | None:
        """Return the target of the console that the user left, updated if its profile has changed."""
        left = self._previous
        if left is None or left.profile is None:
            return current
        cluster = known.by_name.get(left.name)
        if cluster is left and left.feed is not None:
            return current
        return self._load_profile_target(left.name) if cluster is None else self._cluster_target(cluster)

    def _effective_options(self) -> dict[str, Any]:
        """Return the command-line options, without those for the first cluster once they no longer apply."""
        return self._options if self._has_options else {**self._options, **NO_CLUSTER_OPTIONS}

    def _cluster_target(self, cluster: WatchedCluster) -> ConnectionConfig:
        """Return the target that the list uses for the cluster, or else reload its profile, which may prompt
        for a password.
        """
        in_use = None if self._has_options and cluster.profile is not None else cluster.target
        return in_use or self._load_profile_target(cluster.name)

    def _load_profile_target(self, name: str) -> ConnectionConfig:
        """Build and validate the target of the named profile. Raises ConfigError if it is invalid."""
        target = target_from_options({**self._effective_options(), **NO_ADDRESS, "profile": name})
        # Fail here on an unusable file, so that the list shows the error instead of exiting.
        make_cluster(target)
        return target


def _read_valid_config() -> Config:
    """Read `config.toml`. Raises ConfigError if the file or its theme is invalid."""
    config = read_config()
    resolve_appearance(config)
    return config


def _listed_profiles(config: Config) -> list[str]:
    """Return the names of the profiles that appear in the cluster list."""
    return [name for name, profile in config.profiles.items() if profile.is_in_all_clusters]
