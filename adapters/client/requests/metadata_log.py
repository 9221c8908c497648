"""Fetch (1) and FetchSnapshot (59) of the metadata log, as one who is not a member of the quorum: replica id -1.

The leader keeps no state of such a one (`LeaderState.updateReplicaState`); an id from 0 on would show in its quorum.
Source of what controllers check: `KafkaRaftClient.handleFetchRequest`, `handleFetchSnapshotRequest`.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, Fields
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, check, name_of, refusal, sentence_of
from ktui.adapters.client.protocol.plain_messages import WireMessage
from ktui.adapters.client.protocol.primitive_types import decoding
from ktui.adapters.client.requests.log_messages import FETCH, FETCH_SNAPSHOT
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NotSupported, ProtocolError, RequestError
from ktui.frozen import frozen

PERMISSION: Final = "ClusterAction on Cluster (on the controllers' listener)"
_TOPIC: Final = bytes(15) + b"\1"
_TOPIC_NAME: Final = "__cluster_metadata"
_MOST_BYTES: Final = 8 << 20
_MOVED: Final = frozenset(
    {
        ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH,
        ErrorCode.BROKER_NOT_AVAILABLE,
    }
)  # fmt: skip
_BROKERS_SAY: Final = frozenset({ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION})


@frozen
class Leader:
    """Who leads the log, as far as the node that was asked knows."""

    id: int | None
    epoch: int
    addresses: Mapping[int, Address]
    """Of controllers by id; empty below 3.9."""


@frozen
class SnapshotId:
    """The state up to (not including) an offset."""

    end_offset: int
    epoch: int


class LeaderMoved(RequestError):
    """The node that was asked does not lead the log, or not in this epoch; `leader` is what it knows."""

    def __init__(self, code: int, leader: Leader) -> None:
        super().__init__(code, name_of(code), sentence_of(code))
        self.leader = leader


class NotALog(RequestError):
    """A broker was asked."""


class SnapshotGone(RequestError):
    """The leader does not have this snapshot any more: there is a newer one."""


@frozen
class FetchedLog:
    """A response of the leader."""

    records: memoryview
    """Batches; the last one may be cut off, the first one may begin before the offset that was asked for."""
    high_watermark: int
    """What is below it is committed; -1: a new leader does not know yet."""
    log_start: int
    leader: Leader
    snapshot: SnapshotId | None
    """The offset that was asked for is not in the log: the state up to there has to be fetched."""
    diverging: SnapshotId | None
    """What was read after this end offset is not in this leader's log."""


@frozen
class SnapshotSlice:
    """Bytes of a snapshot; they end anywhere."""

    size: int
    """Of the whole."""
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
) -> FetchedLog:
    """Ask for what follows an offset; the response comes at once, or when something is appended, or after the wait.

    Raises LeaderMoved; AuthorizationError; RequestError (INCONSISTENT_CLUSTER_ID: another cluster).
    """
    partition = {
        "current_leader_epoch": leader_epoch,
        "fetch_offset": offset,
        "last_fetched_epoch": last_epoch,
        "partition_max_bytes": _MOST_BYTES,
        "high_watermark": high_watermark,
    }
    request = {
        "cluster_id": cluster_id,
        "max_wait": timedelta(seconds=wait_s),
        "max_bytes": _MOST_BYTES,
        "topics": [{"topic_id": _TOPIC, "partitions": [partition]}],
    }
    response = await _exchange(link, ApiKey.FETCH, FETCH, request)
    check(response.error_code, needs=PERMISSION)
    result = _partition_of(response.topics, "Fetch")
    leader = _leader(result, response)
    _check_partition(result.error_code, leader)
    return FetchedLog(
        result.records,
        result.high_watermark,
        result.log_start_offset,
        leader,
        _point(result.snapshot_id),
        _point(result.diverging_epoch),
    )


async def known_leader(link: Link, *, cluster_id: str | None) -> Leader:
    """Whom this controller takes for the leader. Asked with an epoch of the past, so that nobody sends records."""
    try:
        result = await fetch_log(
            link, 0, last_epoch=0, leader_epoch=0, high_watermark=-1, cluster_id=cluster_id, wait_s=0
        )
    except LeaderMoved as moved:
        return moved.leader
    return result.leader


async def fetch_snapshot(
    link: Link, snapshot: SnapshotId, position: int, *, leader_epoch: int, cluster_id: str | None
) -> SnapshotSlice:
    """Ask for the bytes of a snapshot from a position on. Raises LeaderMoved, SnapshotGone, AuthorizationError."""
    partition = {
        "current_leader_epoch": leader_epoch,
        "snapshot_id": {"end_offset": snapshot.end_offset, "epoch": snapshot.epoch},
        "position": position,
    }
    request = {
        "cluster_id": cluster_id,
        "max_bytes": _MOST_BYTES,
        "topics": [{"name": _TOPIC_NAME, "partitions": [partition]}],
    }
    response = await _exchange(link, ApiKey.FETCH_SNAPSHOT, FETCH_SNAPSHOT, request)
    check(response.error_code, needs=PERMISSION)
    result = _partition_of(response.topics, "FetchSnapshot")
    code = result.error_code
    if code in (ErrorCode.SNAPSHOT_NOT_FOUND, ErrorCode.POSITION_OUT_OF_RANGE):
        raise SnapshotGone(code, name_of(code), sentence_of(code))
    _check_partition(code, _leader(result, response))
    return SnapshotSlice(result.size, result.position, result.records)


async def _exchange(link: Link, api: ApiKey, message: WireMessage, values: Fields) -> Any:
    offered = (await link.versions()).get(api)
    common = [
        version for version in message.versions if offered and offered.lowest <= version <= offered.highest
    ]
    if not common:
        raise NotSupported(f"the server does not support the required version of {api.title}")
    version = common[-1]
    response = await link.request(api, version, message.encode(version, values), is_flexible=True)
    with decoding(api.title):
        return message.decode(version, response)


def _partition_of(topics: Any, what: str) -> Any:
    result = next((partition for topic in topics for partition in topic.partitions), None)
    if result is None:
        raise ProtocolError(f"{what}: the response contains no partition")
    return result


def _leader(result: Any, response: Any) -> Leader:
    addresses = {
        node.node_id: Address(node.host, int(node.port)) for node in getattr(response, "node_endpoints", ())
    }
    current = result.current_leader
    return Leader(current.leader_id if current.leader_id >= 0 else None, current.leader_epoch, addresses)


def _check_partition(code: int, leader: Leader) -> None:
    if code in _MOVED:
        raise LeaderMoved(code, leader)
    if code in _BROKERS_SAY:
        raise NotALog(
            code, name_of(code), "this node is a broker, and only controllers serve the metadata log"
        )
    if code:
        raise refusal(code, needs=PERMISSION)


def _point(result: Any) -> SnapshotId | None:
    return SnapshotId(result.end_offset, result.epoch) if result.end_offset >= 0 else None
