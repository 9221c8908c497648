"""Local servers that accept connections but do not speak the Kafka protocol."""

from __future__ import annotations

import contextlib
import socket
import ssl
import threading
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path
from types import TracebackType
from typing import Final, Self

from tests.support.patience import PATIENCE_S

CERTIFICATE: Final = Path(__file__).parents[1] / "certificates" / "server.pem"
FIRST_BYTES: Final = 256


class LocalServer:
    """Accepts connections on a loopback port, and passes each to `treat` in a separate thread."""

    def __init__(self, treat: Callable[[socket.socket], None], port: int | socket.socket = 0) -> None:
        """`port` is a port number, 0 for any free port, or a socket that is already listening."""
        self._treat = treat
        is_there = isinstance(port, socket.socket)
        self._listening = port if is_there else socket.create_server(("127.0.0.1", port))
        self._held: list[socket.socket] = []
        self.connected_at: list[float] = []
        """`time.monotonic()` of every connection."""
        self._accepting = threading.Thread(target=self._accept, name="stranger", daemon=True)
        self._accepting.start()

    @property
    def address(self) -> str:
        host, port = self._listening.getsockname()
        return f"{host}:{port}"

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        disconnect(self._listening)
        self._accepting.join(PATIENCE_S)  # The thread may have just accepted another connection.
        for connection in self._held:
            disconnect(connection)

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, _ = self._listening.accept()
                self.connected_at.append(time.monotonic())
                self._held.append(connection)
                threading.Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError):
            self._treat(connection)


def disconnect(connection: socket.socket) -> None:
    """Shut a socket down and close it. Closing alone leaves it open while another thread reads from it."""
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
    connection.close()


def black_hole() -> LocalServer:
    """Return a server that accepts connections and never responds."""
    return LocalServer(lambda connection: None)


def web_server() -> LocalServer:
    """Return a server that responds as an HTTP server does to a malformed request."""

    def treat(connection: socket.socket) -> None:
        connection.recv(FIRST_BYTES)
        connection.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        connection.close()

    return LocalServer(treat)


def tls_server() -> LocalServer:
    """Return a server that only speaks TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATE)

    def treat(connection: socket.socket) -> None:
        with context.wrap_socket(connection, server_side=True) as secured:
            secured.recv(FIRST_BYTES)

    return LocalServer(treat)


@cache
def closed_port(_index: int = 0) -> str:
    """Return one address per index that refuses connections. Its port stays reserved until this process exits."""
    taken = socket.socket()
    taken.bind(("127.0.0.1", 0))
    host, port = taken.getsockname()
    taken.detach()
    return f"{host}:{port}"


class Forwarder(LocalServer):
    """Forwards every connection to another address."""

    def __init__(self, address: str, *, port: int | socket.socket = 0) -> None:
        host, _, there = address.rpartition(":")
        self._there = (host, int(there))
        super().__init__(self._forward, port)

    def _forward(self, connection: socket.socket) -> None:
        try:
            onward = socket.create_connection(self._there)
        except OSError:
            connection.close()
            return
        self._held.append(onward)
        pump_both(connection, onward)


def pump_both(one: socket.socket, other: socket.socket) -> None:
    """Copy data in both directions until both sockets are closed."""
    threading.Thread(target=_pump, args=(other, one), daemon=True).start()
    _pump(one, other)


def _pump(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65_536):
            sink.sendall(data)
    for end in (source, sink):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
