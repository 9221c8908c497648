"""The clusters of the list: the profiles of `config.toml`, and those that were opened by an address."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import replace

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.feed import Feed
from ktui.tui.clusters.glance import Glance
from ktui.tui.clusters.watched import WatchedCluster
from ktui.tui.profiles.config import Config
from ktui.tui.profiles.profile import Profile


class KnownClusters:
    """Lives as long as the program, through the list and the consoles that are opened from it."""

    def __init__(self, config: Config, *, is_read_only: bool = False) -> None:
        """`is_read_only`: as `--read-only` says, the one option that is about all of them."""
        self.config = config
        self.by_name: dict[str, WatchedCluster] = {}
        self.on_news: Callable[[], None] = lambda: None
        """Is called on any thread when one is better or worse than it was."""
        self._is_read_only = is_read_only
        self._hidden: set[str] = set()
        self._passing: set[str] = set()
        """Those that stay only until another one is opened."""

    @property
    def left_out(self) -> list[str]:
        """Profiles that are not asked."""
        return [name for name in self.config.profiles if name not in self.by_name]

    def glances(self, now: float) -> list[Glance]:
        return [cluster.glance(now) for cluster in self.by_name.values()]

    def follow(self, config: Config) -> None:
        """Begin to ask what is new in the file or has changed there, and stop asking what is gone."""
        self.config = config
        for name, cluster in list(self.by_name.items()):
            now = self._profile(name)
            if cluster.profile is not None and (now is None or _settings(now) != _settings(cluster.profile)):
                self._remove(name)
        for name, profile in config.profiles.items():
            if profile.is_in_all_clusters and name not in self.by_name and name not in self._hidden:
                self._add(name, self._profile(name)).open()

    def add(self, config: Config, target: ConnectionConfig) -> None:
        """A profile that was just made, with the password that was typed for it."""
        self.config, name = config, str(target.name)
        self._add(name, self._profile(name)).ask(Feed(target))

    def hide(self, name: str) -> None:
        """For as long as the program runs."""
        self._hidden.add(name)
        self._remove(name)

    def feed_of(self, target: ConnectionConfig) -> Feed | None:
        """The one that asks this very target."""
        feeds = filter(None, (cluster.feed for cluster in self.by_name.values()))
        return next((one for one in feeds if one.cluster.target == target), None)

    def lend(self, feed: Feed, address: str, *, has_options: bool = False) -> WatchedCluster:
        """A console is opened on this feed. `has_options`: some were typed for it, which end with the visit."""
        cluster = next((one for one in self.by_name.values() if one.feed is feed), None)
        if cluster is None:
            target = feed.cluster.target
            profile = self._profile(target.name or "")
            if profile is not None and _addresses(profile) == _addresses(target):
                name = profile.name
                is_passing = has_options or not profile.is_in_all_clusters
            else:
                name, profile = address if target.name is None else f"{target.name} at {address}", None
                is_passing = target.allows_writes and has_options
            if is_passing:
                self._passing.add(name)
            cluster = self.by_name.get(name) or self._add(name, profile)
        for name in self._passing - {cluster.name}:
            self._remove(name)
        cluster.lend(feed)
        return cluster

    def stop(self, limit_s: float = 1.0) -> None:
        """All at once."""
        closing = [
            threading.Thread(target=cluster.close, args=(limit_s,), daemon=True)
            for cluster in self.by_name.values()
        ]
        for thread in closing:
            thread.start()
        for thread in closing:
            thread.join()

    def _profile(self, name: str) -> Profile | None:
        profile = self.config.profiles.get(name)
        return replace(profile, is_read_only=True) if profile and self._is_read_only else profile

    def _add(self, name: str, profile: Profile | None) -> WatchedCluster:
        cluster = self.by_name[name] = WatchedCluster(name, profile, self._tell)
        for each in self.by_name.values():
            each.among = len(self.by_name)
        return cluster

    def _tell(self) -> None:
        self.on_news()

    def _remove(self, name: str) -> None:
        self._passing.discard(name)
        self.by_name.pop(name).close()


def _addresses(where: Profile | ConnectionConfig) -> tuple[object, ...]:
    return where.bootstrap_servers, where.bootstrap_controllers, where.zookeeper


def _settings(profile: Profile) -> tuple[object, ...]:
    """Without the text of the whole file, which its tables hold to name lines."""
    tables = (profile.client, profile.controller_client, *profile.alerts)
    bare = replace(profile, client=None, controller_client=None, alerts=())
    return bare, *(table and table.values for table in tables)
