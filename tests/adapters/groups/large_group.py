"""A group with any number of members and partitions, on fake brokers that respond immediately."""

import asyncio
import struct
from collections.abc import Mapping
from contextlib import AbstractContextManager
from typing import Any, Final, Protocol

from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.adapters.groups.coordinators import TOPIC
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.stubs import StubLink
from tests.support.clusters.tables import build_table

VERSIONS: Final = {
    ApiKey.FETCH: 12,
    ApiKey.LIST_OFFSETS: 7,
    ApiKey.OFFSET_FETCH: 9,
    ApiKey.DESCRIBE_GROUPS: 5,
    ApiKey.LIST_GROUPS: 5,
    ApiKey.DESCRIBE_CONFIGS: 4,
}
NAME: Final = "large"
BROKERS: Final = 3
COMMITTED: Final = 40
END: Final = 100
WRITTEN_MS: Final = 1_700_000_000_000


class ExcludingMeter(Protocol):
    """A counter or timer that can exclude the fake brokers' own work."""

    def left_out(self) -> AbstractContextManager[None]: ...


class LargeGroup(KnownBrokers):
    """Acts as the pool and all its links. Broker 1 coordinates the group, and every partition lags."""

    def __init__(self, members: int, partitions: int, pieces: ExcludingMeter) -> None:
        self.members = members
        self.partitions = partitions
        self.pieces = pieces
        rows = [Partition(i, 1 + i % BROKERS, 1, (1,), (1,), (), -1) for i in range(partitions)]
        self.snapshot = ClusterSnapshot(
            brokers=tuple(Broker(b, "h", 1, None, BrokerState.UP) for b in range(1, BROKERS + 1)),
            topics=TopicMap.of([Topic(TOPIC, None, False, build_table(rows))]),
            is_loaded=True,
            brokers_loaded=True,
        )
        self.response_cache: dict[object, bytes] = {}
        self._record = batch([SampleRecord(COMMITTED, WRITTEN_MS, None, b"", [])])

    def link(self, node: object, *_: object, **__: object) -> _Link:
        return _Link(self, node)

    def bootstrap_link(self, *_: object, **__: object) -> _Link:
        return _Link(self, 1)

    def respond(self, api: ApiKey, node: object, request: Any) -> Mapping[str, Any]:
        match api:
            case ApiKey.LIST_GROUPS:
                group = {"group_id": NAME, "protocol_type": "consumer", "group_state": "Stable"}
                return {"groups": [{**group, "group_type": "classic"}] if node == 1 else []}
            case ApiKey.DESCRIBE_GROUPS:
                members = [self._member(number) for number in range(self.members)]
                group = {"group_id": NAME, "protocol_type": "consumer", "group_state": "Stable"}
                return {"groups": [{**group, "members": members}]}
            case ApiKey.OFFSET_FETCH:
                rows = [{"partition_index": i, "committed_offset": COMMITTED} for i in range(self.partitions)]
                return {"groups": [{"group_id": NAME, "topics": [{"name": TOPIC, "partitions": rows}]}]}
            case ApiKey.FETCH:
                rows = [
                    {"partition_index": part.partition, "high_watermark": END, "records": self._record}
                    for part in request.topics[0].partitions
                ]
                return {"responses": [{"topic": TOPIC, "partitions": rows}]}
            case ApiKey.LIST_OFFSETS:
                return {
                    "topics": [
                        {"name": TOPIC, "partitions": [_offset(p) for p in request.topics[0].partitions]}
                    ]
                }
            case _:
                return {}

    def _member(self, number: int) -> Mapping[str, Any]:
        held = range(number, self.partitions, self.members)
        name = TOPIC.encode()
        assigned = struct.pack(f">hih{len(name)}si{len(held)}ii", 0, 1, len(name), name, len(held), *held, -1)
        who = {"member_id": f"m-{number}", "client_id": f"reader-{number}", "client_host": "/10.0.0.1"}
        return {**who, "member_assignment": assigned}


def _offset(part: Any) -> Mapping[str, int]:
    return {"partition_index": part.partition_index, "offset": 0 if part.timestamp == EARLIEST else END}


def _kind_of(api: int, request: Any) -> object:
    """Return the response's cache key. All timestamps but the first share one response."""
    if api == ApiKey.FETCH:
        return tuple(part.partition for part in request.topics[0].partitions)
    if api == ApiKey.LIST_OFFSETS:
        parts = request.topics[0].partitions
        return parts[0].timestamp == EARLIEST, tuple(part.partition_index for part in parts)
    return None


class _Link(StubLink):
    def __init__(self, cluster: LargeGroup, node: object) -> None:
        self._cluster = cluster
        self._node = node

    async def versions(self) -> Mapping[int, VersionRange]:
        return {api: VersionRange(0, version) for api, version in VERSIONS.items()}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        await asyncio.sleep(0)
        with self._cluster.pieces.left_out():
            request, _ = entity_reader(load_request_schema(api_key, version))(body, 0)
            key = api_key, self._node, _kind_of(api_key, request)
            if key not in self._cluster.response_cache:
                fields = self._cluster.respond(ApiKey(api_key), self._node, request)
                self._cluster.response_cache[key] = response(api_key, version, fields)
            return self._cluster.response_cache[key]
