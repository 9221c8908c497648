"""ApiVersions (18): the requests that a node supports, and the features of the node and the cluster."""

import re
from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui import __version__
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.cluster.model import Mode
from ktui.frozen import frozen

METADATA_VERSION: Final = "metadata.version"


@frozen
class ApiVersions:
    """A node's supported API versions and features, and the cluster's finalized features."""

    ranges: Mapping[int, VersionRange]
    """The supported versions by API key."""
    supported_features: Mapping[str, VersionRange] = field(default_factory=dict)
    finalized_features: Mapping[str, int] = field(default_factory=dict)
    """The level of each feature. Empty while the epoch is unknown, because the levels then mean nothing."""
    finalized_epoch: int | None = None
    """The epoch of the finalized features. In KRaft mode it is a metadata log offset, which no-op records also
    advance.
    """
    is_migrating: bool = False
    """Whether the node has `zookeeper.metadata.migration.enable` set (ZkMigrationReady, KIP-866)."""


async def api_versions(link: Link) -> ApiVersions:
    """Send a fresh ApiVersions request. `link.versions()` instead returns the response from connection time."""
    request = {
        "client_software_name": "kafka-ktui",
        "client_software_version": re.sub(r"[^a-zA-Z0-9.-]", "-", __version__).strip("-."),
    }
    response = await exchange(link, ApiKey.API_VERSIONS, request)
    raise_for_code(response.error_code)
    epoch = getattr(response, "finalized_features_epoch", -1)
    return ApiVersions(
        {key.api_key: VersionRange(key.min_version, key.max_version) for key in response.api_keys},
        {
            feature.name: VersionRange(feature.min_version, feature.max_version)
            for feature in getattr(response, "supported_features", ())
        },
        {feature.name: feature.max_version_level for feature in response.finalized_features}
        if epoch >= 0
        else {},
        epoch if epoch >= 0 else None,
        bool(getattr(response, "zk_migration_ready", False)),
    )


async def ping(link: Link) -> float:
    """Send a minimal ApiVersions request, and return only the seconds for which a quota now mutes the connection."""
    offered = (await link.versions()).get(ApiKey.API_VERSIONS)
    version = min(offered.highest, 2) if offered else 0  # Up to version 2, the request has no body.
    response = await link.request(ApiKey.API_VERSIONS, version, b"", is_flexible=False)
    raise_for_code(int.from_bytes(response[:2], signed=True))
    return int.from_bytes(response[-4:], signed=True) / 1000 if version else 0.0


async def read_mode(link: Link) -> Mode:
    """Return a node's mode. This sends no request if the versions from the connection's handshake decide it."""
    mode = _mode_from_ranges(await link.versions())
    return detect_mode(await api_versions(link)) if mode is Mode.UNKNOWN else mode


def detect_mode(versions: ApiVersions) -> Mode:
    """Return whether a node runs in ZooKeeper or KRaft mode. During a migration, a cluster has brokers of both."""
    mode = _mode_from_ranges(versions.ranges)
    return Mode.KRAFT if mode is Mode.UNKNOWN and METADATA_VERSION in versions.finalized_features else mode


def _mode_from_ranges(ranges: Mapping[int, VersionRange]) -> Mode:
    if ApiKey.LEADER_AND_ISR in ranges or ApiKey.UPDATE_METADATA in ranges:
        return Mode.ZOOKEEPER
    if ApiKey.DESCRIBE_QUORUM in ranges:
        return Mode.KRAFT
    return Mode.UNKNOWN
