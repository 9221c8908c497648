"""A proxy that forwards a chosen request, and then breaks the connection before the response arrives."""

import socket
import struct
import threading
from typing import Final

from tests.support.network.non_kafka_servers import LocalServer

HOST: Final = "127.0.0.1"
DRY_RUNS: Final = frozenset({19, 37, 44})
"""CreateTopics, CreatePartitions and IncrementalAlterConfigs, whose flexible versions end with `validate_only`."""


class CuttingProxy(LocalServer):
    """Handles each connection's requests in order, as brokers do."""

    def __init__(self, port: int, to: int) -> None:
        self._to = to
        self._answered: set[int] = set()
        self._swallowed: set[int] = set()
        self._held: frozenset[int] = frozenset()
        self.is_holding = False
        self._stays_dark = False
        self._is_dark = threading.Event()
        self._was_cut = threading.Event()
        self._listened_to: frozenset[int] = frozenset()
        self.heard: list[bytes] = []
        """The recorded requests, without their length prefix."""
        super().__init__(self._forward, port)

    def cut(self, api_key: int, *, is_done: bool = True, stays_dark: bool = False) -> None:
        """Break the connection on the next request of this type that is not a dry run.

        With `is_done`, it breaks after the server has responded, and otherwise before the server receives the
        request. With `stays_dark`, new connections are rejected until `light` is called.
        """
        self.light()
        self._was_cut.clear()
        self._stays_dark = stays_dark
        (self._answered if is_done else self._swallowed).add(api_key)

    def light(self) -> None:
        """Accept connections and forward requests again."""
        self._is_dark.clear()
        self._held = frozenset()
        self.is_holding = False

    def hold(self, api_key: int) -> None:
        """Neither forward nor respond to these requests until `light`."""
        self._held = frozenset({api_key})

    def listen_to(self, *api_keys: int) -> None:
        """Start recording the requests with these API keys."""
        self.heard = []
        self._listened_to = frozenset(api_keys)

    @property
    def was_cut(self) -> bool:
        return self._was_cut.is_set()

    def _forward(self, client: socket.socket) -> None:
        if self._is_dark.is_set():
            client.close()
            return
        with client, self.connect_to(HOST, self._to) as server:
            while (request := _frame(client)) is not None and self._passes(request, client, server):
                pass

    def _passes(self, request: bytes, client: socket.socket, server: socket.socket) -> bool:
        """Forward one request, and return False if the connection must be broken."""
        (api_key,) = struct.unpack_from(">h", request)
        if api_key in self._listened_to:
            self.heard.append(request)
        if api_key in DRY_RUNS and request[-2] == 1:
            api_key = -1
        if api_key in self._held:
            self.is_holding = True
            return True
        if api_key in self._swallowed:
            self._swallowed.discard(api_key)
            self._cut()
            return False
        server.sendall(struct.pack(">i", len(request)) + request)
        answer = _frame(server)
        if api_key in self._answered:
            self._answered.discard(api_key)
            self._cut()
            return False
        if answer is None:
            return False
        client.sendall(struct.pack(">i", len(answer)) + answer)
        return True

    def _cut(self) -> None:
        self._was_cut.set()
        if self._stays_dark:
            self._is_dark.set()
            self.disconnect_clients()


def _frame(connection: socket.socket) -> bytes | None:
    """Read a frame, or return None at the end of the connection."""
    head = _exactly(connection, 4)
    return None if head is None else _exactly(connection, struct.unpack(">i", head)[0])


def _exactly(connection: socket.socket, size: int) -> bytes | None:
    data = b""
    while len(data) < size:
        more = connection.recv(size - len(data))
        if not more:
            return None
        data += more
    return data
