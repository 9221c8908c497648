"""Reads the id of a node's cluster with the cheapest request that the node supports."""

from __future__ import annotations

from ktui.adapters.connections.identity import ClusterIdentity
from ktui.adapters.connections.kio_requests import Api, supports
from ktui.adapters.connections.link import Link
from ktui.adapters.connections.pool import BrokerPool
from ktui.adapters.connections.target import Target
from ktui.adapters.protocol.primitive_types import WireReader, decoding
from ktui.adapters.requests.metadata.header import read_header
from ktui.adapters.requests.metadata.layout import layout_of
from ktui.adapters.requests.metadata.request import fetch_metadata

_FIRST_VERSION_WITH_ID = 2


async def read_cluster_id(link: Link) -> str | None:
    """Return the cluster id of a broker or controller, or None if the node reports none.

    A broker gets a Metadata request for no topics: it needs no permission, creates nothing, and its response does
    not grow with the number of partitions.
    """
    if Api.METADATA not in await link.versions():
        # Imported late, because `status` sends its first request before the Metadata decoder is loaded.
        from ktui.adapters.requests.describe_cluster import cluster_of_controller

        return await cluster_of_controller(link) or None
    if not await supports(link, Api.METADATA, _FIRST_VERSION_WITH_ID):
        return None
    raw = await fetch_metadata(link, [])
    layout = layout_of(raw.version)
    with decoding("Metadata"):
        return read_header(WireReader(raw.data, is_flexible=layout.is_flexible), layout).cluster_id or None


def verified_pool(target: Target) -> BrokerPool:
    """Return a pool for the target's brokers that verifies the cluster id of every connection. Raises BadSettings."""
    identity = ClusterIdentity(read_cluster_id, target.expect_cluster_id)
    return BrokerPool(target.bootstrap_servers, target.security_for_brokers(), identity=identity)
