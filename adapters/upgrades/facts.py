"""The facts about a cluster that the upgrade rules judge."""

import re
from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.client.requests.api_versions import METADATA_VERSION, ApiVersions, detect_mode
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.model import ClusterSnapshot, Mode, Quorum
from ktui.adapters.polling.releases import infer_release
from ktui.adapters.upgrades.levels import BRIDGE, LEVELS, Release, release_for_level
from ktui.frozen import frozen

_RELEASE: Final = re.compile(r"(\d+)\.(\d+)")
_MIGRATION_LEVELS: Final = range(LEVELS[Release(3, 4)], LEVELS[BRIDGE] + 1)


class Evidence(StrEnum):
    """A kind of data that a rule needs. The value is the ID of the finding that reports it as unreadable."""

    NODES = "nodes-unknown"
    QUORUM = "quorum-unknown"
    BROKER_CONFIGS = "broker-configs-unknown"
    TOPICS = "topics-unknown"
    TOPIC_CONFIGS = "topic-configs-unknown"
    LOG_DIRS = "log-dirs-unknown"
    TIMESTAMPS = "timestamps-unknown"
    ZOOKEEPER = "zookeeper-unknown"
    REQUEST_METRICS = "request-metrics-unknown"


@frozen
class Node:
    """A broker or controller that responded."""

    id: int | None
    """The node ID, or None for a controller of which only the address is known."""
    address: str
    versions: ApiVersions
    is_broker: bool
    is_controller: bool
    configs: Mapping[str, ConfigValue] = field(default_factory=dict)
    """The effective configs. Empty if they could not be read."""
    min_isr_by_source: Mapping[ConfigSource, int] = field(default_factory=dict)
    """Every value of `min.insync.replicas`, including those that another one overrides."""

    @property
    def name(self) -> str:
        """Return a name such as `broker 1` or `controller 101`."""
        return (
            f"{'broker' if self.is_broker else 'controller'} {self.address if self.id is None else self.id}"
        )

    @property
    def mode(self) -> Mode:
        return detect_mode(self.versions) if self.is_broker else Mode.KRAFT

    @property
    def release_text(self) -> str:
        """Return the node's release as ktui displays it, such as `4.4`, `3.3-3.4` or `newer than 4.4`."""
        return infer_release(self.versions.ranges) or "unknown"

    @property
    def release(self) -> Release:
        """Return the newest known release that the node is certain to run."""
        supported = self.versions.supported_features.get(METADATA_VERSION)
        match = _RELEASE.search(self.release_text)
        inferred = Release(int(match[1]), int(match[2])) if match else Release(0, 0)
        if "-" in self.release_text and supported is not None:  # The API versions fit two releases.
            return release_for_level(supported.highest) or inferred
        return inferred

    def value(self, key: str) -> str | None:
        """Return a config's effective value, or None if it is unset, sensitive or unknown."""
        config = self.configs.get(key)
        return None if config is None else config.value


class ClientRequests(NamedTuple):
    """A request version that a broker has served since it started, and the client software if it is reported."""

    request: str
    version: int
    client: str | None = None


@frozen(kw_only=True)
class UpgradeFacts:
    """Everything that was read. An empty collection proves nothing if its evidence is listed in `gaps`."""

    nodes: tuple[Node, ...]
    fenced_brokers: frozenset[int] = frozenset()
    """The brokers that are registered but not active. Kafka reports them from 4.0 on."""
    silent_brokers: frozenset[int] = frozenset()
    """The brokers that are active but did not respond."""
    voters: frozenset[int] = frozenset()
    lagging_voters: frozenset[int] = frozenset()
    gaps: Mapping[Evidence, str] = field(default_factory=dict)
    """The reason why each kind of evidence is incomplete."""
    snapshot: ClusterSnapshot = field(default_factory=ClusterSnapshot)
    topic_configs: Mapping[str, Mapping[str, ConfigValue]] = field(default_factory=dict)
    """The values that are set on each topic itself, of the keys that the rules judge."""
    future_timestamps: Mapping[str, int] = field(default_factory=dict)
    """The number of partitions with records over an hour in the future, by topic."""
    failed_log_dirs: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    pending_deletions: frozenset[str] = frozenset()
    migration_znode: bytes | None = None
    is_claimed_by_kraft: bool | None = None
    """Whether a KRaft controller held `/controller` after `migration_znode` was read."""
    quorum: Quorum | None = None
    """The quorum after `migration_znode` was read, so that a valid znode cannot be ahead of it."""
    is_migration_running: bool | None = None
    """The active controller's own report, which is requested through a broker if a controller is unreachable."""
    requests: Mapping[int, frozenset[ClientRequests]] = field(default_factory=dict)
    """The served request versions, for the brokers whose metrics report them."""

    @property
    def brokers(self) -> tuple[Node, ...]:
        return tuple(node for node in self.nodes if node.is_broker)

    @property
    def controllers(self) -> tuple[Node, ...]:
        return tuple(node for node in self.nodes if node.is_controller)

    @property
    def zookeeper_brokers(self) -> tuple[Node, ...]:
        return tuple(node for node in self.brokers if node.mode is Mode.ZOOKEEPER)

    @property
    def unreachable_voters(self) -> frozenset[int]:
        """Return the controllers that ktui could not query directly."""
        return self.voters - {node.id for node in self.controllers}

    @property
    def is_migration_unconfirmed(self) -> bool:
        """Return whether an unreachable controller could still be migrating, and nothing shows whether it is."""
        is_visible = self.zookeeper_brokers or any(node.versions.is_migrating for node in self.controllers)
        is_possible = (
            bool(self.unreachable_voters) and self.finalized.get(METADATA_VERSION, 0) in _MIGRATION_LEVELS
        )
        return is_possible and not is_visible and self.is_migration_running is None

    @property
    def oldest_release(self) -> Release:
        return min(node.release for node in self.nodes)

    @property
    def finalized(self) -> Mapping[str, int]:
        """Return the finalized feature levels, from the KRaft node that is most up to date."""
        reports = (
            node.versions for node in self.nodes if METADATA_VERSION in node.versions.finalized_features
        )
        newest = max(reports, key=lambda versions: versions.finalized_epoch or 0, default=None)
        return {} if newest is None else newest.finalized_features
