"""The clusters in the list: the profiles in `config.toml`, and any clusters that were opened by address."""

import threading
from collections.abc import Callable
from dataclasses import replace

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.open_files import raise_open_file_limit
from ktui.adapters.live.feed import Feed
from ktui.tui.clusters.summary import ClusterSummary
from ktui.tui.clusters.watched import WatchedCluster
from ktui.tui.profiles.config import Config
from ktui.tui.profiles.profile import Profile


class KnownClusters:
    """The registry of monitored clusters. It lives as long as the program, across the list and the consoles
    opened from it.
    """

    def __init__(self, config: Config, *, is_read_only: bool = False) -> None:
        """Create an empty registry. `is_read_only` is `--read-only`, the only option that applies to all clusters."""
        raise_open_file_limit()
        self.config = config
        self.by_name: dict[str, WatchedCluster] = {}
        self.on_change: Callable[[], None] = lambda: None
        """The callback for a change in any cluster's health. It can be called on any thread."""
        self._is_read_only = is_read_only
        self._hidden: set[str] = set()
        self._temporary: set[str] = set()
        """The clusters that stay in the list only until another cluster is opened."""

    @property
    def hidden_profiles(self) -> list[str]:
        """Return the names of the profiles that are not being polled."""
        return [name for name in self.config.profiles if name not in self.by_name]

    def summaries(self, now: float) -> list[ClusterSummary]:
        """Return the current summary of every cluster."""
        return [cluster.summary(now) for cluster in self.by_name.values()]

    def apply_config(self, config: Config) -> None:
        """Start polling the profiles that are new or changed in `config`, and stop polling those that were removed."""
        self.config = config
        for name, cluster in list(self.by_name.items()):
            current = self._profile(name)
            if cluster.profile is not None and (
                current is None or _comparable_settings(current) != _comparable_settings(cluster.profile)
            ):
                self._remove(name)
        for name, profile in config.profiles.items():
            if profile.is_in_all_clusters and name not in self.by_name and name not in self._hidden:
                self._add(name, self._profile(name)).open()

    def add(self, config: Config, target: ConnectionConfig) -> None:
        """Start polling a newly created profile, using `target`, which holds the password that the user entered."""
        self.config = config
        name = str(target.name)
        self._add(name, self._profile(name)).start_feed(Feed(target))

    def hide(self, name: str) -> None:
        """Stop polling a cluster, and hide it until the program exits."""
        self._hidden.add(name)
        self._remove(name)

    def find_feed(self, target: ConnectionConfig) -> Feed | None:
        """Return the feed whose connection config equals `target`, or None."""
        feeds = filter(None, (cluster.feed for cluster in self.by_name.values()))
        return next(
            (feed for feed in feeds if with_masks(feed.cluster.target, None) == with_masks(target, None)),
            None,
        )

    def lend(self, feed: Feed, address: str, *, has_options: bool = False) -> WatchedCluster:
        """Hand a feed over to a console and return its cluster, adding the cluster to the list if necessary.

        `has_options` means that command-line options were given for this cluster. They apply only to this
        visit.
        """
        cluster = next((candidate for candidate in self.by_name.values() if candidate.feed is feed), None)
        if cluster is None:
            target = feed.cluster.target
            profile = self._profile(target.name or "")
            if profile is not None and _addresses(profile) == _addresses(target):
                name = profile.name
                is_temporary = has_options or not profile.is_in_all_clusters
            else:
                name = address if target.name is None else f"{target.name} at {address}"
                profile = None
                is_temporary = target.allows_writes and has_options
            if is_temporary:
                self._temporary.add(name)
            cluster = self.by_name.get(name) or self._add(name, profile)
        for name in self._temporary - {cluster.name}:
            self._remove(name)
        cluster.lend(feed)
        return cluster

    def stop(self, limit_s: float = 1.0) -> None:
        """Close all clusters in parallel, waiting up to `limit_s` seconds for each."""
        closing = [
            threading.Thread(target=cluster.close, args=(limit_s,), daemon=True)
            for cluster in self.by_name.values()
        ]
        for thread in closing:
            thread.start()
        for thread in closing:
            thread.join()

    def _profile(self, name: str) -> Profile | None:
        """Return the named profile with `--read-only` applied, or None if it does not exist."""
        profile = self.config.profiles.get(name)
        return replace(profile, is_read_only=True) if profile and self._is_read_only else profile

    def _add(self, name: str, profile: Profile | None) -> WatchedCluster:
        """Register and return a new cluster without opening it, and update every cluster's count of the list."""
        cluster = self.by_name[name] = WatchedCluster(name, profile, self._notify)
        for other in self.by_name.values():
            other.among = len(self.by_name)
        return cluster

    def _notify(self) -> None:
        """Call the current `on_change` callback."""
        self.on_change()

    def _remove(self, name: str) -> None:
        """Remove a cluster from the list and close its feed."""
        self._temporary.discard(name)
        self.by_name.pop(name).close()


def _addresses(source: Profile | ConnectionConfig) -> tuple[object, ...]:
    """Return the broker, controller and ZooKeeper addresses of a profile or connection config."""
    return source.bootstrap_servers, source.bootstrap_controllers, source.zookeeper


def _comparable_settings(profile: Profile) -> tuple[object, ...]:
    """Return a profile's settings in a form that can be compared across reloads.

    This omits the text of the whole file, which the profile's tables keep in order to report line numbers.
    """
    tables = (profile.client, profile.controller_client, *profile.alerts)
    bare = replace(profile, client=None, controller_client=None, alerts=())
    return bare, *(table and table.values for table in tables)
