"""Local servers that accept connections but do not speak the Kafka protocol."""

import contextlib
import socket
import ssl
import threading
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Final, Self

from tests.support.patience import PATIENCE_S

CERTIFICATE: Final = Path(__file__).parents[1] / "certificates" / "server.pem"
FIRST_BYTES: Final = 256
_JOIN_S: Final = 0.05


class LocalServer:
    """Accepts connections on a loopback port, and passes each to `treat` in a separate thread.

    This is the base of every stub that runs in threads. It serves from its creation until `stop`.
    """

    def __init__(
        self,
        treat: Callable[[socket.socket], object],
        port: int | socket.socket = 0,
        *,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        """`port` is a port number, 0 for any free port, or a socket that is already listening."""
        self._treat = treat
        self._tls = tls
        is_there = isinstance(port, socket.socket)
        self._listening = port if is_there else socket.create_server(("127.0.0.1", port))
        self._host, self.port = self._listening.getsockname()
        self._sockets: list[socket.socket] = []
        self._threads: list[threading.Thread] = []
        self.stopping = threading.Event()
        """Set by `stop`. A handler that hangs on purpose can wait on this event instead of sleeping."""
        self.connected_at: list[float] = []
        """`time.monotonic()` of every connection."""
        self.start_thread(self._accept)

    @property
    def address(self) -> str:
        return f"{self._host}:{self.port}"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stop listening, break every connection, and wait until the server's threads have ended."""
        _shut_down(self._listening)
        self._listening.close()
        self.disconnect_clients()
        self.stopping.set()
        for thread in self._threads:  # The list grows if one of them starts another.
            for _ in range(round(PATIENCE_S / _JOIN_S)):
                if not thread.is_alive():
                    break
                self.disconnect_clients()  # A thread may have just accepted or opened another connection.
                thread.join(_JOIN_S)
            assert not thread.is_alive(), f"a thread of {type(self).__name__} did not end with its connection"
        for each in self._sockets:
            each.close()

    def disconnect_clients(self) -> None:
        """Break every connection, including those from `connect_to`, and keep listening."""
        for each in list(self._sockets):
            _shut_down(each)

    def connect_to(self, host: str, port: int) -> socket.socket:
        """Open a connection that breaks together with those of the clients, even while it is still connecting."""
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        *_, address = socket.getaddrinfo(host, port, family, socket.SOCK_STREAM)[0]
        self._sockets.append(onward := socket.socket(family))
        try:
            onward.connect(address)
        except OSError:
            onward.close()
            raise
        return onward

    def start_thread[*Ts](self, work: Callable[[*Ts], object], *arguments: *Ts) -> None:
        """Run a function in a thread that `stop` waits for. A broken connection ends it silently."""

        def run() -> None:
            with contextlib.suppress(OSError):
                work(*arguments)

        thread = threading.Thread(target=run, name="stub server", daemon=True)
        thread.start()
        self._threads.append(thread)

    def relay(self, client: socket.socket, server: socket.socket) -> None:
        """Copy data in both directions until either side disconnects."""
        self.start_thread(pump, server, client)
        pump(client, server)

    def _accept(self) -> None:
        while True:
            connection, _ = self._listening.accept()
            self.connected_at.append(time.monotonic())
            self._sockets.append(connection)
            self.start_thread(self._serve, connection)

    def _serve(self, connection: socket.socket) -> None:
        if self._tls is None:
            self._treat(connection)
            return
        # Wrapping takes over the descriptor, so the new socket must be known before the handshake can block.
        with self._tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False) as secured:
            self._sockets.append(secured)
            secured.do_handshake()
            self._treat(secured)


def _shut_down(connection: socket.socket) -> None:
    """End a connection, and wake the threads that wait for it. Closing the socket would do neither."""
    with contextlib.suppress(OSError):
        # The method of SSLSocket would discard the TLS state that another thread is using.
        socket.socket.shutdown(connection, socket.SHUT_RDWR)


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
    return LocalServer(lambda connection: connection.recv(FIRST_BYTES), tls=context)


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

    def __init__(self, address: str | Callable[[], object], *, port: int | socket.socket = 0) -> None:
        """A function is asked for the address at each connection."""
        self._destination = address if callable(address) else lambda: address
        super().__init__(self._forward, port)

    def _forward(self, connection: socket.socket) -> None:
        host, _, port = str(self._destination()).rpartition(":")
        try:
            onward = self.connect_to(host, int(port))
        except OSError:
            connection.close()
            return
        self.relay(connection, onward)


def pump(source: socket.socket, sink: socket.socket) -> None:
    """Copy data in one direction until either side disconnects, and then disconnect the other."""
    with contextlib.suppress(OSError):
        while data := source.recv(65_536):
            sink.sendall(data)
    _shut_down(source)
    _shut_down(sink)
