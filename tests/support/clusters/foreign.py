"""A server that speaks Kafka and is not Apache Kafka: one address for three brokers, and requests that it refuses."""

from __future__ import annotations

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
from tests.adapters.client.connections.scripted_link import made
from tests.support.network.non_kafka_servers import Stranger

MISSING: Final = None
"""In place of an error code: the request is not among those that the server knows."""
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
"""What managed and foreign servers leave out."""
_ID: Final = uuid.UUID(int=7)


@dataclass
class Foreign:
    """Use as a context manager; each connection is served in a thread of its own.

    `refusals` says how the optional requests are answered, by an error code or MISSING; what is not in it is answered
    with nothing to tell. `throttle_ms` is what every answer says, and how long it is held back.
    """

    refusals: Mapping[int, int | None] = field(default_factory=dict)
    throttle_ms: int = 0
    asked: list[int] = field(default_factory=list)
    """The api keys of all requests."""
    elsewhere: dict[int, int] = field(default_factory=dict)
    """Ports of brokers that have one of their own."""
    free_percent: int | None = None
    """Of the disk of each broker; None: nobody may know."""
    configs: dict[str, str] = field(default_factory=lambda: {"min.insync.replicas": "2"})
    """The configuration of every topic and broker."""
    topic_errors: dict[str, int] = field(default_factory=dict)
    """Error codes for topics that a Metadata request names."""
    cluster_id: str = CLUSTER_ID

    def __enter__(self) -> Self:
        self._stranger = Stranger(self._serve)
        host, _, port = self._stranger.address.rpartition(":")
        self.address = Address(host, int(port))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stranger.__exit__(kind, error, trace)

    @property
    def versions(self) -> dict[int, tuple[int, int]]:
        missing = {key for key, how in self.refusals.items() if how is MISSING}
        return {key: offered for key, offered in VERSIONS.items() if key not in missing}

    def _serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream:
            while len(head := stream.read(4)) == 4:
                answer = self._answer(stream.read(int.from_bytes(head, "big")))
                time.sleep(self.throttle_ms / 1000)
                connection.sendall(struct.pack(">i", len(answer)) + answer)

    def _answer(self, frame: bytes) -> bytes:
        key, version, correlation = struct.unpack_from(">hhi", frame)
        (length,) = struct.unpack_from(">h", frame, 8)
        at = 10 + max(length, 0)
        request_type, response_type = load_request_schema(key, version), load_response_schema(key, version)
        request, _ = entity_reader(request_type)(frame, at + request_type.__flexible__)
        self.asked.append(key)
        values = {"throttle_time": timedelta(milliseconds=self.throttle_ms)}
        refusal = self.refusals.get(key)
        if refusal is not None:
            values |= _refused(key, refusal, request)
        else:
            values |= _ANSWERS[key](self, request)
        stream = io.BytesIO()
        entity_writer(response_type)(stream, made(response_type, values))
        has_tags = response_type.__flexible__ and key != ApiKey.API_VERSIONS
        return struct.pack(">i", correlation) + (b"\0" if has_tags else b"") + stream.getvalue()

    def _all_brokers(self) -> list[dict[str, Any]]:
        host, port = self.address.host, self.address.port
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
    """Replicas are not told: whoever asks for all of them gets nothing at all."""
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
}


def refusing(how: int | None, keys: Collection[int] = OPTIONAL, **given: Any) -> Foreign:
    """A server that refuses all of these in one way."""
    return Foreign(dict.fromkeys(keys, how), **given)
