"""The requests that the guard sends before a blocking request. The broker serves them all from memory."""

from dataclasses import field
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.plain_messages import (
    BOOL,
    INT16,
    INT32,
    TEXT,
    WireField,
    WireMessage,
    array,
    struct_array,
)
from ktui.adapters.client.protocol.polled_messages import MESSAGES_BY_API_KEY
from ktui.adapters.client.protocol.primitive_types import decoding
from ktui.adapters.common.addresses import Address
from ktui.frozen import frozen

_IDS: Final = array(INT32, least_bytes=4)
_METADATA_VERSION: Final = 4
"""The first version that can forbid topic creation. Every ZooKeeper-mode broker since Kafka 0.11 supports it."""
_METADATA: Final = WireMessage(
    versions=range(_METADATA_VERSION, _METADATA_VERSION + 1),
    flexible_from=9,
    request=(
        WireField("topics", array(TEXT, least_bytes=2)),
        WireField("allow_auto_topic_creation", BOOL, default=False),
    ),
    answer=(
        WireField("throttle_time", INT32),
        WireField(
            "brokers",
            struct_array(
                WireField("id", INT32),
                WireField("host", TEXT),
                WireField("port", INT32),
                WireField("rack", TEXT),
            ),
        ),
        WireField("cluster_id", TEXT),
        WireField("controller_id", INT32),
        WireField(
            "topics",
            struct_array(
                WireField("error_code", INT16),
                WireField("name", TEXT),
                WireField("is_internal", BOOL),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("error_code", INT16),
                        WireField("index", INT32),
                        WireField("leader", INT32),
                        WireField("replicas", _IDS),
                        WireField("isr", _IDS),
                    ),
                ),
            ),
        ),
    ),
)
_TOPIC_AUTHORIZATION_FAILED: Final = 29
_TAGGED_API_VERSIONS: Final = 3


@frozen
class BrokerView:
    """The cluster as one broker sees it."""

    cluster_id: str | None
    broker: int | None
    """The broker's own ID, or None if the address is not an advertised one and may lead to any broker."""
    brokers: tuple[int, ...]
    controller: int | None
    has_topic: bool
    """Whether the topic that was named is known to exist."""
    hides_topic: bool = field(default=False, kw_only=True)
    """Whether the principal may not describe that topic."""


async def fetch_view(connection: Connection, topic: str | None) -> BrokerView:
    """Return the broker's view of the cluster, from a Metadata request for at most one topic.

    Raises ConnectionLostError or ProtocolError.
    """
    values = {"topics": () if topic is None else (topic,)}
    response = await _exchange(connection, ApiKey.METADATA, _METADATA, _METADATA_VERSION, values)
    ids = sorted(broker.id for broker in response.brokers)
    at_address = [b.id for b in response.brokers if Address(b.host, b.port) == connection.address]
    candidates = at_address or ids
    return BrokerView(
        response.cluster_id,
        candidates[0] if len(candidates) == 1 else None,
        tuple(ids),
        response.controller_id if response.controller_id >= 0 else None,
        has_topic=any(entry.error_code == 0 for entry in response.topics),
        hides_topic=any(entry.error_code == _TOPIC_AUTHORIZATION_FAILED for entry in response.topics),
    )


async def is_migrating(connection: Connection) -> bool:
    """Return whether the broker is configured to migrate to KRaft. Raises ConnectionLostError or ProtocolError."""
    offered = connection.versions.get(ApiKey.API_VERSIONS)
    if offered is None or offered.highest < _TAGGED_API_VERSIONS:
        return False
    values = {"client_software_name": "kafka-ktui", "client_software_version": "0"}
    message = MESSAGES_BY_API_KEY[ApiKey.API_VERSIONS]
    response = await _exchange(connection, ApiKey.API_VERSIONS, message, _TAGGED_API_VERSIONS, values)
    return bool(response.zk_migration_ready)


async def _exchange(
    connection: Connection, api: ApiKey, message: WireMessage, version: int, values: dict[str, Any]
) -> Any:
    """Send a request directly over the connection, and return the decoded response."""
    body = message.encode(version, values)
    data = await connection.exchange(
        RawRequest(api, version, body, is_flexible=version >= message.flexible_from)
    )
    with decoding(api.title):
        return message.decode(version, data)
