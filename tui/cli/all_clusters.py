"""Between two consoles: the list of all clusters, and what is done on the bare terminal in between."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.exits import failed_unexpectedly
from ktui.tui.cli.target import NO_ADDRESS, OF_ONE_CLUSTER, is_typed, target_of
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.tty import terminal

if TYPE_CHECKING:
    from ktui.adapters.live.feed import Feed
    from ktui.tui.cli.choose_cluster import Ask
    from ktui.tui.clusters.app import ListPlace, Next
    from ktui.tui.clusters.known import KnownClusters
    from ktui.tui.clusters.watched import WatchedCluster

_CHANGES_A_PROFILE: Final = (
    *OF_ONE_CLUSTER,
    "command_config",
    "controller_command_config",
    "zk_config",
    "connect",
    "schema_registry",
)


class AllClusters:
    """Nothing is loaded and no other cluster is asked until the list is wanted."""

    def __init__(self, given: dict[str, Any], ask: Ask) -> None:
        """`given`: the options of the console. `ask`: the choice by name alone, which needs no list."""
        self._given = given
        self._ask = ask
        self._known: KnownClusters | None = None
        self._place: ListPlace | None = None
        self._open: WatchedCluster | None = None
        self._left: WatchedCluster | None = None
        self._has_options = any(given.get(name) not in (None, False, "") for name in _CHANGES_A_PROFILE)
        self._has_options |= given["live_log"] is False or is_typed("timeout_s")
        """Whether some were typed that count for the first cluster only, and no other was opened yet."""

    def first(self) -> ConnectionConfig:
        """Where none was named.

        With `--via` the list would go past the route. With `--allow-writes` it could put another cluster under the
        cursor just before the key. Both get the choice by name.
        """
        config = read_config()
        is_for_one = self._given["via"] or self._given["allow_writes"]
        return self._choose(config, None) if len(_listed(config)) > 1 and not is_for_one else self._ask(None)

    def feed_of(self, target: ConnectionConfig) -> Feed | None:
        """The one that asks it already."""
        return None if self._known is None else self._known.feed_of(target)

    def opened(self, feed: Feed, address: str) -> None:
        """A console is about to show it."""
        if self._known is not None:
            self._lend(self._known, feed, address)

    def after(self, feed: Feed, address: str) -> ConnectionConfig:
        """The next one, when its console was left for another."""
        current, sentence = feed.cluster.target, ""
        try:
            config = _usable_config()
        except ConfigError as error:  # Somebody is editing it: the clusters go on as they were.
            config, sentence = Config() if self._known is None else self._known.config, str(error)
        if self._known is None and not sentence and not _listed(config):
            feed.stop()
            self._has_options = False
            return self._ask(current)
        self._left = self._open or self._lend(self._clusters(config), feed, address)
        self._left.take_back()
        self._open = None
        return self._choose(config, current, sentence)

    def running(self, feed: Feed) -> terminal.Stoppable:
        """What is to be stopped when the console of this feed ends the program."""
        return self._known or feed

    def _lend(self, known: KnownClusters, feed: Feed, address: str) -> WatchedCluster:
        self._open = known.lend(feed, address, has_options=self._has_options)
        self._has_options = False
        return self._open

    def _clusters(self, config: Config) -> KnownClusters:
        if self._known is None:
            from ktui.tui.clusters.known import KnownClusters

            self._known = KnownClusters(config, is_read_only=bool(self._given["read_only"]))
        return self._known

    def _choose(
        self, config: Config, current: ConnectionConfig | None, sentence: str = ""
    ) -> ConnectionConfig:
        """Ends the process when none is chosen."""
        terminal.prepare()
        terminal.favour_the_screen()
        known = self._clusters(config)
        known.follow(config)
        while True:
            wanted, sentence = self._show(known, has_way_back=current is not None, sentence=sentence), ""
            try:
                if (target := self._do(wanted, known, current)) is not None:
                    if current is None:
                        _usable_config()  # The first console reads it, and would end the program.
                    return target
                known.follow(_usable_config())
            except ConfigError as error:
                sentence = str(error)

    def _show(self, known: KnownClusters, *, has_way_back: bool, sentence: str) -> Next:
        from ktui.tui.clusters.app import ClustersApp, ListPlace
        from ktui.tui.look.themes import look_of
        from ktui.tui.text.times import Times

        self._place = self._place or ListPlace(Times(bool(self._given.get("utc")) or known.config.uses_utc))
        look = look_of(known.config)
        app = ClustersApp(known, self._place, look=look, has_way_back=has_way_back, sentence=sentence)
        wanted = app.run()
        if app.failure is not None:
            terminal.leave(failed_unexpectedly(app.failure), known)
        if wanted is None:
            terminal.leave(app.return_code or 0, known)
        return wanted

    def _do(
        self, wanted: Next, known: KnownClusters, current: ConnectionConfig | None
    ) -> ConnectionConfig | None:
        """None: the list is shown again."""
        from ktui.tui.cli.choose_cluster import choose_besides
        from ktui.tui.clusters.app import ChooseOther, EditProfile, OpenCluster
        from ktui.tui.connect.choices import UseTarget
        from ktui.tui.profiles.editing import edit_profile

        match wanted:
            case OpenCluster(name=name):
                return self._target(known.by_name[name])
            case EditProfile(name=name):
                edit_profile(known.config.path, name)
            case UseTarget(target=target):
                known.add(_usable_config(), replace(target, is_read_only=bool(self._given["read_only"])))
                if self._place is not None:
                    self._place.chosen, self._place.filter = target.name, ""
            case ChooseOther():
                chosen = choose_besides(self._options())
                known.follow(_usable_config())
                return chosen
            case _:
                return self._way_back(known, current)
        return None

    def _way_back(self, known: KnownClusters, current: ConnectionConfig | None) -> ConnectionConfig | None:
        """To the console that was left, with what its profile says by now."""
        left = self._left
        if left is None or left.profile is None:
            return current
        cluster = known.by_name.get(left.name)
        if cluster is left and left.feed is not None:
            return current
        return self._of_profile(left.name) if cluster is None else self._target(cluster)

    def _options(self) -> dict[str, Any]:
        return self._given if self._has_options else {**self._given, **OF_ONE_CLUSTER}

    def _target(self, cluster: WatchedCluster) -> ConnectionConfig:
        """What the list asks with; else the profile is read again, and may ask for its password."""
        asked = None if self._has_options and cluster.profile is not None else cluster.target
        return asked or self._of_profile(cluster.name)

    def _of_profile(self, name: str) -> ConnectionConfig:
        from ktui.adapters.live.connect import make_cluster

        target = target_of({**self._options(), **NO_ADDRESS, "profile": name})
        make_cluster(target)  # A file that cannot be used is told in the list, and ends nothing.
        return target


def _usable_config() -> Config:
    """ConfigError, also for its theme."""
    from ktui.tui.look.themes import look_of

    config = read_config()
    look_of(config)
    return config


def _listed(config: Config) -> list[str]:
    return [name for name, profile in config.profiles.items() if profile.is_in_all_clusters]
