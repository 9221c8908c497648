"""DescribeQuorum (55): the active controller, which leads the metadata log, and the lag of the other replicas."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_code_name,
    raise_for_code,
)
from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ProtocolError, RequestError
from ktui.frozen import frozen

_METADATA_PARTITION: Final = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
_PERMISSION: Final = "Describe on Cluster"


class NotQuorumLeaderError(RequestError):
    """The quorum has no leader, or the queried controller is not the leader. Both are temporary."""

    def __init__(self, code: int, leader_id: int | None, leader_epoch: int | None) -> None:
        super().__init__(code, error_code_name(code), describe_error_code(code))
        self.leader_id = leader_id
        self.leader_epoch = leader_epoch


@frozen
class QuorumResponse:
    """The quorum as its leader sees it."""

    quorum: Quorum
    listeners: Mapping[int, Mapping[str, Address]]
    """Each voter's addresses by listener name. Empty before version 2 (Kafka 3.9)."""


async def describe_quorum(link: Link) -> QuorumResponse:
    """Return the state of the KRaft quorum. Raises `NotQuorumLeaderError` if no leader responds.

    Brokers forward this request to the controller, and hold it for up to a minute while there is none.
    """
    with unless_denied(link, ApiKey.DESCRIBE_QUORUM):
        response = await exchange(link, ApiKey.DESCRIBE_QUORUM, {"topics": [_METADATA_PARTITION]})
        _raise_for_error(response.error_code, getattr(response, "error_message", None), None)
        partition = next((part for topic in response.topics for part in topic.partitions), None)
        if partition is None:
            raise ProtocolError("DescribeQuorum: the response contains no partition")
        _raise_for_error(partition.error_code, getattr(partition, "error_message", None), partition)
    if partition.leader_id < 0:
        raise NotQuorumLeaderError(ErrorCode.LEADER_NOT_AVAILABLE, None, partition.leader_epoch)
    return QuorumResponse(*_parse_quorum(response, partition))


def _raise_for_error(code: int, message: str | None, partition: Any) -> None:
    """Raise `NotQuorumLeaderError` for a leadership error, and the usual exception for any other non-zero code."""
    if code in (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_CONTROLLER):
        is_reported = partition is not None and partition.leader_id >= 0
        raise NotQuorumLeaderError(
            code,
            partition.leader_id if is_reported else None,
            partition.leader_epoch if is_reported else None,
        )
    raise_for_code(code, message, needs=_PERMISSION, api_name=ApiKey.DESCRIBE_QUORUM.title)


def _parse_quorum(response: Any, partition: Any) -> tuple[Quorum, Mapping[int, Mapping[str, Address]]]:
    """Return the quorum and each node's listeners from a DescribeQuorum response."""
    listeners = {
        node.node_id: {listener.name: Address(listener.host, listener.port) for listener in node.listeners}
        for node in getattr(response, "nodes", ())
    }
    states = (*partition.current_voters, *partition.observers)
    # A leader that is being removed from the voters is listed as an observer.
    leader = next((state for state in states if state.replica_id == partition.leader_id), None)

    def replica(state: Any) -> QuorumReplica:
        """Convert a voter's or observer's response entry to a `QuorumReplica`."""
        address = next(iter(listeners.get(state.replica_id, {}).values()), None)
        return QuorumReplica(
            state.replica_id,
            state.log_end_offset if state.log_end_offset >= 0 else None,
            _replica_lag(state, leader),
            _seconds_since(getattr(state, "last_caught_up_timestamp", -1), leader),
            str(address) if address else None,
            _directory_id(state),
            _seconds_since(getattr(state, "last_fetch_timestamp", -1), leader),
        )

    quorum = Quorum(
        partition.leader_id,
        partition.leader_epoch,
        partition.high_watermark,
        tuple(replica(state) for state in partition.current_voters),
        tuple(replica(state) for state in partition.observers),
    )
    return quorum, listeners


def _replica_lag(state: Any, leader: Any) -> int | None:
    """Return how many offsets a replica is behind the leader, or None if that is unknown."""
    if leader is None or min(state.log_end_offset, leader.log_end_offset) < 0:
        return None
    lag: int = leader.log_end_offset - state.log_end_offset
    return max(0, lag)


def _directory_id(state: Any) -> str | None:
    """Return a replica's directory ID as Kafka's tools print it, or None if it is absent or all zeros."""
    raw = getattr(state, "replica_directory_id", None)
    return topic_id_text(raw) if raw and any(raw) else None


def _seconds_since(timestamp: int, leader: Any) -> float | None:
    """Return the time since one of a replica's timestamps, or None if that is unknown.

    This uses the leader's clock, which the leader reports as its own caught-up time (`LeaderState.java`).
    """
    now = getattr(leader, "last_caught_up_timestamp", -1)
    if now < 0 or timestamp < 0:
        return None
    return max(0, now - timestamp) / 1000
