"""Three healthy KRaft brokers behind a network with latency, for the real client on the simulated clock.

Each connection is a socket pair, so the client's own framing, pool and timeouts are used. As in Kafka, a connection's
requests are served in order.
"""

import asyncio
import json
import socket
import time
from collections import Counter
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple
from uuid import UUID

import pytest

from ktui.adapters.client.batches.builder import NO_PRODUCER_ID, BatchBuilder
from ktui.adapters.client.connections import socket_opener
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.dial import DialProgress
from ktui.adapters.client.connections.resolve import ResolvedAddresses
from ktui.adapters.common.addresses import Address
from tests.support.clusters.simulated.encoding import decode_frame, encode_frame
from tests.support.virtual_time import run_virtual

Values = Mapping[str, Any]
Handler = Callable[[Any, int], Values]

HOST: Final = "127.0.0.1"
BROKERS: Final = (1, 2, 3)
"""The broker IDs, which are also their ports."""
TOPICS: Final = {"orders": (2, 3, 1), "audit": (1,)}
"""The leader of each partition, by topic."""
GROUP: Final = "billing"
"""An empty group on the last broker, with offsets on `orders`."""
RECORDS: Final = 10
"""The number of records in each partition."""
SASL_AUTHENTICATE: Final = 36
_RANGES: Final = Path(__file__).parents[2] / "adapters" / "polling" / "api_ranges.json"
_ALL_OPERATIONS: Final = 0x1FF8
_CONFIGS: Final = {"min.insync.replicas": "2", "max.message.bytes": "1048588", "cleanup.policy": "delete"}
_TOPIC_RESOURCE: Final = 2
_BROKER_RESOURCE: Final = 4
_INVALID_REQUEST: Final = 42


class Request(NamedTuple):
    api: str
    broker: int
    connection: int
    sent_at: float
    """The time in round trips."""


@dataclass
class DistantCluster:
    round_trip_s: float = 0.3
    cluster_ids: dict[int, str] = field(default_factory=lambda: dict.fromkeys(BROKERS, "cluster-a"))
    held: set[tuple[int, ApiKey]] = field(default_factory=set)
    """The requests that a broker never responds to."""
    topics: dict[str, tuple[int, ...]] = field(default_factory=TOPICS.copy)
    overrides: dict[tuple[int, int], Values] = field(default_factory=dict)
    """The fields to replace in the responses, by broker and API key."""
    requests: list[Request] = field(default_factory=list)
    connections: int = 0
    _tasks: set[asyncio.Task[None]] = field(default_factory=set)

    @property
    def target(self) -> ConnectionConfig:
        return ConnectionConfig(bootstrap_servers=(Address(HOST, BROKERS[0]),))

    def counts(self) -> Counter[str]:
        return Counter(request.api for request in self.requests)

    def run[T](self, work: Coroutine[Any, Any, T], monkeypatch: pytest.MonkeyPatch) -> tuple[T, int]:
        """Return the result of `work`, and its duration in whole round trips."""

        async def timed() -> tuple[T, int]:
            with monkeypatch.context() as patch:
                patch.setattr(socket_opener, "dial", self._dial)
                return await work, round(time.monotonic() / self.round_trip_s)

        return run_virtual(timed(), monkeypatch)

    async def _dial(self, found: ResolvedAddresses, progress: DialProgress) -> socket.socket:
        self.connections += 1
        connection = self.connections
        await asyncio.sleep(self.round_trip_s)
        client, server = socket.socketpair()
        client.setblocking(False)
        self._tasks.add(asyncio.create_task(self._serve(server, found[0][1][1], connection)))
        return client

    async def _serve(self, sock: socket.socket, broker: int, connection: int) -> None:
        reader, writer = await asyncio.open_connection(sock=sock)
        responses: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def deliver() -> None:
            while True:
                due_at, frame = await responses.get()
                await asyncio.sleep(due_at - time.monotonic())
                writer.write(len(frame).to_bytes(4) + frame)

        delivering = asyncio.create_task(deliver())
        is_held = False
        try:
            with suppress(OSError, EOFError):
                while True:
                    frame = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
                    key = int.from_bytes(frame[:2])
                    now = time.monotonic()
                    api = "SaslAuthenticate" if key == SASL_AUTHENTICATE else ApiKey(key).title
                    self.requests.append(Request(api, broker, connection, now / self.round_trip_s))
                    if not (is_held := is_held or (broker, key) in self.held):
                        responses.put_nowait((now + self.round_trip_s, self._respond(broker, frame)))
        finally:
            delivering.cancel()
            writer.transport.abort()

    def _respond(self, broker: int, frame: bytes) -> bytes:
        sent, request = decode_frame(frame)
        key = sent.api_key
        own: Mapping[int, Handler] = {
            ApiKey.METADATA: self._metadata,
            ApiKey.CREATE_TOPICS: self._create_topics,
        }
        values = {**{**own, **_HANDLERS}[key](request, broker), **self.overrides.get((broker, key), {})}
        return encode_frame(frame, sent, {"cluster_id": self.cluster_ids[broker], **values})

    def _metadata(self, request: Any, broker: int) -> Values:
        names = self.topics if request.topics is None else [topic.name for topic in request.topics]
        topics = [_topic(name, self.topics) for name in names]
        return {"brokers": _brokers(), "controller_id": broker, "topics": topics}

    def _create_topics(self, request: Any, broker: int) -> Values:
        self.topics |= {topic.name: (broker,) for topic in request.topics}
        return {"topics": [_topic(topic.name, self.topics) for topic in request.topics]}


