"""A minimal Kafka node for tests, which serves ApiVersions and canned responses by API key."""

import asyncio
import ssl
import struct
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from ktui.adapters.client.connections.request_frames import API_VERSIONS
from ktui.adapters.common.addresses import Address
from tests.support.network.stream_server import StreamServer

METADATA = 3
CREATE_TOPICS = 19
DESCRIBE_QUORUM = 55
VERSIONS = {
    METADATA: (0, 13),
    1: (4, 18),
    CREATE_TOPICS: (2, 7),
    DESCRIBE_QUORUM: (0, 2),
    17: (0, 1),
    36: (0, 2),
}


@dataclass(frozen=True)
class ReceivedRequest:
    """A received request. `tail` is everything after the correlation ID: the client ID, tags and body."""

    api_key: int
    version: int
    tail: bytes
    connection: int


Responder = Callable[[ReceivedRequest], bytes | None]
"""The response after the correlation ID, or None to send no response."""


@dataclass
class Stub:
    """A listening node. `responses` may be changed while it runs."""

    responses: dict[int, Responder | bytes] = field(default_factory=dict)
    versions: Mapping[int, tuple[int, int]] = field(default_factory=lambda: dict(VERSIONS))
    tls: ssl.SSLContext | None = None
    received: list[ReceivedRequest] = field(default_factory=list)
    address: Address = field(default=Address("127.0.0.1", 1))
    connections: int = 0
    bytes_moved: int = 0
    """The size of all frames in both directions."""
    bytes_of_logins: int = 0
    """The part of those bytes that ApiVersions accounts for."""
    is_hung: bool = False
    """Whether the node ignores all requests, including ApiVersions."""
    closes_at: int | None = None
    """The API key on which the node closes the connection instead of responding."""
    sends_bytes: int | None = None
    """How much of each response is sent, except for ApiVersions. The rest never arrives."""
    _server: StreamServer | None = None

    async def start(self, port: int = 0) -> None:
        self._server = StreamServer(self._serve, self.tls)
        await self._server.start(port)
        self.address = self._server.address

    def cut(self) -> None:
        """Close all connections, as a broker does when their sessions expire."""
        self._server.disconnect_clients()

    async def stop(self) -> None:
        """Close all connections and stop listening."""
        if self._server is not None:
            await self._server.stop()

    async def restart(self) -> None:
        """Listen again on the same port."""
        await self.start(self.address.port)

    @property
    def open_connections(self) -> int:
        return len(self._server.writers)

    def keys(self) -> list[int]:
        """Return the API keys of the received requests, except ApiVersions."""
        return [request.api_key for request in self.received if request.api_key != API_VERSIONS]

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connection = self.connections = self.connections + 1
        try:
            while True:
                (size,) = struct.unpack(">i", await reader.readexactly(4))
                frame = await reader.readexactly(size)
                api_key, version, correlation_id = struct.unpack_from(">hhi", frame)
                request = ReceivedRequest(api_key, version, frame[8:], connection)
                self.received.append(request)
                if api_key == self.closes_at:
                    return
                reply = self._respond(request)
                moved = len(frame) + 4 + (0 if reply is None else len(reply) + 8)
                self.bytes_moved += moved
                self.bytes_of_logins += moved if api_key == API_VERSIONS else 0
                if reply is not None:
                    response = struct.pack(">ii", len(reply) + 4, correlation_id) + reply
                    writer.write(response if api_key == API_VERSIONS else response[: self.sends_bytes])
                    await writer.drain()
        finally:
            writer.transport.abort()

    def _respond(self, request: ReceivedRequest) -> bytes | None:
        if self.is_hung:
            return None
        reply = self.responses.get(request.api_key)
        if reply is None and request.api_key == API_VERSIONS:
            return versions_body({API_VERSIONS: (0, 4), **self.versions})
        return reply(request) if callable(reply) else reply


def versions_body(versions: Mapping[int, tuple[int, int]], error: int = 0) -> bytes:
    """Encode an ApiVersions v0 response."""
    rows = b"".join(struct.pack(">hhh", key, low, high) for key, (low, high) in versions.items())
    return struct.pack(">hi", error, len(versions)) + rows


@asynccontextmanager
async def running(*stubs: Stub) -> AsyncIterator[None]:
    """Start the stubs, and stop them at the end."""
    for stub in stubs:
        await stub.start()
    try:
        yield
    finally:
        for stub in stubs:
            await stub.stop()


@asynccontextmanager
async def tcp_server(
    serve: Callable[[asyncio.StreamReader, asyncio.StreamWriter], object], tls: ssl.SSLContext | None = None
) -> AsyncIterator[Address]:
    """Listen on a port, and close each connection when `serve` returns."""

    async def run(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        outcome = serve(reader, writer)
        if asyncio.iscoroutine(outcome):
            await outcome
        await writer.drain()

    async with StreamServer(run, tls) as server:
        yield server.address
