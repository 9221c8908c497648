"""Fake brokers that each report their own view of the ISRs, the replica sizes and the quorum."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, cast

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, NoResponseError
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.adapters.client.requests.metadata.responses import T, metadata_response
from tests.support.clusters.stubs import StubLink

_RANGES = {ApiKey.METADATA: 12, ApiKey.DESCRIBE_LOG_DIRS: 4, ApiKey.DESCRIBE_QUORUM: 1}


@dataclass
class FakeBrokers(KnownBrokers):
    """A stand-in for a pool."""

    topics: dict[int, Sequence[T]]
    """Each broker's view of all topics. A broker without an entry does not respond."""
    bytes: dict[int, Mapping[str, Mapping[int, int]]] = field(default_factory=dict)
    """The replica sizes by broker, topic and partition."""
    failed_disks: set[int] = field(default_factory=set)
    """The brokers that also have a failed log directory."""
    disk_errors: Sequence[int] = (56,)
    """The error code of each such directory."""
    voters: Mapping[int, int] = field(default_factory=lambda: {101: 0, 102: 0, 103: 0})
    """The milliseconds since each controller was last caught up. The first controller is the leader."""
    quorum_error: AdapterError | None = None
    errors: dict[tuple[int, int], AdapterError] = field(default_factory=dict)
    """The errors by broker and API key."""
    received: list[tuple[int | None, int]] = field(default_factory=list)
    """The broker and API key of each request."""

    @property
    def pool(self) -> BrokerPool:
        return cast(BrokerPool, self)

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> _Link:
        assert isinstance(node, int)
        return _Link(self, node)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> _Link:
        return _Link(self, None)

    def answer(self, node: int | None, key: int) -> bytes:
        self.received.append((node, key))
        if key == ApiKey.DESCRIBE_QUORUM:
            return self._quorum()
        if node not in self.topics:
            raise NoResponseError(f"broker {node} is silent")
        assert node is not None
        if (node, key) in self.errors:
            raise self.errors[node, key]
        return metadata_response(12, self.topics[node]) if key == ApiKey.METADATA else self._log_dirs(node)

    def _quorum(self) -> bytes:
        if self.quorum_error is not None:
            raise self.quorum_error
        now = 1_000_000
        voters = [
            {"replica_id": voter, "log_end_offset": 5, "last_caught_up_timestamp": now - age}
            for voter, age in self.voters.items()
        ]
        part = {"leader_id": next(iter(self.voters)), "leader_epoch": 1, "current_voters": voters}
        topics = [{"topic_name": "__cluster_metadata", "partitions": [part]}]
        return response(ApiKey.DESCRIBE_QUORUM, 1, {"topics": topics})

    def _log_dirs(self, node: int) -> bytes:
        topics = [
            {
                "name": name,
                "partitions": [
                    {"partition_index": index, "partition_size": size} for index, size in sizes.items()
                ],
            }
            for name, sizes in self.bytes.get(node, {}).items()
        ]
        values: dict[str, Any] = {"results": [{"log_dir": "/data", "topics": topics}]}
        if node in self.failed_disks:
            values["results"] += [
                {"log_dir": f"/{code}", "error_code": code, "topics": []} for code in self.disk_errors
            ]
        return response(ApiKey.DESCRIBE_LOG_DIRS, 4, values)


@dataclass
class _Link(StubLink):
    brokers: FakeBrokers
    node: int | None

    async def versions(self) -> Mapping[int, VersionRange]:
        return {key: VersionRange(version, version) for key, version in _RANGES.items()}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        return self.brokers.answer(self.node, api_key)
