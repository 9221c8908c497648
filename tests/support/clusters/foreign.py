"""A Kafka-compatible stub server that has one address for three brokers, and rejects some requests."""

import io
import socket
import struct
import time
import uuid
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from types import TracebackType
from typing import Any, Final, Self

from kio.index import load_request_schema, load_response_schema
from kio.serial import entity_reader, entity_writer

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.addresses import Address
from tests.adapters.client.connections.scripted_link import build_entity
from tests.support.clusters.stubs import StubLink
from tests.support.network.non_kafka_servers import LocalServer

MISSING: Final = None
"""Used in place of an error code for a request that the server does not support."""
CLUSTER_ID: Final = "a-cluster-of-others"
BROKERS: Final = (1, 2, 3)
TOPIC: Final = "orders"
PARTITIONS: Final = 2
VERSIONS: Final[Mapping[int, tuple[int, int]]] = {
    ApiKey.FETCH: (4, 12),
    ApiKey.LIST_OFFSETS: (1, 7),
    ApiKey.METADATA: (1, 12),
    ApiKey.LIST_GROUPS: (0, 4),
    ApiKey.API_VERSIONS: (0, 3),
    ApiKey.DESCRIBE_CONFIGS: (0, 4),
    ApiKey.DESCRIBE_CLUSTER: (0, 1),
    ApiKey.DESCRIBE_ACLS: (1, 3),
    ApiKey.DESCRIBE_LOG_DIRS: (1, 4),
    ApiKey.LIST_PARTITION_REASSIGNMENTS: (0, 0),
    ApiKey.DESCRIBE_CLIENT_QUOTAS: (0, 1),
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: (0, 0),
    ApiKey.DESCRIBE_QUORUM: (0, 1),
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: (0, 0),
}
OPTIONAL: Final = (
    ApiKey.DESCRIBE_ACLS,
    ApiKey.DESCRIBE_LOG_DIRS,
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    ApiKey.DESCRIBE_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.DESCRIBE_QUORUM,
    ApiKey.DESCRIBE_TOPIC_PARTITIONS,
)
"""The requests that managed and Kafka-compatible services may lack."""
_ID: Final = uuid.UUID(int=7)


@dataclass
class Foreign(StubLink):
    """A context manager that serves each connection in a separate thread.

    `refusals` maps optional requests to an error code or `MISSING`. Most other optional requests get an empty response.
    Every response reports `throttle_ms` and is delayed by it.
    """

    refusals: Mapping[int, int | None] = field(default_factory=dict)
    throttle_ms: int = 0
    received: list[int] = field(default_factory=list)
    """The API keys of all received requests."""
    elsewhere: dict[int, int] = field(default_factory=dict)
    """The ports of the brokers that have their own."""
    free_percent: int | None = None
    """The free space on each broker's disk, or None to hide it."""
    configs: dict[str, str] = field(default_factory=lambda: {"min.insync.replicas": "2"})
    """The configuration of every topic and broker."""
    topic_errors: dict[str, int] = field(default_factory=dict)
    """Error codes for topics that a Metadata request names."""
    cluster_id: str = CLUSTER_ID

    def __enter__(self) -> Self:
        self._stranger = LocalServer(self._serve)
        host, _, port = self._stranger.address.rpartition(":")
        self.address = Address(host, int(port))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stranger.stop()

    @property
    def versions(self) -> dict[int, tuple[int, int]]:
        missing = {key for key, how in self.refusals.items() if how is MISSING}
        return {key: offered for key, offered in VERSIONS.items() if key not in missing}

    def _serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream:
            while len(head := stream.read(4)) == 4:
                answer = self._respond(stream.read(int.from_bytes(head, "big")))
                time.sleep(self.throttle_ms / 1000)
                connection.sendall(struct.pack(">i", len(answer)) + answer)

    def _respond(self, frame: bytes) -> bytes:
        key, version, correlation = struct.unpack_from(">hhi", frame)
        (length,) = struct.unpack_from(">h", frame, 8)
        at = 10 + max(length, 0)
        request_type = load_request_schema(key, version)
        response_type = load_response_schema(key, version)
        request, _ = entity_reader(request_type)(frame, at + request_type.__flexible__)
        self.received.append(key)
        values = {"throttle_time": timedelta(milliseconds=self.throttle_ms)}
        refusal = self.refusals.get(key)
        if refusal is not None:
            values |= _refused(key, refusal, request)
        else:
            values |= _ANSWERS[key](self, request)
        stream = io.BytesIO()
        entity_writer(response_type)(stream, build_entity(response_type, values))
        has_tags = response_type.__flexible__ and key != ApiKey.API_VERSIONS
        return struct.pack(">i", correlation) + (b"\0" if has_tags else b"") + stream.getvalue()

    def _all_brokers(self) -> list[dict[str, Any]]:
        host = self.address.host
        port = self.address.port
        return [
            {
                "node_id": b,
                "broker_id": b,
                "host": host,
                "port": self.elsewhere.get(b, port),
                "rack": None,
            }
            for b in BROKERS
        ]


