"""Fetch (1) and FetchSnapshot (59) for the KRaft metadata log, sent with replica ID -1 as a non-member.

The leader keeps no state for such a client (`LeaderState.updateReplicaState`), whereas an ID of 0 or more would
appear in its quorum. For the checks that controllers make, see `KafkaRaftClient.handleFetchRequest` and
`handleFetchSnapshotRequest`.

The field tables are limited to what a client outside the quorum needs. kio would create sixteen classes before
the first request, and copy each response of eight megabytes.
"""

import struct
from collections.abc import Mapping
from datetime import timedelta
from types import SimpleNamespace
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, Fields
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_code_name,
    error_for_code,
    raise_for_code,
)
from ktui.adapters.client.protocol.plain_messages import (
    DURATION,
    INT8,
    INT16,
    INT32,
    INT64,
    RECORDS,
    TEXT,
    UINT16,
    UUID,
    WireField,
    WireMessage,
    WireType,
    struct_array,
    struct_of,
)
from ktui.adapters.client.protocol.primitive_types import decoding
from ktui.adapters.client.requests.api_versions import ping
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError, ProtocolError, RequestError
from ktui.frozen import frozen

NO_NODE_ID: Final = -1
"""The replica ID of a client outside the quorum, and the ID of an unknown leader."""
_LAST_WITH_REPLICA: Final = 14
_REPLICA: Final = WireType(
    INT32.read, lambda value, version, _: struct.pack(">i", value) if version <= _LAST_WITH_REPLICA else b""
)
"""The replica ID field. Later versions of Fetch move it to a tagged field, which only quorum members write."""
_LEADER: Final = struct_of(WireField("leader_id", INT32), WireField("leader_epoch", INT32))
_NO_LEADER: Final = SimpleNamespace(leader_id=NO_NODE_ID, leader_epoch=NO_NODE_ID)
_END: Final = struct_of(WireField("epoch", INT32), WireField("end_offset", INT64))
_SNAPSHOT: Final = struct_of(WireField("end_offset", INT64), WireField("epoch", INT32))
_NO_POSITION: Final = SimpleNamespace(epoch=-1, end_offset=-1)
_NODE: Final = WireField("node_id", INT32), WireField("host", TEXT)

FETCH: Final = WireMessage(
    versions=range(13, 19),  # controllers require the topic ID from Kafka 3.1 on
    flexible_from=12,
    request=(
        WireField("cluster_id", TEXT, tag=0),
        WireField("replica_id", _REPLICA, default=NO_NODE_ID),
        WireField("max_wait", DURATION),
        WireField("min_bytes", INT32, default=1),
        WireField("max_bytes", INT32),
        WireField("isolation_level", INT8, default=0),
        WireField("session_id", INT32, default=0),
        WireField("session_epoch", INT32, default=-1),
        WireField(
            "topics",
            struct_array(
                WireField("topic_id", UUID),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition", INT32, default=0),
                        WireField("current_leader_epoch", INT32),
                        WireField("fetch_offset", INT64),
                        WireField("last_fetched_epoch", INT32),
                        WireField("log_start_offset", INT64, default=-1),
                        WireField("partition_max_bytes", INT32),
                        WireField("high_watermark", INT64, since=18, tag=1),
                    ),
                ),
            ),
        ),
        WireField("forgotten_topics_data", struct_array(), default=()),
        WireField("rack_id", TEXT, default=""),
    ),
    answer=(
        WireField("throttle_time", DURATION),
        WireField("error_code", INT16),
        WireField("session_id", INT32),
        WireField(
            "topics",
            struct_array(
                WireField("topic_id", UUID),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition_index", INT32),
                        WireField("error_code", INT16),
                        WireField("high_watermark", INT64),
                        WireField("last_stable_offset", INT64),
                        WireField("log_start_offset", INT64),
                        WireField("diverging_epoch", _END, tag=0, default=_NO_POSITION),
                        WireField("current_leader", _LEADER, tag=1, default=_NO_LEADER),
                        WireField("snapshot_id", _SNAPSHOT, tag=2, default=_NO_POSITION),
                        WireField(
                            "aborted_transactions",
                            struct_array(WireField("producer_id", INT64), WireField("first_offset", INT64)),
                        ),
                        WireField("preferred_read_replica", INT32),
                        WireField("records", RECORDS),
                    ),
                ),
            ),
        ),
        WireField(
            "node_endpoints",
            struct_array(*_NODE, WireField("port", INT32), WireField("rack", TEXT)),
            since=16,
            tag=0,
            default=(),
        ),
    ),
)

