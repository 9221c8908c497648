"""Identifies the requests that make a ZooKeeper-mode broker call ZooKeeper on a request handler thread.

This covers Kafka 2.4 to 3.9. Broker configs, ACLs, metadata and log levels are in memory. Elections and
reassignments are queued for the controller's own thread. OffsetCommit and OffsetFetch use ZooKeeper only in
version 0, and Metadata only to create topics; ktui sends neither.
"""

import struct
from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding

_CALL_ZOOKEEPER: Final = frozenset({
    ApiKey.DESCRIBE_CONFIGS, ApiKey.DESCRIBE_CLIENT_QUOTAS, ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.FIND_COORDINATOR, ApiKey.CREATE_TOPICS, ApiKey.DELETE_TOPICS, ApiKey.CREATE_PARTITIONS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.ALTER_CLIENT_QUOTAS, ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
    ApiKey.CREATE_ACLS, ApiKey.DELETE_ACLS,
})  # fmt: skip
_IN_MEMORY: Final[Mapping[int, tuple[bytes, ...]]] = {
    ApiKey.DESCRIBE_CONFIGS: (b"\x04", b"\x08"),
    ApiKey.INCREMENTAL_ALTER_CONFIGS: (b"\x08",),
}
"""The `ConfigResource.Type` codes that each request serves without ZooKeeper: BROKER (4) and BROKER_LOGGER (8)."""
_BATCHED_FIND_COORDINATOR: Final = 4
_ADD_PARTITIONS_SINCE_3_6: Final = 4


def is_zookeeper_broker(versions: Mapping[int, VersionRange]) -> bool:
    """Return whether a node with these API versions keeps its metadata in ZooKeeper."""
    return ApiKey.LEADER_AND_ISR in versions or ApiKey.UPDATE_METADATA in versions


def may_block(versions: Mapping[int, VersionRange], request: RawRequest) -> bool:
    """Return whether a node with these API versions may wait for ZooKeeper to serve the request."""
    if not is_zookeeper_broker(versions):
        return False
    if request.api_key == ApiKey.INIT_PRODUCER_ID:
        # Before Kafka 3.6, the handler waits for the next block of producer ids, which comes from ZooKeeper.
        offered = versions.get(ApiKey.ADD_PARTITIONS_TO_TXN)
        return offered is None or offered.highest < _ADD_PARTITIONS_SINCE_3_6
    if request.api_key not in _IN_MEMORY:
        return request.api_key in _CALL_ZOOKEEPER
    wire = WireReader(request.body, is_flexible=request.is_flexible)
    try:
        is_one_broker = wire.array_length(item_bytes=1) == 1 and wire.take(1) in _IN_MEMORY[request.api_key]
    except ValueError, IndexError, struct.error:
        # An unreadable body does not prove that the request is served from memory.
        return True
    return not is_one_broker


def topic_created_by(request: RawRequest) -> str | None:
    """Return the internal topic that a FindCoordinator request creates. It blocks only while that topic is missing."""
    if request.api_key != ApiKey.FIND_COORDINATOR:
        return None
    wire = WireReader(request.body, is_flexible=request.is_flexible)
    if request.version < _BATCHED_FIND_COORDINATOR:
        wire.string()
    is_group = request.version == 0 or wire.take(1) == b"\0"
    return "__consumer_offsets" if is_group else "__transaction_state"


def was_read_from_zookeeper(request: RawRequest, response: bytes) -> bool:
    """Return whether the response to a blocking request proves that ZooKeeper is up. Raises ProtocolError.

    An error proves nothing: a broker rejects unknown and unauthorized topics without calling ZooKeeper.
    """
    if request.api_key != ApiKey.DESCRIBE_CONFIGS:
        return False
    with decoding("DescribeConfigs"):
        wire = WireReader(response, is_flexible=request.is_flexible)
        wire.int32()  # throttle time
        return wire.array_length(item_bytes=1) > 0 and wire.int16() == 0
