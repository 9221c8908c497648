"""Serves the in-memory brokers over socket pairs, so that the real pool chooses which broker gets each request."""

from __future__ import annotations

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, Self
from unittest.mock import patch

from kio.serial import entity_reader

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections import socket_opener
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectionLostError
from tests.adapters.client.connections.scripted_link import response
from tests.support.clusters.admin_cluster import AdminCluster, Values
from tests.support.kio_schemas import load_request_schema

ALIAS: Final = 100
"""A broker advertises its ID as its port, and also listens on that port plus this number."""


class WiredCluster(AdminCluster):
    """Brokers that can be fenced, cut off or hung. Nothing reaches the network."""

    def __init__(self, brokers: int = 3) -> None:
        self.brokers = tuple(range(1, brokers + 1))
        super().__init__()
        self.versions[ApiKey.METADATA] = VersionRange(4, 12)
        self.fenced: frozenset[int] = frozenset()
        self.hung: set[int] = set()
        """The ports that accept connections, but never respond."""
        self.received: list[tuple[int, int]] = []
        """The broker and API key of each request."""
        self._tasks: list[asyncio.Task[None]] = []

    @asynccontextmanager
    async def connected(self, port: int = 1) -> AsyncIterator[Self]:
        """Provide `pool` and `client` with this bootstrap port during the block."""
        self.target = ConnectionConfig((Address("127.0.0.1", port),))
        self.pool = verified_pool(self.target)
        self.client = KafkaClient(self.pool)
        try:
            with patch.object(socket_opener, "dial", self._dial):
                yield self
        finally:
            await self.pool.close()
            for task in self._tasks:
                task.cancel()
            results = await asyncio.gather(*self._tasks, return_exceptions=True)
            assert not [result for result in results if isinstance(result, Exception)]

    def fence(self, *brokers: int) -> None:
        """Drop brokers from the metadata, and give their roles to the last live one."""
        self.fenced |= set(brokers)
        successor = max(set(self.brokers) - self.fenced)
        self.coordinator = successor if self.coordinator in brokers else self.coordinator
        for log in (log for logs in self.topics.values() for log in logs if log.leader in brokers):
            log.leader = successor
            log.leader_epoch = log.leader_epoch + 1

    def cut_off(self, *brokers: int) -> None:
        """Fence brokers without their knowledge."""
        for broker in brokers:
            self.freeze(broker)
        self.fence(*brokers)

    def heal(self) -> None:
        self.frozen = {}
        self.fenced = frozenset()
        self.hung = set()

    def _metadata(self, request: Any) -> Values:
        values = super()._metadata(request)
        return {**values, "brokers": [one for one in values["brokers"] if one["node_id"] not in self.fenced]}

    async def _dial(self, found: Any, progress: object) -> socket.socket:
        if (port := found[0][1][1]) % ALIAS in self.unreachable:
            raise ConnectionRefusedError
        client, server = socket.socketpair()
        client.setblocking(False)
        streams = await asyncio.open_connection(sock=server)
        self._tasks.append(asyncio.create_task(self._serve(*streams, port)))
        return client

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: int) -> None:
        try:
            with suppress(OSError, EOFError, ConnectionLostError):
                while True:
                    frame = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
                    if port not in self.hung:
                        reply = await self._reply(port % ALIAS, frame)
                        writer.write(len(reply).to_bytes(4) + reply)
        finally:
            writer.transport.abort()

    async def _reply(self, broker: int, frame: bytes) -> bytes:
        key, version, _, name_bytes = struct.unpack_from(">hhih", frame)
        schema = load_request_schema(key, version)
        request, _ = entity_reader(schema)(frame, 10 + name_bytes + schema.__flexible__)
        self.received.append((broker, key))
        values = await self.respond(broker, key, request, timeout_s=60)
        tags = b"\0" * (schema.__flexible__ and key != ApiKey.API_VERSIONS)
        return frame[4:8] + tags + response(key, version, values)
