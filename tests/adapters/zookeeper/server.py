"""A minimal read-only ZooKeeper server on loopback, with injectable faults."""

import asyncio
import ssl
import struct
from typing import Self

from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, NO_NODE, ZNode
from tests.adapters.zookeeper.raw import got_data, got_names, multi_read_response, stat
from tests.adapters.zookeeper.tree import Tree
from tests.support.network.stream_server import StreamServer

UNIMPLEMENTED = -6
REQUIRES_SASL = -124
SRVR = int.from_bytes(b"srvr", "big")
WATCHED = {4: "data", 3: "data", 12: "children"}
EVENTS = {"data": 3, "children": 4}


class FakeServer:
    """Serves a tree. Attributes may be changed while it runs."""

    def __init__(self, tree: Tree, tls: ssl.SSLContext | None = None) -> None:
        self.tree = tree
        self._server = StreamServer(self._serve, tls)
        self.version: str | None = "3.8.4"
        """The version that `srvr` reports, or None if the command is not allowed."""
        self.has_multi_read = True
        self.is_silent = False
        self.requires_sasl = False
        self.rejections = 0
        self.expires_sessions = False
        self.refuses_the_future = False
        """Whether it disconnects clients that have seen a later transaction, as ZooKeeper does."""
        self.opcodes: list[int] = []
        self.auth: list[bytes] = []
        self.connections = 0
        self._sessions = 0

    async def __aenter__(self) -> Self:
        await self._server.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._server.stop()

    @property
    def ensemble(self) -> Ensemble:
        return Ensemble((self._server.address,))

    def drop(self) -> None:
        """Break every connection."""
        self._server.disconnect_clients()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        (length,) = struct.unpack("!i", await reader.readexactly(4))
        if self.is_silent:
            await reader.read()
        elif length == SRVR:
            writer.write(self._srvr())
        else:
            await self._session(await reader.readexactly(length), reader, writer)

    def _srvr(self) -> bytes:
        if self.version is None:
            return b"srvr is not executed because it is not in the whitelist.\n"
        return f"Zookeeper version: {self.version}-9316c2a, built on 2024-02-12\nLatency min/avg/max: 0/0/0\n".encode()

    async def _session(
        self, hello: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        seen, timeout, session = struct.unpack_from("!qiq", hello, 4)
        if self.refuses_the_future and seen > self.tree.zxid:
            return
        is_expired = self.expires_sessions and session != 0
        self._sessions += 1
        body = struct.pack(
            "!iiqi16sB", 0, 0 if is_expired else timeout, session or self._sessions, 16, b"", 0
        )
        writer.write(struct.pack("!i", len(body)) + body)
        watches: set[tuple[str, str]] = set()

        def fired(kind: str, path: str) -> None:
            trees = [path_of_tree for watched, path_of_tree in watches if watched == "tree"]
            is_in_tree = kind == "data" and any(f"{path}/".startswith(f"{tree}/") for tree in trees)
            if (is_in_tree or (kind, path) in watches) and not writer.is_closing():
                watches.discard((kind, path))
                event = EVENTS[kind] if kind == "children" or path in self.tree.nodes else 2
                encoded = path.encode()
                self._reply(writer, -1, struct.pack("!iii", event, 3, len(encoded)) + encoded)

        self.tree.listeners.append(fired)
        while True:
            (length,) = struct.unpack("!i", await reader.readexactly(4))
            request = await reader.readexactly(length)
            if self.is_silent:
                continue
            if not self._respond(writer, request, watches):
                return

    def _respond(self, writer: asyncio.StreamWriter, request: bytes, watches: set[tuple[str, str]]) -> bool:
        xid, opcode = struct.unpack_from("!ii", request)
        body = request[8:]
        if self.requires_sasl:
            self.rejections += 1
            self._reply(writer, xid, error=REQUIRES_SASL)
            return False
        if opcode != 11:
            self.opcodes.append(opcode)
        if opcode == 100:
            self.auth.append(body)
        if opcode in (11, 100, -11):
            self._reply(writer, xid)
            return bool(opcode != -11)
        if opcode == 22:
            self._reply(writer, xid, self._many(body) if self.has_multi_read else b"", self._multi_error)
            return self.has_multi_read
        (length,) = struct.unpack_from("!i", body)
        path = body[4 : 4 + length].decode()
        if opcode == 106:
            watches.add(("tree", path))
            self._reply(writer, xid, struct.pack("!i", 0) if self.has_multi_read else b"", self._multi_error)
            return self.has_multi_read
        watch = body[4 + length]
        found = self._find(path)
        if watch and (not isinstance(found, int) or opcode == 3):
            watches.add((WATCHED[opcode], path))
        if isinstance(found, int):
            self._reply(writer, xid, error=found)
        elif opcode == 12:
            self._reply(writer, xid, got_names(self.tree.names(path)))
        else:
            self._reply(writer, xid, stat(found) if opcode == 3 else got_data(found))
        return True

    @property
    def _multi_error(self) -> int:
        return 0 if self.has_multi_read else UNIMPLEMENTED

    def _find(self, path: str) -> ZNode | int:
        if path in self.tree.hidden:
            return NO_AUTH
        return self.tree.nodes.get(path, ZNode(b"", 0, 0, 0) if path == "/" else NO_NODE)

    def _many(self, body: bytes) -> bytes:
        results: list[ZNode | int] = []
        offset = 0
        while body[offset + 4] == 0:
            (length,) = struct.unpack_from("!i", body, offset + 9)
            results.append(self._find(body[offset + 13 : offset + 13 + length].decode()))
            offset += 13 + length + 1
        return multi_read_response(results)

    def _reply(self, writer: asyncio.StreamWriter, xid: int, body: bytes = b"", error: int = 0) -> None:
        response = struct.pack("!iqi", xid, self.tree.zxid, error) + body
        writer.write(struct.pack("!i", len(response)) + response)
