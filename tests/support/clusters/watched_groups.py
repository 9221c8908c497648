"""Fake brokers with many groups, which respond immediately and count the traffic."""

import struct
import time
from collections.abc import Mapping
from typing import Any, Final

from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.common.addresses import Address
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.support.clusters.rates_cluster import cluster
from tests.support.clusters.stubs import StubLink

VERSIONS: Final = {ApiKey.LIST_GROUPS: 5, ApiKey.OFFSET_FETCH: 9, ApiKey.LIST_OFFSETS: 11}
PER_S: Final = 40
"""The records per second in each partition of every second topic."""
LATE: Final = 10
"""One in this many groups consumes at half that rate."""


class FakeGroupCluster(KnownBrokers):
    """Group n consumes topic n, and its coordinator is broker n modulo the number of brokers."""

    def __init__(self, groups: int, partitions: int, brokers: int) -> None:
        self.snapshot = cluster(groups * partitions, partitions, brokers)
        self.bytes = 0
        self.groups: Final = {f"group-{number:05}": number for number in range(groups)}
        self._topics: Final = [topic.name for topic in self.snapshot.topics]
        self._numbers: Final = {name: number for number, name in enumerate(self._topics)}
        self._partitions = partitions
        self._brokers = brokers
        self._began = time.monotonic()

    def link(
        self, node: int | Address, _lane: Lane, *, timeout_s: float, is_urgent: bool = False
    ) -> FakeGroupBroker:
        assert isinstance(node, int)
        return FakeGroupBroker(self, node)

    def written(self, topic: str) -> int:
        passed = time.monotonic() - self._began
        return 1_000_000 + (self._numbers[topic] % 2) * int(PER_S * passed)

    def list_groups(self, broker: int) -> Mapping[str, Any]:
        return {
            "groups": [
                {
                    "group_id": name,
                    "protocol_type": "consumer",
                    "group_state": "Stable",
                    "group_type": "classic",
                }
                for name, number in self.groups.items()
                if number % self._brokers == broker
            ]
        }

    def committed(self, name: str) -> Mapping[str, Any]:
        number = self.groups[name]
        topic = self._topics[number]
        end = self.written(topic)
        read_to = end - (end - 1_000_000) // 2 if number % LATE == 1 else end
        rows = [
            {"partition_index": n, "committed_offset": read_to, "metadata": ""}
            for n in range(self._partitions)
        ]
        return {"group_id": name, "topics": [{"name": topic, "partitions": rows}]}

    def range_of(self, asked: Any) -> Mapping[str, Any]:
        rows = [
            {
                "partition_index": part.partition_index,
                "offset": 0 if part.timestamp == EARLIEST else self.written(asked.name),
                "leader_epoch": 1,
            }
            for part in asked.partitions
        ]
        return {"name": asked.name, "partitions": rows}


class FakeGroupBroker(StubLink):
    def __init__(self, cluster: FakeGroupCluster, broker: int) -> None:
        self._cluster = cluster
        self._broker = broker

    async def versions(self) -> Mapping[int, VersionRange]:
        return {api: VersionRange(0, version) for api, version in VERSIONS.items()}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        request, _ = entity_reader(load_request_schema(api_key, version))(body, 0)
        answer = response(api_key, version, self._respond(ApiKey(api_key), request))
        self._cluster.bytes += len(body) + len(answer) + 2 * struct.calcsize(">ihhi")
        return answer

    def _respond(self, api: ApiKey, asked: Any) -> Mapping[str, Any]:
        if api is ApiKey.LIST_GROUPS:
            return self._cluster.list_groups(self._broker)
        if api is ApiKey.OFFSET_FETCH:
            return {"groups": [self._cluster.committed(str(group.group_id)) for group in asked.groups]}
        return {"topics": [self._cluster.range_of(topic) for topic in asked.topics]}
