"""A loopback proxy that makes a cluster remote: it delays and rate-limits traffic, and records every request.

It rewrites the addresses that the nodes advertise, so any client stays behind it and the cluster needs no
configuration. Packet loss and TCP slow start are not modelled.
"""

import asyncio
import itertools
import ssl
import struct
import threading
import time
from collections import Counter
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Final, Self

from ktui.adapters.client.connections.codec import ApiKey
from tests.support.network.stream_server import StreamServer

HOST: Final = "127.0.0.1"
_LOCAL_NAMES: Final = (HOST, "localhost")
_NAMES: Final = {36: "SaslAuthenticate"} | {int(api): api.title for api in ApiKey}
_PORT_BYTES: Final = {"Metadata": 4, "DescribeCluster": 4, "FindCoordinator": 4, "DescribeQuorum": 2}
_PACKET_BYTES: Final = 4_096
_BURST_S: Final = 0.02


@dataclass
class Exchange:
    """A request and its response, or a `TCP` or `TLS` handshake. The times are by `time.monotonic()`."""

    api: str
    connection: int
    port: int
    """The node's real port."""
    start: float
    end: float | None = None
    sent: int = 0
    received: int = 0


class SlowLink:
    """One link that all its routes share. `rtt_s`, `mbit` and `login_s` may be changed while it runs."""

    def __init__(self, rtt_s: float = 0.0, mbit: float | None = None, login_s: float = 0.0) -> None:
        self.rtt_s = rtt_s
        self.mbit = mbit
        self.login_s = login_s
        self.exchanges: list[Exchange] = []
        """Clear this list to start a new measurement."""
        self.extra_rtt_s: dict[int, float] = {}
        """The added round-trip time of single nodes, by real port."""
        self.is_dropped = False
        self._ports: dict[int, int] = {}
        self._servers: dict[int, StreamServer] = {}
        self._numbers = itertools.count(1)
        self._free_at = {"up": 0.0, "down": 0.0}
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="slow link", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        for server in self._servers.values():
            self._run(server.stop())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def route(self, addresses: str, *, pem: Path | None = None) -> str:
        """Proxy these comma-separated nodes, and return the addresses to use instead. Route every node.

        For a TLS listener, `pem` holds the server's key and certificate, so that the proxy can read the requests.
        """
        routed = []
        for host, _, port in (address.rpartition(":") for address in addresses.split(",")):
            if host not in _LOCAL_NAMES:
                raise ValueError(f"{host} is not a loopback address")
            routed.append(f"{host}:{self._run(self._listen(int(port), pem))}")
        return ",".join(routed)

    @contextmanager
    def dropped(self) -> Iterator[None]:
        """Discard all traffic during the block, and then reset every connection, as a VPN that reconnects does."""
        self.is_dropped = True
        try:
            yield
        finally:
            self._run(self._reset_connections())

    def counts(self) -> Counter[str]:
        """Count the requests by API name. `TCP` counts connections, and `SaslHandshake` counts logins."""
        return Counter(exchange.api for exchange in list(self.exchanges))

    def total_bytes(self) -> int:
        """Return the size of all requests and responses."""
        return sum(exchange.sent + exchange.received for exchange in list(self.exchanges))

    def round_trips(self) -> int:
        """Return the length of the longest chain of exchanges that do not overlap. It needs a delay to be exact."""
        trips = 0
        free_at = 0.0
        for end, start in sorted((each.end, each.start) for each in list(self.exchanges) if each.end):
            if start >= free_at:
                trips = trips + 1
                free_at = end
        return trips

    def rewrite_addresses(self, api: str, response: bytes) -> bytes:
        """Replace the advertised port of each routed node with the proxy's."""
        if size := _PORT_BYTES.get(api):
            for host, (real, own) in itertools.product(map(str.encode, _LOCAL_NAMES), self._ports.items()):
                response = response.replace(host + real.to_bytes(size), host + own.to_bytes(size))
        return response

    async def transmit(
        self, direction: str, frame: bytes, writer: asyncio.StreamWriter, exchange: Exchange | None
    ) -> None:
        """Write a frame at the link's rate. Connections take turns packet by packet."""
        step = _PACKET_BYTES if self.mbit else len(frame)
        for at in range(0, len(frame), step):
            packet = frame[at : at + step]
            if mbit := self.mbit:
                start = max(self._free_at[direction], time.monotonic() - _BURST_S)
                self._free_at[direction] = start + len(packet) * 8e-6 / mbit
                await asyncio.sleep(self._free_at[direction] - time.monotonic())
            await self.hang_if_dropped()
            if exchange is not None:  # Before the write, which may wake a test in another thread.
                exchange.end = time.monotonic()
                exchange.received = at + len(packet)
            writer.write(packet)
            await writer.drain()

    async def hang_if_dropped(self) -> None:
        if self.is_dropped:
            await asyncio.Event().wait()

    def _run[T](self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _listen(self, port: int, pem: Path | None) -> int:
        if port not in self._ports:
            tls = None
            if pem is not None:
                tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                tls.load_cert_chain(pem)
            server = self._servers[port] = StreamServer(partial(self._accept, port, tls))
            await server.start()
            self._ports[port] = server.address.port
        return self._ports[port]

    def _accept(
        self,
        port: int,
        tls: ssl.SSLContext | None,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> Coroutine[Any, Any, None]:
        transport: Any = writer.transport
        if tls is not None:
            transport.pause_reading()  # The ClientHello must stay in the socket until TLS starts.
        return _Relay(self, next(self._numbers), port).run(reader, writer, tls)

    async def _reset_connections(self) -> None:
        self.is_dropped = False
        await asyncio.gather(*(server.reset() for server in self._servers.values()))


class _Relay:
    """One client connection."""

    def __init__(self, link: SlowLink, number: int, port: int) -> None:
        self._link = link
        self._number = number
        self._port = port
        self._pending: dict[bytes, Exchange] = {}
        self._has_logged_in = False

    @property
    def _rtt_s(self) -> float:
        return self._link.rtt_s + self._link.extra_rtt_s.get(self._port, 0.0)

    async def run(
        self, requests: asyncio.StreamReader, client: asyncio.StreamWriter, tls: ssl.SSLContext | None
    ) -> None:
        for name in ("TCP", "TLS") if tls else ("TCP",):
            handshake = self._record(name, time.monotonic())
            await asyncio.sleep(self._rtt_s)
            await self._link.hang_if_dropped()
            handshake.end = time.monotonic()
        upstream = None
        if tls is not None:
            upstream = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            upstream.check_hostname = False
            upstream.verify_mode = ssl.CERT_NONE
        with suppress(OSError):
            responses, server = await asyncio.open_connection(HOST, self._port, ssl=upstream)
            try:
                if tls is not None:
                    await client.start_tls(tls)
                async with asyncio.TaskGroup() as group:
                    for direction, reader, writer in (("up", requests, server), ("down", responses, client)):
                        frames: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
                        group.create_task(_read_frames(reader, frames))
                        group.create_task(self._deliver(direction, frames, writer))
            except* OSError, EOFError:
                pass
            finally:
                server.transport.abort()
                client.transport.abort()

    def _record(self, api: str, start: float, sent: int = 0) -> Exchange:
        exchange = Exchange(api, self._number, self._port, start, sent=sent)
        self._link.exchanges.append(exchange)
        return exchange

    async def _deliver(
        self, direction: str, frames: asyncio.Queue[tuple[float, bytes]], writer: asyncio.StreamWriter
    ) -> None:
        """Forward each frame half a round trip after it was read. Raises EOFError at the end."""
        while True:
            read_at, frame = await frames.get()
            if direction == "up" and frame:
                (key,) = struct.unpack_from(">h", frame, 4)
                self._pending[frame[8:12]] = self._record(_NAMES.get(key, str(key)), read_at, len(frame))
            await asyncio.sleep(read_at + self._rtt_s / 2 - time.monotonic())
            if not frame:
                await self._link.hang_if_dropped()
                raise EOFError
            exchange = self._pending.pop(frame[4:8], None) if direction == "down" else None
            if exchange is not None:
                frame = self._link.rewrite_addresses(exchange.api, frame)
                if exchange.api == "SaslAuthenticate" and not self._has_logged_in:
                    self._has_logged_in = True
                    await asyncio.sleep(self._link.login_s)
            await self._link.transmit(direction, frame, writer, exchange)


async def _read_frames(reader: asyncio.StreamReader, frames: asyncio.Queue[tuple[float, bytes]]) -> None:
    """Queue each frame with the time when it was read, and an empty one at the end."""
    with suppress(OSError, EOFError):
        while True:
            length = await reader.readexactly(4)
            frame = length + await reader.readexactly(int.from_bytes(length))
            frames.put_nowait((time.monotonic(), frame))
    frames.put_nowait((time.monotonic(), b""))
