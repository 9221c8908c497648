"""Stub ZooKeeper-mode brokers that count the request handlers blocked by an outage."""

import asyncio
import struct
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.addresses import Address
from tests.adapters.client.connections.stub import tcp_server, versions_body

_ALWAYS_FROM_MEMORY = (ApiKey.API_VERSIONS, ApiKey.METADATA)


class StubCluster:
    """While `zookeeper_up` is clear, every request but ApiVersions and Metadata blocks a handler."""

    def __init__(self) -> None:
        self.addresses: dict[int, Address] = {}
        self.alias = Address("127.0.0.1", 1)
        """Leads to broker 1, and is not advertised."""
        self.controller = 1
        self.is_kraft = False
        self.is_migrating = False
        self.is_before_3_6 = False
        self.has_internal_topics = False
        self.topic_error = 0
        self.response_delay_s = 0.0
        self.zookeeper_up = asyncio.Event()
        self.zookeeper_up.set()
        self.blocked: Counter[int] = Counter()
        """Handlers in use now, by broker."""
        self.most_blocked = 0
        self.received: list[tuple[int, int]] = []
        """Broker and API key of every request."""

    def count(self, api: ApiKey) -> int:
        return sum(key == api for _, key in self.received)

    async def serve(self, broker: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while True:
            (size,) = struct.unpack(">i", await reader.readexactly(4))
            frame = await reader.readexactly(size)
            api, version, correlation_id, name_length = struct.unpack_from(">hhih", frame)
            self.received.append((broker, api))
            if api not in _ALWAYS_FROM_MEMORY:
                self.blocked[broker] += 1
                self.most_blocked = max(self.most_blocked, self.blocked[broker])
                await self.zookeeper_up.wait()
                await asyncio.sleep(self.response_delay_s)
                self.blocked[broker] -= 1
            response = self._response(api, version, frame[10 + name_length :])
            writer.write(struct.pack(">ii", len(response) + 4, correlation_id) + response)

    def _response(self, api: int, version: int, body: bytes) -> bytes:
        if api == ApiKey.API_VERSIONS and version >= 3:
            return b"\0\0\x01\0\0\0\0" + b"\x01\x03\x01" + bytes([self.is_migrating])
        if api == ApiKey.API_VERSIONS:
            offered: dict[int, tuple[int, int]] = dict.fromkeys(ApiKey, (0, 4))
            offered[ApiKey.DESCRIBE_CONFIGS] = (0, 2)
            offered[ApiKey.ADD_PARTITIONS_TO_TXN] = (0, 3 if self.is_before_3_6 else 4)
            if self.is_kraft:
                del offered[ApiKey.LEADER_AND_ISR], offered[ApiKey.UPDATE_METADATA]
            return versions_body(offered)
        if api == ApiKey.METADATA:
            return self._metadata(has_topic=body[:4] != bytes(4))
        return struct.pack(">iihhb", 0, 1, self.topic_error, -1, 2) + text("orders") + bytes(4)

    def _metadata(self, *, has_topic: bool) -> bytes:
        parts = [struct.pack(">ii", 0, len(self.addresses))]
        for broker, address in self.addresses.items():
            parts += (struct.pack(">i", broker), text(address.host), struct.pack(">ih", address.port, -1))
        parts += (text("stub-cluster"), struct.pack(">ii", self.controller, has_topic))
        if has_topic:
            parts += (struct.pack(">h", 0 if self.has_internal_topics else 3), text("internal"), bytes(5))
        return b"".join(parts)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


@asynccontextmanager
async def stub_cluster(brokers: int = 1) -> AsyncIterator[StubCluster]:
    """Run brokers with the ids 1 to `brokers`."""
    cluster = StubCluster()
    async with AsyncExitStack() as stack:
        for broker in range(1, brokers + 1):
            cluster.addresses[broker] = await stack.enter_async_context(
                tcp_server(partial(cluster.serve, broker))
            )
        cluster.alias = await stack.enter_async_context(tcp_server(partial(cluster.serve, 1)))
        yield cluster