FETCH_SNAPSHOT: Final = WireMessage(
    versions=range(2),
    flexible_from=0,
    request=(
        WireField("cluster_id", TEXT, tag=0),
        WireField("replica_id", INT32, default=NO_NODE_ID),
        WireField("max_bytes", INT32),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("partition", INT32, default=0),
                        WireField("current_leader_epoch", INT32),
                        WireField("snapshot_id", _SNAPSHOT),
                        WireField("position", INT64),
                    ),
                ),
            ),
        ),
    ),
    answer=(
        WireField("throttle_time", DURATION),
        WireField("error_code", INT16),
        WireField(
            "topics",
            struct_array(
                WireField("name", TEXT),
                WireField(
                    "partitions",
                    struct_array(
                        WireField("index", INT32),
                        WireField("error_code", INT16),
                        WireField("snapshot_id", _SNAPSHOT),
                        WireField("current_leader", _LEADER, tag=0, default=_NO_LEADER),
                        WireField("size", INT64),
                        WireField("position", INT64),
                        WireField("records", RECORDS),
                    ),
                ),
            ),
        ),
        WireField(
            "node_endpoints", struct_array(*_NODE, WireField("port", UINT16)), since=1, tag=0, default=()
        ),
    ),
)
PERMISSION: Final = "ClusterAction on Cluster (on the controllers' listener)"
_TOPIC: Final = bytes(15) + b"\1"
_TOPIC_NAME: Final = "__cluster_metadata"
_MAX_FETCH_BYTES: Final = 8 << 20
_LEADER_MOVED_CODES: Final = frozenset(
    {
        ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH,
        ErrorCode.BROKER_NOT_AVAILABLE,
    }
)  # fmt: skip
_NOT_A_CONTROLLER_CODES: Final = frozenset({ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION})


@frozen
class Leader:
    """The leader of the metadata log, as far as the queried node knows."""

    id: int | None
    epoch: int
    addresses: Mapping[int, Address]
    """The controllers' addresses by ID. Empty before Kafka 3.9."""


@frozen
class SnapshotId:
    """The exclusive end offset and the epoch that identify a snapshot or a position in the metadata log."""

    end_offset: int
    epoch: int


class LeaderMovedError(RequestError):
    """The queried node does not lead the metadata log in this epoch. `leader` is the leader that it knows of."""

    def __init__(self, code: int, leader: Leader) -> None:
        super().__init__(code, error_code_name(code), describe_error_code(code))
        self.leader = leader


class NotAControllerError(RequestError):
    """The metadata log was requested from a broker, but only controllers serve it."""


class SnapshotNotFoundError(RequestError):
    """The leader no longer has the requested snapshot, because a newer one replaced it."""


@frozen
class FetchedLog:
    """The leader's response to a fetch from the metadata log."""

    records: memoryview
    """The record batches. The last may be truncated, and the first may start before the requested offset."""
    high_watermark: int
    """The offset below which records are committed, or -1 if a new leader does not know it yet."""
    log_start: int
    leader: Leader
    snapshot: SnapshotId | None
    """The snapshot to fetch first, if the requested offset is no longer in the log."""
    diverging: SnapshotId | None
    """The point after which the records read earlier are not in this leader's log, if there is one."""


@frozen
class SnapshotSlice:
    """A byte range of a metadata snapshot, which need not end at a batch boundary."""

    size: int
    """The size of the whole snapshot."""
    position: int
    records: memoryview


async def fetch_log(
    link: Link,
    offset: int,
    *,
    last_epoch: int,
    leader_epoch: int,
    high_watermark: int,
    cluster_id: str | None,
    wait_s: float,
    max_bytes: int = _MAX_FETCH_BYTES,
) -> FetchedLog:
    """Fetch the metadata log from an offset, waiting up to `wait_s` for new records.

    Raises `LeaderMovedError`, AuthorizationError, or RequestError (INCONSISTENT_CLUSTER_ID for another cluster).
    """
    partition = {
        "current_leader_epoch": leader_epoch,
        "fetch_offset": offset,
        "last_fetched_epoch": last_epoch,
        "partition_max_bytes": max_bytes,
        "high_watermark": high_watermark,
    }
    request = {
        "cluster_id": cluster_id,
        "max_wait": timedelta(seconds=wait_s),
        "max_bytes": max_bytes,
        "topics": [{"topic_id": _TOPIC, "partitions": [partition]}],
    }
    with unless_denied(link, ApiKey.FETCH):
        response = await _exchange(link, ApiKey.FETCH, FETCH, request)
        raise_for_code(response.error_code, needs=PERMISSION)
    result = _first_partition(response.topics, "Fetch")
    leader = _parse_leader(result, response)
    _check_partition(result.error_code, leader)
    return FetchedLog(
        result.records,
        result.high_watermark,
        result.log_start_offset,
        leader,
        _parse_snapshot_id(result.snapshot_id),
        _parse_snapshot_id(result.diverging_epoch),
    )


