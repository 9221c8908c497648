"""Reads the id of a node's cluster with the cheapest request that the node supports."""

from functools import partial

from ktui.adapters.client.connections.advertised_brokers import AdvertisedBrokers
from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.identity import ClusterIdentity
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.link_pool import LinkPool
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.client.requests.metadata.header import MetadataHeader, read_header
from ktui.adapters.client.requests.metadata.layout import metadata_layout
from ktui.adapters.client.requests.metadata.request import encode_metadata, fetch_metadata
from ktui.adapters.common.addresses import Address
lazy from ktui.adapters.client.requests.describe_cluster import read_controller_cluster_id

_FIRST_VERSION_WITH_ID = 2
_COMMON_VERSION = 4
"""The Metadata version that every broker from Kafka 0.11 to 4.x supports."""


async def read_cluster_id(link: Link, advertised: AdvertisedBrokers | None = None) -> str | None:
    """Return the cluster id of a broker or controller, or None if the node reports none.

    A broker gets a Metadata request for no topics: it needs no permission, creates nothing, and its response does
    not grow with the number of partitions. The brokers that it lists are added to `advertised`.
    """
    if ApiKey.METADATA not in await link.versions():
        return await read_controller_cluster_id(link) or None
    if not await supports(link, ApiKey.METADATA, _FIRST_VERSION_WITH_ID):
        return None
    raw = await fetch_metadata(link, [])
    header = _decode_header(raw.version, raw.data)
    if advertised is not None and header.cluster_id:
        advertised.add(
            header.cluster_id, link.address, (Address(each.host, each.port) for each in header.brokers)
        )
    return header.cluster_id or None


def brokers_named_at_verification(pool: LinkPool) -> dict[int, Address]:
    """Return the live brokers in the response that last verified a connection, without sending a request."""
    response = None if pool.identity is None else pool.identity.last_metadata
    brokers = () if response is None else _decode_header(*response).brokers
    return {broker.id: Address(broker.host, broker.port) for broker in brokers}


def _decode_header(version: int, response: bytes) -> MetadataHeader:
    layout = metadata_layout(version)
    with decoding("Metadata"):
        return read_header(WireReader(response, is_flexible=layout.is_flexible), layout)


def verified_pool(target: ConnectionConfig) -> BrokerPool:
    """Return a pool for the target's brokers that verifies the cluster id of every connection. Raises ConfigError."""
    body = encode_metadata(_COMMON_VERSION, [])
    early_request = RawRequest(ApiKey.METADATA, _COMMON_VERSION, body, is_flexible=False)
    identity = ClusterIdentity(
        partial(read_cluster_id, advertised=target.advertised),
        target.expect_cluster_id,
        early_request=early_request,
        on_verified=target.remember_cluster,
    )
    return BrokerPool(
        target.bootstrap_servers,
        target.security_for_brokers(),
        identity=identity,
        connect_timeout_s=target.timeout_s,
    )