def _refused(key: int, code: int, request: Any) -> dict[str, Any]:
    if key == ApiKey.DESCRIBE_TOPIC_PARTITIONS:
        return {"topics": [{"name": topic.name, "error_code": code} for topic in request.topics]}
    return {"error_code": code, "error_message": None}


def _api_versions(server: Foreign, request: Any) -> dict[str, Any]:
    offered = server.versions.items()
    return {
        "api_keys": [{"api_key": k, "min_version": low, "max_version": high} for k, (low, high) in offered]
    }


def _metadata(server: Foreign, request: Any) -> dict[str, Any]:
    requested = None if request.topics is None else {topic.name for topic in request.topics}
    partitions = [
        {
            "partition_index": index,
            "leader_id": index + 1,
            "leader_epoch": 1,
            "replica_nodes": BROKERS,
            "isr_nodes": BROKERS,
        }
        for index in range(PARTITIONS)
    ]
    topic = {
        "name": TOPIC,
        "topic_id": _ID,
        "partitions": partitions,
        "topic_authorized_operations": -(2**31),
    }
    failed = [
        {**topic, "name": name, "error_code": code, "partitions": []}
        for name, code in server.topic_errors.items()
        if name in (requested or ())
    ]
    return {
        "brokers": server._all_brokers(),
        "cluster_id": server.cluster_id,
        "controller_id": 2,
        "topics": [topic, *failed] if requested is None or TOPIC in requested else failed,
        "cluster_authorized_operations": -(2**31),
    }


def _describe_cluster(server: Foreign, request: Any) -> dict[str, Any]:
    return {
        "cluster_id": server.cluster_id,
        "controller_id": 2,
        "brokers": server._all_brokers(),
        "cluster_authorized_operations": -(2**31),
    }


def _describe_quorum(server: Foreign, request: Any) -> dict[str, Any]:
    """Report the brokers as the voters. After an empty response, each snapshot would wait seconds for a leader."""
    now_ms = round(1000 * time.time())
    voters = [
        {"replica_id": node, "last_fetch_timestamp": now_ms, "last_caught_up_timestamp": now_ms}
        for node in BROKERS
    ]
    partition = {"leader_id": 2, "leader_epoch": 1, "current_voters": voters}
    return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}]}


def _list_offsets(server: Foreign, request: Any) -> dict[str, Any]:
    return {
        "topics": [
            {
                "name": topic.name,
                "partitions": [
                    {"partition_index": one.partition_index, "timestamp": -1, "offset": 10, "leader_epoch": 1}
                    for one in topic.partitions
                ],
            }
            for topic in request.topics
        ]
    }


def _describe_configs(server: Foreign, request: Any) -> dict[str, Any]:
    configs = [{"name": name, "value": value, "config_source": 5} for name, value in server.configs.items()]
    return {
        "results": [
            {"resource_type": one.resource_type, "resource_name": one.resource_name, "configs": configs}
            for one in request.resources
        ]
    }


def _describe_log_dirs(server: Foreign, request: Any) -> dict[str, Any]:
    """Describe the log directories without replicas. A request for all replicas gets an empty response."""
    if server.free_percent is None or request.topics is None:
        return {}
    disk = {"error_code": 0, "log_dir": "/data", "total_bytes": 100, "usable_bytes": server.free_percent}
    return {"results": [disk]}


def _nothing(server: Foreign, request: Any) -> dict[str, Any]:
    return {}


_ANSWERS: Final[Mapping[int, Callable[[Foreign, Any], dict[str, Any]]]] = {
    ApiKey.API_VERSIONS: _api_versions,
    ApiKey.METADATA: _metadata,
    ApiKey.DESCRIBE_CLUSTER: _describe_cluster,
    ApiKey.LIST_OFFSETS: _list_offsets,
    ApiKey.DESCRIBE_CONFIGS: _describe_configs,
    ApiKey.LIST_GROUPS: _nothing,
    **dict.fromkeys(OPTIONAL, _nothing),
    ApiKey.DESCRIBE_LOG_DIRS: _describe_log_dirs,
    ApiKey.DESCRIBE_QUORUM: _describe_quorum,
}


def refusing(how: int | None, keys: Collection[int] = OPTIONAL, **given: Any) -> Foreign:
    """Return a server that rejects all these requests in the same way."""
    return Foreign(dict.fromkeys(keys, how), **given)