async def known_leader(link: Link, *, cluster_id: str | None) -> Leader:
    """Return the metadata log's leader according to this controller.

    The request uses a past epoch, so that no records are sent.
    """
    try:
        result = await fetch_log(
            link, 0, last_epoch=0, leader_epoch=0, high_watermark=-1, cluster_id=cluster_id, wait_s=0
        )
    except LeaderMovedError as moved:
        return moved.leader
    except AuthorizationError:
        await ping(link)  # A remembered denial does not show that the controller still responds.
        raise
    return result.leader


async def fetch_snapshot(
    link: Link, snapshot: SnapshotId, position: int, *, leader_epoch: int, cluster_id: str | None
) -> SnapshotSlice:
    """Fetch a snapshot's bytes from a position. Raises `LeaderMovedError`, `SnapshotNotFoundError` or
    AuthorizationError.
    """
    partition = {
        "current_leader_epoch": leader_epoch,
        "snapshot_id": {"end_offset": snapshot.end_offset, "epoch": snapshot.epoch},
        "position": position,
    }
    request = {
        "cluster_id": cluster_id,
        "max_bytes": _MAX_FETCH_BYTES,
        "topics": [{"name": _TOPIC_NAME, "partitions": [partition]}],
    }
    response = await _exchange(link, ApiKey.FETCH_SNAPSHOT, FETCH_SNAPSHOT, request)
    raise_for_code(response.error_code, needs=PERMISSION)
    result = _first_partition(response.topics, "FetchSnapshot")
    code = result.error_code
    if code in (ErrorCode.SNAPSHOT_NOT_FOUND, ErrorCode.POSITION_OUT_OF_RANGE):
        raise SnapshotNotFoundError(code, error_code_name(code), describe_error_code(code))
    _check_partition(code, _parse_leader(result, response))
    return SnapshotSlice(result.size, result.position, result.records)


async def _exchange(link: Link, api: ApiKey, message: WireMessage, values: Fields) -> Any:
    """Send a request at the highest common version, and return the decoded response. Raises NotSupportedError."""
    offered = (await link.versions()).get(api)
    common = [
        version for version in message.versions if offered and offered.lowest <= version <= offered.highest
    ]
    if not common:
        raise NotSupportedError(f"the server does not support the required version of {api.title}")
    version = common[-1]
    response = await link.request(api, version, message.encode(version, values), is_flexible=True)
    with decoding(api.title):
        return message.decode(version, response)


def _first_partition(topics: Any, api_name: str) -> Any:
    """Return the first partition entry of a response. Raises ProtocolError if there is none."""
    result = next((partition for topic in topics for partition in topic.partitions), None)
    if result is None:
        raise ProtocolError(f"{api_name}: the response contains no partition")
    return result


def _parse_leader(result: Any, response: Any) -> Leader:
    """Return the current leader and the controllers' addresses from a response."""
    addresses = {
        node.node_id: Address(node.host, int(node.port)) for node in getattr(response, "node_endpoints", ())
    }
    current = result.current_leader
    return Leader(current.leader_id if current.leader_id >= 0 else None, current.leader_epoch, addresses)


def _check_partition(code: int, leader: Leader) -> None:
    """Raise the exception for a partition's error code, unless the code is 0."""
    if code in _LEADER_MOVED_CODES:
        raise LeaderMovedError(code, leader)
    if code in _NOT_A_CONTROLLER_CODES:
        raise NotAControllerError(
            code, error_code_name(code), "this node is a broker, and only controllers serve the metadata log"
        )
    if code:
        raise error_for_code(code, needs=PERMISSION)


def _parse_snapshot_id(result: Any) -> SnapshotId | None:
    """Convert an offset and epoch field to a `SnapshotId`, or None if it is unset."""
    return SnapshotId(result.end_offset, result.epoch) if result.end_offset >= 0 else None
