"""Reads the id of a node's cluster with the cheapest request that the node supports."""

from __future__ import annotations

from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.identity import ClusterIdentity
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.client.requests.metadata.header import read_header
from ktui.adapters.client.requests.metadata.layout import metadata_layout
from ktui.adapters.client.requests.metadata.request import fetch_metadata

_FIRST_VERSION_WITH_ID = 2


async def read_cluster_id(link: Link) -> str | None:
    """Return the cluster id of a broker or controller, or None if the node reports none.

    A broker gets a Metadata request for no topics: it needs no permission, creates nothing, and its response does
    not grow with the number of partitions.
    """
    if ApiKey.METADATA not in await link.versions():
        # Imported late, because `status` sends its first request before the Metadata decoder is loaded.
        from ktui.adapters.client.requests.describe_cluster import read_controller_cluster_id

        return await read_controller_cluster_id(link) or None
    if not await supports(link, ApiKey.METADATA, _FIRST_VERSION_WITH_ID):
        return None
    raw = await fetch_metadata(link, [])
    layout = metadata_layout(raw.version)
    with decoding("Metadata"):
        return read_header(WireReader(raw.data, is_flexible=layout.is_flexible), layout).cluster_id or None


def verified_pool(target: ConnectionConfig) -> BrokerPool:
    """Return a pool for the target's brokers that verifies the cluster id of every connection. Raises ConfigError."""
    identity = ClusterIdentity(read_cluster_id, target.expect_cluster_id)
    return BrokerPool(
        target.bootstrap_servers,
        target.security_for_brokers(),
        identity=identity,
        connect_timeout_s=target.timeout_s,
    )
