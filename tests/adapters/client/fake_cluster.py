"""A pool of links to three fake brokers, for tests of routing."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey, _known_versions
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectionLostError, NoResponseError
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.support.clusters.stubs import StubLink, StubPool

Handler = Callable[[int, Any], Mapping[str, Any]]
"""Makes the fields of a response from the broker's ID and the request."""


class KnownBrokers(StubPool):
    """A base for fake pools: every broker's address is known, and no broker serves requests for any broker."""

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Any:
        raise NoResponseError("no broker serves Metadata")

    def address_of(self, node: int | Address) -> Address:
        return node if isinstance(node, Address) else Address(f"host{node}", 9092)

    def learn(self, brokers: Mapping[int, Address]) -> None:
        pass


@dataclass
class FakeCluster(StubPool):
    """Serves Metadata, ListOffsets and FindCoordinator. Partition n holds the offsets from n up to 100 + n."""

    leaders: dict[str, list[int]] = field(default_factory=lambda: {"orders": [1, 2, 3]})
    topic_id: UUID = field(default_factory=lambda: UUID(int=1))
    timestamps: dict[tuple[str, int], int] = field(default_factory=dict)
    """The largest timestamp of the partitions that have records with one."""
    empty: set[str] = field(default_factory=set)
    """The topics whose start and end offsets are equal."""
    denied: set[str] = field(default_factory=set)
    is_kraft: bool = True
    controllers: list[int] = field(default_factory=lambda: [1])
    """What successive Metadata responses name as the controller; the last one stays."""
    coordinator: int = 2
    any_broker: int = 1
    failing: dict[int, AdapterError] = field(default_factory=dict)
    silent: set[int] = field(default_factory=set)
    """Brokers that take a request and never respond."""
    highest: dict[ApiKey, int] = field(default_factory=dict)
    """The highest version of a request, where it is not the newest."""
    handlers: dict[ApiKey, Handler] = field(default_factory=dict)
    requests: list[tuple[ApiKey, int, Lane]] = field(default_factory=list)
    addresses: dict[int, Address] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.handlers = {
            ApiKey.API_VERSIONS: self._api_versions,
            ApiKey.METADATA: self._metadata,
            ApiKey.LIST_OFFSETS: self._list_offsets,
            ApiKey.FIND_COORDINATOR: self._find_coordinator,
        } | self.handlers

    def receivers(self, api: ApiKey) -> list[int]:
        return [broker for sent, broker, _ in self.requests if sent is api]

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> _Link:
        broker = node if isinstance(node, int) else int(node.host.removeprefix("host"))
        return _Link(self, broker, lane, timeout_s)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> _Link:
        return _Link(self, self.any_broker, lane, timeout_s)

    def address_of(self, node: int | Address) -> Address | None:
        return node if isinstance(node, Address) else self.addresses.get(node)

    def learn(self, brokers: Mapping[int, Address]) -> None:
        self.addresses.update(brokers)

    def _api_versions(self, broker: int, request: Any) -> Mapping[str, Any]:
        marker = ApiKey.DESCRIBE_QUORUM if self.is_kraft else ApiKey.LEADER_AND_ISR
        return {"api_keys": [{"api_key": int(marker)}]}

    def _metadata(self, broker: int, request: Any) -> Mapping[str, Any]:
        return {
            "brokers": [{"node_id": id_, "host": f"host{id_}", "port": 9092} for id_ in (1, 2, 3)],
            "cluster_id": "cluster-a",
            "controller_id": self.controllers.pop(0) if len(self.controllers) > 1 else self.controllers[0],
            "topics": [self._topic(str(topic.name)) for topic in request.topics],
        }

    def _topic(self, name: str) -> Mapping[str, Any]:
        if name in self.denied:
            return {"name": name, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        if name not in self.leaders:
            return {"name": name, "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        partitions = [
            {
                "partition_index": index,
                "leader_id": leader,
                "replica_nodes": (1, 2, 3),
                "isr_nodes": (1, 2, 3),
            }
            for index, leader in enumerate(self.leaders[name])
        ]
        return {"name": name, "topic_id": self.topic_id, "partitions": partitions}

    def _list_offsets(self, broker: int, request: Any) -> Mapping[str, Any]:
        def result(topic: str, index: int, timestamp: int) -> Mapping[str, Any]:
            if topic in self.denied:
                return {"partition_index": index, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
            if self.leaders[topic][index] != broker:
                return {"partition_index": index, "error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            if timestamp == -3:
                largest = self.timestamps.get((topic, index), -1)
                return {"partition_index": index, "offset": min(largest, 0), "timestamp": largest}
            return {
                "partition_index": index,
                "offset": index if timestamp == -2 or topic in self.empty else 100 + index,
            }

        return {
            "topics": [
                {
                    "name": topic.name,
                    "partitions": [
                        result(topic.name, p.partition_index, p.timestamp) for p in topic.partitions
                    ],
                }
                for topic in request.topics
            ]
        }

    def _find_coordinator(self, broker: int, request: Any) -> Mapping[str, Any]:
        return {
            "coordinators": [{"key": key, "node_id": self.coordinator} for key in request.coordinator_keys]
        }


@dataclass
class _Link(StubLink):
    cluster: FakeCluster
    broker: int
    lane: Lane
    timeout_s: float

    @property
    def address(self) -> Address:
        return Address(f"host{self.broker}", 9092)

    async def versions(self) -> Mapping[int, VersionRange]:
        known = {api: _known_versions(api) for api in self.cluster.handlers}
        return {
            api: VersionRange(versions[0], self.cluster.highest.get(api, versions[-1]))
            for api, versions in known.items()
        }

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        cluster = self.cluster
        api = ApiKey(api_key)
        cluster.requests.append((api, self.broker, self.lane))
        if self.broker in cluster.failing:
            raise cluster.failing[self.broker]
        if self.broker in cluster.silent:
            await asyncio.sleep(self.timeout_s)
            raise ConnectionLostError(f"broker {self.broker}: no response")
        request = Sent(api_key, version, body, is_flexible).read()
        return response(api_key, version, cluster.handlers[api](self.broker, request))
