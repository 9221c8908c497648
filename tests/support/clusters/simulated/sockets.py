"""Serves the brokers over socket pairs, so that the real pool chooses which broker gets each request."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, Self
from unittest.mock import patch

from ktui.adapters.client.connections import socket_opener
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.common.errors import ConnectionLostError
from tests.support.clusters.simulated.encoding import decode_frame, encode_frame
from tests.support.clusters.simulated.faults import Faults
from tests.support.clusters.simulated.state import CONTROLLER_PORTS, address_of

ALIAS: Final = 100
"""A broker advertises its ID as its port, and also listens on that port plus this number."""


class Sockets(Faults):
    """Nothing reaches the network."""

    def __init__(self) -> None:
        super().__init__()
        self.hung: set[int] = set()
        """The ports that accept connections, but never respond."""
        self._tasks: list[asyncio.Task[None]] = []

    @asynccontextmanager
    async def connected(self, port: int = 1) -> AsyncIterator[Self]:
        """Replace `pool` with a real one that has this bootstrap port, and close it after the block."""
        self.target = ConnectionConfig((address_of(port),))
        self.pool = verified_pool(self.target)
        try:
            with patch.object(socket_opener, "dial", self._dial):
                yield self
        finally:
            await self.pool.close()
            for task in self._tasks:
                task.cancel()
            results = await asyncio.gather(*self._tasks, return_exceptions=True)
            for failure in (result for result in results if isinstance(result, Exception)):
                raise failure

    def heal(self) -> None:
        super().heal()
        self.hung = set()

    async def _dial(self, found: Any, progress: object) -> socket.socket:
        port = found[0][1][1]
        if port > CONTROLLER_PORTS or port % ALIAS in self.unreachable | self.dead:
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
        sent, request = decode_frame(frame)
        return encode_frame(frame, sent, await self.respond(broker, sent.api_key, request, timeout_s=60))