@cache
def _api_versions(request: Any, broker: int) -> Values:
    highest = json.loads(_RANGES.read_text())["4.0"]["broker"]
    return {"api_keys": [{"api_key": int(key), "max_version": top} for key, top in highest.items()]}


def _brokers() -> list[Values]:
    return [{"node_id": each, "broker_id": each, "host": HOST, "port": each} for each in BROKERS]


def _topic(name: str, topics: Mapping[str, tuple[int, ...]] = TOPICS) -> Values:
    if name not in topics:
        return {"name": name, "error_code": 3}
    partitions = [
        {"partition_index": index, "leader_id": leader, "replica_nodes": BROKERS, "isr_nodes": BROKERS}
        for index, leader in enumerate(topics[name])
    ]
    topic_id = UUID(int=1 + list(topics).index(name))
    return {
        "name": name,
        "topic_id": topic_id,
        "partitions": partitions,
        "topic_authorized_operations": _ALL_OPERATIONS,
    }


def _topic_partitions(request: Any, broker: int) -> Values:
    return {"topics": [_topic(topic.name) for topic in request.topics], "next_cursor": None}


def _quorum(request: Any, broker: int) -> Values:
    leader, *observers = (
        {"replica_id": node, "last_fetch_timestamp": 1_000, "last_caught_up_timestamp": 1_000}
        for node in (9, 1, 2, 3)
    )
    partition = {"leader_id": 9, "leader_epoch": 1, "current_voters": [leader], "observers": observers}
    return {"topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}]}


def _configs(request: Any, broker: int) -> Values:
    configs = [{"name": name, "value": value, "config_source": 5} for name, value in _CONFIGS.items()]
    other_brokers = {(_BROKER_RESOURCE, str(each)) for each in BROKERS if each != broker}
    results = [
        {
            "error_code": _INVALID_REQUEST
            if (each.resource_type, each.resource_name) in other_brokers
            else 0,
            "resource_type": each.resource_type,
            "resource_name": each.resource_name,
            "configs": configs if each.resource_type == _TOPIC_RESOURCE else [],
        }
        for each in request.resources
    ]
    return {"results": results}


def _log_dirs(request: Any, broker: int) -> Values:
    topics = [
        {
            "name": name,
            "partitions": [
                {"partition_index": index, "partition_size": 100} for index in range(len(leaders))
            ],
        }
        for name, leaders in TOPICS.items()
    ]
    return {"results": [{"log_dir": "/data", "topics": topics}]}


def _list_offsets(request: Any, broker: int) -> Values:
    def offset(partition: Any) -> Values:
        return {
            "partition_index": partition.partition_index,
            "offset": 0 if partition.timestamp in (-2, -4) else RECORDS,  # earliest, earliest local
        }

    return {
        "topics": [
            {"name": each.name, "partitions": [*map(offset, each.partitions)]} for each in request.topics
        ]
    }


def _fetch(request: Any, broker: int) -> Values:
    batch = BatchBuilder()
    for number in range(RECORDS):
        batch.append(None, b"record-%d" % number)
    records = batch.build(NO_PRODUCER_ID, -1, is_transactional=False)
    log = {
        "high_watermark": RECORDS,
        "last_stable_offset": RECORDS,
        "log_start_offset": 0,
        "records": records,
    }
    responses = [
        {
            "topic_id": each.topic_id,
            "partitions": [{"partition_index": one.partition, **log} for one in each.partitions],
        }
        for each in request.topics
    ]
    return {"responses": responses}


def _produce(request: Any, broker: int) -> Values:
    responses = [
        {
            "name": each.name,
            "partition_responses": [
                {"index": one.index, "base_offset": RECORDS} for one in each.partition_data
            ],
        }
        for each in request.topic_data
    ]
    return {"responses": responses}


def _list_groups(request: Any, broker: int) -> Values:
    group = {"group_id": GROUP, "protocol_type": "consumer", "group_state": "Empty", "group_type": "classic"}
    return {"groups": [group] if broker == BROKERS[-1] else []}


def _offset_fetch(request: Any, broker: int) -> Values:
    topic = {"name": "orders", "partitions": [{"partition_index": 0, "committed_offset": 1}]}
    return {"groups": [{"group_id": GROUP, "topics": [topic]}]}


_HANDLERS: Final[Mapping[int, Handler]] = {
    ApiKey.API_VERSIONS: _api_versions,
    ApiKey.SASL_HANDSHAKE: lambda *_: {"mechanisms": ("PLAIN",)},
    SASL_AUTHENTICATE: lambda *_: {},
    ApiKey.DESCRIBE_CLUSTER: lambda *_: {
        "brokers": _brokers(),
        "cluster_authorized_operations": _ALL_OPERATIONS,
    },
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: _topic_partitions,
    ApiKey.DESCRIBE_QUORUM: _quorum,
    ApiKey.LIST_PARTITION_REASSIGNMENTS: lambda *_: {},
    ApiKey.DESCRIBE_CONFIGS: _configs,
    ApiKey.DESCRIBE_LOG_DIRS: _log_dirs,
    ApiKey.LIST_OFFSETS: _list_offsets,
    ApiKey.FETCH: _fetch,
    ApiKey.INIT_PRODUCER_ID: lambda *_: {"producer_id": 7},
    ApiKey.PRODUCE: _produce,
    ApiKey.LIST_GROUPS: _list_groups,
    ApiKey.OFFSET_FETCH: _offset_fetch,
    ApiKey.DESCRIBE_GROUPS: lambda *_: {"groups": [{"group_id": GROUP, "group_state": "Empty"}]},
}
