"""Which requests make a ZooKeeper-mode broker call ZooKeeper on a request handler thread (Kafka 2.4 to 3.9).

The others do not. Broker configs, ACLs and metadata are read from memory. Elections and reassignments are queued for
the controller's own thread. OffsetCommit and OffsetFetch use ZooKeeper only in version 0, and Metadata only to create
topics; ktui sends neither.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.adapters.connections.kio_requests import Api
from ktui.adapters.connections.link import VersionRange
from ktui.adapters.connections.request_frames import RawRequest
from ktui.adapters.protocol.primitive_types import WireReader, decoding

_CALL_ZOOKEEPER: Final = frozenset({
    Api.DESCRIBE_CONFIGS, Api.DESCRIBE_CLIENT_QUOTAS, Api.DESCRIBE_USER_SCRAM_CREDENTIALS, Api.FIND_COORDINATOR,
    Api.CREATE_TOPICS, Api.DELETE_TOPICS, Api.CREATE_PARTITIONS, Api.INCREMENTAL_ALTER_CONFIGS,
    Api.ALTER_CLIENT_QUOTAS, Api.ALTER_USER_SCRAM_CREDENTIALS, Api.CREATE_ACLS, Api.DELETE_ACLS,
})  # fmt: skip
_BROKER_RESOURCES: Final = (b"\x04", b"\x08")
"""`ConfigResource.Type`: BROKER and BROKER_LOGGER."""
_BATCHED_FIND_COORDINATOR: Final = 4
_ADD_PARTITIONS_SINCE_3_6: Final = 4


def is_zookeeper_broker(versions: Mapping[int, VersionRange]) -> bool:
    """Return whether a node with these API versions keeps its metadata in ZooKeeper."""
    return Api.LEADER_AND_ISR in versions or Api.UPDATE_METADATA in versions


def may_block(versions: Mapping[int, VersionRange], request: RawRequest) -> bool:
    """Return whether a node with these API versions may wait for ZooKeeper to serve the request."""
    if not is_zookeeper_broker(versions):
        return False
    if request.api_key == Api.INIT_PRODUCER_ID:
        # Before Kafka 3.6, the handler waits for the next block of producer ids, which comes from ZooKeeper.
        offered = versions.get(Api.ADD_PARTITIONS_TO_TXN)
        return offered is None or offered.highest < _ADD_PARTITIONS_SINCE_3_6
    if request.api_key != Api.DESCRIBE_CONFIGS:
        return request.api_key in _CALL_ZOOKEEPER
    wire = WireReader(request.body, is_flexible=request.is_flexible)
    is_one_broker = wire.array_length(item_bytes=1) == 1 and wire.take(1) in _BROKER_RESOURCES
    return not is_one_broker


def topic_created_by(request: RawRequest) -> str | None:
    """Return the internal topic that a FindCoordinator request creates. It blocks only while that topic is missing."""
    if request.api_key != Api.FIND_COORDINATOR:
        return None
    wire = WireReader(request.body, is_flexible=request.is_flexible)
    if request.version < _BATCHED_FIND_COORDINATOR:
        wire.string()
    is_group = request.version == 0 or wire.take(1) == b"\0"
    return "__consumer_offsets" if is_group else "__transaction_state"


def was_read_from_zookeeper(request: RawRequest, response: bytes) -> bool:
    """Return whether the response to a blocking request proves that ZooKeeper is up. Raises BadAnswer.

    An error proves nothing: a broker rejects unknown and unauthorized topics without calling ZooKeeper.
    """
    if request.api_key != Api.DESCRIBE_CONFIGS:
        return False
    with decoding("DescribeConfigs"):
        wire = WireReader(response, is_flexible=request.is_flexible)
        wire.int32()  # throttle time
        return wire.array_length(item_bytes=1) > 0 and wire.int16() == 0
