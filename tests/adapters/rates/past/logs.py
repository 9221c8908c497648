"""Fake brokers that search logs by timestamp as Kafka does, and record how they were queried."""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import Any, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.offsets.wire import MAX_TIMESTAMP
from ktui.adapters.client.types import TopicPartition
from tests.adapters.client.fake_cluster import FakeCluster


class Search(NamedTuple):
    broker: int
    at: float
    lookups: list[tuple[str, int, int]]


class FakeLogs(FakeCluster):
    """A cluster whose logs are lists of timestamps. Partition n is led by broker n % 3 + 1."""

    def __init__(self, **logs: list[list[int]]) -> None:
        super().__init__({name: [n % 3 + 1 for n in range(len(own))] for name, own in logs.items()})
        self.logs = logs
        self.firsts: Counter[TopicPartition] = Counter()
        self.configs: dict[str, Mapping[str, str] | None] = {}
        """The overrides of each topic, or None if describing them is denied."""
        self.delays_s: dict[int, float] = {}
        self.network_s = 0.0
        self.lookup_s: dict[str, float] = {}
        """The time that a broker spends on one lookup, by topic."""
        self.busy_s: defaultdict[int, float] = defaultdict(float)
        self.searches: list[Search] = []
        self.most_in_flight = 0
        self._in_flight: Counter[int] = Counter()
        self.handlers[ApiKey.DESCRIBE_CONFIGS] = self._describe_configs

    @property
    def lookups(self) -> list[tuple[str, int, int]]:
        return [lookup for search in self.searches for lookup in search.lookups]

    def round_trip_s(self, broker: int) -> float:
        return self.network_s

    def silence_s(self, broker: int) -> float:
        return 0.0

    def link(self, node: Any, *args: Any, **kwargs: Any) -> Any:
        link: Any = super().link(node, *args, **kwargs)
        respond = link.request

        async def request(*args: Any, **kwargs: Any) -> Any:
            self._in_flight[node] += 1
            self.most_in_flight = max(self.most_in_flight, self._in_flight[node])
            await asyncio.sleep(self.delays_s.get(node, 0))
            self._in_flight[node] -= 1
            before_s = self.busy_s.get(node, 0.0)
            response = await respond(*args, **kwargs)
            if taken_s := self.network_s + self.busy_s.get(node, 0.0) - before_s:
                await asyncio.sleep(taken_s)
            return response

        link.request = request
        return link

    def _describe_configs(self, broker: int, request: Any) -> Mapping[str, Any]:
        def result(name: str) -> Mapping[str, Any]:
            if (own := self.configs.get(name, {})) is None:
                return {"resource_name": name, "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
            values = {"cleanup.policy": "delete", **own}
            return {"resource_name": name, "configs": [{"name": key, "value": values[key]} for key in values]}

        return {"results": [result(resource.resource_name) for resource in request.resources]}

    def _list_offsets(self, broker: int, request: Any) -> Mapping[str, Any]:
        lookups = []

        def result(topic: str, index: int, at_ms: int) -> Mapping[str, Any]:
            log = self.logs[topic][index]
            first = self.firsts[topic, index]
            if self.leaders[topic][index] != broker:
                return {"partition_index": index, "error_code": ErrorCode.NOT_LEADER_OR_FOLLOWER}
            if at_ms in (-1, -2):
                return {"partition_index": index, "offset": first if at_ms == -2 else len(log)}
            lookups.append((topic, index, at_ms))
            self.busy_s[broker] += self.lookup_s.get(topic, 0.0)
            if at_ms == MAX_TIMESTAMP:
                offset = log.index(max(log)) if log else -1
            else:
                offset = next((offset for offset in range(first, len(log)) if log[offset] >= at_ms), -1)
            return {
                "partition_index": index,
                "offset": offset,
                "timestamp": log[offset] if offset >= 0 else -1,
            }

        topics = [
            {
                "name": t.name,
                "partitions": [result(t.name, p.partition_index, p.timestamp) for p in t.partitions],
            }
            for t in request.topics
        ]
        if lookups:
            self.searches.append(Search(broker, time.monotonic(), lookups))
        return {"topics": topics}
